/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest profile show. */
#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "profiles/schema/schema.h"
#include "profiles/yaml/value.h"
#include "profiles/yaml/yaml.h"

/* What a form needs to know of each key; a guest's keys begin with "guests[].". */
static void add_keys(json_t *keys, const char *prefix, const struct rf_table *table)
{
    for (const struct rf_field *row = table->rows; row && row < table->rows + table->count; row++) {
        rf_autofree char *name = rf_format("%s%s", prefix, row->name), *below = rf_format("%s[].", name);
        json_t *choices = row->choices ? json_array() : NULL;
        for (const struct rf_choice *choice = row->choices; choice && choice->name; choice++)
            json_array_append_new(choices, json_string(choice->name));
        json_object_set_new(keys, name,
                            json_pack("{s:s,s:s,s:s*,s:s*,s:o*}", "type", row->type->name, "help", row->help, "default",
                                      row->fallback, "example", row->example, "choices", choices));
        if (row->element)
            add_keys(keys, below, row->element);
    }
}

/* "values" is null if the text is not YAML. */
static json_t *form_data(const char *text, size_t size)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = rf_yaml_read("", text, size, &ignored);
    char digest[RF_SHA256_HEX];
    json_t *keys = json_object();
    rf_sha256(text, size, digest);
    add_keys(keys, "", &rf_profile_table);
    return json_pack("{s:s,s:o?,s:o}", "sha256", digest, "values", root ? rf_node_json(root) : NULL, "keys", keys);
}

/* The profile is not parsed, so that an invalid one can be fetched and repaired. */
static int show(struct rf_call *call, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, err) < 0)
        return -1;
    if (!call->json) {
        fwrite(text, 1, size, stdout);
        return 0;
    }
    json_t *document = json_pack("{s:s,s:s%}", "path", RF_STATE_PROFILE, "text", text, size);
    if (!document)
        return rf_fail(err, RF_BAD_PROFILE, RF_STATE_PROFILE " is not valid UTF-8");
    json_object_update_new(document, form_data(text, size));
    rf_print_json(document);
    return 0;
}

const struct rf_subcommand rf_cmd_profile_show = {
    RF_COMMAND("profile show", "[--json]", show),
    .summary = "print the node's stored profile",
    .help = "URLs in the profile may contain tokens.\n",
    RF_ONLY_JSON("print the profile's text, checksum and values, and all valid keys, as JSON"),
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE | RF_REVEALS_SECRETS,
    .unaudited = true,
};
