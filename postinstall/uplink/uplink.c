/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/uplink.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/links.h"
#include "postinstall/uplink/stand_in.h"
#include "postinstall/uplink/uplink_change.h"
#include "postinstall/uplink/uplink_config.h"
#include "profiles/schema/uplink.h"

#include <string.h>

enum { TEXT_MAX = 65536 };

/* There while the files were changed and networkd has not been told; a restart tells it. */
#define RELOAD_OWED RF_RUN_DIR "/uplink-reload"

/* The settings that were last rolled back. */
#define REJECTED RF_CONFIG_DIR "/uplink-rejected"

/* While SBD runs, a node that loses its peers for some seconds resets itself. */
#define FENCING_ARMED "/run/sbd.pid"

static bool same(const char *left, const char *right)
{
    return left && right ? strcasecmp(left, right) == 0 : left == right;
}

/* By itself, or by the bridge, bond or VLAN on top of it. */
static bool leads_out(const rf_node_model *model, const char *card)
{
    rf_autofree char *directory = rf_node_path(model, "/sys/class/net");
    bool out = rf_way_out(model, card);
    for (rf_autolisting entry = rf_list_directory(directory); !out && rf_listing_next(&entry);) {
        rf_autofree char *port = rf_node_path(model, "/sys/class/net/%s/brif/%s", entry.name, card);
        rf_autofree char *lower = rf_node_path(model, "/sys/class/net/%s/lower_%s", entry.name, card);
        out = (rf_exists(port) || rf_exists(lower)) && rf_way_out(model, entry.name);
    }
    return out;
}

json_t *rf_uplink_facts(const char *root)
{
    const rf_node_model node = {.root = (char *)root}; /* nothing else of it is asked */
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read(root);
    rf_autofree char *owed = rf_node_path(&node, RELOAD_OWED);
    rf_autofree char *named = rf_uplink_is_automatic(&files) ? NULL : rf_uplink_files_macs(&files);
    rf_autofree char *card = rf_card_named(&node, named);
    rf_autofree char *instead = named && !card ? rf_stand_in_mac(&node) : NULL;
    if (!files.text[RF_FILE_NIC])
        return NULL;
    return json_pack("{s:s*,s:s*,s:s*,s:b,s:b,s:b,s:b,s:s*,s:s*}", "card", named, "used",
                     card && leads_out(&node, card) ? named : NULL, "instead", instead, "bridge",
                     files.text[RF_FILE_BRIDGE_NETDEV] != NULL, "reload", rf_exists(owed), "bond",
                     files.text[RF_FILE_BOND] != NULL, "outdated", rf_uplink_is_outdated(&files), "settings",
                     files.text[RF_FILE_SETTINGS], "boot_args", files.text[RF_FILE_BOOT_ARGS]);
}

char *rf_uplink_text(const json_t *facts)
{
    const char *instead = rf_json_string(facts, "instead");
    if (!instead)
        return NULL;
    if (rf_json_true(facts, "bond"))
        return rf_format("the bond's NICs (%s) are missing, and the fallback NIC %s is used instead; update "
                         "`network.uplink.bond.members` and apply the profile",
                         rf_json_string(facts, "card"), instead);
    return rf_format("the uplink NIC %s is not in this machine, and %s is used as the fallback NIC: set \"%s\" as "
                     "`network.uplink.match.mac` in the profile and apply it",
                     rf_json_string(facts, "card"), instead, instead);
}

static bool names_another(const rf_profile *profile, const json_t *facts)
{
    const char *wanted = profile->network.uplink.match_mac;
    if (!facts || (!wanted && (rf_json_true(facts, "bridge") || rf_json_true(facts, "bond"))))
        return false;
    return !same(rf_json_string(facts, "card"), wanted);
}

/* A running node neither creates nor removes the bridge over its uplink. */
static bool same_bridging(const rf_profile *profile, const json_t *facts)
{
    return rf_json_true(facts, "bridge") == (rf_bridge_uplink(profile) != NULL);
}

char *rf_uplink_new_settings(const rf_profile *profile, const json_t *facts)
{
    const struct rf_uplink_files current = {.text[RF_FILE_BOOT_ARGS] = (char *)rf_json_string(facts, "boot_args")};
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_config(profile, &current);
    const char *settings = files.text[RF_FILE_SETTINGS];
    const bool outdated =
        rf_json_true(facts, "outdated") && same_bridging(profile, facts) && !rf_json_string(facts, "instead");
    if (!facts || (same(settings, rf_json_string(facts, "settings")) && !outdated))
        return NULL;
    return rf_strdup(settings ? settings : RF_UPLINK_DEFAULT);
}

bool rf_uplink_differs(const rf_profile *profile, const json_t *facts)
{
    rf_autofree char *settings = rf_uplink_new_settings(profile, facts);
    return settings || names_another(profile, facts) || rf_json_true(facts, "reload");
}

static enum rf_probe uplink_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    rf_autojson json_t *facts = rf_uplink_facts(model->root);
    return rf_uplink_differs(model->profile, facts) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static bool moves_to(const rf_node_model *model, const char *mac)
{
    rf_autofree char *nic = rf_card_named(model, mac);
    return nic && rf_way_out(model, NULL) && !leads_out(model, nic);
}

static int check_card(const rf_node_model *model, const char *wanted, bool bridged, rf_error **err)
{
    rf_autofree char *card = rf_card_named(model, wanted), *all = rf_cards_text(model);
    if (!wanted)
        return 0;
    if (!card)
        return rf_fail(
            err, RF_BAD_MACHINE,
            "network.uplink.match.mac: no NIC has the MAC address %s; available NICs: %s. The uplink was not changed",
            wanted, all);
    if (bridged && moves_to(model, wanted))
        return rf_fail(
            err, RF_BAD_MACHINE,
            "network.uplink.match.mac: %s (%s) is not the node's current uplink NIC, and switching could "
            "disconnect the node; nothing was changed. To switch manually from the provider's console, see " RF_DOCS
            "/how-to/replace-hardware.md",
            wanted, card);
    return 0;
}

static int rewrite(const rf_node_model *model, const char *file, const char *from, const char *to, rf_error **err)
{
    rf_autofree char *path = rf_node_path(model, "%s", file), *text = NULL;
    if (!rf_exists(path))
        return 0;
    if (rf_read_file(path, TEXT_MAX, &text, NULL, err) < 0)
        return -1;
    rf_autofree char *changed = rf_replace(text, from, to);
    return rf_write_file(path, changed, strlen(changed), 0644, err);
}

static int owe_reload(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *directory = rf_node_path(model, RF_RUN_DIR), *owed = rf_node_path(model, RELOAD_OWED);
    return rf_make_dirs(directory, 0700, err) < 0 ? -1 : rf_write_file(owed, "", 0, 0600, err);
}

/* The card's own file last: by that one it is seen whether all is done. */
static int name_card(const rf_node_model *model, const char *wanted, rf_error **err)
{
    rf_autofree char *named = rf_card_in_file(model, RF_UPLINK_NETWORK);
    rf_autofree char *from = named && wanted ? rf_strdup(named) : rf_uplink_match(named),
                     *to = named && wanted ? rf_strdup(wanted) : rf_uplink_match(wanted);
    rf_autojson json_t *before = rf_uplink_facts(model->root);
    if (!names_another(model->profile, before))
        return 0; /* an attempt before this one did it */
    if (rewrite(model, RF_UPLINK_NETDEV, from, to, err) < 0 || rewrite(model, RF_UPLINK_NETWORK, from, to, err) < 0)
        return -1;
    rf_autojson json_t *after = rf_uplink_facts(model->root);
    if (names_another(model->profile, after))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s was edited manually and its NIC match cannot be found; enter %s there yourself",
                       RF_UPLINK_NETWORK, to);
    return 0;
}

/* The NIC is already in use, or the node has no network to lose: manual edits of the files stay. */
static int rename_nic(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    const bool runs = rf_way_out(model, NULL);
    rf_autofree char *owed = rf_node_path(model, RELOAD_OWED);
    if ((!runs && owe_reload(model, err) < 0) || name_card(model, model->profile->network.uplink.match_mac, err) < 0 ||
        (!runs && rf_run_argv(env->runner, RF_ARGV("networkctl", "reload"), err) < 0))
        return -1;
    unlink(owed);
    return 0;
}

static bool same_bridge(const struct rf_uplink_files *current, const struct rf_uplink_files *files)
{
    rf_autofree char *before = rf_config_value(current->text[RF_FILE_BRIDGE_NETDEV], "Name");
    rf_autofree char *after = rf_config_value(files->text[RF_FILE_BRIDGE_NETDEV], "Name");
    return same(before, after);
}

/* The service waits for our lock, and so rolls the change back as soon as this process dies. */
static int guard_change(struct rf_step_env *env, rf_error **err)
{
    rf_step_note(env, "connections may drop; the change is rolled back if the gateway does not answer in %.0f s",
                 rf_gateway_seconds());
    rf_run_argv(env->runner, RF_ARGV("systemctl", "reset-failed", "richtfest-uplink.service"), NULL);
    return rf_run_argv(env->runner, RF_ARGV("systemctl", "restart", "--no-block", "richtfest-uplink.service"), err);
}

static int reconfigure(struct rf_step_env *env, const rf_node_model *model, bool unattended, rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read(model->root);
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_config(model->profile, &current);
    rf_autojson json_t *json = rf_uplink_files_to_json(&files);
    rf_autofree char *attempt = rf_json_text(json);
    if (!same_bridge(&current, &files))
        return rf_fail(err, RF_BAD_MACHINE,
                       "network.uplink was not changed, because the profile also adds, renames or "
                       "removes the bridge over the uplink; restore that entry of network.bridges");
    if (rf_links_check_nics(model, &current, err) < 0)
        return -1;
    /* Each attempt is an outage. But if the old gateway is gone, the server may have moved to the new network. */
    if (unattended && rf_config_file_is(model->root, REJECTED, attempt) &&
        rf_uplink_wait(env->runner, model, &current, 0, rf_gateway_seconds(), NULL) == 0)
        return rf_fail(err, RF_BAD_MACHINE,
                       "these network.uplink settings were rolled back earlier; correct them, or "
                       "retry with `richtfest apply --node`");
    rf_autofree char *armed = rf_node_path(model, FENCING_ARMED);
    if (rf_exists(armed) && rf_uplink_wait(env->runner, model, &current, 0, rf_gateway_seconds(), NULL) == 0)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the uplink was not changed, because the interruption could reset this cluster member; run "
                       "`richtfest apply --node`, which moves its HA guests away first");
    if (guard_change(env, err) < 0 || rf_config_file_set(model->root, REJECTED, attempt, 0644, err) < 0)
        return -1;
    if (rf_uplink_change(env->runner, model, &files, err) < 0)
        return rf_wrap(err, "cannot apply network.uplink");
    if (rf_config_file_set(model->root, RELOAD_OWED, NULL, 0, err) < 0)
        return -1;
    return rf_config_file_set(model->root, REJECTED, NULL, 0, err);
}

static bool needs_reconfiguring(const rf_node_model *model, const rf_profile *profile, const json_t *facts)
{
    const char *wanted = profile->network.uplink.match_mac;
    rf_autofree char *settings = rf_uplink_new_settings(profile, facts);
    rf_autouplinkfiles struct rf_uplink_files current = rf_uplink_files_read(model->root);
    rf_autofree struct rf_card *nics = NULL;
    const bool selects = current.text[RF_FILE_OTHER_NICS] || (!wanted && rf_cards(model, &nics) > 1);
    return settings || selects || moves_to(model, wanted);
}

bool rf_uplink_interrupts(const rf_profile *profile)
{
    const rf_node_model node = {.root = (char *)""};
    rf_autojson json_t *facts = rf_uplink_facts(node.root);
    return rf_uplink_differs(profile, facts) && needs_reconfiguring(&node, profile, facts);
}

static int apply(struct rf_step_env *env, const rf_node_model *model, bool unattended, rf_error **err)
{
    const char *wanted = model->profile->network.uplink.match_mac;
    rf_autolock struct rf_lock lock = {0};
    if (rf_uplink_lock(model, &lock, err) < 0 || rf_uplink_recover(env->runner, model, err) < 0)
        return -1;
    rf_autojson json_t *facts = rf_uplink_facts(model->root);
    if (check_card(model, wanted, rf_json_true(facts, "bridge"), err) < 0)
        return -1;
    if (needs_reconfiguring(model, model->profile, facts))
        return reconfigure(env, model, unattended, err);
    return rename_nic(env, model, err);
}

static int uplink_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return apply(env, arg, false, err);
}

static int uplink_apply_unattended(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return apply(env, arg, true, err);
}

const struct rf_step_ops rf_step_uplink = {"uplink", uplink_probe, uplink_apply, NULL};
const struct rf_step_ops rf_step_uplink_unattended = {"uplink", uplink_probe, uplink_apply_unattended, NULL};
