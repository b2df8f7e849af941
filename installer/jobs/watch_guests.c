/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/watch_guests.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/http/report_queue.h"
#include "installer/engine/on_node.h"
#include "installer/run/node_lock.h"
#include "installer/run/session.h"
#include "postinstall/guest/after_restore.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/login_look.h"
#include "postinstall/health/outage.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/storage/export_pause.h"
#include "postinstall/model/record.h"
#include "postinstall/monitor/load.h"
#include "postinstall/monitor/load_history.h"
#include "postinstall/network/protected.h"
#include "postinstall/network/public_network.h"
#include "postinstall/network/renewal.h"
#include "postinstall/office/enforce.h"
#include "postinstall/office/vpn_users.h"
#include "postinstall/operations/pool_upkeep.h"
#include "postinstall/operations/snapshot_expiry.h"
#include "raid/pool/start.h"

#define WHAT "richtfest watch-guests"
#define SPOOL RF_STATE_DIR "/report-watch.spool" /* a run may be at work with the other one */

static void tell(rf_events *events, const json_t *one, const char *step_suffix)
{
    const bool over = rf_json_true(one, "over");
    rf_autofree char *step = rf_format("watch/%s%s", rf_json_string(one, "guest"), step_suffix);
    rf_autofree char *title = rf_format("Guest %s", rf_json_string(one, "guest"));
    rf_emit(events, &(struct rf_event){.step = step,
                                       .title = title,
                                       .state = over ? RF_DONE : RF_STATE_FAILED,
                                       .message = rf_json_string(one, "message"),
                                       .seconds = -1,
                                       .code = over ? RF_OK : RF_FAILED});
}

void rf_watch_emit(rf_events *events, const json_t *news, const json_t *renewals)
{
    for (size_t i = 0; i < json_array_size(news); i++)
        tell(events, json_array_get(news, i), "");
    for (size_t i = 0; i < json_array_size(renewals); i++)
        tell(events, json_array_get(renewals, i), "/certificate");
}

/* Also delivers what an earlier run or mdadm's monitor had to spool. */
static void report(const rf_profile *profile, const json_t *news, const json_t *renewals)
{
    const bool changed = json_array_size(news) || json_array_size(renewals);
    rf_report_spool_move(RF_STATE_SPOOL_MD, SPOOL, NULL);
    if (!changed && !rf_report_spool_count(SPOOL, NULL))
        return;
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_JSON, RF_STATE_EVENTS, profile->node.id);
    rf_session_report(&session, profile->node.id, profile->report.url, SPOOL);
    rf_watch_emit(session.events, news, renewals);
    if (changed)
        rf_session_end(&session, NULL, "changes in guest health were reported");
}

static void remove_killed_clone(void)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_exists(RF_CLONE_DIR) && rf_record_try_lock(rf_record("", RF_LOCK_CLONE, NULL), WHAT, &lock, NULL) > 0)
        rf_remove_tree(RF_CLONE_DIR, NULL);
}

/* 1: nobody changes guests now, 0: somebody does. */
static int quiet(rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    return rf_node_lock_try(RF_RUN_DIR, WHAT, &lock, err);
}

/* After the report, which must not wait for this. */
static int maintain(const rf_node_model *model, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    const int taken = rf_node_lock_try(RF_RUN_DIR, WHAT, &lock, err);
    if (taken <= 0)
        return taken;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_after_restore_retry(model);
    remove_killed_clone();
    rf_snapshots_expire(model, runner, time(NULL));
    return 0;
}

/* The probes run without the lock, so that no command waits for them. */
int rf_watch_judge(const rf_node_model *model, bool alone, json_t **ret_news, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autofree char *run = rf_node_path(model, RF_RUN_DIR);
    rf_autojson json_t *looks = alone ? rf_outage_look(model) : rf_outage_look_dead(model);
    const int valid = alone ? rf_node_lock_try(run, WHAT, &lock, err) : 1;
    if (valid > 0)
        *ret_news = rf_outage_judge(model, looks, alone);
    return valid;
}

int rf_watch_guests(rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const int alone = quiet(err);
    if (alone < 0 || rf_on_node_open_partly(&node, err) < 0)
        return -1;
    rf_export_recover(node.model);
    rf_pool_record_zfs(node.profile);
    rf_pool_upkeep(node.model);
    rf_answers_expire(node.model);
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (alone) {
        rf_protected_refresh(node.model);
        rf_public_network_sync("", runner, NULL); /* what it cannot repair raises the alert `public` */
    }
    rf_autojson json_t *news = NULL;
    const int judged = rf_watch_judge(node.model, alone, &news, err);
    if (judged <= 0)
        return judged;
    rf_autojson json_t *renewals = rf_renewal_changes(node.model, time(NULL));
    report(node.profile, news, renewals);
    rf_renewal_reported(node.model, renewals);
    rf_outage_told(node.model, news);
    rf_autojson json_t *load = rf_load_sample(node.model, NULL); /* a failure only leaves a gap in the graphs */
    if (load)
        rf_load_record(node.model, load, NULL);
    json_decref(rf_enforce_here(node.model, runner, false, NULL));
    rf_condition_check_all(node.model);
    return alone ? maintain(node.model, err) : 0;
}

/* In a process of its own: a login may hang for minutes, and a guest that dies meanwhile is told of and started again by the other one. */
int rf_watch_logins(rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const int free_now = quiet(err);
    if (free_now <= 0)
        return free_now;
    if (rf_on_node_open_partly(&node, err) < 0)
        return -1;
    rf_login_look(node.model);
    if (rf_vpn_users_due(node.model, time(NULL)))
        rf_vpn_users_check(node.model, rf_users_if_reachable, time(NULL));
    return 0;
}
