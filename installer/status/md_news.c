/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/md_news.h"

#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "installer/status/md_event.h"
#include "raid/disk/arrays.h"

#include <stdio.h>
#include <string.h>

enum { NEWS_MAX = 1 << 20 };

struct news_sink {
    rf_sink sink;
    char *path, *event;
};

/* Of the message only what happened: who reads it has asked `richtfest status`. */
static json_t *entry(const json_t *event, const char *name)
{
    const char *message = rf_json_string(event, "message"), *hint = message ? strstr(message, RF_MD_HINT) : NULL;
    rf_autofree char *text = rf_format("%.*s", hint ? (int)(hint - message) : -1, message ? message : "-");
    return json_pack("{s:s?,s:s,s:s}", "at", rf_json_string(event, "time"), "message", text, "event", name);
}

/* At each of its starts the monitor says "DegradedArray" of an array that still lacks a member. Which one, and since when, only the first word told. */
static bool says_more(const json_t *known, const char *event)
{
    const char *before = rf_json_string(known, "event");
    return strcmp(event, "DegradedArray") == 0 && before && strncmp(before, "Fail", 4) == 0;
}

/* Under a lock: mdadm's timer asks for arrays that lack a member while its monitor runs. */
static int remember(const struct news_sink *self, const struct rf_event *event, const char *line, rf_error **err)
{
    const bool failed = event->state == RF_STATE_FAILED;
    rf_autofree char *lock_path = rf_format("%s.lock", self->path);
    rf_autolock struct rf_lock lock = {0};
    if (rf_lock_take(lock_path, "richtfest md-event", NULL, NULL, &lock, NULL, err) < 0)
        return -1;
    rf_autojson json_t *news = rf_md_news_json(self->path);
    rf_autojson json_t *json = json_loads(line, 0, NULL);
    if (failed && says_more(json_object_get(news, event->step), self->event))
        return 0;
    if (failed)
        json_object_set_new(news, event->step, entry(json, self->event));
    else
        json_object_del(news, event->step);
    rf_autofree char *text = rf_json_text(news);
    return rf_write_file(self->path, text, strlen(text), 0600, err);
}

static void news_emit(rf_sink *sink, const struct rf_event *event, const char *line)
{
    rf_autoerror rf_error *error = NULL;
    if (!event->step || (event->state != RF_STATE_FAILED && event->state != RF_DONE))
        return;
    if (remember((struct news_sink *)sink, event, line, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    fprintf(stderr, "richtfest: cannot record the mdadm event for 'richtfest status': %s\n", why);
}

static void news_release(rf_sink *sink)
{
    struct news_sink *self = (struct news_sink *)sink;
    free(self->path);
    free(self->event);
    free(self);
}

rf_sink *rf_sink_md_news(const char *path, const char *event)
{
    static const struct rf_sink_ops ops = {"md news", news_emit, news_release};
    struct news_sink *self = rf_alloc(sizeof(*self));
    *self = (struct news_sink){{&ops}, rf_strdup(path), rf_strdup(event)};
    return &self->sink;
}

json_t *rf_md_news_json(const char *path)
{
    json_t *news = rf_exists(path) ? rf_json_load(path, NEWS_MAX, NULL) : NULL;
    if (json_is_object(news))
        return news;
    json_decref(news);
    return json_object();
}

bool rf_md_news_gone(const char *path, const char *array)
{
    rf_autojson json_t *news = rf_md_news_json(path);
    rf_autofree char *step = rf_format("md/%s", array);
    const char *event = rf_json_string(json_object_get(news, step), "event");
    return event && strcmp(event, "DeviceDisappeared") == 0;
}

/* What was said of an array that is well has been mended by now, while no monitor ran. */
static bool is_well(const char *step, const json_t *arrays)
{
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        json_t *array = json_array_get(arrays, i);
        rf_autofree char *own = rf_format("md/%s", rf_json_string(array, "name"));
        rf_autojson json_t *alone = json_pack("[O]", array);
        if (strcmp(own, step) == 0)
            return rf_arrays_well(alone);
    }
    return false;
}

char *rf_md_news_text(const json_t *news, const json_t *arrays)
{
    char *text = rf_strdup("");
    const char *step;
    json_t *one;
    json_object_foreach((json_t *)news, step, one)
    {
        const char *at = rf_json_string(one, "at"), *message = rf_json_string(one, "message");
        if (!is_well(step, arrays))
            rf_append(&text, "%s: %s\n", at ? at : "-", message ? message : "-");
    }
    return text;
}
