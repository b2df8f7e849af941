/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/condition.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/mail.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/support.h"
#include "postinstall/probe/probe.h"

/* A file system is below a limit if it is below both figures, so that a large one does not alert with 400 GB free. */
struct limit {
    json_int_t percent, bytes;
};

static const struct limit low = {10, 50 * RF_GIB}, full = {2, RF_GIB};

/* Takes over `message`. */
static void add_problem(json_t *condition, const struct rf_node_guest *guest, const char *kind, bool fails,
                        char *message)
{
    rf_autofree char *key = rf_format("guest/%s/%s", guest->asked->name, kind);
    json_array_append_new(json_object_get(condition, "problems"),
                          json_pack("{s:s,s:s,s:b}", "key", key, "message", message, "fails", fails));
    free(message);
}

/* A guest's text as one printable line of bounded length, or NULL. */
static char *text_of(const json_t *object, const char *key)
{
    const char *text = rf_json_string(object, key);
    return text && *text ? rf_probe_last_line(text) : NULL;
}

static bool below(const json_t *filesystem, const struct limit *limit)
{
    const json_int_t left = rf_json_integer(filesystem, "free", 0);
    return left < limit->bytes && left < rf_json_integer(filesystem, "size", 0) / 100 * limit->percent;
}

static void add_space(json_t *condition, const struct rf_node_guest *guest, json_t *filesystems)
{
    rf_autofree char *list = NULL;
    bool fails = false;
    if (!filesystems)
        return;
    json_object_set(condition, "filesystems", filesystems);
    for (size_t i = 0; i < json_array_size(filesystems); i++) {
        const json_t *one = json_array_get(filesystems, i);
        fails |= below(one, &full);
        if (below(one, &low))
            rf_append(&list, "%s%s is %s", list ? ", " : "", rf_json_string(one, "mount"),
                      below(one, &full) ? "full" : "nearly full");
    }
    if (list)
        add_problem(condition, guest, "space", fails,
                    rf_format("in guest %s, %s; delete files there, or enlarge its disk ('richtfest guest resize')",
                              guest->asked->name, list));
}

static void add_updates(json_t *condition, const struct rf_node_guest *guest, const json_t *report)
{
    const char *name = guest->asked->name;
    const bool reboot = rf_json_true(report, "reboot_required");
    rf_autofree char *problem = text_of(report, "updates_problem");
    if (!report)
        return;
    json_object_set_new(condition, "updates_failed", json_boolean(problem));
    json_object_set_new(condition, "reboot_required", json_boolean(reboot));
    if (rf_json_integer(report, "updates_pending", -1) >= 0)
        json_object_set(condition, "updates_pending", json_object_get(report, "updates_pending"));
    if (problem)
        add_problem(condition, guest, "updates", false,
                    rf_format("guest %s is not getting security updates: %s", name, problem));
    if (reboot)
        add_problem(condition, guest, "reboot", false,
                    rf_format("guest %s needs a reboot to finish its security updates; reboot it, or run 'richtfest "
                              "guest upgrade %s'",
                              name, name));
}

static void add_support(json_t *condition, const struct rf_node_guest *guest, const char *kind, const json_t *reported,
                        time_t now)
{
    rf_autofree char *name = text_of(reported, "name"), *version = text_of(reported, "version");
    rf_autofree char *warning = rf_support_warning((time_t)rf_json_integer(reported, "end_of_support", 0), now);
    if (name && version && warning)
        add_problem(condition, guest, kind, false,
                    rf_format("%s %s in guest %s %s; upgrade it to a supported release", name, version,
                              guest->asked->name, warning));
}

static void add_application(json_t *condition, const struct rf_node_guest *guest, const json_t *report, time_t now)
{
    const json_t *reported = json_object_get(report, "application"), *system = json_object_get(report, "system");
    rf_autofree char *name = text_of(reported, "name"), *version = text_of(reported, "version");
    const json_int_t end = rf_json_integer(reported, "end_of_support", 0);
    if (name && version)
        json_object_set_new(condition, "application",
                            json_pack("{s:s,s:s,s:o*}", "name", name, "version", version, "end_of_support",
                                      end > 0 ? json_integer(end) : NULL));
    add_support(condition, guest, "support", reported, now);
    if (!json_equal(system, reported))
        add_support(condition, guest, "debian-support", system, now);
}

static void add_restore(json_t *condition, const struct rf_node_guest *guest, const json_t *report)
{
    const char *name = guest->asked->name;
    rf_autofree char *failure = rf_restored_failure(guest), *warning = text_of(report, "restore_warning");
    if (failure)
        add_problem(condition, guest, "restore", true,
                    rf_format("the after-restore hook of guest %s failed (%s); fix the cause, then run 'richtfest "
                              "apply --node'",
                              name, failure));
    if (warning)
        add_problem(condition, guest, "restore-warning", false, rf_format("guest %s was restored: %s", name, warning));
}

static void add_accounts(json_t *condition, const struct rf_node_guest *guest)
{
    rf_autofree char *failure = rf_revocations_failure(guest);
    if (failure)
        add_problem(
            condition, guest, "accounts", true,
            rf_format("guest %s may still admit disabled users or ended sessions: %s", guest->asked->name, failure));
}

static void add_mail(json_t *condition, const struct rf_node_guest *guest, const json_t *report)
{
    const bool waits = rf_mail_awaits_login(guest);
    rf_autofree char *problem = waits ? rf_strdup("run 'richtfest mail login'") : text_of(report, "mail_problem");
    if (problem && rf_guest_sends_mail(guest))
        add_problem(condition, guest, "mail", !waits,
                    rf_format("guest %s cannot send mail: %s", guest->asked->name, problem));
}

static void add_warning(json_t *condition, const struct rf_node_guest *guest, const json_t *report)
{
    rf_autofree char *warning = text_of(report, "warning");
    if (warning)
        add_problem(condition, guest, "warning", false, rf_format("guest %s: %s", guest->asked->name, warning));
}

static void add_secure_boot(json_t *condition, const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    if (rf_uefi_has_keys(guest) == 0)
        add_problem(condition, guest, "secure-boot", false,
                    rf_format("guest %s lacks Microsoft's Secure Boot certificates of 2023, and will reject newer boot "
                              "loaders; suspend BitLocker, and run 'richtfest guest enroll-keys %s'",
                              name, name));
}

json_t *rf_guest_condition(const struct rf_node_guest *guest, time_t now)
{
    if (!rf_guest_is_local(guest) || !rf_guest_settled(guest))
        return NULL;
    rf_autojson json_t *loaded = rf_condition_load(guest), *condition = json_pack("{s:[]}", "problems");
    const json_t *record = rf_condition_is_current(guest, loaded) ? loaded : NULL;
    const json_t *report = json_object_get(record, "report");
    add_space(condition, guest, json_object_get(record, "filesystems"));
    add_updates(condition, guest, report);
    add_application(condition, guest, report, now);
    add_restore(condition, guest, report);
    add_accounts(condition, guest);
    add_mail(condition, guest, report);
    add_warning(condition, guest, report);
    add_secure_boot(condition, guest);
    return record || json_array_size(json_object_get(condition, "problems")) ? RF_STEAL(condition) : NULL;
}
