/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/changes.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/model/cluster.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"
#include "profiles/diff.h"
#include "profiles/schema/public.h"

#include <fnmatch.h>
#include <string.h>

struct change {
    const rf_profile *before, *after;
    const char *old, *now;
    char *key;                       /* without the names in its brackets */
    const struct rf_guest *was, *is; /* the guest that it belongs to, or NULL */
};

static const char *const sentences[][2] = {
    {"now", "at once"},
    {"restart", "at the guest's next start; pauses it now for a snapshot"},
    {"next-start", "at the guest's next start"},
    {"new-disk", "at the guest's next start; its backups fail until then"},
    {"reconfigure", "reconfigures the guest; pauses it for a snapshot"},
    {"steps", "see the steps"},
    {"create", "creates the guest"},
    {"retire", "shuts the guest down and keeps its disks"},
    {"creation", "only when the guest or disk is created"},
    {"installation", "only at an installation"},
    {"backup", "at the next backup"},
    {"deletes-backups", "the next prune deletes older backups"},
    {"ends-backups", "backups end"},
    {"widens-access", "access becomes wider"},
    {"resets", "a change made outside the profile is lost"},
    {"reuses-disks", "the guest gets the kept disks of a removed guest, and its retention applies to their backups"},
};

static const char *sentence(const char *id)
{
    for (size_t i = 0; i < RF_COUNT(sentences); i++)
        if (rf_same(sentences[i][0], id))
            return sentences[i][1];
    return NULL;
}

/* Patterns spell the brackets of a key as "#". */
static bool matches(const struct change *change, const char *pattern)
{
    return fnmatch(pattern, change->key, FNM_EXTMATCH) == 0;
}

static bool names_setting(const char *key, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (rf_same(names[i], key))
            return true;
    return false;
}

static const char *setting_effect(const struct change *change)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autorecipe rf_recipe *recipe = rf_recipe_load(rf_recipes_dir(), change->is->recipe, &ignored);
    const char *rest = change->key + strlen("guests#.settings.");
    rf_autofree char *key = rf_format("%.*s", (int)strcspn(rest, ".#"), rest);
    if (!recipe)
        return "steps";
    const struct rf_recipe_machine *machine = &recipe->machine;
    const char *const hardware[] = {machine->firmware, machine->tpm,  machine->drivers, machine->clock,
                                    machine->hyperv,   machine->uuid, machine->nic_name};
    const char *const proxy[] = {recipe->publish.host, recipe->publish.body_of, recipe->publish.port_of};
    if (names_setting(key, hardware, RF_COUNT(hardware)))
        return "restart";
    if (json_array_size(recipe->configure))
        return "reconfigure";
    for (size_t i = 0; i < recipe->probes_count; i++)
        if (rf_same(recipe->probes[i].when, key) || rf_same(recipe->probes[i].port_of, key))
            return "now";
    return names_setting(key, proxy, RF_COUNT(proxy)) ? "now" : "creation";
}

/* An existing disk keeps its size then. */
static bool shrinks_disk(const struct change *change)
{
    uint64_t old, now;
    return matches(change, "guests#.@(disk|data_disks#.size)") && change->old && change->now &&
           rf_parse_size(change->old, &old, NULL) == 0 && rf_parse_size(change->now, &now, NULL) == 0 && now < old;
}

static const char *effect_of(const struct change *change)
{
    static const char *const effects[][2] = {
        {"guests#.@(cores|memory|mac|bridge|vlan)", "restart"},
        {"guests#.start_after", "next-start"},
        {"guests#.@(pool|node|data_disks#.pool)", "creation"},
        {"guests#.@(ha|ipv6|lan.address|lan.gateway|directory|joins)", "steps"},
        {"@(backup|guests#.backup)?(.*)", "backup"},
        {"@(requires|node.restore|delivery|proxmox).*", "installation"},
        {"@(storage|cluster|network.uplink|network.bridges#|network.links#).*", "steps"},
    };
    if (!change->was != !change->is)
        return change->is ? "create" : "retire";
    if (change->is && matches(change, "guests#.settings.*"))
        return setting_effect(change);
    if (change->is && change->was->data_disks_count != change->is->data_disks_count &&
        matches(change, "guests#.data_disks#.size") && !(change->old && change->now))
        return change->now ? "new-disk" : "restart";
    if (shrinks_disk(change))
        return "creation";
    for (size_t i = 0; i < RF_COUNT(effects); i++)
        if (matches(change, effects[i][0]))
            return effects[i][1];
    return "now";
}

static bool backs_up(const rf_profile *profile, const struct rf_guest *guest)
{
    return profile->backup.repository && !profile->backup.read_only && (!guest || guest->backup);
}

static bool ends_backups(const struct change *change)
{
    if (!backs_up(change->before, change->was) || (change->is && !change->was))
        return false;
    if (change->was && !change->is)
        return matches(change, "guests#.name");
    if (change->was && matches(change, "guests#.data_disks*"))
        return !change->now && change->is->data_disks_count < change->was->data_disks_count;
    if (matches(change, "backup.?(copy.)repository"))
        return change->old;
    return matches(change, "@(backup.read_only|guests#.backup)") && !backs_up(change->after, change->is);
}

static bool prunes(const rf_profile *profile, bool copy)
{
    return backs_up(profile, NULL) &&
           (copy ? profile->backup.copy.repository && profile->backup.copy.prune == RF_PRUNE_NODE
                 : profile->backup.prune == RF_PRUNE_NODE);
}

/* Compares what applies, because a deleted key brings a default back, and a guest may inherit a period. */
static bool deletes_backups(const struct change *change)
{
    const rf_profile *before = change->before, *after = change->after;
    const struct rf_retention was = rf_profile_backup_policy(before, change->was).keep,
                              is = rf_profile_backup_policy(after, change->is).keep;
    if (!before->backup.repository || !change->was != !change->is)
        return false;
    if (matches(change, "backup.@(prune|read_only)") && !prunes(before, false) && prunes(after, false))
        return true;
    if (matches(change, "backup.copy.prune"))
        return before->backup.copy.repository && !prunes(before, true) && prunes(after, true);
    return (prunes(after, false) || prunes(after, true)) &&
           ((matches(change, "*backup.keep.daily") && is.daily < was.daily) ||
            (matches(change, "*backup.keep.weekly") && is.weekly < was.weekly) ||
            (matches(change, "*backup.keep.monthly") && is.monthly < was.monthly) ||
            (matches(change, "*backup.keep.yearly") && is.yearly < was.yearly));
}

/* Without any source, everyone may connect. */
static bool admits_more(const struct rf_sources *was, const struct rf_sources *is)
{
    for (size_t i = 0; was->count && i < is->count; i++)
        if (!rf_sources_have(was, is->items[i]))
            return true;
    return was->count && !is->count;
}

static bool opens_port(const struct change *change, const char *name, const struct rf_admin_port *was,
                       const struct rf_admin_port *is)
{
    rf_autofree char *from = rf_format("access.%s.from?(#)", name), *limit = rf_format("access.%s.rate_limit", name);
    if (matches(change, limit))
        return was->rate_limit && !is->rate_limit;
    return matches(change, from) && (change->now || !is->from.count) && admits_more(&was->from, &is->from);
}

static bool forwarded_before(const struct rf_guest *was, const struct rf_guest *is, const struct rf_public_port *port)
{
    for (size_t i = 0; was && i < was->public.ports_count; i++) {
        const struct rf_public_port *old = &was->public.ports[i];
        if (rf_same(old->port, port->port) && old->to == port->to &&
            !admits_more(rf_public_sources(was, old), rf_public_sources(is, port)))
            return true;
    }
    return false;
}

static bool exposes_guest(const struct change *change)
{
    const struct rf_guest *was = change->was, *is = change->is;
    if (!is || !matches(change, "guests#.public.@(from|ports)*"))
        return false;
    for (size_t i = 0; i < is->public.ports_count; i++)
        if (!forwarded_before(was, is, &is->public.ports[i]))
            return true;
    return was && admits_more(&was->public.from, &is->public.from);
}

static bool widens_access(const struct change *change)
{
    /* Any new value of these keys admits somebody. */
    static const char grants[] =
        "@(node.admins#.@(name|ssh_keys|recipient_keys)|access.vpn.peers?(#.name|#.public_key|#.networks)|"
        "access.staff#.@(name|guests)|monitoring.metrics.from|guests#.reach)?(#)";
    static const char exposes[] = "guests#.@(open|lan.open|bridge|vlan|settings.host)?(#)";
    const rf_profile *before = change->before, *after = change->after;
    const bool reorders = change->old && change->now && strstr(change->now, ", ");
    if (change->now && !reorders && strcmp(change->now, "(empty)") != 0 &&
        (matches(change, grants) || matches(change, exposes)))
        return true;
    return exposes_guest(change) || opens_port(change, "ssh", &before->access.ssh, &after->access.ssh) ||
           opens_port(change, "cockpit", &before->access.cockpit, &after->access.cockpit) ||
           (matches(change, "access.cockpit.totp") && before->access.cockpit_totp && !after->access.cockpit_totp) ||
           (matches(change, "access.staff#.role") && rf_same(change->now, "operator")) ||
           (matches(change, "access.fleet") && !before->access.fleet && after->access.fleet) ||
           (matches(change, "access.passwordless_export") && !before->access.passwordless_export &&
            after->access.passwordless_export) ||
           (matches(change, "updates.signers?(#)") && before->updates.signers_count && !reorders &&
            (change->now || !after->updates.signers_count)) ||
           (matches(change, "guests#.lan.router") && change->is && change->is->lan.router);
}

static char *without_names(const char *key)
{
    char *plain = rf_strdup("");
    for (const char *at = key; *at; at += *at != '\0') {
        const size_t length = strcspn(at, "[");
        rf_append(&plain, "%.*s%s", (int)length, at, at[length] ? "#" : "");
        at = strchrnul(at + length, ']');
    }
    return plain;
}

static void judge(json_t *entry, const rf_profile *before, const rf_profile *after)
{
    const char *key = rf_json_field(entry, "key"),
               *name = rf_starts_with(key, "guests[") ? key + strlen("guests[") : "";
    rf_autofree char *plain = without_names(key), *guest = rf_format("%.*s", (int)strcspn(name, "]"), name);
    const struct change change = {before,
                                  after,
                                  rf_json_string(entry, "old"),
                                  rf_json_string(entry, "new"),
                                  plain,
                                  rf_profile_guest(before, guest),
                                  rf_profile_guest(after, guest)};
    const char *risk = ends_backups(&change)      ? "ends-backups"
                       : deletes_backups(&change) ? "deletes-backups"
                       : widens_access(&change)   ? "widens-access"
                                                  : NULL;
    json_object_update_new(entry, json_pack("{s:s,s:s*}", "effect", effect_of(&change), "risk", risk));
}

/* A value that the new profile sets anew is no surprise, and has its own entry. */
static void add_resets(json_t *changes, const struct rf_node_guest *guest, const json_t *facts)
{
    const char *name = guest->asked->name, *key;
    rf_autojson json_t *drift = rf_guest_drift(guest, json_object_get(json_object_get(facts, "guests"), name));
    json_t *values;
    json_object_foreach(drift, key, values)
    {
        rf_autofree char *path = rf_format("guests[%s].%s", name, key);
        if (!rf_json_find(changes, "key", path))
            json_array_append_new(changes, json_pack("{s:s,s:O,s:O,s:s,s:s,s:b}", "key", path, "old",
                                                     json_object_get(values, "actual"), "new",
                                                     json_object_get(values, "profile"), "effect", "next-start", "risk",
                                                     "resets", "outside", true));
    }
}

/* A removed guest keeps its records until its disks are deleted. */
static void warn_of_reuse(json_t *changes, const rf_profile *before, const rf_profile *after)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", NULL);
    for (size_t i = 0; i < after->guests_count; i++) {
        const char *name = after->guests[i].name;
        rf_autofree char *key = rf_format("guests[%s].name", name);
        if (!rf_profile_guest(before, name) &&
            (rf_record_exists(rf_record("", RF_REC_SETTLED, name)) || rf_cluster_entry(cluster, name).recorded))
            json_object_set_new(rf_json_find(changes, "key", key), "risk", json_string("reuses-disks"));
    }
}

json_t *rf_changes(const rf_profile *before, const rf_profile *after, const json_t *facts)
{
    rf_autoproblems rf_problems problems = {0};
    json_t *changes = rf_profile_diff(before->document, after->document);
    for (size_t i = 0; i < json_array_size(changes); i++)
        judge(json_array_get(changes, i), before, after);
    if (facts)
        warn_of_reuse(changes, before, after);

    rf_autoprofile rf_profile *valid =
        facts ? rf_profile_parse("", before->text, strlen(before->text), &problems) : NULL;
    rf_autonodemodel rf_node_model *model = valid ? rf_node_model_new(valid, facts, NULL, &problems) : NULL;
    for (size_t i = 0; model && i < model->guests_count; i++)
        if (rf_profile_guest(after, model->guests[i].asked->name) && rf_guest_is_local(&model->guests[i]))
            add_resets(changes, &model->guests[i], facts);
    return changes;
}

const char *rf_change_risk(const json_t *change)
{
    return sentence(rf_json_string(change, "risk"));
}

char *rf_change_text(const json_t *change, const char *indent)
{
    rf_autofree char *values = rf_profile_change_text(change);
    char *text = rf_format("%s%s", indent, values);
    if (sentence(rf_json_string(change, "effect")))
        rf_append(&text, " [%s]", sentence(rf_json_string(change, "effect")));
    if (rf_change_risk(change))
        rf_append(&text, "\n%s    WARNING: %s", indent, rf_change_risk(change));
    return text;
}
