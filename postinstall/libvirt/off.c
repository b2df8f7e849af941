/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/off.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/record.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

static const struct {
    int state, reason; /* -1: any */
    enum rf_off off;
    const char *words;
} rows[] = {
    {VIR_DOMAIN_RUNNING, -1, RF_OFF_RUNS, "the guest is running"},
    {VIR_DOMAIN_BLOCKED, -1, RF_OFF_RUNS, "the guest is running"},
    {VIR_DOMAIN_SHUTDOWN, -1, RF_OFF_SHUT, "the guest is shutting down"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_SHUTDOWN, RF_OFF_SHUT, "the guest was shut down"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_DESTROYED, RF_OFF_SHUT, "the guest was powered off"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_SAVED, RF_OFF_SHUT, "the guest was saved and powered off"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_CRASHED, RF_OFF_DIED, "its QEMU process exited unexpectedly"},
    {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_FAILED, RF_OFF_UNKNOWN, "the guest failed to start"},
    {VIR_DOMAIN_SHUTOFF, -1, RF_OFF_UNKNOWN, "the guest is off"},
    {VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_IOERROR, RF_OFF_STOPPED, "the guest is paused after a disk I/O error"},
    {VIR_DOMAIN_PAUSED, -1, RF_OFF_STOPPED, "the guest is paused"},
    {VIR_DOMAIN_CRASHED, -1, RF_OFF_STOPPED, "the guest has crashed"},
    {VIR_DOMAIN_PMSUSPENDED, -1, RF_OFF_STOPPED, "the guest is suspended"},
};

enum rf_off rf_off_why(virDomainPtr domain, const char **ret_words)
{
    int state = VIR_DOMAIN_NOSTATE, reason = 0;
    const bool known = domain && virDomainGetState(domain, &state, &reason, 0) == 0;
    for (size_t i = 0; known && i < RF_COUNT(rows); i++) {
        if (rows[i].state != state || (rows[i].reason >= 0 && rows[i].reason != reason))
            continue;
        *ret_words = rows[i].words;
        return rows[i].off;
    }
    *ret_words = "the guest is not defined in libvirt";
    return RF_OFF_UNKNOWN;
}

enum { PATIENCE = RF_RETIRE_SECONDS, POLL_MS = 1000 };

/* A clock that was set back makes the call younger, never the waiting longer than the whole time. */
static unsigned seconds_left(const struct rf_node_guest *guest, virDomainPtr domain)
{
    const struct rf_record mark = rf_guest_record(guest, RF_REC_RETIRED);
    rf_autofree char *asked = rf_record_line(mark), *runs = rf_format("%u", virDomainGetID(domain));
    if (!rf_same(asked, runs))
        return 0;
    const time_t now = time(NULL), since = rf_record_time(mark), age = now > since ? now - since : 0;
    return age < PATIENCE ? (unsigned)(PATIENCE - age) : 0;
}

static void tell(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds)
{
    rf_step_note(
        env,
        "%s is still shutting down after its earlier removal from the profile; waiting up to %u s to start it again",
        guest->asked->name, seconds);
}

int rf_retire_outlast(struct rf_step_env *env, const struct rf_node_guest *guest, virDomainPtr domain, rf_error **err)
{
    const unsigned left = seconds_left(guest, domain);
    const double deadline = rf_now() + left;
    int active = 1;
    if (left)
        tell(env, guest, left);
    while (rf_now() < deadline && (active = rf_domain_active(domain, err)) == 1)
        usleep(POLL_MS * 1000);
    return active < 0 ? -1 : 0;
}

void rf_retire_forget(const struct rf_node_guest *guest)
{
    rf_record_remove(rf_guest_record(guest, RF_REC_RETIRED), NULL);
}

bool rf_off_was_shut_down(const struct rf_node_guest *guest)
{
    const char *words;
    rf_autodomain virDomainPtr domain = rf_domain_require(guest->node->libvirt, guest->asked->name, NULL);
    return domain && rf_off_why(domain, &words) == RF_OFF_SHUT;
}

int rf_off_announce_cut(const rf_node_model *model, const char *name, struct rf_lock *ret_lock, rf_error **err)
{
    return rf_record_lock(rf_record(model->root, RF_LOCK_POWER_OFF, name), "richtfest guest shutdown --force", ret_lock,
                          err);
}

static bool cut_announced(const rf_node_model *model, const char *name)
{
    rf_autofree char *path = rf_record_path(rf_record(model->root, RF_LOCK_POWER_OFF, name));
    rf_autofree char *holder = rf_lock_holder(path);
    return holder;
}

int rf_off_shut_down(const rf_node_model *model, const char *name, unsigned seconds, rf_error **err)
{
    enum { BUTTON_SECONDS = 10, HUNG_SECONDS = 20 };
    for (unsigned waited = 0; waited < seconds; waited += BUTTON_SECONDS) {
        if (waited == HUNG_SECONDS)
            fprintf(stderr,
                    "richtfest: waiting up to %u s for %s; 'richtfest guest shutdown %s --force' cuts its power\n",
                    seconds, name, name);
        const int off = rf_domain_shut_down(model->libvirt, name, BUTTON_SECONDS, err);
        if (off)
            return off < 0 ? -1 : 0;
        if (cut_announced(model, name))
            return rf_fail(err, RF_FAILED, "%s has not shut down, and another command is cutting its power", name);
    }
    return rf_fail(err, RF_FAILED,
                   "%s is still running after %u s; 'richtfest guest shutdown %s --force' cuts its power", name,
                   seconds, name);
}
