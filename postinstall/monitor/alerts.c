/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/alerts.h"

#include "base/core/memory.h"
#include "base/core/printable.h"

#include <string.h>

enum { MESSAGE_MAX = 600, SUBJECT_KEYS = 3 };

void rf_problem_set(json_t *problems, const char *key, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    size_t end = strnlen(text, MESSAGE_MAX);
    while (end && ((text[end] & 0xc0) == 0x80 || text[end - 1] == '\n'))
        end--;
    text[end] = '\0';
    json_object_set_new(problems, key, json_string(rf_printable(text)));
}

static void note(json_t *record, const json_t *problems, time_t now)
{
    const char *key;
    json_t *message;
    json_object_foreach((json_t *)problems, key, message)
    {
        const json_t *known = json_object_get(record, key);
        if (!json_equal(json_object_get(known, "message"), message))
            json_object_set_new(record, key,
                                json_pack("{s:O,s:I,s:i}", "message", message, "since",
                                          rf_json_integer(known, "since", now), "sent", 0));
    }
}

json_t *rf_alerts_due(json_t *record, const json_t *problems, time_t now, bool reminders)
{
    json_t *due = json_array(), *entry;
    const char *key;
    note(record, problems, now);
    json_object_foreach(record, key, entry)
    {
        const json_int_t sent = rf_json_integer(entry, "sent", 0);
        const char *state = !json_object_get(problems, key) ? "resolved" : !sent ? "problem" : NULL;
        if (!state && reminders && llabs(now - sent) >= RF_ALERT_REMINDER_SECONDS)
            state = "reminder";
        const char *message = rf_json_string(entry, "message");
        if (state)
            json_array_append_new(due,
                                  json_pack("{s:s,s:s,s:s}", "key", key, "message", message ?: "", "state", state));
    }
    return due;
}

static bool is(const json_t *alert, const char *state)
{
    return rf_json_is(alert, "state", state);
}

void rf_alerts_sent(json_t *record, const json_t *due, time_t now)
{
    for (size_t i = 0; i < json_array_size(due); i++) {
        const json_t *alert = json_array_get(due, i);
        const char *key = rf_json_string(alert, "key");
        if (is(alert, "resolved"))
            json_object_del(record, key);
        else
            json_object_set_new(json_object_get(record, key), "sent", json_integer(now));
    }
}

char *rf_alerts_subject(const char *hostname, const json_t *due)
{
    bool open = false;
    for (size_t i = 0; i < json_array_size(due); i++)
        open |= !is(json_array_get(due, i), "resolved");
    char *text = rf_format("[%s] %s:", hostname, open ? "PROBLEM" : "RESOLVED");
    size_t listed = 0;
    for (size_t i = 0; i < json_array_size(due); i++) {
        const json_t *alert = json_array_get(due, i);
        if (is(alert, "resolved") != open && listed++ < SUBJECT_KEYS)
            rf_append(&text, "%s %s", listed > 1 ? "," : "", rf_json_string(alert, "key"));
    }
    if (listed > SUBJECT_KEYS)
        rf_append(&text, " and %zu more", listed - SUBJECT_KEYS);
    for (unsigned char *at = (unsigned char *)text; *at; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    return text;
}

char *rf_alerts_body(const json_t *due)
{
    static const char *const labels[][2] = {
        {"problem", "PROBLEM"}, {"reminder", "STILL OPEN"}, {"resolved", "RESOLVED"}};
    char *text = rf_strdup("");
    for (size_t label = 0; label < RF_COUNT(labels); label++)
        for (size_t i = 0; i < json_array_size(due); i++)
            if (is(json_array_get(due, i), labels[label][0]))
                rf_append(&text, "%s: %s\n", labels[label][1], rf_json_string(json_array_get(due, i), "message"));
    return text;
}
