/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Of recipe.yaml: an image that the node fetches, and a machine that the guest's settings choose. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/command.h"
#include "postinstall/catalog/recipe_read.h"

#include <string.h>

#define UEFI "uefi"
#define PLAIN "plain"
#define SCSI "virtio-scsi"

/* The name of a setting that must be there, of that type; NULL where the key is absent or wrong. */
static char *read_setting(const rf_recipe *recipe, const struct rf_reader *at, const char *key, const char *type,
                          bool required)
{
    const char *name = rf_reader_string(at, key, required);
    const struct rf_recipe_setting *setting = name ? rf_recipe_setting_named(recipe, name) : NULL;
    if (name && (!setting || !setting->type || strcmp(setting->type->name, type) != 0))
        rf_reader_problem(at, key, "there is no setting '%s' of type %s", name, type);
    return rf_strdup(name);
}

static bool offers(const struct rf_recipe_setting *setting, const char *word)
{
    return rf_json_contains(setting->choices, word);
}

/* Every word that the setting offers must be one that this program knows. */
static void check_choices(const rf_recipe *recipe, const struct rf_reader *at, const char *key, const char *name,
                          const char *const *words)
{
    const struct rf_recipe_setting *setting = name ? rf_recipe_setting_named(recipe, name) : NULL;
    rf_autofree char *list = NULL;
    size_t known = 0;
    for (; setting && *words; words++) {
        known += offers(setting, *words);
        rf_append(&list, "%s%s", !list ? "" : words[1] ? ", " : " and ", *words);
    }
    if (setting && known != json_array_size(setting->choices))
        rf_reader_problem(at, key, "the setting '%s' may only have the choices %s", name, list);
}

void rf_recipe_read_fetch(rf_recipe *recipe, const struct rf_reader *root)
{
    struct rf_reader fetch = rf_reader_map(root, "fetch"), machine = rf_reader_map(root, "machine");
    RF_READER_KNOWN(&fetch, "url", "sha256", "format", "installer", "manual");
    RF_READER_KNOWN(&machine, "firmware", "tpm", "drivers", "clock", "hyperv", "uuid", "nic_name");
    if (rf_reader_boolean(&fetch, "manual", false)) {
        RF_READER_KNOWN(&fetch, "manual");
        recipe->fetch.manual = true;
    } else if (fetch.node) {
        const bool installer = rf_reader_boolean(&fetch, "installer", false);
        recipe->fetch = (struct rf_recipe_fetch){.url = read_setting(recipe, &fetch, "url", "url", true),
                                                 .sha256 = read_setting(recipe, &fetch, "sha256", "sha256", true),
                                                 .format = read_setting(recipe, &fetch, "format", "choice", !installer),
                                                 .installer = installer};
        if (installer && recipe->fetch.format)
            rf_reader_problem(&fetch, "format", "an installer is always an ISO; remove 'format'");
        check_choices(recipe, &fetch, "format", recipe->fetch.format, RF_ARGV("qcow2", "raw"));
    }
    if (machine.node) {
        recipe->machine =
            (struct rf_recipe_machine){.firmware = read_setting(recipe, &machine, "firmware", "choice", false),
                                       .tpm = read_setting(recipe, &machine, "tpm", "boolean", false),
                                       .drivers = read_setting(recipe, &machine, "drivers", "choice", false),
                                       .clock = read_setting(recipe, &machine, "clock", "choice", false),
                                       .hyperv = read_setting(recipe, &machine, "hyperv", "boolean", false),
                                       .uuid = read_setting(recipe, &machine, "uuid", "uuid", false),
                                       .nic_name = read_setting(recipe, &machine, "nic_name", "choice", false)};
        check_choices(recipe, &machine, "nic_name", recipe->machine.nic_name,
                      RF_ARGV("enp1s0", "ens18", "enp6s18", "enp0s3"));
        check_choices(recipe, &machine, "clock", recipe->machine.clock, RF_ARGV("utc", "local"));
        check_choices(recipe, &machine, "firmware", recipe->machine.firmware, RF_ARGV("bios", UEFI));
        check_choices(recipe, &machine, "drivers", recipe->machine.drivers, RF_ARGV("virtio", SCSI, PLAIN));
    }
}

void rf_recipe_free_fetch(rf_recipe *recipe)
{
    free(recipe->fetch.url);
    free(recipe->fetch.sha256);
    free(recipe->fetch.format);
    free(recipe->machine.firmware);
    free(recipe->machine.tpm);
    free(recipe->machine.drivers);
    free(recipe->machine.clock);
    free(recipe->machine.hyperv);
    free(recipe->machine.uuid);
    free(recipe->machine.nic_name);
    free(recipe->nic_name);
    free(recipe->smbios_uuid);
}

static bool is_word(const json_t *settings, const char *name, const char *word)
{
    const char *value = rf_json_string(settings, name);
    return value && strcmp(value, word) == 0;
}

struct machine {
    bool uefi, tpm, plain;
};

static struct machine machine_of(const rf_recipe *recipe, const json_t *settings)
{
    struct machine machine = {recipe->uefi, recipe->tpm, recipe->plain};
    if (recipe->machine.firmware)
        machine.uefi = is_word(settings, recipe->machine.firmware, UEFI);
    if (recipe->machine.tpm)
        machine.tpm = rf_json_true(settings, recipe->machine.tpm);
    if (recipe->machine.drivers)
        machine.plain = is_word(settings, recipe->machine.drivers, PLAIN);
    return machine;
}

void rf_recipe_check_machine(const rf_recipe *recipe, const json_t *settings,
                             void (*problem)(void *data, const char *setting, const char *text), void *data)
{
    const struct machine machine = machine_of(recipe, settings);
    if (machine.tpm && !machine.uefi && recipe->machine.tpm)
        problem(data, recipe->machine.tpm, "a TPM requires UEFI; also set 'firmware: uefi'");
}

static bool wanted(const struct rf_recipe_probe *probe, const json_t *settings)
{
    const json_t *value = probe->when ? json_object_get(settings, probe->when) : NULL;
    const char *word = json_is_boolean(value) ? (json_is_true(value) ? "true" : "false") : json_string_value(value);
    return !probe->when || (probe->is ? word && strcmp(word, probe->is) == 0 : value != NULL);
}

/* A rule about passwords holds for those that the node makes, too: the directory would refuse them. */
static void choose_lengths(rf_recipe *recipe, const json_t *settings)
{
    for (size_t i = 0; i < recipe->secrets_count; i++) {
        struct rf_recipe_secret *secret = &recipe->secrets[i];
        json_int_t least = secret->at_least ? rf_json_integer(settings, secret->at_least, 0) : 0;
        if (least > (json_int_t)secret->length)
            secret->length = (unsigned)least;
    }
}

/* The published port's entry in `ports` follows, so that guests with `reach` get the same one as the proxy. */
static void choose_published_port(rf_recipe *recipe, const json_t *settings)
{
    if (!recipe->publish.port_of)
        return;
    const unsigned chosen = (unsigned)rf_json_integer(settings, recipe->publish.port_of, recipe->publish.port);
    for (size_t i = 0; i < recipe->ports_count; i++) {
        struct rf_recipe_port *port = &recipe->ports[i];
        if (port->port == recipe->publish.port && port->last == port->port)
            port->port = port->last = chosen;
    }
    recipe->publish.port = chosen;
}

void rf_recipe_choose(rf_recipe *recipe, const json_t *settings)
{
    const struct machine machine = machine_of(recipe, settings);
    size_t kept = 0;
    recipe->uefi = machine.uefi;
    recipe->tpm = machine.tpm;
    recipe->plain = machine.plain;
    recipe->scsi = is_word(settings, recipe->machine.drivers, SCSI);
    free(recipe->smbios_uuid);
    recipe->smbios_uuid = rf_strdup(rf_json_string(settings, recipe->machine.uuid));
    free(recipe->nic_name);
    recipe->nic_name = rf_strdup(rf_json_string(settings, recipe->machine.nic_name));
    recipe->local_clock = is_word(settings, recipe->machine.clock, "local");
    recipe->hyperv = rf_json_true(settings, recipe->machine.hyperv);
    recipe->publish.body =
        (uint64_t)rf_json_integer(settings, recipe->publish.body_of, 0) * RF_MIB ?: recipe->publish.body;
    for (size_t i = 0; i < recipe->probes_count; i++) {
        struct rf_recipe_probe *probe = &recipe->probes[i];
        if (probe->port_of)
            probe->port = (unsigned)rf_json_integer(settings, probe->port_of, probe->port);
        if (wanted(probe, settings))
            recipe->probes[kept++] = *probe;
        else
            rf_recipe_free_probe(probe);
    }
    recipe->probes_count = kept;
    choose_lengths(recipe, settings);
    choose_published_port(recipe, settings);
}
