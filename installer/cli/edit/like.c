// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/edit/like.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/import/appliance.h"

#include <sys/param.h>

static json_t *size_word(const char *key, uint64_t bytes, uint64_t least)
{
    rf_autofree char *size = rf_profile_size_text(MAX(bytes, least));
    return json_sprintf("%s=%s", key, size);
}

/* What the files do not state keeps the recipe's default. */
static json_t *words_for(const struct rf_appliance *appliance)
{
    const struct rf_ovf *ovf = &appliance->ovf;
    const struct rf_pve_config *pve = &appliance->pve;
    const char *const texts[][2] = {
        {"settings.firmware", ovf->firmware
                                  ?: ovf->tpm ? "uefi"
                                              : NULL},
        {"settings.tpm", ovf->tpm        ? "true"
                         : ovf->firmware ? ""
                                         : NULL},
        {"settings.drivers", pve->drivers},
        {"settings.nic_name", pve->nic_name},
        {"settings.uuid", pve->uuid},
        {"settings.clock", (pve->keys ? pve->local_clock : ovf->windows) ? "local" : NULL},
        {"settings.hyperv", ovf->windows ? "true" : NULL},
    };
    json_t *words = json_array();
    if (ovf->cores)
        json_array_append_new(words, json_sprintf("cores=%u", ovf->cores));
    if (ovf->memory)
        json_array_append_new(words, size_word("memory", ovf->memory, 128 * RF_MIB));
    for (size_t i = 0; i < appliance->count; i++)
        json_array_append_new(words,
                              size_word(i ? "data_disks+" : "disk", appliance->disks[i].size, i ? RF_MIB : RF_GIB));
    if (pve->mac) /* YAML 1.1 parsers take one that has only digits for a number */
        json_array_append_new(words, json_sprintf("mac=\"%s\"", pve->mac));
    for (size_t i = 0; i < RF_COUNT(texts); i++)
        if (texts[i][1])
            json_array_append_new(words, json_sprintf("%s=%s", texts[i][0], texts[i][1]));
    return words;
}

int rf_edits_like(struct rf_edits *edits, const char *prefix, const char *const *files, rf_runner *runner,
                  rf_error **err)
{
    rf_autoappliance struct rf_appliance appliance = {0};
    if (rf_appliance_open(&appliance, files, err) < 0 || rf_appliance_check(runner, &appliance, err) < 0)
        return -1;
    rf_autojson json_t *words = words_for(&appliance);
    for (size_t i = 0; i < json_array_size(words); i++)
        if (rf_edits_parse(edits, prefix, json_string_value(json_array_get(words, i)), err) < 0)
            return -1;
    return 0;
}
