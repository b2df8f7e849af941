/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest md-event EVENT ARRAY [COMPONENT]: what mdadm's monitor runs (mdadm.conf(5), PROGRAM). */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/status/md_event.h"
#include "installer/status/md_news.h"
#include "postinstall/model/location.h"
#include "raid/disk/arrays.h"
#include "raid/disk/grub_mask.h"
#include "raid/pool/start.h"

#include <string.h>

/* One that lacks a member is started 30 s after its others came (mdadm-last-resort@.timer). */
enum { APPEAR_SECONDS = 60 };

static char *array_name(const char *device)
{
    const char *slash = strrchr(device, '/');
    return rf_array_given_name("", slash ? slash + 1 : device);
}

static bool was_compared(const char *array)
{
    rf_autofree char *action = rf_array_attribute("", array, "md/last_sync_action");
    return action && strcmp(action, "check") == 0;
}

static unsigned lacking(const char *array)
{
    rf_autofree char *degraded = rf_array_attribute("", array, "md/degraded");
    return degraded ? (unsigned)strtoul(degraded, NULL, 10) : 0;
}

/* A session of its own, with a spool of its own: a run may be under way, and its reporter must not be disturbed. */
static void report(struct rf_call *call, const rf_profile *profile, const struct rf_md_news *news)
{
    rf_autofree char *step = NULL, *title = NULL, *message = NULL;
    struct rf_event event;
    if (!rf_md_event(news, &event, &step, &title, &message))
        return;
    call->audience = RF_AUDIENCE_JSON;
    rf_events *events = rf_call_report(call, profile, RF_STATE_SPOOL_MD)->events;
    rf_events_add(events, rf_sink_md_news(RF_STATE_MD_NEWS, news->event));
    rf_emit(events, &event);
    rf_call_end(call, NULL, "the mdadm event was reported");
}

static int run(struct rf_call *call, rf_error **err)
{
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoproblems rf_problems others = {0}; /* a disk that fails is reported whatever is wrong with guests */
    /* Before anything that can fail or wait: a rebuild may have finished. `status` reports a mask that stays. */
    if (rf_node_check(NULL) == 0)
        rf_grub_masks_update("", NULL);
    if (rf_node_profile(&profile, &others, err) < 0)
        return -1;
    rf_autofree char *array = array_name(call->words[1]),
                     *component = call->words[2] ? rf_md_component("", call->words[2]) : NULL;
    const bool pooled = rf_starts_with(array, RF_POOL_ARRAY_PREFIX);
    const struct rf_pool *pool = pooled ? rf_profile_pool(profile, array + strlen(RF_POOL_ARRAY_PREFIX)) : NULL;
    if (pool && rf_pool_available("", pool->name))
        rf_pool_record(pool, NULL); /* the next run tries again */
    const struct rf_md_news news = {.event = call->words[0],
                                    .array = array,
                                    .component = component,
                                    .missing = pooled ? 0 : profile->storage.missing,
                                    .lacking = lacking(array),
                                    .gone = rf_md_news_gone(RF_STATE_MD_NEWS, array),
                                    .compared = was_compared(array)};
    if (rf_md_event_holds("", &news, APPEAR_SECONDS))
        report(call, profile, &news);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_md_event = {
    RF_HIDDEN_COMMAND("md-event", "EVENT ARRAY [COMPONENT]", run),
    .summary = "report an event from mdadm's monitor",
    .words = {2, 3, "expected an event, an array and an optional component"},
    .effects = RF_CHANGES_NODE | RF_SENDS_MESSAGES,
    .verbatim = true,
};
