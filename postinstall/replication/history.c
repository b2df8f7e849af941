/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/history.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/role.h"

#include <string.h>
#include <sys/param.h>

enum {
    RETRY_SECONDS = 120,
    TICK_SLACK_SECONDS = 30, /* the timer ticks once a minute, and not always at the same second */
};

static const char *role_name(const struct rf_node_guest *guest)
{
    return rf_copy_role(guest) == RF_COPY_SOURCE ? "source" : "standby";
}

json_t *rf_history_load(const struct rf_node_guest *guest)
{
    rf_autojson json_t *history = rf_record_load(rf_record(guest->node->root, RF_REC_REPLICATION, guest->asked->name));
    const bool current = rf_same(rf_json_string(history, "role"), role_name(guest)) &&
                         rf_same(rf_json_string(history, "peer"), rf_copy_peer(guest));
    return current ? RF_STEAL(history) : json_object();
}

static int save(const struct rf_node_guest *guest, json_t *history, rf_error **err)
{
    json_object_update_missing_new(history, json_pack("{s:s,s:s?,s:I}", "role", role_name(guest), "peer",
                                                      rf_copy_peer(guest), "since", (json_int_t)time(NULL)));
    return rf_record_save(rf_record(guest->node->root, RF_REC_REPLICATION, guest->asked->name), history, err);
}

int rf_history_ensure(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *history = rf_history_load(guest);
    return json_object_size(history) ? 0 : save(guest, history, err);
}

static void set_failure(json_t *history, const char *message)
{
    json_t *text = json_string(message) ?: json_string("see 'journalctl -u richtfest-replicate@*' on the source");
    json_object_set_new(history, "failure", json_pack("{s:I,s:o}", "time", (json_int_t)time(NULL), "message", text));
}

int rf_history_begin(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *history = rf_history_load(guest);
    json_object_set_new(history, "attempt", json_integer(time(NULL)));
    json_object_set_new(history, "failures", json_integer(rf_json_integer(history, "failures", 0) + 1));
    if (!json_object_get(history, "failure"))
        set_failure(history, "the transfer was interrupted");
    return save(guest, history, err);
}

void rf_history_end(const struct rf_node_guest *guest, const json_t *success, const rf_error *error)
{
    rf_autojson json_t *history = rf_history_load(guest);
    rf_autofree char *message = rf_error_text(error);
    if (error) {
        set_failure(history, message);
    } else {
        json_object_set(history, "success", (json_t *)success);
        json_object_del(history, "failure");
        json_object_del(history, "failures");
        json_object_del(history, "lost");
    }
    save(guest, history, NULL); /* otherwise the transfer counts as interrupted, and is repeated */
}

int rf_history_note_loss(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autojson json_t *history = rf_history_load(guest);
    if (!json_object_get(history, "success") || json_object_get(history, "lost"))
        return 0;
    json_object_set_new(history, "lost", json_true());
    json_object_del(history, "attempt");
    return save(guest, history, err);
}

bool rf_history_due(const json_t *history, unsigned interval, time_t now)
{
    const json_int_t failures = rf_json_integer(history, "failures", 0), last = rf_json_integer(history, "attempt", 0);
    const json_int_t pause = failures ? MIN(failures * RETRY_SECONDS, interval) : interval;
    return last > now || now - last >= pause - TICK_SLACK_SECONDS; /* the clock may have been set back */
}

json_t *rf_history_names(const rf_node_model *model)
{
    return rf_copy_names_in(model, RF_STATE_DIR "/replication");
}

int rf_history_remove(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_REPLICATION, name), err);
}

bool rf_history_has_sent(const struct rf_node_guest *guest, struct rf_lineage lineage)
{
    rf_autojson json_t *history = rf_history_load(guest);
    const json_t *sent = json_object_get(json_object_get(history, "success"), "point");
    return rf_same(rf_json_string(sent, "lineage"), lineage.id) && !rf_fork_later(lineage.fork, rf_fork_of(sent));
}
