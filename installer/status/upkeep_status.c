/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/upkeep_status.h"

#include "base/core/config_file.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/boot/boot_choice.h"
#include "postinstall/harden/access.h"
#include "postinstall/harden/cockpit_login.h"
#include "postinstall/harden/confinement.h"
#include "postinstall/harden/login_limit.h"
#include "postinstall/host/admins.h"
#include "postinstall/model/record.h"
#include "postinstall/monitor/notify.h"
#include "postinstall/monitor/smart.h"
#include "postinstall/update/record.h"

#include <string.h>

enum { SMART_SECONDS = 3600 };

unsigned rf_running_root(void)
{
    rf_autofree char *mounts = NULL;
    return rf_read_file(RF_BOOT_MOUNTS, RF_BOOT_MOUNTS_MAX, &mounts, NULL, NULL) < 0 ? 0 : rf_boot_running(mounts);
}

json_t *rf_smart_json(const json_t *disks)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        const char *name = rf_json_string(disk, "name"), *identity = rf_json_string(disk, "identity");
        json_t *summary = name ? rf_smart_read(runner, name) : NULL;
        if (!summary)
            continue;
        json_object_update_new(summary, json_pack("{s:s,s:s}", "name", name, "identity", identity ? identity : name));
        json_array_append_new(list, summary);
    }
    return list;
}

json_t *rf_smart_cached(const json_t *disks, time_t now)
{
    rf_autojson json_t *cache = rf_record_load(rf_record("", RF_REC_SMART, NULL));
    if (!json_equal(json_object_get(cache, "disks"), disks) ||
        llabs(now - rf_json_integer(cache, "time", 0)) >= SMART_SECONDS) {
        json_decref(cache);
        cache = json_pack("{s:I,s:O,s:o}", "time", (json_int_t)now, "disks", disks, "smart", rf_smart_json(disks));

        rf_record_save(rf_record("", RF_REC_SMART, NULL), cache, NULL);
    }
    return json_incref(json_object_get(cache, "smart"));
}

/* null: everywhere. */
static json_t *sources_json(const struct rf_sources *sources, bool in_force)
{
    json_t *list = in_force && sources->count ? json_array() : json_null();
    for (size_t i = 0; in_force && i < sources->count; i++)
        json_array_append_new(list, json_string(sources->items[i]));
    return list;
}

static json_t *locked_admins(const rf_profile *profile)
{
    json_t *admins = json_array();
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        const char *name = profile->node.admins[i].name;
        if (name && rf_admin_suspended("", name))
            json_array_append_new(admins, json_pack("{s:s}", "name", name));
    }
    return admins;
}

static json_t *security_json(const rf_profile *profile)
{
    const bool loaded = rf_exists(RF_ACCESS_FILE), deferred = rf_access_deferred("", profile);
    const char *login = rf_cockpit_login_state("");
    return json_pack("{s:o,s:b,s:o,s:b,s:o,s:o,s:o}", "ssh_from",
                     sources_json(&profile->access.ssh.from, loaded && !deferred), "ssh_awaits_vpn", deferred,
                     "cockpit_from", sources_json(&profile->access.cockpit.from, loaded), "totp",
                     login && strcmp(login, "totp") == 0, "blocked", rf_login_blocked(RF_LOGIN_LIMIT_FILE, time(NULL)),
                     "confined", rf_confinement("/proc"), "locked_admins", locked_admins(profile));
}

void rf_upkeep_status_add(json_t *status, const rf_profile *profile, bool recorded)
{
    const json_t *disks = json_object_get(status, "disks");
    rf_autojson json_t *alerts = rf_notify_load("");
    json_object_set_new(status, "updates", rf_update_status("", profile, rf_running_root(), time(NULL)));
    json_object_set_new(status, "smart", recorded ? rf_smart_cached(disks, time(NULL)) : rf_smart_json(disks));
    json_object_set_new(status, "alerts", json_pack("{s:o}", "channels", rf_notify_channels("", profile, alerts)));
    rf_notify_heartbeat_status(json_object_get(status, "alerts"), profile, alerts);
    json_object_set_new(status, "security", security_json(profile));
}

static void append_security(char **text, const json_t *security)
{
    rf_autofree char *ssh = rf_update_names(json_object_get(security, "ssh_from"));
    rf_autofree char *cockpit = rf_update_names(json_object_get(security, "cockpit_from"));
    rf_autofree char *blocked = rf_update_names(json_object_get(security, "blocked"));
    rf_append(text, "Access: SSH from %s; Cockpit from %s, %s TOTP.\n", *ssh ? ssh : "everywhere",
              *cockpit ? cockpit : "everywhere", rf_json_true(security, "totp") ? "with" : "without");
    if (rf_json_true(security, "ssh_awaits_vpn"))
        rf_append(text, "SSH is open to everyone until a VPN peer has connected to it through the VPN.\n");
    if (*blocked)
        rf_append(text, "Blocked from Cockpit for up to %d minutes after failed logins: %s.\n",
                  RF_LOGIN_BLOCK_SECONDS / 60, blocked);
    const char *guest;
    json_t *confined;
    json_object_foreach(json_object_get(security, "confined"), guest, confined)
    {
        if (!json_is_true(confined))
            rf_append(text, "AppArmor does not confine guest %s; check 'sudo aa-status', then %s.\n", guest,
                      strstr(guest, ".trial") ? "begin a new trial" : "shut it down and start it");
    }
}

char *rf_upkeep_status_text(const json_t *status)
{
    const json_t *smart = json_object_get(status, "smart");
    char *text = rf_update_status_text(json_object_get(status, "updates"));
    append_security(&text, json_object_get(status, "security"));
    for (size_t i = 0; i < json_array_size(smart); i++) {
        const json_t *disk = json_array_get(smart, i);
        if (rf_json_string(disk, "warning"))
            rf_append(&text, "Replace disk %s (%s): %s.\n", rf_json_string(disk, "name"),
                      rf_json_string(disk, "identity"), rf_json_string(disk, "warning"));
    }
    const char *name;
    json_t *problem;
    json_object_foreach(json_object_get(json_object_get(status, "alerts"), "channels"), name, problem)
    {
        if (json_is_string(problem))
            rf_append(&text, "Alerts to %s are not delivered: %s\n", name, json_string_value(problem));
    }
    const char *heartbeat = rf_json_string(json_object_get(status, "alerts"), "heartbeat");
    if (heartbeat)
        rf_append(&text, "The heartbeat is not delivered: %s\n", heartbeat);
    return text;
}
