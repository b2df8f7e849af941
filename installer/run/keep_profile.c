/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/keep_profile.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "installer/run/audit_profile.h"
#include "profiles/yaml/value.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

#define APPLIED RF_STATE_DIR "/profile.applied"

/* node.id out of a text that may be wrong elsewhere; the caller frees it. NULL: it does not say. */
static char *id_in(const char *text)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = rf_yaml_read("", text, strlen(text), &ignored);
    const rf_node *node = root ? rf_node_child(root, "node") : NULL;
    const rf_node *id = node ? rf_node_child(node, "id") : NULL;
    return id && id->kind == RF_NODE_TEXT ? rf_strdup(id->text) : NULL;
}

int rf_profile_check_node(const rf_profile *profile, const char *path, rf_error **err)
{
    rf_autosecret char *text = NULL; /* report.url may hold a token */
    if (!rf_exists(path))
        return 0;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, NULL, err) < 0)
        return -1;
    rf_autofree char *own = id_in(text);
    if (!own || strcmp(own, profile->node.id) == 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s is the profile of node %s, but this is node %s; nothing was changed. Use the profile with `id: "
                   "%s` (the stored profile is %s)",
                   profile->file, profile->node.id, own, own, path);
}

int rf_profile_keep(rf_events *events, const rf_profile *profile, const char *path, rf_error **err)
{
    rf_autosecret char *former = NULL;
    rf_autofree char *before = rf_format("%s" RF_PROFILE_BEFORE, path);
    if (rf_exists(path) && rf_read_file(path, RF_PROFILE_MAX, &former, NULL, err) < 0)
        return rf_wrap(err, "cannot store the node's profile");
    if (former && strcmp(former, profile->text) == 0)
        return 0;
    if (rf_private_there("", err) < 0) /* what guests were made of, which a profile must not change, can't be read */
        return rf_wrap(err, "cannot store the node's profile");
    if ((former && rf_write_file(before, former, strlen(former), 0600, err) < 0) ||
        rf_write_file(path, profile->text, strlen(profile->text), 0600, err) < 0)
        return rf_wrap(err, "cannot store the node's profile");
    if (former && strcmp(path, RF_STATE_PROFILE) == 0)
        rf_audit_profile("changed the profile:");
    rf_emit_message(events, RF_PROGRESS, "%s is now this node's profile (stored as %s; previous profile: %s)",
                    profile->file, path, former ? before : "none");
    if (profile->node.restore.url)
        rf_emit_message(events, RF_PROGRESS,
                        "node.restore applies only to an installation; this node keeps its identity, and you can "
                        "remove the setting");
    return 0;
}

/* Of the values, because a cluster may rewrite the layout. */
static void stored_digest(char ret_hex[RF_SHA256_HEX])
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size = 0;
    rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, NULL);
    rf_autonode rf_node *root = text ? rf_yaml_read("", text, size, &ignored) : NULL;
    rf_autojson json_t *json = root ? rf_node_json(root) : NULL;
    rf_autosecret char *values = json_dumps(json, JSON_SORT_KEYS) ?: rf_strdup("");
    rf_sha256(values, strlen(values), ret_hex);
}

void rf_profile_mark_applied(void)
{
    char digest[RF_SHA256_HEX];
    stored_digest(digest);
    rf_config_file_set("", APPLIED, digest, 0600, NULL);
}

bool rf_profile_pending(void)
{
    char digest[RF_SHA256_HEX];
    stored_digest(digest);
    return !rf_config_file_is("", APPLIED, digest);
}
