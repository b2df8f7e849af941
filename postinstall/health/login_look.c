/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/login_look.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    MINUTE = 60,
    TURN = 60 * MINUTE,
    AFTER_MISS = 20 * MINUTE,
    MISSES = 2, /* a directory that is just being started again is no outage */
};

static json_t *load(const struct rf_node_guest *guest)
{
    return rf_record_load(rf_guest_record(guest, RF_REC_LOGINS));
}

static bool has_logins(const struct rf_node_guest *guest)
{
    for (size_t i = 0; i < guest->recipe->probes_count; i++)
        if (rf_status_logs_in(&guest->recipe->probes[i]))
            return true;
    return false;
}

enum rf_ask rf_login_turn(const struct rf_node_guest *guest)
{
    rf_autojson json_t *known = load(guest);
    if (!rf_guest_settled(guest) || !has_logins(guest)) /* who makes it looks after it */
        return RF_ASK_NOTHING;
    const json_int_t since = time(NULL) - rf_json_integer(known, "at", 0);
    const json_int_t pause =
        rf_json_string(known, "words") ? AFTER_MISS : TURN;              /* also where it was no miss of its own */
    return since < 0 || since >= pause ? RF_ASK_LOGINS : RF_ASK_NOTHING; /* below 0: the clock was set */
}

static bool logs_in(const struct rf_node_guest *guest, const char *name)
{
    for (size_t i = 0; i < guest->recipe->probes_count; i++)
        if (strcmp(guest->recipe->probes[i].name, name) == 0)
            return rf_status_logs_in(&guest->recipe->probes[i]);
    return false;
}

char *rf_login_first_wrong(const struct rf_node_guest *guest, const json_t *probes, bool logins)
{
    for (size_t i = 0; i < json_array_size(probes); i++) {
        const json_t *probe = json_array_get(probes, i);
        const char *name = rf_json_string(probe, "probe");
        if (logs_in(guest, name) == logins && !rf_json_is(probe, "state", rf_health_name(RF_HEALTH_OK)))
            return rf_format("%s: %s", name, rf_json_string(probe, "words"));
    }
    return NULL;
}

static bool asked(const struct rf_node_guest *guest, const json_t *probes)
{
    for (size_t i = 0; i < json_array_size(probes); i++)
        if (logs_in(guest, rf_json_string(json_array_get(probes, i), "probe")))
            return true;
    return false;
}

/* What can't be written is asked again by the next look: no failure. */
static void note(const struct rf_node_guest *guest, json_int_t misses, const char *words)
{
    rf_autojson json_t *record =
        json_pack("{s:I,s:I,s:s*}", "at", (json_int_t)time(NULL), "misses", misses, "words", words);
    rf_record_save(rf_guest_record(guest, RF_REC_LOGINS), record, NULL);
}

char *rf_login_wrong(const struct rf_node_guest *guest, const json_t *probes, bool others_well)
{
    rf_autojson json_t *known = load(guest);
    json_int_t misses = rf_json_integer(known, "misses", 0);
    const char *words = rf_json_string(known, "words");
    rf_autofree char *wrong = rf_login_first_wrong(guest, probes, true);
    if (asked(guest, probes)) {
        misses = wrong ? misses + others_well : 0;
        words = wrong;
        note(guest, misses, words);
    }
    return misses >= MISSES && words ? rf_strdup(words) : NULL;
}

void rf_login_look(const rf_node_model *model)
{
    rf_autojson json_t *all = rf_status_ask_all(model, rf_login_turn);
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const json_t *probes = json_array_get(all, i);
        rf_autofree char *others = rf_login_first_wrong(guest, probes, false);
        free(rf_login_wrong(guest, probes, others == NULL));
    }
}
