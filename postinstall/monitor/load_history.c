// SPDX-License-Identifier: GPL-3.0-or-later
#include "postinstall/monitor/load_history.h"

#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/monitor/load.h"

enum { HOUR = 3600, DAY = 24 * HOUR, FORMAT = 1 };

/* Each file has the points of one period, so that a new point rewrites little. */
struct tier {
    enum rf_record_kind kind;
    time_t period;
    size_t files; /* by count, so that a wrong clock deletes no more than a right one */
};

static const struct tier recent = {RF_REC_LOAD_HOUR, HOUR, 25}, hourly = {RF_REC_LOAD_DAY, DAY, 32};

/* The time at which the period begins. With ten digits, the keys sort by time. */
static char *key_of(const struct tier *tier, time_t time)
{
    return rf_format("%010lld", (long long)(time - time % tier->period));
}

static json_t *read_points(const rf_node_model *model, const struct tier *tier, time_t time)
{
    rf_autofree char *key = key_of(tier, time);
    rf_autojson json_t *file = rf_record_load(rf_record(model->root, tier->kind, key));
    json_t *points = json_object_get(file, "points");
    return json_is_array(points) ? json_incref(points) : json_array();
}

static int remove_oldest(const rf_node_model *model, const struct tier *tier, rf_error **err)
{
    rf_autojson json_t *keys = rf_record_keys(model->root, tier->kind);
    for (size_t i = 0; i + tier->files < json_array_size(keys); i++)
        if (rf_record_remove(rf_record(model->root, tier->kind, json_string_value(json_array_get(keys, i))), err) < 0)
            return -1;
    return 0;
}

/* Replaces the points from `since` on with this one. Returns those of its file. */
static json_t *store(const rf_node_model *model, const struct tier *tier, json_t *point, time_t since, rf_error **err)
{
    const time_t time = rf_json_integer(point, "time", 0);
    rf_autojson json_t *points = read_points(model, tier, time);
    for (size_t i = json_array_size(points);
         i > 0 && rf_json_integer(json_array_get(points, i - 1), "time", 0) >= since;)
        json_array_remove(points, --i);
    json_array_append(points, point);
    rf_autojson json_t *file = json_pack("{s:i,s:O}", "format", FORMAT, "points", points);
    rf_autofree char *key = key_of(tier, time), *text = json_dumps(file, JSON_COMPACT);
    if (rf_record_write(rf_record(model->root, tier->kind, key), text, err) < 0 || remove_oldest(model, tier, err) < 0)
        return NULL;
    return RF_STEAL(points);
}

int rf_load_record(const rf_node_model *model, const json_t *sample, rf_error **err)
{
    const struct rf_record last = rf_record(model->root, RF_REC_LOAD, NULL);
    rf_autojson json_t *before = rf_record_load(last), *after = json_pack("{s:o}", "sample", json_deep_copy(sample));
    if (rf_record_save(last, after, err) < 0)
        return -1;
    if (!json_object_get(before, "sample"))
        return 0;
    const time_t time = rf_json_integer(sample, "time", 0);
    rf_autojson json_t *point = rf_load_point(json_object_get(before, "sample"), sample);
    rf_autojson json_t *hour = store(model, &recent, point, time, err);
    rf_autojson json_t *average = hour ? rf_load_average(hour) : NULL;
    rf_autojson json_t *day = average ? store(model, &hourly, average, time - time % HOUR, err) : NULL;
    return day ? 0 : -1;
}

json_t *rf_load_history(const rf_node_model *model, time_t now, unsigned hours, const char *guest)
{
    const struct tier *tier = hours > DAY / HOUR ? &hourly : &recent;
    const time_t start = now - (time_t)hours * HOUR;
    json_t *result = json_array();
    for (time_t time = start - start % tier->period; time <= now; time += tier->period) {
        rf_autojson json_t *points = read_points(model, tier, time);
        for (size_t i = 0; i < json_array_size(points); i++) {
            json_t *point = json_array_get(points, i);
            if (guest)
                json_object_set_new(
                    point, "guests",
                    json_pack("{s:O*}", guest, json_object_get(json_object_get(point, "guests"), guest)));
            if (rf_json_integer(point, "time", 0) >= start)
                json_array_append(result, point);
        }
    }
    return result;
}
