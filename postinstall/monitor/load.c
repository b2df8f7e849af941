/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/load.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/counters.h"

#include <string.h>

enum { PROC_MAX = 1 << 20 };

static json_int_t meminfo_bytes(const char *text, const char *label)
{
    const char *line = text ? strstr(text, label) : NULL;
    return line ? strtoll(line + strlen(label), NULL, 10) * (json_int_t)RF_KIB : 0;
}

/* proc_stat(5): user, nice, system, idle, iowait, irq, softirq. Guests' time is part of user and nice. */
static json_t *node_counters(const rf_node_model *model)
{
    rf_autofree char *stat_path = rf_node_path(model, "/proc/stat"),
                     *meminfo_path = rf_node_path(model, "/proc/meminfo");
    rf_autofree char *stat = rf_read_line(stat_path), *meminfo = NULL;
    double user = 0, low = 0, kernel = 0, irq = 0, softirq = 0;
    if (stat)
        sscanf(stat, "cpu %lf %lf %lf %*f %*f %lf %lf", &user, &low, &kernel, &irq, &softirq);
    rf_read_file(meminfo_path, PROC_MAX, &meminfo, NULL, NULL);
    const json_int_t total = meminfo_bytes(meminfo, "MemTotal:");
    return json_pack("{s:I,s:f,s:I,s:I}", "cores", (json_int_t)sysconf(_SC_NPROCESSORS_ONLN), "cpu_seconds",
                     (user + low + kernel + irq + softirq) / (double)sysconf(_SC_CLK_TCK), "memory",
                     total - meminfo_bytes(meminfo, "MemAvailable:"), "memory_total", total);
}

json_t *rf_load_sample(const rf_node_model *model, rf_error **err)
{
    json_t *guests = rf_domain_counters(model->libvirt, err);
    return guests ? json_pack("{s:I,s:f,s:o,s:o}", "time", (json_int_t)time(NULL), "clock", rf_now(), "node",
                              node_counters(model), "guests", guests)
                  : NULL;
}

static double increase(const json_t *before, const json_t *after, const char *key)
{
    const double difference =
        json_number_value(json_object_get(after, key)) - json_number_value(json_object_get(before, key));
    return difference > 0 ? difference : 0;
}

static json_t *load_between(const json_t *before, const json_t *after, double seconds)
{
    static const char *const rates[] = {"read", "written", "received", "sent"};
    const double cores = (double)(rf_json_integer(after, "cores", 1) ?: 1);
    const double percent = 100 * increase(before, after, "cpu_seconds") / seconds / cores;
    json_t *load =
        json_pack("{s:I,s:I,s:I}", "cpu", (json_int_t)(percent < 100 ? percent + 0.5 : 100), "memory",
                  rf_json_integer(after, "memory", 0), "memory_total", rf_json_integer(after, "memory_total", 0));
    for (size_t i = 0; i < RF_COUNT(rates); i++)
        if (json_object_get(after, rates[i]))
            json_object_set_new(load, rates[i],
                                json_integer((json_int_t)(increase(before, after, rates[i]) / seconds)));
    return load;
}

json_t *rf_load_point(const json_t *before, const json_t *after)
{
    const double seconds = increase(before, after, "clock") ?: 1;
    json_t *guests = json_object(), *counters;
    const char *name;
    json_object_foreach(json_object_get(after, "guests"), name, counters)
    {
        const json_t *earlier = json_object_get(json_object_get(before, "guests"), name);
        if (json_equal(json_object_get(earlier, "instance"), json_object_get(counters, "instance")))
            json_object_set_new(guests, name, load_between(earlier, counters, seconds));
    }
    return json_pack("{s:I,s:o,s:o}", "time", rf_json_integer(after, "time", 0), "node",
                     load_between(json_object_get(before, "node"), json_object_get(after, "node"), seconds), "guests",
                     guests);
}

static const json_t *load_in(const json_t *point, const char *guest)
{
    return guest ? json_object_get(json_object_get(point, "guests"), guest) : json_object_get(point, "node");
}

/* Of the points that have this guest, or of the node. */
static json_t *mean(const json_t *points, const char *guest)
{
    json_t *sums = json_object(), *value;
    json_int_t count = 0;
    const char *key;
    for (size_t i = 0; i < json_array_size(points); i++) {
        json_t *load = (json_t *)load_in(json_array_get(points, i), guest);
        count += load != NULL;
        json_object_foreach(load, key, value)
        {
            json_object_set_new(sums, key, json_integer(rf_json_integer(sums, key, 0) + json_integer_value(value)));
        }
    }
    json_object_foreach(sums, key, value)
    {
        json_integer_set(value, (json_integer_value(value) + count / 2) / count);
    }
    return sums;
}

json_t *rf_load_average(const json_t *points)
{
    json_t *guests = json_object(), *load;
    json_int_t time = 0;
    const char *name;
    for (size_t i = 0; i < json_array_size(points); i++) {
        time = rf_json_integer(json_array_get(points, i), "time", 0);
        json_object_foreach(json_object_get(json_array_get(points, i), "guests"), name, load)
        {
            if (!json_object_get(guests, name))
                json_object_set_new(guests, name, mean(points, name));
        }
    }
    return json_pack("{s:I,s:o,s:o}", "time", time, "node", mean(points, NULL), "guests", guests);
}
