/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest import, cdrom. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "postinstall/guest/kept.h"
#include "postinstall/import/appliance.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/operations/guest_import.h"
#include "postinstall/operations/install_media.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/stat.h>

struct options {
    bool replace, discard_newer, eject;
    struct rf_install_media media;
};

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
static int check_newer(struct rf_step_env *env, const struct rf_node_guest *guest, const char *source,
                       bool discard_newer, rf_error **err)
{
    const struct rf_lineage exported = rf_lineage_of_export(guest, source);
    const struct rf_version version = {exported.exported, exported.fork.epoch, exported.fork.term};
    struct stat file = {0};
    rf_image_stat(source, &file);
    const struct rf_incoming incoming = {"the import", *exported.id ? exported.id : NULL, version, RF_INCOMING_FILE,
                                         source,       .file_time = file.st_mtime};
    return rf_guest_may_supersede(env, guest, &incoming, discard_newer, err);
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

static int import_guest(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    const char *const *files = (const char *const *)call->words + 1;
    rf_autofree char *kept = NULL;
    const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_ADD, err);
    if (!guest || check_newer(rf_call_env(call), guest, files[0], options->discard_newer, err) < 0)
        return -1;
    if (rf_guest_import(rf_call_runner(call), guest, files, options->replace ? &kept : NULL, err) < 0)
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

/* 1 if the guest has no system yet and `locked` is false. Changing an ISO takes no lock, because a run that waits for
 * the guest's installation holds it. */
static int change_medium(struct rf_call *call, const struct rf_install_media *media, bool locked, rf_error **err)
{
    const char *name = call->words[0], *iso = media->iso;
    rf_autosecret char *password = NULL;
    rf_autoonnode struct rf_on_node node = {0};
    if ((locked ? rf_on_node_claim(&node, name, RF_OP_IMPORT, err) : rf_on_node_open(&node, err)) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_find_guest(node.model, name, RF_HINT_ADD, err);
    if (!guest)
        return -1;
    const bool first = iso && !rf_guest_settled(guest);
    if (first && !locked)
        return 1;
    if ((iso ? rf_guest_insert_media(rf_call_runner(call), guest, media, &password, err)
             : rf_guest_eject_media(guest, err)) < 0)
        return -1;
    printf(iso ? "inserted the ISO into %s\n" : "the CD drive of %s is empty\n", name);
    if (password)
        printf("the password in its answer file is shown only now: %s\n", password);
    if (first || media->answers || media->drivers)
        printf("run 'richtfest apply --node' to start the guest, then %s its console\n",
               media->answers ? "watch the installation on" : "install it on");
    return 0;
}

static int cdrom(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    const bool extras = options->media.answers || options->media.drivers;
    if (call->count != (options->eject ? 1 : 2))
        return rf_wrong_words(call);
    if (options->eject && extras)
        return rf_usage(call, "--eject removes all CDs, and takes no other option");
    options->media.iso = call->words[1];
    const int result = change_medium(call, &options->media, extras, err);
    return result > 0 ? change_medium(call, &options->media, true, err) : result;
}

const struct rf_subcommand rf_cmd_guest_import = {
    RF_COMMAND("guest import", "GUEST FILE... [--replace-its-disk] [--discard-newer] [--json]", import_guest),
    .summary = "import an OVA, a vzdump backup or disk images for a guest in the profile",
    .help = "FILE is one OVA, OVF or vzdump backup of Proxmox VE, or one VMDK, VHDX, VHD, VDI, qcow2 or raw image per\n"
            "disk, boot disk first.\n"
            "Use the recipe 'custom' for a VM from another hypervisor, and the original recipe for an export. Shut\n"
            "the guest down before replacing its disks; its snapshots, UEFI variables and TPM state are removed.\n",
    RF_OPTIONS(RF_FLAG(replace, "replace-its-disk", "replace the guest's existing disks, keeping the old ones as files",
                       .effects = RF_DESTROYS_DATA),
               RF_FLAG(discard_newer, RF_DISCARD_NEWER,
                       "go on although a copy or an unfinished live restore may have newer data",
                       .effects = RF_DESTROYS_DATA),
               RF_OPTION_EVENTS),
    .words = {2, RF_MANY, "expected a guest and an image"},
    RF_CLAIM(RF_OP_IMPORT),
    .output = RF_OUTPUT_WRAPPED,
    .effects = RF_USES_FILES | RF_CHANGES_GUEST,
    .outlives_session = true,
};

const struct rf_subcommand rf_cmd_guest_cdrom = {
    RF_COMMAND("guest cdrom", "GUEST (ISO [--answers PATH] [--drivers ISO] | --eject)", cdrom),
    .summary = "insert an ISO into a guest's CD drive, or eject it",
    .help = "For guests of the recipe 'custom', also while they run. The ISO is copied. A guest without a system gets\n"
            "an empty disk, and boots from the ISO until a system is installed.\n",
    RF_OPTIONS(RF_FLAG(eject, "eject", "eject all CDs and delete the node's copies"),
               RF_ONCE(media.answers, "answers", "PATH",
                       "add a CD with Windows' answer file, or with a directory's files; only for blank disks"),
               RF_ONCE(media.drivers, "drivers", "ISO", "add a second ISO, such as one with drivers")),
    .words = {1, 2, "expected a guest, and either an ISO or --eject"},
    .effects = RF_USES_FILES | RF_CHANGES_GUEST,
    .outlives_session = true,
};
