/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/upkeep_plan.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/harden/access.h"
#include "postinstall/harden/cockpit_login.h"
#include "postinstall/monitor/exporter.h"

#include <string.h>

enum { LANE_ACCESS = 89980, LANE_COCKPIT, LANE_EXPORTER };

static json_t *digest_of(const char *root, const char *file)
{
    char hex[RF_SHA256_HEX];
    rf_autofree char *path = rf_format("%s%s", root, file);
    return rf_exists(path) && rf_sha256_file(path, hex, NULL, NULL, NULL) == 0 ? json_string(hex) : NULL;
}

void rf_upkeep_facts(json_t *facts, const char *root)
{
    rf_autojson json_t *known = json_pack("{s:o*,s:o*,s:s*}", "access", digest_of(root, RF_ACCESS_FILE), "exporter",
                                          digest_of(root, RF_EXPORTER_FILE), "cockpit", rf_cockpit_login_state(root));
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
    add(plan, &rf_step_access, model, LANE_ACCESS, has_digest(digest, before) || has_digest(digest, after), title);
}

void rf_upkeep_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *known = json_object_get(facts, "upkeep");
    const char *cockpit = rf_json_string(known, "cockpit"), *exporter = rf_json_string(known, "exporter");
    const bool totp = model->profile->access.cockpit_totp;
    rf_autofree char *settings = rf_exporter_text(model->profile);
    add_access(model, rf_json_string(known, "access"), plan);
    if (cockpit || totp)
        add(plan, &rf_step_cockpit_login, model, LANE_COCKPIT, cockpit && strcmp(cockpit, totp ? "totp" : "limit") == 0,
            totp ? "Limit failed Cockpit logins and require a one-time code" : "Limit failed Cockpit logins");
    if (settings || exporter)
        add(plan, &rf_step_exporter, model, LANE_EXPORTER, has_digest(exporter, settings),
            settings ? "Serve Prometheus metrics" : "Stop serving Prometheus metrics");
}
