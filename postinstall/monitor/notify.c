/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/notify.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/channel.h"
#include "postinstall/monitor/heartbeat.h"

/* Holds the state while the system volume is full; otherwise each run would repeat every alert. */

#define TEST_BODY "Alerts of this node reach you. This test is repeated after a week without alerts.\n"

enum { RETRY_SECONDS = 15 * 60 /* mail servers ban clients that fail to log in more often */ };

static json_t *member(json_t *object, const char *key)
{
    if (!json_is_object(json_object_get(object, key)))
        json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

json_t *rf_notify_load(const char *root)
{
    const struct rf_record unsaved = rf_record(root, RF_REC_UNSAVED_ALERTS, NULL);
    rf_autojson json_t *stored =
        rf_record_load(rf_record_exists(unsaved) ? unsaved : rf_record(root, RF_REC_ALERTS, NULL));
    json_t *state = json_is_object(stored) ? json_incref(stored) : json_object();
    member(state, "problems");
    member(state, "reported");
    member(state, "channels");
    return state;
}

int rf_notify_save(const char *root, const json_t *state, rf_error **err)
{
    const struct rf_record unsaved = rf_record(root, RF_REC_UNSAVED_ALERTS, NULL);
    const bool stored = rf_record_save(rf_record(root, RF_REC_ALERTS, NULL), state, NULL) == 0;
    return stored ? rf_record_remove(unsaved, err) : rf_record_save(unsaved, state, err);
}

void rf_notify_result(json_t *state, const char *channel, const rf_error *error, time_t now)
{
    json_t *entry = member(member(state, "channels"), channel);
    rf_autofree char *why = rf_error_text(error);
    json_object_del(entry, "error");
    json_object_del(entry, "failed_at");
    if (why)
        rf_problem_set(entry, "error", "%s", why);
    if (rf_error_code(error) == RF_FAILED)
        json_object_set_new(entry, "failed_at", json_integer(now));
    else
        json_object_set_new(entry, "tested", json_integer(now));
}

int rf_notify_test(const char *root, const rf_profile *profile, json_t *state, const char *channel, time_t now,
                   rf_error **err)
{
    rf_autofree char *subject = rf_format("[%s] TEST", profile->node.hostname);
    rf_autoerror rf_error *error = NULL;
    rf_channel_send(root, profile, channel, subject, TEST_BODY, &error);
    rf_notify_result(state, channel, error, now);
    rf_autofree char *why = rf_error_text(error);
    return why ? rf_fail(err, rf_error_code(error), "%s", why) : 0;
}

/* After a failure, a test is what shows that the channel works again. */
static bool test_due(json_t *entry, time_t now)
{
    if (!json_object_get(entry, "tested"))
        json_object_set_new(entry, "tested", json_integer(now));
    return json_object_get(entry, "failed_at") ||
           llabs(now - rf_json_integer(entry, "tested", now)) >= RF_ALERT_TEST_SECONDS;
}

static void notify_channel(const char *root, const rf_profile *profile, json_t *state, const char *name, time_t now)
{
    json_t *entry = member(member(state, "channels"), name), *record = member(entry, "alerts");
    rf_autojson json_t *others = json_copy(json_object_get(state, "problems"));
    rf_autofree char *own_failure = rf_format("alerts/%s", name);
    json_object_del(others, own_failure);
    rf_autojson json_t *due = rf_alerts_due(record, others, now, true);
    if (llabs(now - rf_json_integer(entry, "failed_at", 0)) < RETRY_SECONDS ||
        rf_channel_ready(root, profile, name, NULL) < 0)
        return;
    if (!json_array_size(due)) {
        if (test_due(entry, now))
            rf_notify_test(root, profile, state, name, now, NULL);
        return;
    }
    rf_autofree char *subject = rf_alerts_subject(profile->node.hostname, due), *body = rf_alerts_body(due);
    rf_autoerror rf_error *error = NULL;
    rf_channel_send(root, profile, name, subject, body, &error);
    if (rf_error_code(error) != RF_FAILED)
        rf_alerts_sent(record, due, now);
    rf_notify_result(state, name, error, now);
}

void rf_notify(const char *root, const rf_profile *profile, json_t *state, const json_t *problems, time_t now)
{
    json_t *kept = json_object();
    const char *name;
    json_object_set_new(state, "problems", json_deep_copy(problems));
    for (size_t i = 0; (name = rf_channel_name(profile, i)); i++) {
        notify_channel(root, profile, state, name, now);
        json_object_set(kept, name, json_object_get(json_object_get(state, "channels"), name));
    }
    json_object_set_new(state, "channels", kept);
}

int rf_notify_heartbeat(const rf_profile *profile, json_t *state, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    json_object_del(state, "heartbeat");
    if (!profile->monitoring.heartbeat || rf_heartbeat_call(profile->monitoring.heartbeat, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    rf_problem_set(state, "heartbeat", "%s", why);
    return rf_fail(err, RF_FAILED, "%s", why);
}

void rf_notify_heartbeat_status(json_t *status, const rf_profile *profile, const json_t *state)
{
    if (profile->monitoring.heartbeat)
        json_object_set_new(status, "heartbeat", json_pack("s?", rf_json_string(state, "heartbeat")));
}

json_t *rf_notify_channels(const char *root, const rf_profile *profile, const json_t *state)
{
    json_t *channels = json_object();
    const char *name;
    for (size_t i = 0; (name = rf_channel_name(profile, i)); i++) {
        rf_autoerror rf_error *error = NULL;
        rf_channel_ready(root, profile, name, &error);
        rf_autofree char *missing = rf_error_text(error);
        const char *failure = rf_json_string(json_object_get(json_object_get(state, "channels"), name), "error");
        json_object_set_new(channels, name, json_pack("s?", missing ? missing : failure));
    }
    return channels;
}
