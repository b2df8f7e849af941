/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest import, cdrom. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/guest/kept.h"
#include "postinstall/import/appliance.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/operations/guest_import.h"
#include "postinstall/operations/install_media.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct options {
    bool replace, discard_newer, eject, json;
    struct rf_install_media media;
};

static const struct rf_node_guest *find_guest(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if (!guest)
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; add it to the profile first", name);
    return guest;
}

static void tell_proxmox(const struct rf_node_guest *guest, const struct rf_pve_config *config)
{
    const char *drivers = guest->recipe->plain ? "plain" : guest->recipe->scsi ? "virtio-scsi" : "virtio", *key;
    json_t *why;
    if (strcmp(drivers, config->drivers) != 0)
        printf("the VM had other devices, and may not boot; to match, set `drivers: %s`\n", config->drivers);
    if (config->uuid && strcasecmp(config->uuid, guest->recipe->smbios_uuid ?: "") != 0)
        printf("licences may depend on the VM's UUID; to keep it, set `uuid: %s`\n", config->uuid);
    if (config->mac && strcasecmp(config->mac, guest->mac) != 0 && strcasecmp(config->mac, guest->lan_mac) != 0)
        printf("the VM's network settings may depend on its MAC address; to keep it, set `mac: '%s'`\n", config->mac);
    if (config->nic_name && strcmp(config->nic_name, guest->recipe->nic_name ?: "") != 0)
        printf("Linux will rename its NIC, and then has no network; to keep the name, set `nic_name: %s`\n",
               config->nic_name);
    if (config->local_clock && !guest->recipe->local_clock)
        printf("the VM's clock ran in local time; to match, set `clock: local`\n");
    json_object_foreach(config->dropped, key, why)
    {
        printf("not imported: %s: %s\n", key, json_string_value(why));
    }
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
    if (appliance.ovf.windows && !guest->recipe->hyperv)
        printf("the VM runs Windows, which is faster with `hyperv: true`\n");
    if (appliance.pve.keys)
        tell_proxmox(guest, &appliance.pve);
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
        "the import",      *exported.id ? exported.id : NULL, version, discard_newer, file.st_mtime, source,
        .scheduled = false};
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

/* The files that were put aside together share their stem. */
static void warn_of_mixed_times(const char *const *files)
{
    struct rf_image_name first, other;
    for (size_t i = 1; rf_image_name_parse(files[0], &first) && first.kept && files[i]; i++)
        if (!rf_image_name_parse(files[i], &other) || !rf_same(first.stem, other.stem))
            fprintf(stderr,
                    "warning: %s was not put aside together with %s, so the disks may be from different times\n",
                    files[i], files[0]);
}

/* Files other than the node's own are never opened outside the import's sandbox. */
static void warn_of_snapshots(const struct rf_node_guest *guest, const char *const *files)
{
    rf_autojson json_t *kept = rf_kept_list(guest->node->root, guest->asked->name, RF_KEPT_ANY);
    rf_autofree char *path = realpath(files[0], NULL);
    rf_autofree char *names = rf_json_contains(kept, path) ? rf_snapshot_names_in(RF_ARGV(path)) : NULL;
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
    if (guest->directory && rf_guest_foreign(guest))
        printf("that run registers it in DNS, but does not join it to the domain; see " RF_DOCS
               "/how-to/windows.md#join-again\n");
    else if (guest->directory)
        printf("that run also enrols it again with the domain controller %s\n", guest->directory->asked->name);
    if (guest->recipe->serves_directory)
        printf("that run also enrols its domain members again, except custom and image guests\n");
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
    rf_events *events = options.json ? rf_guest_events_begin() : NULL;
    import_guest(words[0], (const char *const *)words + 1, &options, &error);
    return rf_guest_events_end(events, error);
}

/* 1 if the guest has no system yet and `locked` is false. Changing an ISO takes no lock, because a run that waits for
 * the guest's installation holds it. */
static int change_medium(const char *name, const struct rf_install_media *media, bool locked, rf_error **err)
{
    const char *iso = media->iso;
    rf_autosecret char *password = NULL;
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
    if ((iso ? rf_guest_insert_media(runner, guest, media, &password, err) : rf_guest_eject_media(guest, err)) < 0)
        return -1;
    printf(iso ? "inserted the ISO into %s\n" : "the CD drive of %s is empty\n", name);
    if (password)
        printf("the password in its answer file is shown only now: %s\n", password);
    if (first || media->answers || media->drivers)
        printf("run 'richtfest apply --node' to start the guest, then %s its console\n",
               media->answers ? "watch the installation on" : "install it on");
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
    const bool extras = options.media.answers || options.media.drivers;
    if (options.eject && extras)
        return rf_say_usage(self, "--eject removes all CDs, and takes no other option");
    options.media.iso = options.eject ? NULL : words[1];
    int result = change_medium(words[0], &options.media, extras, &error);
    if (result > 0)
        result = change_medium(words[0], &options.media, true, &error);
    return result < 0 ? rf_say_error(error) : RF_OK;
}

static const struct rf_option import_options[] = {
    RF_OPTION_FLAG(struct options, replace, "replace-its-disk",
                   "replace the guest's existing disks, keeping the old ones as files"),
    RF_OPTION_FLAG(struct options, discard_newer, RF_DISCARD_NEWER,
                   "go on although a copy or an unfinished live restore may have newer data"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines"),
    {0}};
static const struct rf_option cdrom_options[] = {
    RF_OPTION_FLAG(struct options, eject, "eject", "eject all CDs and delete the node's copies"),
    RF_OPTION_ONCE(struct options, media.answers, "answers", "PATH",
                   "add a CD with Windows' answer file, or with a directory's files; only for blank disks"),
    RF_OPTION_ONCE(struct options, media.drivers, "drivers", "ISO", "add a second ISO, such as one with drivers"),
    {0}};

const struct rf_subcommand rf_cmd_guest_import = {
    .name = "guest import",
    .usage = "GUEST FILE... [--replace-its-disk] [--discard-newer] [--json]",
    .summary = "import an OVA, a vzdump backup or disk images for a guest in the profile",
    .options = import_options,
    .help = "FILE is one OVA, OVF or vzdump backup of Proxmox VE, or one VMDK, VHDX, VHD, VDI, qcow2 or raw image per\n"
            "disk, boot disk first.\n"
            "Use the recipe 'custom' for a VM from another hypervisor, and the original recipe for an export. Shut\n"
            "the guest down before replacing its disks; its snapshots, UEFI variables and TPM state are removed.\n",
    .outlives_session = true,
    .run = import,
};

const struct rf_subcommand rf_cmd_guest_cdrom = {
    .name = "guest cdrom",
    .usage = "GUEST (ISO [--answers PATH] [--drivers ISO] | --eject)",
    .summary = "insert an ISO into a guest's CD drive, or eject it",
    .options = cdrom_options,
    .help = "For guests of the recipe 'custom', also while they run. The ISO is copied. A guest without a system gets\n"
            "an empty disk, and boots from the ISO until a system is installed.\n",
    .outlives_session = true,
    .run = cdrom,
};
