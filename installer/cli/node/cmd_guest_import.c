/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest inspect, import, cdrom. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/import/appliance.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/operations/guest_import.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct options {
    bool json, replace, discard_newer, eject;
};

/* A NULL-terminated copy of the list; the caller frees it. */
static const char **file_list(char **words, int count)
{
    const char **files = rf_alloc(((size_t)count + 1) * sizeof(*files));
    return memcpy(files, words, (size_t)count * sizeof(*files));
}

static const struct rf_node_guest *find_guest(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if (!guest)
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; add it to the profile first", name);
    return guest;
}

static void print_json(const struct rf_appliance *appliance)
{
    const struct rf_ovf *ovf = &appliance->ovf;
    json_t *disks = json_array();
    for (const struct rf_disk_source *disk = appliance->disks; disk < appliance->disks + appliance->count; disk++)
        json_array_append_new(disks, json_pack("{s:o?,s:s,s:I}", "file", json_string(disk->name), "format",
                                               disk->format, "size", (json_int_t)disk->size));
    rf_autojson json_t *document = json_pack(
        "{s:o*,s:o*,s:s*,s:o}", "cores", ovf->cores ? json_integer(ovf->cores) : NULL, "memory",
        ovf->memory ? json_integer((json_int_t)ovf->memory) : NULL, "firmware", ovf->firmware, "disks", disks);
    if (ovf->tpm)
        json_object_set(document, "tpm", json_true());
    if (json_array_size(ovf->nics))
        json_object_set(document, "nics", ovf->nics);
    rf_autofree char *text = rf_json_text(document);
    fputs(text, stdout);
}

static void print_nics(const json_t *nics)
{
    for (size_t i = 0; i < json_array_size(nics); i++) {
        const json_t *nic = json_array_get(nics, i);
        rf_autofree char *text = rf_format("%s, MAC address %s", rf_json_string(nic, "network") ?: "no network",
                                           rf_json_string(nic, "mac") ?: "not stated");
        printf("  # NIC %zu: %s\n", i + 1, rf_printable(text));
    }
    if (json_array_size(nics))
        printf("  # NICs are not imported. The guest gets one, and a second with `bridge`; `mac` keeps one address.\n");
}

static void print_entry(const struct rf_appliance *appliance)
{
    const struct rf_ovf *ovf = &appliance->ovf;
    const uint64_t boot = appliance->disks[0].size < RF_GIB ? RF_GIB : appliance->disks[0].size; /* the least `disk` */
    rf_autofree char *memory = rf_profile_size_text(ovf->memory < 128 * RF_MIB ? 128 * RF_MIB : ovf->memory),
                     *disk = rf_profile_size_text(boot);
    rf_autofree char *data_disks = rf_appliance_data_disks(appliance);
    for (size_t i = 0; i < appliance->count; i++)
        printf("  # disk %zu: %s (%s)\n", i + 1, appliance->disks[i].name, appliance->disks[i].format);
    print_nics(ovf->nics);
    printf("  - name: imported\n    recipe: custom\n");
    if (ovf->cores)
        printf("    cores: %u\n", ovf->cores);
    if (ovf->memory)
        printf("    memory: %s\n", memory);
    printf("    disk: %s\n", disk);
    if (appliance->count > 1)
        printf("    %s\n", data_disks);
    printf("    settings:\n      firmware: %s\n", ovf->firmware ? ovf->firmware
                                                  : ovf->tpm
                                                      ? "uefi"
                                                      : "bios  # not stated in the files; set uefi if the VM used it");
    printf("%s%s", ovf->tpm ? "      tpm: true\n" : "",
           ovf->windows ? "      clock: local\n      hyperv: true\n      port: 3389\n" : "");
}

static int inspect(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected an OVA, an OVF or disk images");
    rf_autofree const char **files = file_list(words, count);
    rf_autoappliance struct rf_appliance appliance = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_appliance_open(&appliance, files, &error) < 0 || rf_appliance_check(runner, &appliance, &error) < 0)
        return rf_say_error(error);
    (options.json ? print_json : print_entry)(&appliance);
    return RF_OK;
}

static void tell_hardware(const struct rf_node_guest *guest, const char *const *files)
{
    rf_autoappliance struct rf_appliance appliance = {0};
    if (rf_appliance_open(&appliance, files, NULL) < 0)
        return;
    rf_autofree char *memory = rf_profile_size_text(appliance.ovf.memory);
    if (appliance.ovf.cores > guest->cores)
        printf("the VM had more cores than the profile gives it; to match, set `cores: %u`\n", appliance.ovf.cores);
    if (appliance.ovf.memory > guest->memory)
        printf("the VM had more memory than the profile gives it; to match, set `memory: %s`\n", memory);
}

/* If the export has no date, any copy may be newer. */
static int check_newer(rf_runner *runner, const struct rf_node_guest *guest, const char *source, bool discard_newer,
                       rf_error **err)
{
    rf_autoevents rf_events *events = rf_events_new(NULL);
    const struct rf_lineage exported = rf_lineage_of_export(guest, source);
    const struct rf_version version = {exported.exported, exported.fork.epoch, exported.fork.term};
    struct stat file = {0};
    rf_image_stat(source, &file);
    const struct rf_supersession supersession = {
        "the import", *exported.id ? exported.id : NULL, version, discard_newer, file.st_mtime, source};
    rf_events_add(events, rf_sink_console(STDERR_FILENO));
    return rf_guest_may_supersede(&(struct rf_step_env){.runner = runner, .events = events}, guest, &supersession, err);
}

static void warn_of_repeated_files(const char *const *files)
{
    for (size_t i = 1; files[i]; i++)
        for (size_t earlier = 0; earlier < i; earlier++)
            if (rf_same_file(files[earlier], files[i]))
                fprintf(stderr, "warning: disks %zu and %zu were imported from the same file, %s\n", earlier + 1, i + 1,
                        files[i]);
}

/* The files that were put aside together share the name "GUEST.before-TIME". */
static void warn_of_mixed_times(const char *const *files)
{
    const char *first = strstr(files[0], ".before-");
    for (size_t i = 1; first && files[i]; i++) {
        const char *other = strstr(files[i], ".before-");
        if (!other || strncmp(first, other, strcspn(first + 1, ".") + 1) != 0)
            fprintf(stderr,
                    "warning: %s was not put aside together with %s, so the disks may be from different times\n",
                    files[i], files[0]);
    }
}

/* Files other than the node's own are never opened outside the import's sandbox. */
static void warn_of_snapshots(const struct rf_node_guest *guest, const char *const *files)
{
    rf_autofree char *pool = rf_node_path(guest->node, RF_POOL_DIR "/%s.before-", guest->asked->name);
    rf_autofree char *path = realpath(files[0], NULL);
    const bool kept = path && strncmp(path, pool, strlen(pool)) == 0;
    rf_autofree char *names = kept ? rf_snapshot_names_in(RF_ARGV(path)) : NULL;
    if (names)
        fprintf(stderr, "warning: these snapshots were not imported, and exist only in the kept files: %s\n", names);
}

static int import_guest(const char *name, const char *const *files, const struct options *options, rf_error **err)
{
    rf_autofree char *kept = NULL;
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_claim(&node, name, RF_OP_IMPORT, err) < 0)
        return -1;
    const struct rf_node_guest *guest = find_guest(node.model, name, err);
    if (!guest || check_newer(runner, guest, files[0], options->discard_newer, err) < 0)
        return -1;
    if (rf_guest_import(runner, guest, files, options->replace ? &kept : NULL, err) < 0)
        return kept ? rf_wrap(err, "%s has no disk now (the previous disk is kept as %s)", name, kept) : -1;
    if (kept)
        printf("the previous disk is kept as %s; remove it when you no longer need it\n", kept);
    printf("imported the disk%s of %s; run 'richtfest apply --node' to define and start the guest\n"
           "the firewall allows only the address %s; if the imported system uses another one, %s\n",
           rf_guest_disk_count(guest) > 1 ? "s" : "", name, guest->address,
           guest->recipe->fetch.manual ? "switch it to DHCP on its console" : "set `address:` in the profile first");
    warn_of_repeated_files(files);
    warn_of_mixed_times(files);
    warn_of_snapshots(guest, files);
    tell_hardware(guest, files);
    if (guest->directory)
        printf("that run also enrols it again with the domain controller %s\n", guest->directory->asked->name);
    if (guest->recipe->serves_directory)
        printf("that run also enrols its domain members again\n");
    return 0;
}

static int import(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 2)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected a guest and an image");
    rf_autofree const char **files = file_list(words + 1, count - 1);
    return import_guest(words[0], files, &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

/* 1 if the guest has no system yet and `locked` is false. Changing an ISO takes no lock, because a run that waits for
 * the guest's installation holds it. */
static int change_medium(const char *name, const char *iso, bool locked, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if ((locked ? rf_on_node_claim(&node, name, RF_OP_IMPORT, err) : rf_on_node_open(&node, err)) < 0)
        return -1;
    const struct rf_node_guest *guest = find_guest(node.model, name, err);
    if (!guest)
        return -1;
    const bool first = iso && !rf_guest_settled(guest);
    if (first && !locked)
        return 1;
    if ((iso ? rf_guest_insert_iso(runner, guest, iso, err) : rf_guest_eject_iso(guest, err)) < 0)
        return -1;
    printf(iso ? "inserted the ISO into %s\n" : "the CD drive of %s is empty\n", name);
    if (first)
        printf("run 'richtfest apply --node' to start the guest, then install it on its console\n");
    return 0;
}

static int cdrom(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != (options.eject ? 1 : 2))
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected a guest, and either an ISO or --eject");
    const char *iso = options.eject ? NULL : words[1];
    int result = change_medium(words[0], iso, false, &error);
    if (result > 0)
        result = change_medium(words[0], iso, true, &error);
    return result < 0 ? rf_say_error(error) : RF_OK;
}

static const struct rf_option inspect_options[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print the hardware and disks as JSON"),
    {0}};
static const struct rf_option import_options[] = {
    RF_OPTION_FLAG(struct options, replace, "replace-its-disk",
                   "replace the guest's existing disks, keeping the old ones as files"),
    RF_OPTION_FLAG(struct options, discard_newer, RF_DISCARD_NEWER,
                   "go on although a copy or an unfinished live restore may have newer data"),
    {0}};
static const struct rf_option cdrom_options[] = {
    RF_OPTION_FLAG(struct options, eject, "eject", "eject the ISO and delete the node's copy of it"),
    {0}};

const struct rf_subcommand rf_cmd_guest_inspect = {
    .name = "guest inspect",
    .usage = "FILE... [--json]",
    .summary = "check a VM's files and print its entry for the profile",
    .options = inspect_options,
    .help = "Takes the same files as 'guest import' and changes nothing. Works on any machine with qemu-img.\n",
    .run = inspect,
};

const struct rf_subcommand rf_cmd_guest_import = {
    .name = "guest import",
    .usage = "GUEST FILE... [--replace-its-disk] [--discard-newer]",
    .summary = "import an OVA or disk images for a guest in the profile",
    .options = import_options,
    .help = "FILE is one OVA or OVF, or one VMDK, VHDX, VHD, VDI, qcow2 or raw image per disk, boot disk first.\n"
            "Use the recipe 'custom' for a VM from another hypervisor, and the original recipe for an export. Shut\n"
            "the guest down before replacing its disks; its snapshots, UEFI variables and TPM state are removed.\n",
    .outlives_session = true,
    .run = import,
};

const struct rf_subcommand rf_cmd_guest_cdrom = {
    .name = "guest cdrom",
    .usage = "GUEST (ISO | --eject)",
    .summary = "insert an ISO into a guest's CD drive, or eject it",
    .options = cdrom_options,
    .help = "For guests of the recipe 'custom', also while they run. The ISO is copied. A guest without a system gets\n"
            "an empty disk, and boots from the ISO until a system is installed.\n",
    .outlives_session = true,
    .run = cdrom,
};
