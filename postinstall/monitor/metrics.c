/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/metrics.h"

#include "base/core/memory.h"

#include <string.h>

/* A value is a number, a boolean or an array's length. Absent values yield no sample. */
static const struct gauge {
    const char *name;
    const char *source;            /* a dotted path to an object, or to a list with one sample per element */
    const char *label, *label_key; /* for lists */
    const char *value;             /* a dotted path from there */
    const char *help;
} gauges[] = {
    {"monitor_timestamp_seconds", "", NULL, NULL, "time", "When these metrics were collected."},
    {"array_members", "arrays", "array", "name", "members", "Members that the array should have."},
    {"array_members_working", "arrays", "array", "name", "working", "Members that are in sync."},
    {"disk_healthy", "disks", "member", "member", "well", "Whether the disk is present and bootable, or a spare."},
    {"smart_passed", "smart", "disk", "identity", "passed", "Result of the SMART health check."},
    {"smart_temperature_celsius", "smart", "disk", "identity", "temperature", "Temperature of the disk."},
    {"smart_wear_percent", "smart", "disk", "identity", "wear_percent", "Write endurance used."},
    {"smart_pending_sectors", "smart", "disk", "identity", "pending_sectors", "Unreadable sectors."},
    {"smart_reallocated_sectors", "smart", "disk", "identity", "reallocated_sectors", "Reallocated sectors."},
    {"smart_media_errors", "smart", "disk", "identity", "media_errors", "NVMe media errors."},
    {"guest_healthy", "guests", "guest", "name", "healthy", "Whether the guest passed its periodic checks."},
    {"certificate_expiry_timestamp_seconds", "guests", "hostname", "hostname", "expires",
     "End of the ACME certificate."},
    {"backup_success_timestamp_seconds", "backup.jobs", "task", "id", "success.time", "Last success of the job."},
    {"backup_duration_seconds", "backup.jobs", "task", "id", "success.seconds", "Duration of that run."},
    {"backup_overdue", "backup.jobs", "task", "id", "overdue", "Whether the job is overdue."},
    {"update_success_timestamp_seconds", "updates", NULL, NULL, "succeeded", "Last successful update of the node."},
    {"updates_pending", "updates", NULL, NULL, "pending", "Security updates that are not installed."},
    {"reboot_reasons", "updates", NULL, NULL, "reboot_required", "Outdated programs that require a reboot."},
    {"cluster_healthy", "cluster", NULL, NULL, "healthy", "Whether the node is a confirmed cluster member."},
};

static const json_t *follow(const json_t *json, const char *path)
{
    for (size_t length; *path; path += length + (path[length] == '.')) {
        length = strcspn(path, ".");
        json = json_object_getn(json, path, length);
    }
    return json;
}

static char *escaped(const char *text)
{
    rf_autofree char *first = rf_replace(text, "\\", "\\\\"), *second = rf_replace(first, "\"", "\\\"");
    return rf_replace(second, "\n", "\\n");
}

static void append_header(char **text, const char *name, const char *help)
{
    rf_append(text, "# HELP richtfest_%s %s\n# TYPE richtfest_%s gauge\n", name, help, name);
}

static void append_sample(char **text, const struct gauge *gauge, const json_t *object)
{
    const json_t *value = follow(object, gauge->value);
    if (!json_is_number(value) && !json_is_boolean(value) && !json_is_array(value))
        return;
    rf_append(text, "richtfest_%s", gauge->name);
    if (gauge->label) {
        const char *name = rf_json_string(object, gauge->label_key);
        rf_autofree char *label =
            name ? escaped(name) : rf_format("%lld", rf_json_integer(object, gauge->label_key, 0));
        rf_append(text, "{%s=\"%s\"}", gauge->label, label);
    }
    const double number = json_is_array(value) ? (double)json_array_size(value) : json_number_value(value);
    rf_append(text, " %.15g\n", json_is_true(value) ? 1 : number);
}

static void append_gauge(char **text, const struct gauge *gauge, const json_t *report)
{
    const json_t *source = follow(report, gauge->source);
    rf_autofree char *samples = NULL;
    if (!gauge->label)
        append_sample(&samples, gauge, source);
    for (size_t i = 0; i < json_array_size(source); i++)
        append_sample(&samples, gauge, json_array_get(source, i));
    if (!samples)
        return;
    append_header(text, gauge->name, gauge->help);
    rf_append(text, "%s", samples);
}

char *rf_metrics_text(const json_t *report, const json_t *problems)
{
    char *text = NULL;
    append_header(&text, "info", "The version of Richtfest.");
    rf_append(&text, "richtfest_info{version=\"" RF_VERSION "\"} 1\n");
    append_header(&text, "problems", "Number of open alerts.");
    rf_append(&text, "richtfest_problems %zu\n", json_object_size(problems));
    append_header(&text, "problem", "One sample per open alert.");
    for (void *at = json_object_iter((json_t *)problems); at; at = json_object_iter_next((json_t *)problems, at)) {
        rf_autofree char *key = escaped(json_object_iter_key(at));
        rf_append(&text, "richtfest_problem{key=\"%s\"} 1\n", key);
    }
    for (size_t i = 0; i < RF_COUNT(gauges); i++)
        append_gauge(&text, &gauges[i], report);
    return text;
}
