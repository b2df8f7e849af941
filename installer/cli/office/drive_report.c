/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/office/drive_report.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/office/user_command.h"

#include <unistd.h>

enum { LOG_SECONDS = 30 };

static const char *const titles[][2] = {{"failed", "Not copied"},
                                        {"closed", "Closed to some users"},
                                        {"lost", "Copied with a difference"},
                                        {"kept", "Kept as it is here"},
                                        {"removed", "Removed"},
                                        {"skipped", "Skipped"}};

static json_int_t number(const json_t *object, const char *key)
{
    return rf_json_integer(object, key, 0);
}

static char *size_of(const json_t *object, const char *key)
{
    return rf_size_text((uint64_t)number(object, key));
}

static char *progress_text(const json_t *status)
{
    rf_autofree char *copied = size_of(status, "copied_bytes");
    rf_autofree char *time = rf_seconds_text((double)(number(status, "now") - number(status, "started")));
    return rf_format("%lld files checked, %s copied in %s", number(status, "files"), copied, time);
}

void rf_drive_print_progress(const json_t *status)
{
    static double printed;
    rf_autofree char *text = progress_text(status);
    if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "\033[K%s\r", text);
    } else if (!printed || rf_now() > printed + LOG_SECONDS) {
        fprintf(stderr, "%s\n", text);
        printed = rf_now();
    }
}

static void print_mapping(const json_t *accounts, const char *old_title, const char *new_title)
{
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        const json_t *account = json_array_get(accounts, i);
        const char *old = rf_json_field(account, "old");
        if (i == 0)
            printf("\n%-46s %s\n", old_title, new_title);
        rf_user_print(stdout, "%-*s %s", rf_user_width(old, 46), old, rf_json_string(account, "new") ?: "(none)");
    }
}

static void print_group(const json_t *group)
{
    const json_t *paths = json_object_get(group, "paths");
    rf_user_print(stdout, "  %s", rf_json_field(group, "message"));
    for (size_t i = 0; i < json_array_size(paths); i++)
        rf_user_print(stdout, "      %s", json_string_value(json_array_get(paths, i)) ?: "");
    if (number(group, "count") > (json_int_t)json_array_size(paths))
        printf("      and %lld more\n", number(group, "count") - (json_int_t)json_array_size(paths));
}

static void print_groups(const json_t *status)
{
    const json_t *groups = json_object_get(status, "findings");
    json_int_t shown = 0;
    for (size_t kind = 0; kind < RF_COUNT(titles); kind++) {
        for (size_t i = 0, count = 0; i < json_array_size(groups); i++) {
            const json_t *group = json_array_get(groups, i);
            if (!rf_json_is(group, "kind", titles[kind][0]))
                continue;
            if (!count++)
                printf("\n%s:\n", titles[kind][1]);
            print_group(group);
            shown += (json_int_t)json_array_size(json_object_get(group, "paths"));
        }
    }
    if (shown < number(status, "findings_total"))
        printf("\n'richtfest drive status --all' lists all %lld entries.\n", number(status, "findings_total"));
}

static void print_space(const json_t *status)
{
    const json_t *quotas = json_object_get(status, "quotas");
    rf_autofree char *needed = size_of(status, "disk_needed"), *available = size_of(status, "disk_free");
    for (size_t i = 0; i < json_array_size(quotas); i++) {
        const json_t *one = json_array_get(quotas, i);
        rf_autofree char *total = size_of(one, "needed"), *quota = size_of(one, "quota");
        rf_user_print(stdout, "Quota needed for %s: %s (now: %s)", rf_json_field(one, "name"), total,
                      number(one, "quota") ? quota : "no limit");
    }
    printf("Disk space needed: %s (free: %s)\n", needed, available);
}

static void print_totals(const json_t *status)
{
    const json_t *notes = json_object_get(status, "notes");
    const bool dry = rf_json_true(status, "dry_run");
    rf_autofree char *size = size_of(status, "bytes"), *copied = size_of(status, "copied_bytes");
    printf("\nOld server: %lld files in %lld folders, %s\n", number(status, "files"), number(status, "folders"), size);
    printf("%s: %lld files, %s. New permissions: %lld. Moved: %lld. Removed: %lld. Failed: %lld.\n",
           dry ? "To copy" : "Copied", number(status, "copied"), copied, number(status, "updated"),
           number(status, "moved"), number(status, "removed"), number(status, "failed"));
    if (dry)
        print_space(status);
    if (number(status, "unopened"))
        printf("%lld files have the same time and size. Only --full finds changed permissions of single files.\n",
               number(status, "unopened"));
    for (size_t i = 0; i < json_array_size(notes); i++)
        rf_user_print(stdout, "%s", json_string_value(json_array_get(notes, i)) ?: "");
}

void rf_drive_print_report(const json_t *status)
{
    rf_autofree char *started = rf_date_text((time_t)number(status, "started")), *progress = progress_text(status);
    if (isatty(STDERR_FILENO))
        fputs("\033[K", stderr);
    rf_user_print(stdout, "%s %s to %s, started %s: %s", rf_json_true(status, "dry_run") ? "Dry run of" : "Import of",
                  rf_json_field(status, "source"), rf_json_field(status, "target"), started,
                  rf_json_field(status, "state"));
    if (rf_json_is(status, "state", "running"))
        puts(progress);
    print_mapping(json_object_get(status, "accounts"), "OLD ACCOUNT", "NEW ACCOUNT");
    print_mapping(json_object_get(status, "homes"), "OLD FOLDER", "HOME");
    print_groups(status);
    if (json_object_get(status, "folders"))
        print_totals(status);
}

void rf_drive_print_findings(const json_t *findings)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *one = json_array_get(findings, i);
        rf_user_print(stdout, "%s: %s: %s", rf_json_field(one, "kind"), rf_json_field(one, "path"),
                      rf_json_field(one, "message"));
    }
}
