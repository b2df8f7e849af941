/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/md_event.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "raid/disk/arrays.h"
#include "raid/disk/match.h"
#include "raid/inventory/inventory.h"

#include <limits.h>
#include <string.h>

static const struct {
    const char *event;
    enum rf_state state;
    const char *words; /* behind "array data"; %s is the component */
} rows[] = {
    {"Fail", RF_STATE_FAILED, "has lost its member %s and continues with the others"},
    {"FailSpare", RF_STATE_FAILED, "has lost %s, a spare or a member being rebuilt"},
    {"DegradedArray", RF_STATE_FAILED, "is degraded"},
    {"DeviceDisappeared", RF_STATE_FAILED, "has stopped"},
    {"RebuildStarted", RF_STARTED, "has started a rebuild or check"},
    {"RebuildFinished", RF_DONE, "has finished a rebuild or check"},
    {"SpareActive", RF_DONE, "now has %s in sync"},
    {"NewArray", RF_DONE, "is running again"},
};

/* "Rebuild20", "Rebuild40", …: how far it is, in percent; 0 where it is none of them. */
static unsigned percent_of(const char *event)
{
    static const char prefix[] = "Rebuild";
    const char *digits = event + strlen(prefix);
    if (!rf_starts_with(event, prefix) || !*digits || digits[strspn(digits, "0123456789")])
        return 0;
    return (unsigned)strtoul(digits, NULL, 10);
}

/* `words` with the component in the place of its %s. */
static char *fill(const char *words, const char *component)
{
    const char *place = strstr(words, "%s");
    if (!place)
        return rf_strdup(words);
    return rf_format("%.*s%s%s", (int)(place - words), words, component ? component : "(unknown)", place + 2);
}

/* " mismatches found: 128 (on raid level 5)" stands in the place of a component (mdadm's mdmonitor.c, check_array). Parity that was compared has to fit. That
 * mirrors differ says nothing: where nothing was ever written they may (docs/reference/disk-layout.md), and where a page changed on its way (md(4)). NULL: all fits. */
static char *mismatch_of(const struct rf_md_news *news)
{
    unsigned sectors = 0, level = 0;
    if (!news->compared || !news->component || strcmp(news->event, "RebuildFinished") != 0 ||
        sscanf(news->component, " mismatches found: %u (on raid level %u)", &sectors, &level) != 2 || !sectors ||
        level < 4 || level > 6)
        return NULL;
    return rf_format(
        "the check of array %s found %u sectors whose data and parity differ; one of its disks returns corrupt data",
        news->array, sectors);
}

/* By its row. An event that is in none is passed on by its name: a later mdadm may know more of them. */
static char *row_text(const struct rf_md_news *news, const char *event, enum rf_state *ret_state)
{
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        if (strcmp(event, rows[i].event) != 0)
            continue;
        rf_autofree char *words = fill(rows[i].words, news->component);
        *ret_state = rows[i].state;
        if (rows[i].state != RF_DONE || news->lacking <= news->missing)
            return rf_format("array %s %s" RF_MD_HINT, news->array, words);
        *ret_state = RF_PROGRESS; /* what was said of the other members is still true */
        return rf_format("array %s %s; members still missing: %u" RF_MD_HINT, news->array, words,
                         news->lacking - news->missing);
    }
    return rf_format("array %s: mdadm reports %s%s%s", news->array, event, news->component ? " for " : "",
                     news->component ? news->component : "");
}

static char *message_of(const struct rf_md_news *news, enum rf_state *ret_state)
{
    unsigned percent = percent_of(news->event);
    char *mismatch = mismatch_of(news);
    bool known = strcmp(news->event, "DegradedArray") == 0 && news->missing && news->lacking <= news->missing;
    /* mdadm says nothing else of an array that has come back without all of its members */
    bool partly = strcmp(news->event, "NewArray") == 0 && news->lacking > news->missing;
    *ret_state = RF_PROGRESS;
    if (percent)
        return rf_format("array %s: rebuild or check is %u %% complete", news->array, percent);
    if (known)
        return rf_format("array %s is running without %u member%s, as its profile specifies", news->array,
                         news->missing, news->missing == 1 ? "" : "s");
    if (mismatch) {
        *ret_state = RF_STATE_FAILED;
        return mismatch;
    }
    return row_text(news, partly ? "DegradedArray" : news->event, ret_state);
}

bool rf_md_event(const struct rf_md_news *news, struct rf_event *ret_event, char **ret_step, char **ret_title,
                 char **ret_message)
{
    enum rf_state state;
    if (strcmp(news->event, "NewArray") == 0 && !news->gone)
        return false;
    *ret_message = message_of(news, &state);
    *ret_step = rf_format("md/%s", news->array);
    *ret_title = rf_format("Array %s", news->array);
    unsigned percent = percent_of(news->event);
    *ret_event = (struct rf_event){.step = *ret_step,
                                   .title = *ret_title,
                                   .state = state,
                                   .message = *ret_message,
                                   .seconds = -1,
                                   .done = percent,
                                   .total = percent ? 100 : 0,
                                   .unit = percent ? "percent" : NULL,
                                   .code = state == RF_STATE_FAILED ? RF_FAILED : RF_OK};
    return true;
}

bool rf_md_event_holds(const char *sysroot, const struct rf_md_news *news, unsigned seconds)
{
    const double deadline = rf_now() + seconds;
    if (strcmp(news->event, "DeviceDisappeared") != 0)
        return true;
    while (!rf_array_runs(sysroot, news->array)) {
        if (rf_now() >= deadline)
            return true;
        usleep(500000);
    }
    return false;
}

/* /sys/class/block/sdc4 leads to …/block/sdc/sdc4; a whole disk's to …/block/sdc. */
static char *disk_of(const char *sysroot, const char *partition)
{
    rf_autofree char *path = rf_format("%s/sys/class/block/%s", sysroot, partition);
    rf_autofree char *real = realpath(path, NULL);
    if (!real || !rf_sys_exists(sysroot, "/sys/class/block/%s/partition", partition))
        return real ? rf_strdup(partition) : NULL;
    *strrchr(real, '/') = '\0';
    return rf_strdup(strrchr(real, '/') + 1);
}

char *rf_md_component(const char *sysroot, const char *device)
{
    const char *slash = strrchr(device, '/'), *name = slash ? slash + 1 : device;
    rf_autofree char *disk_name = disk_of(sysroot, name);
    if (!disk_name)
        return rf_strdup(name);
    rf_autodisk struct rf_disk disk = {0};
    rf_disk_identify(sysroot, disk_name, &disk);
    rf_autofree char *label = rf_disk_label(&disk);
    return rf_format("%s (%s)", name, label);
}
