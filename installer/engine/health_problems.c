/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/health_problems.h"

#include "base/core/memory.h"
#include "installer/engine/health_checks.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/metrics.h"

#include <string.h>

struct verdict {
    const json_t *report;
    json_t *problems;  /* by key */
    json_t *summaries; /* a set that keeps its order */
    bool fails;
};

static void add(struct verdict *verdict, const struct rf_check *check, const char *key, const char *subject,
                const struct rf_finding *finding)
{
    rf_autojson json_t *problem = json_pack("{s:s}", "key", key);
    rf_problem_set(problem, "message", "%s", finding->message);
    json_object_update_new(
        problem, json_pack("{s:b,s:s,s:s*}", "fails", finding->fails, "check", check->key, "subject", subject));
    if (finding->delay)
        json_object_set_new(problem, "alert_delay", json_integer(finding->delay));
    if (finding->fails || !json_object_get(verdict->problems, key)) /* a warning must not hide an error */
        json_object_set(verdict->problems, key, problem);
    verdict->fails |= finding->fails;
    rf_autofree char *summary = check->summary ? rf_replace(check->summary, "*", subject ?: "") : NULL;
    if (finding->fails && summary)
        json_object_set_new(verdict->summaries, summary, json_true());
}

static void pass_on(struct verdict *verdict, const struct rf_check *check, const json_t *problems, const char *subject)
{
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        rf_autofree char *message = rf_strdup(rf_json_string(problem, "message") ?: "");
        const struct rf_finding finding = {message, rf_json_true(problem, "fails"), 0};
        add(verdict, check, rf_json_string(problem, "key") ?: check->key, subject, &finding);
    }
}

static char *subject_of(const struct rf_check *check, const json_t *item)
{
    if (!check->subject)
        return NULL;
    const char *name = rf_json_string(item, check->subject);
    return name ? rf_strdup(name) : rf_format("%lld", rf_json_integer(item, check->subject, 0));
}

static void judge_item(struct verdict *verdict, const struct rf_check *check, const json_t *item)
{
    rf_autofree char *subject = subject_of(check, item), *key = rf_replace(check->key, "*", subject ?: "");
    struct rf_finding finding = {.fails = check->fails};
    if (check->list)
        pass_on(verdict, check, rf_report_value(item, check->list), subject);
    else
        check->find(item, verdict->report, &finding);
    if (finding.message)
        add(verdict, check, key, subject, &finding);
    free(finding.message);
}

static void judge_check(struct verdict *verdict, const struct rf_check *check)
{
    json_t *source = (json_t *)rf_report_value(verdict->report, check->source), *value;
    const char *name;
    if (!check->subject) {
        judge_item(verdict, check, source);
        return;
    }
    for (size_t i = 0; i < json_array_size(source); i++)
        judge_item(verdict, check, json_array_get(source, i));
    json_object_foreach(source, name, value)
    {
        rf_autojson json_t *item = json_pack("{s:s,s:O}", check->subject, name, "value", value);
        judge_item(verdict, check, item);
    }
}

static void keep_unchecked(json_t *problems, json_t *before)
{
    static const char *const prefixes[] = {"watch/", "guest/", "ha/", "backup", "cluster/", "quorum", "witness"};
    const char *key;
    json_t *message;
    json_object_foreach(before, key, message)
    {
        for (size_t i = 0; i < RF_COUNT(prefixes); i++)
            if (rf_starts_with(key, prefixes[i]) && !json_object_get(problems, key))
                json_object_set_new(problems, key,
                                    json_pack("{s:s,s:O,s:b}", "key", key, "message", message, "fails", false));
    }
}

void rf_health_judge(json_t *report, const json_t *state)
{
    rf_autojson json_t *problems = json_object(), *summaries = json_object();
    struct verdict verdict = {report, problems, summaries, false};
    const bool unreadable = rf_report_value(report, "watch.error");
    for (const struct rf_check *check = rf_checks; check->key; check++)
        if (!unreadable || !check->needs_records)
            judge_check(&verdict, check);
    if (unreadable)
        keep_unchecked(problems, json_object_get(state, "problems"));
    json_t *list = json_array();
    rf_autofree char *unhealthy = NULL;
    for (void *at = json_object_iter(problems); at; at = json_object_iter_next(problems, at))
        json_array_append(list, json_object_iter_value(at));
    for (void *at = json_object_iter(summaries); at; at = json_object_iter_next(summaries, at))
        rf_append(&unhealthy, "%s%s", unhealthy ? ", " : "", json_object_iter_key(at));
    json_object_update_new(
        report, json_pack("{s:o,s:b,s:s*}", "problems", list, "healthy", !verdict.fails, "unhealthy", unhealthy));
}

json_t *rf_health_alerts(const json_t *report, json_t *state, time_t now)
{
    rf_autojson json_t *delayed = json_object();
    json_t *alerts = json_object(), *problem;
    size_t index;
    json_array_foreach(json_object_get(report, "problems"), index, problem)
    {
        const char *key = rf_json_string(problem, "key");
        const json_int_t since = rf_json_integer(json_object_get(state, "delayed"), key, now);
        const bool open = json_object_get(json_object_get(state, "problems"), key);
        if (open || llabs(now - since) >= rf_json_integer(problem, "alert_delay", 0))
            json_object_set(alerts, key, json_object_get(problem, "message"));
        else
            json_object_set_new(delayed, key, json_integer(since));
    }
    if (state)
        json_object_set(state, "delayed", delayed);
    return alerts;
}

static bool is_event(const json_t *problem)
{
    for (const struct rf_check *check = rf_checks; check->key; check++)
        if (strcmp(check->key, rf_json_string(problem, "check") ?: "") == 0)
            return check->event;
    return false;
}

json_t *rf_health_events(const json_t *report, const json_t *alerts, const json_t *reported)
{
    json_t *events = json_object(), *problem;
    size_t index;
    json_array_foreach(json_object_get(report, "problems"), index, problem)
    {
        const char *key = rf_json_string(problem, "key");
        if (json_object_get(alerts, key) && (is_event(problem) || json_object_get(reported, key)))
            json_object_set(events, key, json_object_get(alerts, key));
    }
    return events;
}

char *rf_health_text(const json_t *report)
{
    const char *unhealthy = rf_json_string(report, "unhealthy");
    char *text = rf_strdup("");
    size_t index;
    json_t *problem;
    bool guest_fails = false;
    json_array_foreach(json_object_get(report, "problems"), index, problem)
    {
        guest_fails |= rf_json_is(problem, "check", "watch/*");
        rf_append(&text, "%s  %-8s %-24s %s\n", index ? "" : "\nProblems:\n",
                  rf_json_true(problem, "fails") ? "error" : "warning", rf_json_string(problem, "key"),
                  rf_json_string(problem, "message"));
    }
    if (guest_fails)
        rf_append(&text, "\nA guest that has just started needs a few minutes. If one stays broken, run "
                         "'sudo richtfest guest recover GUEST'.\n");
    if (unhealthy)
        rf_append(&text, "\nNOT healthy: %s; see above.\n", unhealthy);
    else if (!rf_json_true(report, "healthy"))
        rf_append(&text, "\nUNKNOWN: some guests have no recent check; run `richtfest status`.\n");
    else
        rf_append(&text, "\nAll healthy%s.\n", json_object_get(report, "recorded") ? " at the guests' last check" : "");
    return text;
}
