/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/rollback.h"

#include "base/core/file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/configure.h"
#include "postinstall/guest/untold.h"
#include "postinstall/guest_file.h"
#include "postinstall/ha/agent.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/placement.h"
#include "postinstall/secrets/secret.h"

#include <errno.h>
#include <libvirt/virterror.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { AGAIN_SECONDS = 2, OPTIONAL_AGENT_SECONDS = 10 };

/* What it was told and asked for, as digests, and its certificate, whose key it may no longer have. */
static const char *const beliefs[] = {RF_CONFIGURED_FILE, "enrolled.json", "grown", "certificate.pem"};

int rf_guest_forget_changes(const struct rf_node_guest *guest, rf_error **err)
{
    char born[RF_UUID_TEXT];
    rf_autofree char *mark = rf_guest_state_path(guest, "born");
    for (size_t i = 0; i < RF_COUNT(beliefs); i++) {
        rf_autofree char *path = rf_guest_state_path(guest, beliefs[i]);
        if (rf_remove_file(path, err) < 0)
            return -1;
    }
    if (rf_secret_forget_member(guest, err) < 0)
        return -1;
    rf_uuid_random(born); /* a directory's members are enrolled in that one */
    return rf_write_file(mark, born, strlen(born), 0600, err);
}

/* The agent sets the system time first, and then fails if the guest has no hwclock. The node supplies the RTC. */
static bool only_hwclock_failed(void)
{
    return strstr(virGetLastErrorMessage(), "set hardware clock to system time") != NULL;
}

/* The agent may need a moment: its channel is a new one. */
static int set_clock(virDomainPtr domain, unsigned patience, rf_error **err)
{
    const double deadline = rf_now() + patience;
    for (;;) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        if (virDomainSetTime(domain, (long long)now.tv_sec, (unsigned)now.tv_nsec, 0) == 0 || only_hwclock_failed())
            return 0;
        const int code = virGetLastErrorCode();
        const bool may_come = code == VIR_ERR_AGENT_UNRESPONSIVE || code == VIR_ERR_AGENT_UNSYNCED;
        if (!may_come || rf_now() > deadline)
            return rf_libvirt_fail(err, "cannot set the clock through the guest agent");
        sleep(AGAIN_SECONDS);
    }
}

static void tell_clock(virDomainPtr domain, unsigned patience, char **words)
{
    rf_autoerror rf_error *why = NULL;
    const char *name = virDomainGetName(domain);
    if (virDomainIsActive(domain) != 1 || set_clock(domain, patience, &why) == 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    rf_append(words,
              "the guest's clock still shows the time of the snapshot, so logins and certificate checks fail (%s); set "
              "the clock in the guest, or restart the guest ('sudo virsh shutdown %s', then 'sudo virsh start %s')\n",
              text, name, name);
}

static bool has_accounts(const struct rf_node_guest *guest)
{
    for (size_t i = 0; guest->recipe && i < guest->recipe->secrets_count; i++)
        if (guest->recipe->secrets[i].each)
            return true;
    return false;
}

/* Was that file of the guest's state written after the snapshot? */
static bool older_than(const struct rf_node_guest *guest, const char *file, int64_t taken)
{
    struct stat status;
    rf_autofree char *path = rf_guest_state_path(guest, file);
    return stat(path, &status) == 0 && taken < (int64_t)status.st_mtime;
}

static void tell_rest(const struct rf_node_guest *guest, int64_t taken, char **words)
{
    const bool told = guest->recipe && json_array_size(guest->recipe->configure);
    if (told)
        rf_append(words, "run 'richtfest apply --node' to reapply the profile changes made since the snapshot%s\n",
                  guest->recipe->serves_directory ? " and to re-enrol the domain members" : "");
    else if (guest->recipe && older_than(guest, RF_UNTOLD_FILE, taken))
        rf_append(words, "profile changes made since the snapshot are not applied to this guest; repeat them manually: "
                         "admins removed from node.admins since then can log in again\n");
    if (has_accounts(guest))
        rf_append(words, "passwords are back to those of the snapshot; accounts added later have no password until you "
                         "set one in the guest\n");
    if (older_than(guest, "settled.json", taken))
        rf_append(
            words,
            "this snapshot was taken before the first boot finished, and the seed has been removed; if the guest does "
            "not boot, use a later snapshot or recreate the guest ('richtfest guest delete %s --with-its-disk')\n",
            guest->asked->name);
}

static void drop_bitmaps(virDomainPtr domain, const json_t *disks)
{
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_json_string(json_array_get(disks, i), "path");
        if (path)
            rf_bitmaps_drop(domain, path);
    }
}

static void tell_newer_disks(virDomainPtr domain, size_t before, char **words)
{
    rf_autojson json_t *disks = rf_domain_disks(domain, NULL);
    for (size_t i = json_array_size(disks); disks && i < before; i++)
        rf_append(words,
                  "disk %zu is newer than this snapshot: it keeps its contents and is detached until you run "
                  "'richtfest apply --node' and restart the guest\n",
                  i + 1);
}

int rf_guest_rollback(const rf_node_model *model, const char *name, const char *snapshot, unsigned patience,
                      char **ret_snapshot, char **ret_words, rf_error **err)
{
    const struct rf_guest by_name = {.name = (char *)name}; /* of one that the profile no longer has: its places */
    const struct rf_node_guest kept = {.node = model, .asked = &by_name}, *named = rf_node_guest_named(model, name);
    const struct rf_node_guest *guest = named ? named : &kept;
    int64_t taken = 0;
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    rf_autofree char *chosen = NULL, *words = rf_strdup("");
    if (!domain || rf_placement_refuse(model, name, RF_PLACEMENT_UNSURE, err) < 0 || /* it may start the guest */
        rf_snapshot_choose(domain, snapshot, &chosen, &taken, err) < 0)
        return -1;
    rf_autolock struct rf_lock hold = {0};
    if (rf_placement_of(model, name) == RF_GUEST_HA && rf_agent_hold(name, &hold, err) < 0)
        return -1;
    const bool settled = rf_guest_settled(guest);
    if (settled && rf_guest_forget_changes(guest, err) < 0) /* first: forgetting in vain only repeats a change */
        return -1;
    rf_autojson json_t *disks = rf_domain_disks(domain, err);
    if (!disks)
        return -1;
    drop_bitmaps(domain, disks);
    if (rf_snapshot_rollback(domain, chosen, NULL, err) < 0)
        return -1;
    tell_newer_disks(domain, json_array_size(disks), &words);
    const bool agent_optional = named && named->recipe->fetch.manual;
    tell_clock(domain, agent_optional && patience > OPTIONAL_AGENT_SECONDS ? OPTIONAL_AGENT_SECONDS : patience, &words);
    if (settled)
        tell_rest(guest, taken, &words);
    *ret_snapshot = RF_STEAL(chosen);
    *ret_words = RF_STEAL(words);
    return 0;
}
