/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/smart.h"

#include "base/core/memory.h"

#include <string.h>

enum {
    WEAR_WARNING = 90,
    REALLOCATED_WARNING = 50,   /* a few are common and harmless */
    ATA_REALLOCATED = 5,        /* the same for all vendors, under many names */
    NVME_TEST_FAILED_FIRST = 5, /* results 5 to 7 of the device self-test log */
    NVME_TEST_FAILED_LAST = 7,
};

static void set_number(json_t *summary, const char *key, json_int_t value)
{
    if (value >= 0 && value >= rf_json_integer(summary, key, 0))
        json_object_set_new(summary, key, json_integer(value));
}

/* An id's meaning differs between vendors; the names come from smartctl's drive database. */
static bool is_named(const json_t *attribute, const char *const *names)
{
    for (; *names; names++)
        if (rf_json_is(attribute, "name", *names))
            return true;
    return false;
}

/* Their normalized value counts down from 100. Some disks leave it and its threshold at 0 from the start. */
static bool shows_life_left(const json_t *attribute)
{
    static const char *const always[] = {"Percent_Lifetime_Remain", NULL};
    static const char *const if_used[] = {"Wear_Leveling_Count", "Media_Wearout_Indicator", "SSD_Life_Left", NULL};
    const bool used = rf_json_integer(attribute, "value", 0) > 0 || rf_json_integer(attribute, "thresh", 0) > 0;
    return is_named(attribute, always) || (used && is_named(attribute, if_used));
}

static void add_ata(json_t *summary, const json_t *report)
{
    static const char *const unreadable[] = {"Current_Pending_Sector",
                                             "Pending_Sector_Count",
                                             "Offline_Uncorrectable",
                                             "Uncorrectable_Sector_Ct",
                                             "Uncor_Read_Error_Ct",
                                             "Total_Unc_Read_Failures",
                                             NULL};
    const json_t *table = json_object_get(json_object_get(report, "ata_smart_attributes"), "table");
    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *attribute = json_array_get(table, i);
        const json_int_t id = rf_json_integer(attribute, "id", 0), value = rf_json_integer(attribute, "value", 0);
        /* The raw number may pack several fields; the text starts with the count. */
        const char *raw = rf_json_string(json_object_get(attribute, "raw"), "string");
        if (raw && id == ATA_REALLOCATED)
            set_number(summary, "reallocated_sectors", strtoll(raw, NULL, 10));
        if (raw && is_named(attribute, unreadable))
            set_number(summary, "pending_sectors", strtoll(raw, NULL, 10));
        if (shows_life_left(attribute))
            set_number(summary, "wear_percent", 100 - value);
    }
}

static bool self_test_failed(const json_t *report)
{
    const json_t *ata =
        json_object_get(json_object_get(json_object_get(report, "ata_smart_data"), "self_test"), "status");
    const json_t *nvme = json_array_get(json_object_get(json_object_get(report, "nvme_self_test_log"), "table"), 0);
    const json_int_t result = rf_json_integer(json_object_get(nvme, "self_test_result"), "value", 0);
    return rf_json_false(ata, "passed") || (result >= NVME_TEST_FAILED_FIRST && result <= NVME_TEST_FAILED_LAST);
}

static char *warning_of(const json_t *summary, const json_t *report)
{
    const long long pending = rf_json_integer(summary, "pending_sectors", 0);
    const long long reallocated = rf_json_integer(summary, "reallocated_sectors", 0);
    const long long wear = rf_json_integer(summary, "wear_percent", 0);
    rf_autofree char *text = NULL;
    if (rf_json_false(summary, "passed"))
        rf_append(&text, ", SMART health check failed");
    if (self_test_failed(report))
        rf_append(&text, ", last self-test failed");
    if (pending)
        rf_append(&text, ", unreadable sectors: %lld", pending);
    if (reallocated >= REALLOCATED_WARNING)
        rf_append(&text, ", reallocated sectors: %lld", reallocated);
    if (wear >= WEAR_WARNING)
        rf_append(&text, ", %lld %% of its write endurance used", wear);
    return text ? rf_strdup(text + strlen(", ")) : NULL;
}

json_t *rf_smart_summary(const json_t *report)
{
    const json_t *passed = json_object_get(json_object_get(report, "smart_status"), "passed");
    const json_t *nvme = json_object_get(report, "nvme_smart_health_information_log");
    if (!json_is_boolean(passed))
        return NULL;
    json_t *summary = json_pack("{s:b}", "passed", json_is_true(passed));
    const json_int_t temperature = rf_json_integer(json_object_get(report, "temperature"), "current", 0);
    set_number(summary, "temperature", temperature ? temperature : -1);
    set_number(summary, "power_on_hours", rf_json_integer(json_object_get(report, "power_on_time"), "hours", -1));
    set_number(summary, "wear_percent", rf_json_integer(nvme, "percentage_used", -1));
    set_number(summary, "media_errors", rf_json_integer(nvme, "media_errors", -1));
    set_number(summary, "wear_percent", rf_json_integer(report, "scsi_percentage_used_endurance_indicator", -1));
    set_number(summary, "reallocated_sectors", rf_json_integer(report, "scsi_grown_defect_list", -1));
    add_ata(summary, report);
    rf_autofree char *warning = warning_of(summary, report);
    if (warning)
        json_object_set_new(summary, "warning", json_string(warning));
    return summary;
}

/* The exit status is a bit mask of findings, so only the output counts. */
json_t *rf_smart_read(rf_runner *runner, const char *disk)
{
    if (strncmp(disk, "sd", 2) != 0 && strncmp(disk, "nvme", 4) != 0)
        return NULL;
    rf_autofree char *device = rf_format("/dev/%s", disk);
    /* Many NVMe disks show their self-test log only for all namespaces, which smartctl 7.4 does not ask for. */
    const char *type = disk[0] == 'n' ? "--device=nvme,0xffffffff" : "--device=auto";
    const struct rf_command command = {.argv = RF_ARGV("smartctl", "--json=c", "--all", type, device), .seconds = 20};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(runner, &command, &result, NULL) < 0)
        return NULL;
    rf_autojson json_t *report = json_loads(result.out, JSON_DECODE_ANY, NULL);
    return rf_smart_summary(report);
}
