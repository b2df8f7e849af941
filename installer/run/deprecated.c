/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/deprecated.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/catalog/compose_stack.h"
#include "postinstall/catalog/recipe.h"
#include "profiles/schema/uplink.h"
#include "raid/disk/present.h"

#include <ctype.h>
#include <string.h>

static bool variable_is(const char *name, const char *value)
{
    const char *found = getenv(name);
    return found && strcmp(found, value) == 0;
}

/* Every version, 0.1.0 included, asks the program of a new boot environment in exactly this way, in a chroot without
 * the node's state (installer/boot/root_profile.c). */
static bool is_upgrade(const rf_profile *profile)
{
    return strcmp(profile->file, "<stdin>") == 0 && variable_is("RICHTFEST_RECIPES", RF_RECIPES_DIR);
}

static bool is_reinstallation(const rf_profile *profile)
{
    rf_automachine rf_machine *machine = NULL;
    rf_autoproblems rf_problems ignored = {0};
    if (!rf_exists(RF_MEDIUM_DIR) || rf_exists(RF_STATE_PROFILE) || rf_machine_probe("", &machine, NULL) < 0)
        return false;
    rf_layout *layout = rf_layout_present(profile, machine, &ignored);
    const bool present = layout != NULL;
    rf_layout_free(layout);
    return present;
}

/* Without list indexes, because entries may move. The text names the value. */
static char *identity(const struct rf_problem *problem)
{
    char *text = rf_format("%s\n%s", problem->key, problem->text), *out = text, *in = text;
    for (bool index = false; *in != '\n'; in++) {
        index = *in == '[' || (index && isdigit((unsigned char)*in));
        if (!index)
            *out++ = *in;
    }
    memmove(out, in, strlen(in) + 1);
    return text;
}

/* How often the node's stored profile has each deprecated value, by identity. */
static json_t *stored_counts(const char *node_id)
{
    json_t *counts = json_object();
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(RF_STATE_PROFILE, RF_PROFILE_MAX, &text, &size, NULL) < 0)
        return counts;
    rf_autoprofile rf_profile *stored = rf_profile_parse(RF_STATE_PROFILE, text, size, &ignored);
    if (!stored || strcmp(stored->node.id, node_id) != 0)
        return counts;
    rf_guests_review(stored, rf_recipes_dir(), &ignored, &stored->deprecated);
    if (!ignored.count)
        rf_stacks_review(stored, rf_recipes_dir());
    for (size_t i = 0; i < stored->deprecated.count; i++) {
        rf_autofree char *key = identity(&stored->deprecated.items[i]);
        json_object_set_new_nocheck(counts, key, json_integer(rf_json_integer(counts, key, 0) + 1));
    }
    return counts;
}

static void add(rf_problems *list, const struct rf_problem *one, const char *suffix)
{
    rf_problem_at(list, one->file, one->line, one->column, one->key, "%s%s", one->text, suffix);
}

void rf_deprecated_refuse(const rf_profile *profile, rf_problems *problems)
{
    if (!profile->deprecated.count || strcmp(profile->file, RF_STATE_PROFILE) == 0 ||
        variable_is(RF_EXISTING_NODE, "1") || is_upgrade(profile) || is_reinstallation(profile))
        return;
    rf_autojson json_t *counts = stored_counts(profile->node.id);
    for (size_t i = 0; i < profile->deprecated.count; i++) {
        rf_autofree char *key = identity(&profile->deprecated.items[i]);
        const json_int_t left = rf_json_integer(counts, key, 0);
        if (left > 0)
            json_object_set_new_nocheck(counts, key, json_integer(left - 1));
        else if (!profile->node.restore.url || strcmp(profile->deprecated.items[i].key, "node.restore") == 0)
            add(problems, &profile->deprecated.items[i], "");
    }
}

static void check_subnet(rf_profile *profile, const char *key, const char *subnet, bool used)
{
    const char *overlap = used ? rf_uplink_overlap(&profile->network.uplink, subnet) : NULL;
    if (overlap)
        rf_profile_problem(profile, &profile->deprecated, key,
                           "%s overlaps the provider's network (%s); choose another private subnet", subnet, overlap);
}

void rf_deprecated_overlaps(rf_profile *profile, rf_problems *problems)
{
    check_subnet(profile, "network.guests.subnet", profile->network.guests.subnet, profile->guests_count);
    check_subnet(profile, "access.vpn.subnet", profile->access.vpn.subnet, profile->access.vpn.peers_count);
    check_subnet(profile, "cluster.subnet", profile->cluster.subnet, profile->cluster.id);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++) {
        rf_autofree char *key = rf_format("access.vpn.peers[%zu].networks", i);
        for (size_t j = 0; j < profile->access.vpn.peers[i].networks.count; j++)
            check_subnet(profile, key, profile->access.vpn.peers[i].networks.items[j], true);
    }
    if (!rf_exists(RF_STATE_PROFILE))
        rf_deprecated_refuse(profile, problems);
}

void rf_deprecated_warn(const rf_profile *profile, rf_problems *warnings)
{
    for (size_t i = 0; i < profile->deprecated.count; i++)
        add(warnings, &profile->deprecated.items[i], " (accepted as before for an existing node)");
}
