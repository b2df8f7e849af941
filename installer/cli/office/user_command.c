/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/office/user_command.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/run/audit.h"
#include "postinstall/office/enforce.h"
#include "postinstall/office/groups.h"
#include "postinstall/office/users.h"

#include <string.h>

const struct rf_node_guest *rf_user_controller(const struct rf_call *call, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    return rf_users_controller(call->node.model, options->directory, err);
}

size_t rf_user_enforce(struct rf_call *call, json_t *result, const char *leaver)
{
    json_t *missed = rf_enforce_everywhere(call->node.model, rf_call_runner(call), leaver), *reason;
    rf_autojson json_t *handovers = json_incref(json_object_get(missed, RF_ENFORCE_HANDOVER));
    const char *place;
    json_object_del(missed, RF_ENFORCE_HANDOVER);
    const size_t count = json_object_size(missed);
    json_object_foreach(missed, place, reason)
    {
        rf_user_print(stderr,
                      "richtfest: warning: the latest change has not reached %s: %s; this is retried automatically",
                      place, json_string_value(reason) ?: "");
    }
    json_object_foreach(handovers, place, reason)
    {
        rf_user_print(stderr, "richtfest: warning: %s: %s", place, json_string_value(reason) ?: "");
    }
    json_object_update(missed, handovers);
    json_object_set(result, "handovers", handovers);
    json_object_set_new(result, "pending", missed);
    return count;
}

void rf_user_explain_drives(const struct rf_node_guest *controller, json_t *result)
{
    if (rf_groups_open_drives(controller))
        json_object_set_new(result, "drives", json_string(RF_USER_DRIVES));
}

/* The run replaces the revoked keys, and opens SSH again if those peers were the admins' only way in. */
static void replace_vpn_keys(rf_runner *runner, const json_t *result)
{
    if (json_array_size(json_object_get(result, "peers")))
        rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", "richtfest-apply.service"), NULL);
}

int rf_user_finish(struct rf_call *call, json_t *result, const struct rf_user_outcome *outcome)
{
    const char *name = rf_json_string(result, "previous") ?: rf_json_string(result, "name") ?: "";
    rf_autofree char *kind = rf_spell_lower(outcome->kind);
    if (!call->json) /* before anything that may hang */
        rf_user_print_password(result);
    if (rf_json_string(result, "note"))
        rf_user_print(stderr, "richtfest: warning: %s", rf_json_string(result, "note"));
    const bool incomplete = rf_user_enforce(call, result, outcome->leaver) && outcome->revokes;
    const bool handing_over = json_object_get(result, "handovers");
    replace_vpn_keys(rf_call_runner(call), result);
    if (strchr(outcome->done, ' '))
        rf_audit("user", "%s %s is %s", kind, name, outcome->done);
    else
        rf_audit("user", "%s %s %s", outcome->done, kind, name);
    if (call->json)
        rf_print_json(json_incref(result));
    else
        rf_user_print(stdout, "%s %s is %s%s.", outcome->kind, name, outcome->done,
                      incomplete     ? ", but not yet everywhere"
                      : handing_over ? ", but the handover is not finished"
                                     : "");
    if (!call->json && rf_json_string(result, "drives"))
        rf_user_print(stdout, "%s", rf_json_string(result, "drives"));
    if (!call->json && json_array_size(json_object_get(result, "manual")))
        rf_user_print_steps(result);
    return incomplete || handing_over ? RF_FAILED : RF_OK;
}

char *rf_user_joined(const json_t *names)
{
    return rf_json_join(names, ", ") ?: rf_strdup("");
}

int rf_user_width(const char *text, int columns)
{
    for (; *text; text++)
        columns += (*text & 0xC0) == 0x80;
    return columns;
}

void rf_user_print(FILE *stream, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autosecret char *line = rf_format_list(format, arguments);
    va_end(arguments);
    fprintf(stream, "%s\n", rf_printable(line));
    fflush(stream);
}

void rf_user_print_password(const json_t *result)
{
    if (rf_json_string(result, "password"))
        rf_user_print(stdout, "Password of %s (shown only now): %s", rf_json_string(result, "name") ?: "",
                      rf_json_string(result, "password"));
    if (rf_json_string(result, "portal"))
        rf_user_print(stdout, "The user must first change it at %s", rf_json_string(result, "portal"));
}

void rf_user_print_steps(const json_t *result)
{
    const json_t *steps = json_object_get(result, "manual");
    puts("\nLeft to do:");
    for (size_t i = 0; i < json_array_size(steps); i++)
        rf_user_print(stdout, "  %zu. %s", i + 1, json_string_value(json_array_get(steps, i)));
}
