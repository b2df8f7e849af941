/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/drive_import.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/account_hook.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/drives.h"

#include <string.h>
#include <strings.h>

/* The agent runs no program while a backup freezes the file systems, or while the guest moves. */
enum { CALL_SECONDS = 60, SILENCE_SECONDS = 300, RETRY_SECONDS = 3 };

/* NULL if a name is "." or "..", has a character that Windows forbids, or is not UTF-8. */
static json_t *names_of(const char *path)
{
    rf_autojson json_t *names = json_array();
    rf_autofree char *copy = rf_strdup(path);
    for (char *rest = copy, *name; (name = strtok_r(rest, "/\\", &rest));)
        if (!name[strspn(name, ".")] || strpbrk(name, ":*?\"<>|") ||
            json_array_append_new(names, json_string(name)) < 0)
            return NULL;
    return RF_STEAL(names);
}

json_t *rf_import_source(const char *text, rf_error **err)
{
    const char *path = text + (strncasecmp(text, "smb:", 4) == 0 ? 4 : 0);
    rf_autojson json_t *names = strspn(path, "/\\") >= 2 ? names_of(path) : NULL;
    if (json_array_size(names) >= 2 && !strpbrk(json_string_value(json_array_get(names, 0)), "@[], "))
        return RF_STEAL(names);
    rf_fail(err, RF_USAGE, "write the source as //SERVER/SHARE or //SERVER/SHARE/FOLDER");
    return NULL;
}

json_t *rf_import_target(const char *text, rf_error **err)
{
    rf_autojson json_t *names = strspn(text, "/\\") ? NULL : names_of(text);
    if (json_array_size(names))
        return RF_STEAL(names);
    rf_fail(err, RF_USAGE, "write the target as DRIVE, DRIVE/FOLDER, Home or Home/USER");
    return NULL;
}

static bool has_drive(const struct rf_node_guest *guest, const char *drive)
{
    const json_t *shares = json_object_get(guest->settings, "shares");
    for (size_t i = 0; i < json_array_size(shares); i++)
        if (strcasecmp(rf_json_field(json_array_get(shares, i), "name"), drive) == 0)
            return true;
    return strcasecmp(drive, "Home") == 0 && rf_json_true(guest->settings, "home");
}

const struct rf_node_guest *rf_import_server(const rf_node_model *model, const char *name, const char *drive,
                                             rf_error **err)
{
    const struct rf_node_guest *last = NULL, *found = NULL;
    rf_autofree char *all = NULL;
    size_t servers = 0, matches = 0;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (!json_array_size(guest->recipe->import))
            continue;
        rf_append(&all, "%s%s", servers++ ? ", " : "", (last = guest)->asked->name);
        if (name ? strcasecmp(name, guest->asked->name) == 0 : drive && has_drive(guest, drive)) {
            found = guest;
            matches++;
        }
    }
    if (matches == 1 || (!name && servers == 1))
        return found ?: last;
    if (all)
        rf_fail(err, RF_USAGE, "name the file server with --guest; the profile has %s", all);
    else
        rf_fail(err, RF_BAD_PROFILE, "the profile has no file server; add a guest with recipe file-server");
    return NULL;
}

int rf_import_check_route(const struct rf_node_guest *guest, const char *host, rf_error **err)
{
    if (guest->bridge || !rf_drives_behind_vpn(guest->node->profile, host) ||
        rf_same(rf_drives_old_server(guest), host))
        return 0;
    return rf_fail(
        err, RF_BAD_PROFILE,
        "the firewall keeps %s from the networks behind the VPN; allow this server with 'richtfest guest set "
        "%s settings.import_from=%s'",
        guest->asked->name, guest->asked->name, host);
}

json_t *rf_import_call(const struct rf_node_guest *guest, json_t *request, rf_error **err)
{
    rf_autojson json_t *owned = request;
    rf_autoagent rf_agent *agent = rf_agent_anywhere(guest);
    return rf_hook_call(guest, agent, &(struct rf_hook){"import", guest->recipe->import}, owned, CALL_SECONDS, err);
}

static json_t *next_status(const struct rf_node_guest *guest, rf_error **err)
{
    for (const double deadline = rf_now() + SILENCE_SECONDS;; sleep(RETRY_SECONDS)) {
        rf_autoerror rf_error *why = NULL;
        json_t *status = rf_import_call(guest, json_pack("{s:s,s:b}", "action", "status", "wait", true), &why);
        if (status)
            return status;
        if (rf_now() < deadline)
            continue;
        rf_autofree char *text = rf_error_text(why);
        rf_fail(err, RF_FAILED, "the import may still be running; see 'richtfest drive status': %s", text);
        return NULL;
    }
}

int rf_import_check_idle(const rf_node_model *model, rf_error **err)
{
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (!json_array_size(guest->recipe->import) || !rf_guest_is_local(guest))
            continue;
        rf_autojson json_t *status = rf_import_call(guest, json_pack("{s:s}", "action", "status"), NULL);
        if (rf_json_is(status, "state", "running"))
            return rf_fail(err, RF_BAD_MACHINE, "guest %s is importing files; see 'richtfest drive status'",
                           guest->asked->name);
    }
    return 0;
}

void rf_import_refresh_warning(const struct rf_node_guest *guest)
{
    rf_autoagent rf_agent *agent = rf_agent_anywhere(guest);
    if (rf_guest_is_local(guest))
        rf_condition_check(guest, agent, true, time(NULL));
}

json_t *rf_import_wait(const struct rf_node_guest *guest, json_t *status, void (*progress)(const json_t *),
                       rf_error **err)
{
    rf_autojson json_t *now = status, *id = json_incref(json_object_get(status, "id"));
    while (rf_json_is(now, "state", "running") && json_equal(id, json_object_get(now, "id"))) {
        progress(now);
        json_decref(now);
        now = next_status(guest, err);
    }
    if (now && !json_equal(id, json_object_get(now, "id"))) {
        rf_fail(err, RF_FAILED, "the result is lost, because another import has begun or the guest was restored");
        return NULL;
    }
    if (now && !rf_json_is(now, "state", "done") && !rf_json_true(now, "dry_run"))
        rf_import_refresh_warning(guest); /* a warning that is raised is checked every few minutes anyway */
    return RF_STEAL(now);
}
