/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest inspect. */
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "postinstall/import/appliance.h"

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
    if (appliance->pve.keys) {
        const struct rf_pve_config *pve = &appliance->pve;
        json_object_update_new(document, json_pack("{s:s*,s:s*,s:s*,s:s*,s:s,s:O}", "name", pve->name, "nic_name",
                                                   pve->nic_name, "mac", pve->mac, "uuid", pve->uuid, "drivers",
                                                   pve->drivers, "dropped", pve->dropped));
    }
    rf_print_json(RF_STEAL(document));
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

static void print_dropped(json_t *dropped)
{
    const char *key;
    json_t *why;
    json_object_foreach(dropped, key, why)
    {
        printf("  # not imported: %s: %s\n", key, json_string_value(why));
    }
}

static void print_settings(const struct rf_appliance *appliance)
{
    const struct rf_ovf *ovf = &appliance->ovf;
    const struct rf_pve_config *pve = &appliance->pve;
    const char *unstated = ovf->tpm ? "uefi" : "bios  # not stated in the files; set uefi if the VM used it";
    printf("    settings:\n      firmware: %s\n%s", ovf->firmware ?: unstated, ovf->tpm ? "      tpm: true\n" : "");
    if (pve->drivers)
        printf("      drivers: %s\n", pve->drivers);
    if (pve->nic_name)
        printf("      nic_name: %s\n", pve->nic_name);
    if (pve->uuid)
        printf("      uuid: %s\n", pve->uuid);
    printf("%s%s", (pve->keys ? pve->local_clock : ovf->windows) ? "      clock: local\n" : "",
           ovf->windows ? "      hyperv: true\n      port: 3389\n" : "");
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
    if (!appliance->pve.keys && !ovf->windows)
        printf("  # Linux will name the NIC enp1s0. Configure that name before the export, or see the setting "
               "`nic_name`.\n");
    print_dropped(appliance->pve.dropped);
    printf("  - name: %s\n    recipe: custom\n", appliance->pve.name ?: "imported");
    if (ovf->cores)
        printf("    cores: %u\n", ovf->cores);
    if (ovf->memory)
        printf("    memory: %s\n", memory);
    printf("    disk: %s\n", disk);
    if (appliance->count > 1)
        printf("    %s\n", data_disks);
    if (appliance->pve.mac)
        printf("    mac: \"%s\"\n", appliance->pve.mac);
    print_settings(appliance);
}

static int inspect(struct rf_call *call, rf_error **err)
{
    rf_autoappliance struct rf_appliance appliance = {0};
    if (rf_appliance_open(&appliance, (const char *const *)call->words, err) < 0 ||
        rf_appliance_check(rf_call_runner(call), &appliance, err) < 0)
        return -1;
    if (appliance.backup && rf_vzdump_read(appliance.backup, NULL, NULL, err) < 0)
        return rf_wrap(err, "cannot import %s", call->words[0]);
    (call->json ? print_json : print_entry)(&appliance);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_guest_inspect = {
    RF_COMMAND("guest inspect", "FILE... [--json]", inspect),
    .summary = "check a VM's files and print its entry for the profile",
    .help = "Takes the same files as 'guest import', or a VM's configuration from Proxmox VE, and changes nothing.\n"
            "Works on any machine with qemu-img.\n",
    RF_ONLY_JSON("print the hardware and disks as JSON"),
    .words = {1, RF_MANY, "expected an OVA, an OVF, a vzdump backup or disk images"},
    .effects = RF_USES_FILES,
};
