/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image netboot: writes kernel, initrd and iPXE script for an HTTP server. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/builder/build.h"
#include "image/medium/netboot.h"
#include "image/medium/region.h"
#include "installer/cli/frame.h"
#include "installer/run/cmdline.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

struct options {
    const char *recipes;
};

static int select_recipes(rf_netboot *boot, const char *recipes, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(recipes);
    rf_autowords char **images = NULL;
    size_t count = 0;
    for (char *rest = copy, *name; (name = strsep(&rest, ","));)
        *(char **)rf_array_add(&images, &count, sizeof(*images)) = rf_format("%s.qcow2", name);
    rf_array_add(&images, &count, sizeof(*images));
    rf_netboot_select(boot, images);
    return rf_netboot_require(boot, images, err);
}

typedef int writer(const rf_netboot *boot, struct rf_netboot_output *output, rf_error **err);

static int write_kernel(const rf_netboot *boot, struct rf_netboot_output *output, rf_error **err)
{
    return rf_netboot_write_file(boot, &boot->kernel, output, err);
}

static int write_initrd(const rf_netboot *boot, struct rf_netboot_output *output, rf_error **err)
{
    rf_autofree struct rf_netboot_file *files = rf_alloc((boot->images_count + 1) * sizeof(*files));
    files[0] = boot->region;
    for (size_t i = 0; i < boot->images_count; i++)
        files[i + 1] = boot->images[i];
    return rf_netboot_write_initrd(boot, files, boot->images_count + 1, output, err);
}

/* iPXE resolves the file names against the script's URL. Under UEFI, older iPXE versions require initrd=. */
static int write_script(const rf_netboot *boot, struct rf_netboot_output *output, rf_error **err)
{
    rf_autofree char *ip = rf_cmdline_value(boot->custom_arguments, "ip");
    rf_autofree char *extra =
        rf_format("initrd=initrd.img%s ${richtfest-arguments}", ip ? "" : " BOOTIF=01-${netX/mac:hexhyp}");
    rf_autofree char *arguments = rf_netboot_command_line(boot, boot->custom_arguments, extra);
    rf_autofree char *text = rf_format("#!ipxe\nkernel vmlinuz %s\ninitrd initrd.img\nboot\n", arguments);
    const struct rf_netboot_file script = rf_netboot_text(NULL, text);
    return rf_netboot_write_file(boot, &script, output, err);
}

static int publish(const rf_netboot *boot, const char *directory, const char *name, mode_t mode, writer *fill,
                   rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", directory, name);
    rf_autotemporary char *temporary = rf_format("%s/.%s.XXXXXX", directory, name);
    rf_autofd int fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path);
    if (fill(boot, &(struct rf_netboot_output){.fd = fd}, err) < 0)
        return rf_wrap(err, "%s", path);
    if (fchmod(fd, mode) < 0 || fsync(fd) < 0 || rename(temporary, path) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", path);
    return 0;
}

static void summarize(const rf_netboot *boot, const char *directory, const struct rf_region *region, mode_t mode)
{
    rf_autofree char *memory = rf_size_text_binary(rf_netboot_live_memory(boot, true));
    rf_autofree char *uefi_memory = rf_size_text_binary(rf_netboot_uefi_memory(boot));
    printf("Wrote vmlinuz, initrd.img and boot.ipxe to %s.\n"
           "Serve the directory by HTTP and chain boot.ipxe. The server needs %s of memory, or %s with UEFI.\n",
           directory, memory, uefi_memory);
    if (!region->profile && !region->profile_url)
        puts("The ISO names no profile: run `set richtfest-arguments richtfest.profile=URL` in iPXE before chaining.");
    else
        printf("initrd.img contains the profile%s: restrict who can download it.\n", region->profile ? "" : "'s URL");
    if (region->state_key)
        puts("initrd.img contains the key for node.restore: delete the file after the installation.");
    if (region->ticket)
        puts("initrd.img contains a cluster ticket: keep the file private until the node has joined.");
    if (region->token || region->client_identity)
        puts("initrd.img contains the credentials for the profile server: keep the file private.");
    if (region->signers)
        puts("initrd.img contains the allowed signers: serve it by HTTPS or on a trusted network.");
    if (!(mode & S_IROTH))
        printf("initrd.img has the ISO's mode %04o: give the web server read access.\n", mode);
}

static int export_files(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *directory = call->words[1];
    rf_autonetboot rf_netboot *boot = NULL;
    rf_autoregion struct rf_region region = {0};
    if (rf_netboot_open(call->words[0], &boot, err) < 0 ||
        (options->recipes && select_recipes(boot, options->recipes, err) < 0) ||
        rf_netboot_region(boot, &region, err) < 0 || rf_netboot_verify(boot, err) < 0)
        return -1;
    struct stat status;
    mode_t mode = 0644;
    if (region.profile || region.profile_url || region.state_key || region.ticket)
        mode = stat(call->words[0], &status) == 0 ? status.st_mode & 0644 : 0600;
    umask(022); /* the web server must be able to enter the directory */
    if (rf_make_dirs(directory, 0755, err) < 0 || publish(boot, directory, "initrd.img", mode, write_initrd, err) < 0 ||
        publish(boot, directory, "vmlinuz", 0644, write_kernel, err) < 0 ||
        publish(boot, directory, "boot.ipxe", 0644, write_script, err) < 0)
        return -1;
    summarize(boot, directory, &region, mode);
    return 0;
}

const struct rf_subcommand rf_cmd_image_netboot = {
    RF_COMMAND("image netboot", "[--recipe NAME,…] ISO DIR", export_files),
    .summary = "write the kernel, initrd and iPXE script that boot an ISO's contents over HTTP",
    .help = "Everything set by `richtfest image customize` is carried over.\n"
            "Exit status 2: the ISO is unusable. Exit status 3: the files could not be written.\n",
    RF_OPTIONS(RF_TEXT(recipes, "recipe", "NAME,…", "include only these recipes' images, to save memory")),
    .words = {2, 2, "expected an ISO and an output directory"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES,
};
