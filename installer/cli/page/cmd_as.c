// SPDX-License-Identifier: GPL-3.0-or-later
/* richtfest as: the one command that sudo lets a staff account run. */
#include "installer/cli/audited.h"
#include "installer/cli/command_line.h"
#include "installer/cli/frame.h"
#include "installer/cli/roles.h"
#include "installer/run/actor.h"
#include "installer/run/audit.h"
#include "installer/run/service.h"
#include "postinstall/model/record.h"

enum { ON_NODE_WORDS = 3 }; /* cluster run NODE */

static int print_rights(const struct rf_staff *staff)
{
    json_t *guests = json_array();
    for (size_t i = 0; i < staff->guests_count; i++)
        if (rf_staff_operates(staff, staff->guests[i]))
            json_array_append_new(guests, json_string(staff->guests[i]));
    rf_print_json(json_pack("{s:s,s:s,s:o}", "name", staff->name, "role", rf_staff_role(staff), "guests", guests));
    return 0;
}

/* The page repeats its queries every few seconds, so the audit log has each once per session. */
static void audit_query(const json_t *actor, const struct rf_subcommand *command, const char *line)
{
    rf_autofree char *unit = rf_actor_unit(), *part = rf_format("%s.%s", rf_json_field(actor, "admin"), command->name);
    const struct rf_record mark = {"", RF_REC_STAFF_QUERY, .key = unit, .part = part};
    if (!rf_record_exists(mark) && rf_audit_record(actor, "query", line))
        rf_record_write(mark, "", NULL);
}

/* A command that changes something records itself. */
static int admit(const struct rf_staff *staff, const json_t *actor, int argc, char **argv, rf_error **err)
{
    int named;
    const struct rf_subcommand *command = rf_command_find(argc, argv, &named);
    if (!command)
        return rf_fail(err, RF_BAD_MACHINE, "the role %s may not run this command", rf_staff_role(staff));
    argc -= named - 1;
    argv += named - 1;
    const bool permitted = rf_role_check(staff, command, argc, argv, err) == 0;
    rf_autofree char *line = rf_audited_line(command, command->staff == RF_STAFF_NEVER ? 0 : argc, argv);
    if (!permitted)
        rf_audit_record(actor, "command-refused", line);
    else if (!(rf_command_effects(command, argc, argv) & ~RF_VIEWER_EFFECTS))
        audit_query(actor, command, line);
    return permitted ? 0 : -1;
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct rf_staff *staff = rf_profile_staff(call->node.profile, getenv("SUDO_USER"));
    if (!staff)
        return rf_fail(err, RF_BAD_MACHINE, "only an account of `access.staff` can run this, with sudo");
    if (call->count == 1 && rf_same(call->words[0], "whoami"))
        return print_rights(staff);
    const bool remote =
        call->count > ON_NODE_WORDS && rf_same(call->words[0], "cluster") && rf_same(call->words[1], "run");
    const int skipped = remote ? ON_NODE_WORDS : 0;
    rf_autojson json_t *actor = rf_actor();
    json_object_set_new(actor, "admin", json_string(staff->name));
    if (admit(staff, actor, call->count - skipped, call->words + skipped, err) < 0)
        return -1;
    return rf_service_exec(actor, (const char *const *)call->words, err);
}

const struct rf_subcommand rf_cmd_as = {
    RF_HIDDEN_COMMAND("as", "whoami | [cluster run NODE] COMMAND…", run),
    .summary = "run a command if the role of sudo's caller permits it",
    .words = {1, RF_MANY, "expected a command"},
    .verbatim = true,
    .access = RF_ACCESS_PROFILE,
    .effects = RF_GIVES_ROOT,
};
