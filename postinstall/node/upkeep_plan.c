/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/node/upkeep_plan.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/harden/access.h"
#include "postinstall/harden/cockpit_login.h"
#include "postinstall/harden/export_password.h"
#include "postinstall/host/staff.h"
#include "postinstall/monitor/exporter.h"
#include "postinstall/network/custom_rules.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/protected.h"

#include <string.h>

enum { LANE_ACCESS = 89980, LANE_COCKPIT, LANE_EXPORTER, LANE_EXPORT, LANE_CUSTOM_RULES, LANE_PROTECTED, LANE_STAFF };

static json_t *digest_of(const char *root, const char *file)
{
    char hex[RF_SHA256_HEX];
    rf_autofree char *path = rf_format("%s%s", root, file);
    return rf_exists(path) && rf_sha256_file(path, hex, NULL, NULL, NULL) == 0 ? json_string(hex) : NULL;
}

void rf_upkeep_facts(json_t *facts, const char *root)
{
    rf_autojson json_t *known =
        json_pack("{s:o*,s:o*,s:o*,s:o*,s:o*,s:s*}", "protected", digest_of(root, RF_PROTECTED_FILE), "custom_rules",
                  rf_custom_rules_exist(root) ? json_true() : NULL, "export", digest_of(root, RF_EXPORT_SUDOERS),
                  "access", digest_of(root, RF_ACCESS_FILE), "exporter", digest_of(root, RF_EXPORTER_FILE), "cockpit",
                  rf_cockpit_login_state(root));
    rf_autojson json_t *staff = rf_staff_present(root);
    if (json_object_size(staff))
        json_object_set(known, "staff", staff);
    if (json_object_size(known))
        json_object_set(facts, "upkeep", known);
}

static bool has_digest(const char *digest, const char *text)
{
    char hex[RF_SHA256_HEX];
    if (!digest || !text)
        return false;
    rf_sha256(text, strlen(text), hex);
    return strcmp(digest, hex) == 0;
}

static void add(rf_plan *plan, const struct rf_step_ops *ops, const rf_node_model *model, unsigned lane, bool done,
                const char *title)
{
    struct rf_step *step = rf_plan_add(plan, ops, model, RF_PHASE_NODE, ops->name, "%s", title);
    step->lane = lane;
    step->independent = true;
    step->done = done;
}

static void append_port(char **title, const char *name, const struct rf_admin_port *port)
{
    rf_append(title, "%s from %s", name, port->from.count ? "" : "everywhere");
    for (size_t i = 0; i < port->from.count; i++)
        rf_append(title, "%s%s", i ? ", " : "", port->from.items[i]);
    if (port->rate_limit)
        rf_append(title, " (%u connections a minute)", port->rate_limit);
}

static void add_access(const rf_node_model *model, const char *digest, rf_plan *plan)
{
    if (!rf_access_restricted(model->profile)) {
        if (digest)
            add(plan, &rf_step_access, model, LANE_ACCESS, false, "Allow SSH and Cockpit from everywhere");
        return;
    }
    rf_autofree char *title = NULL, *before = rf_access_text(model, false), *after = rf_access_text(model, true);
    append_port(&title, "Allow SSH", &model->profile->access.ssh);
    append_port(&title, "; Cockpit", &model->profile->access.cockpit);
    if (model->profile->cluster.from.count)
        append_port(&title, "; cluster SSH", &(struct rf_admin_port){.from = model->profile->cluster.from});
    add(plan, &rf_step_access, model, LANE_ACCESS, has_digest(digest, before) || has_digest(digest, after), title);
}

static void add_cockpit_login(const rf_node_model *model, const char *state, rf_plan *plan)
{
    const bool totp = model->profile->access.cockpit_totp;
    if (state || totp)
        add(plan, &rf_step_cockpit_login, model, LANE_COCKPIT, state && strcmp(state, totp ? "totp" : "limit") == 0,
            totp ? "Limit failed Cockpit logins and require a one-time code" : "Limit failed Cockpit logins");
}

static void add_export_password(const rf_node_model *model, const char *digest, rf_plan *plan)
{
    const char *rule = rf_export_password_rule(model->profile);
    rf_autofree char *title =
        rf_format("%s%s",
                  model->profile->access.passwordless_export ? "Allow 'state export' without the sudo password"
                                                             : "Require the sudo password for 'state export'",
                  model->profile->access.fleet ? ", and accept signed fleet requests"
                  : digest                     ? ", and refuse fleet requests"
                                               : "");
    if (rule || digest)
        add(plan, &rf_step_export_password, model, LANE_EXPORT, has_digest(digest, rule), title);
}

static void add_staff(const rf_node_model *model, const json_t *present, rf_plan *plan)
{
    rf_autojson json_t *wanted = rf_staff_wanted(model->profile);
    rf_autofree char *title = NULL;
    for (size_t i = 0; i < model->profile->access.staff_count; i++)
        rf_append(&title, "%s %s (%s)",
                  i ? "," : "Allow only these staff accounts:", model->profile->access.staff[i].name,
                  rf_staff_role(&model->profile->access.staff[i]));
    if (title || present)
        add(plan, &rf_step_staff, model, LANE_STAFF, json_equal(present, wanted), title ?: "Delete the staff accounts");
}

void rf_restrictions_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *known = json_object_get(facts, "upkeep");
    add_access(model, rf_json_string(known, "access"), plan);
    add_export_password(model, rf_json_string(known, "export"), plan);
    add_staff(model, json_object_get(known, "staff"), plan);
    if (model->profile->access.cockpit_totp)
        add_cockpit_login(model, rf_json_string(known, "cockpit"), plan);
}

static bool has_step(const rf_plan *plan, const struct rf_step_ops *ops)
{
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].ops == ops)
            return true;
    return false;
}

void rf_upkeep_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *known = json_object_get(facts, "upkeep");
    const char *exporter = rf_json_string(known, "exporter");
    rf_autofree char *settings = rf_exporter_text(model->profile);
    if (!model->profile->access.cockpit_totp) /* then its failure is no reason to hold up the guests */
        add_cockpit_login(model, rf_json_string(known, "cockpit"), plan);
    if (settings || exporter)
        add(plan, &rf_step_exporter, model, LANE_EXPORTER, has_digest(exporter, settings),
            settings ? "Serve Prometheus metrics" : "Stop serving Prometheus metrics");
    if (rf_json_true(known, "custom_rules"))
        add(plan, &rf_step_custom_rules, model, LANE_CUSTOM_RULES, true,
            "Check the custom firewall rules in " RF_RULESETS_DIR);
    if ((rf_protected_may_change(model->profile) || json_object_get(known, "protected")) &&
        has_step(plan, &rf_step_isolation))
        add(plan, &rf_step_protected, model, LANE_PROTECTED, true, "Resolve the servers that guests must not reach");
}
