/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/arrays.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/disk/grub_mask.h"
#include "raid/inventory/inventory.h"

#include <string.h>

/* The kernel's Documentation/admin-guide/md.rst names the attributes. */
static char *attribute(const char *sysroot, const char *array, const char *name)
{
    rf_autofree char *path = rf_format("%s/sys/block/%s/%s", sysroot, array, name);
    return rf_read_line(path);
}

static uint64_t number(const char *sysroot, const char *array, const char *name)
{
    rf_autofree char *text = attribute(sysroot, array, name);
    return text ? strtoull(text, NULL, 10) : 0;
}

char *rf_array_given_name(const char *sysroot, const char *array)
{
    rf_autonames char **names = rf_sys_names(sysroot, "/dev/md");
    for (char **name = names; name && *name; name++) {
        rf_autofree char *target = rf_sys_link(sysroot, "/dev/md/%s", *name);
        if (target && strcmp(target, array) == 0)
            return rf_strdup(*name);
    }
    return rf_strdup(array);
}

char *rf_array_attribute(const char *sysroot, const char *given, const char *name)
{
    rf_autofree char *array = rf_sys_link(sysroot, "/dev/md/%s", given);
    return attribute(sysroot, array ? array : given, name);
}

bool rf_array_is_patchy(const char *sysroot, const char *array, const char *member)
{
    rf_autofree char *places = rf_sys_text(sysroot, "/sys/block/%s/md/dev-%s/bad_blocks", array, member);
    return places && *places;
}

bool rf_array_runs(const char *sysroot, const char *given)
{
    static const char *const stopped[] = {"clear", "inactive", "broken"};
    rf_autofree char *state = rf_array_attribute(sysroot, given, "md/array_state");
    for (size_t i = 0; state && i < RF_COUNT(stopped); i++)
        if (strcmp(state, stopped[i]) == 0)
            return false;
    return state != NULL;
}

/* sync_completed is "done / total" in sectors, "none" before the first, "delayed" while another array on the same disks has its turn;
 * sync_speed is KiB a second. Both count the same sectors at every level, so what is left follows from them. */
static json_t *resync(const char *sysroot, const char *array, const char *action)
{
    rf_autofree char *completed = attribute(sysroot, array, "md/sync_completed");
    unsigned long long done = 0, total = 0;
    bool waits = completed && strcmp(completed, "delayed") == 0;
    if (completed)
        sscanf(completed, "%llu / %llu", &done, &total);
    uint64_t speed = number(sysroot, array, "md/sync_speed") * 1024;
    json_t *object = json_pack("{s:s,s:I}", "action", action, "speed", (json_int_t)speed);
    if (waits)
        json_object_set_new(object, "waits", json_true());
    if (total)
        json_object_set_new(object, "percent", json_integer((json_int_t)(done * 100 / total)));
    if (total && speed)
        json_object_set_new(object, "seconds_left", json_integer((json_int_t)((total - done) * 512 / speed)));
    return object;
}

/* "md/dev-sdc3" → is it a spare: without a place in the array, and not thrown out of it. */
static bool is_spare(const char *slot, const char *state)
{
    return strcmp(slot, "none") == 0 && !strstr(state, "faulty");
}

/* Thrown out because it failed. md keeps it as long as it is plugged in, with its place or without. */
static bool is_failed(const char *slot, const char *state)
{
    (void)slot;
    return strstr(state, "faulty") != NULL;
}

/* With a place, and not in step yet: md goes on calling it a spare. */
static bool is_filled(const char *slot, const char *state)
{
    return strcmp(slot, "none") != 0 && strstr(state, "spare");
}

static int is_device(const struct dirent *entry)
{
    return strncmp(entry->d_name, "dev-", 4) == 0;
}

static int by_name(const struct dirent **left, const struct dirent **right)
{
    return strverscmp((*left)->d_name, (*right)->d_name);
}

/* The kernel names of the partitions of that kind, in order. */
static json_t *partitions(const char *sysroot, const char *array, bool (*kind)(const char *slot, const char *state))
{
    json_t *list = json_array();
    rf_autofree char *folder = rf_format("%s/sys/block/%s/md", sysroot, array);
    struct dirent **entries = NULL;
    int count = scandir(folder, &entries, is_device, by_name);
    for (int i = 0; i < count; i++) {
        rf_autofree char *slot_name = rf_format("md/%s/slot", entries[i]->d_name),
                         *state_name = rf_format("md/%s/state", entries[i]->d_name),
                         *slot = attribute(sysroot, array, slot_name), *state = attribute(sysroot, array, state_name);
        if (slot && state && kind(slot, state))
            json_array_append_new(list, json_string(entries[i]->d_name + 4));
        free(entries[i]);
    }
    free(entries);
    return list;
}

static bool is_any(const char *slot, const char *state)
{
    (void)slot;
    (void)state;
    return true;
}

static json_t *patchy(const char *sysroot, const char *array)
{
    rf_autojson json_t *all = partitions(sysroot, array, is_any);
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(all); i++)
        if (rf_array_is_patchy(sysroot, array, json_string_value(json_array_get(all, i))))
            json_array_append(list, json_array_get(all, i));
    return list;
}

static bool is_in_sync(const char *slot, const char *state)
{
    (void)slot;
    return strstr(state, "in_sync") != NULL;
}

/* Members whose rebuild has finished, but which GRUB still skips. */
static json_t *still_masked(const char *sysroot, const char *array)
{
    rf_autojson json_t *complete = partitions(sysroot, array, is_in_sync);
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(complete); i++) {
        rf_autofree char *device = rf_format("%s/dev/%s", sysroot, json_string_value(json_array_get(complete, i)));
        if (rf_grub_masked(device))
            json_array_append(list, json_array_get(complete, i));
    }
    return list;
}

/* A resync leaves an array as it is: its data is whole, only not yet compared. */
static const char *state_of(uint64_t degraded, unsigned missing, const char *action, const char *array_state)
{
    if (array_state && (strcmp(array_state, "inactive") == 0 || strcmp(array_state, "broken") == 0))
        return array_state;
    if (action && strcmp(action, "recover") == 0)
        return "rebuilding";
    if (degraded)
        return degraded <= missing ? "degraded on purpose" : "degraded";
    return action && strcmp(action, "reshape") == 0 ? "growing" : "clean";
}

static json_t *array_json(const char *sysroot, const char *array, unsigned missing)
{
    rf_autofree char *name = rf_array_given_name(sysroot, array), *level = attribute(sysroot, array, "md/level");
    rf_autofree char *action = attribute(sysroot, array, "md/sync_action");
    rf_autofree char *array_state = attribute(sysroot, array, "md/array_state");
    uint64_t members = number(sysroot, array, "md/raid_disks"), degraded = number(sysroot, array, "md/degraded");
    const char *state = state_of(degraded, missing, action, array_state);
    const bool placed = strcmp(state, "inactive") != 0; /* else no member has been asked for its place yet */
    json_t *object = json_pack("{s:s,s:s,s:I,s:I,s:I,s:s,s:o,s:o,s:o}", "name", name, "level", level ? level : "?",
                               "size", (json_int_t)(number(sysroot, array, "size") * 512), "members",
                               (json_int_t)members, "working", (json_int_t)(members - degraded), "state", state,
                               "spares", placed ? partitions(sysroot, array, is_spare) : json_array(), "onto",
                               partitions(sysroot, array, is_filled), "failed", partitions(sysroot, array, is_failed));
    json_object_set_new(object, "in_sync", partitions(sysroot, array, is_in_sync));
    if (action && strcmp(action, "idle") != 0)
        json_object_set_new(object, "resync", resync(sysroot, array, action));
    rf_autojson json_t *unwritten = patchy(sysroot, array);
    if (json_array_size(unwritten))
        json_object_set(object, "patchy", unwritten);
    rf_autojson json_t *masked = strcmp(name, "system") == 0 ? still_masked(sysroot, array) : NULL;
    if (json_array_size(masked))
        json_object_set(object, "masked", masked);
    return object;
}

static int is_array(const struct dirent *entry)
{
    return strncmp(entry->d_name, "md", 2) == 0;
}

json_t *rf_arrays_json(const char *sysroot, unsigned missing)
{
    json_t *list = json_array();
    rf_autofree char *folder = rf_format("%s/sys/block", sysroot);
    struct dirent **entries = NULL;
    int count = scandir(folder, &entries, is_array, by_name);
    for (int i = 0; i < count; i++) {
        json_array_append_new(list, array_json(sysroot, entries[i]->d_name, missing));
        free(entries[i]);
    }
    free(entries);
    return list;
}

/* An mdadm that was killed has left it so (raid/array/array.h, rf_array_frozen): no spare is filled, whatever fails. */
static bool is_held_up(const json_t *resync)
{
    const char *action = rf_json_string(resync, "action");
    return action && strcmp(action, RF_ARRAY_FROZEN) == 0;
}

bool rf_arrays_well(const json_t *arrays)
{
    static const char *const well[] = {"clean", "growing", "degraded on purpose"};
    for (size_t i = 0; i < json_array_size(arrays); i++) {
        const json_t *array = json_array_get(arrays, i);
        const char *state = rf_json_string(array, "state");
        bool good = false;
        for (size_t j = 0; j < RF_COUNT(well); j++)
            good |= strcmp(state, well[j]) == 0;
        if (!good || json_array_size(json_object_get(array, "failed")) || json_object_get(array, "patchy") ||
            is_held_up(json_object_get(array, "resync")))
            return false;
    }
    return true;
}

/* Where there are two of them, one may only lack its name yet: udev gives it. */
char *rf_arrays_absent_text(const json_t *arrays)
{
    static const char *const names[] = {"system", "data"};
    char *text = rf_strdup("");
    for (size_t i = 0; json_array_size(arrays) < RF_COUNT(names) && i < RF_COUNT(names); i++)
        if (!rf_json_find(arrays, "name", names[i]))
            rf_append(&text,
                      "array %s is missing: no member was found, or it was stopped manually (try `mdadm --assemble "
                      "--scan`)\n",
                      names[i]);
    return text;
}

/* What is not known yet is left out: at the beginning there is no speed, and so no end. */
static char *resync_text(const json_t *resync)
{
    if (!resync)
        return rf_strdup("");
    if (is_held_up(resync))
        return rf_strdup(", rebuild frozen: run `richtfest apply --node` to resume it");
    char *text = rf_format("  %s", rf_json_string(resync, "action"));
    if (rf_json_true(resync, "waits")) {
        rf_append(&text, " waiting for another array");
        return text;
    }
    rf_append(&text, " %lld %%", (long long)rf_json_integer(resync, "percent", 0));
    uint64_t speed = (uint64_t)rf_json_integer(resync, "speed", 0);
    if (!speed || !json_object_get(resync, "seconds_left"))
        return text;
    rf_autofree char *rate = rf_size_text(speed);
    rf_autofree char *left = rf_seconds_text((double)rf_json_integer(resync, "seconds_left", 0));
    rf_append(&text, ", %s/s, %s left", rate, left);
    return text;
}

/* Which disk is being filled: the one that must not be pulled. */
static char *onto_text(const json_t *onto)
{
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(onto); i++)
        rf_append(&text, "%s %s", i ? "," : " onto", json_string_value(json_array_get(onto, i)));
    return text;
}

static char *spares_text(const json_t *spares)
{
    size_t count = json_array_size(spares);
    return count ? rf_format(", %zu spare%s", count, count == 1 ? "" : "s") : rf_strdup("");
}

/* Which to pull. */
static char *failed_text(const json_t *array)
{
    const json_t *failed = json_object_get(array, "failed"), *unwritten = json_object_get(array, "patchy");
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(failed); i++)
        rf_append(&text, ", %s failed", json_string_value(json_array_get(failed, i)));
    for (size_t i = 0; i < json_array_size(unwritten); i++)
        rf_append(&text, ", %s has unwritable blocks", json_string_value(json_array_get(unwritten, i)));
    return text;
}

char *rf_arrays_text(const json_t *arrays)
{
    char *text = rf_format("%-12s %-8s %10s  %-8s %s\n", "ARRAY", "LEVEL", "SIZE", "MEMBERS", "STATE");
    size_t index;
    const json_t *array;
    json_array_foreach((json_t *)arrays, index, array)
    {
        rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(array, "size", 0));
        rf_autofree char *work = resync_text(json_object_get(array, "resync"));
        rf_autofree char *members = rf_format("%lld of %lld", (long long)rf_json_integer(array, "working", 0),
                                              (long long)rf_json_integer(array, "members", 0));
        rf_autofree char *spare = spares_text(json_object_get(array, "spares"));
        rf_autofree char *onto = onto_text(json_object_get(array, "onto"));
        rf_autofree char *failed = failed_text(array);
        rf_append(&text, "%-12s %-8s %10s  %-8s %s%s%s%s%s\n", rf_json_string(array, "name"),
                  rf_json_string(array, "level"), size, members, rf_json_string(array, "state"), onto, spare, failed,
                  work);
    }
    return text;
}
