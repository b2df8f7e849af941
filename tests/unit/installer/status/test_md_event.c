/* SPDX-License-Identifier: GPL-3.0-or-later */
/* mdadm's words, and what leaves for report.url. */
#include "installer/status/md_event.h"
#include "tests/unit/unit.h"

static void assert_event(const struct rf_md_news *news, enum rf_state state, const char *said)
{
    rf_autofree char *step = NULL, *title = NULL, *message = NULL;
    struct rf_event event;
    assert_true(rf_md_event(news, &event, &step, &title, &message));
    assert_string_equal(event.step, "md/data");
    assert_string_equal(event.title, "Array data");
    assert_string_equal(event.message, said);
    assert_int_equal(event.state, state);
    assert_int_equal(event.code, state == RF_STATE_FAILED ? RF_FAILED : RF_OK);
}

static void each_event(void **state)
{
    (void)state;
    static const struct {
        const char *event, *component;
        unsigned missing;
        enum rf_state state;
        const char *said;
    } rows[] = {
        {"Fail", "sdc4 (serial S3)", 0, RF_STATE_FAILED,
         "array data has lost its member sdc4 (serial S3) and continues with the others (`richtfest status`)"},
        {"Fail", NULL, 0, RF_STATE_FAILED,
         "array data has lost its member (unknown) and continues with the others (`richtfest status`)"},
        {"FailSpare", "sdd4 (serial S4)", 0, RF_STATE_FAILED, /* also one that only stood by */
         "array data has lost sdd4 (serial S4), a spare or a member being rebuilt (`richtfest status`)"},
        {"DegradedArray", NULL, 0, RF_STATE_FAILED, "array data is degraded (`richtfest status`)"},
        {"DegradedArray", NULL, 1, RF_PROGRESS, "array data is running without 1 member, as its profile specifies"},
        {"DeviceDisappeared", NULL, 1, RF_STATE_FAILED, "array data has stopped (`richtfest status`)"},
        {"RebuildStarted", NULL, 0, RF_STARTED, "array data has started a rebuild or check (`richtfest status`)"},
        {"Rebuild40", NULL, 0, RF_PROGRESS, "array data: rebuild or check is 40 % complete"},
        {"RebuildFinished", NULL, 0, RF_DONE, "array data has finished a rebuild or check (`richtfest status`)"},
        {"SpareActive", "sdd4 (serial S4)", 0, RF_DONE,
         "array data now has sdd4 (serial S4) in sync (`richtfest status`)"},
        {"TestMessage", NULL, 0, RF_PROGRESS, "array data: mdadm reports TestMessage"},
        {"Eclipse", "sda4", 0, RF_PROGRESS, "array data: mdadm reports Eclipse for sda4"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        assert_event(&(struct rf_md_news){.event = rows[i].event,
                                          .array = "data",
                                          .component = rows[i].component,
                                          .missing = rows[i].missing,
                                          .lacking = rows[i].missing},
                     rows[i].state, rows[i].said);
}

static void a_rebuild_has_its_percentage(void **state)
{
    (void)state;
    rf_autofree char *step = NULL, *title = NULL, *message = NULL;
    struct rf_event event;
    assert_true(
        rf_md_event(&(struct rf_md_news){.event = "Rebuild60", .array = "system"}, &event, &step, &title, &message));
    assert_true(event.done == 60 && event.total == 100);
    assert_string_equal(event.unit, "percent");
}

/* At each start the monitor tells of every array that there is. */
static void a_new_array_is_no_news(void **state)
{
    (void)state;
    char *none = NULL;
    struct rf_event event;
    assert_false(rf_md_event(&(struct rf_md_news){.event = "NewArray", .array = "data"}, &event, &none, &none, &none));
    assert_null(none);
}

/* A RAID6 that has lost two. */
static void an_array_is_whole_with_its_last_member(void **state)
{
    (void)state;
    struct rf_md_news news = {.event = "SpareActive", .array = "data", .component = "sdd4 (serial S4)", .lacking = 1};
    assert_event(&news, RF_PROGRESS,
                 "array data now has sdd4 (serial S4) in sync; members still missing: 1 (`richtfest status`)");
    news.event = "RebuildFinished";
    assert_event(&news, RF_PROGRESS,
                 "array data has finished a rebuild or check; members still missing: 1 (`richtfest status`)");
    news.missing = 1; /* on purpose */
    assert_event(&news, RF_DONE, "array data has finished a rebuild or check (`richtfest status`)");
}

/* Lost while the node was off, so that no monitor saw which. */
static void one_more_is_missing_than_on_purpose(void **state)
{
    (void)state;
    const struct rf_md_news news = {.event = "DegradedArray", .array = "data", .missing = 1, .lacking = 2};
    assert_event(&news, RF_STATE_FAILED, "array data is degraded (`richtfest status`)");
}

static void an_array_that_was_gone_comes_back(void **state)
{
    (void)state;
    struct rf_md_news news = {.event = "NewArray", .array = "data", .gone = true};
    assert_event(&news, RF_DONE, "array data is running again (`richtfest status`)");
    news.lacking = 1;
    assert_event(&news, RF_STATE_FAILED, "array data is degraded (`richtfest status`)");
}

/* The number stands where other events have a component. */
static void parity_that_does_not_fit_is_a_failure(void **state)
{
    (void)state;
    struct rf_md_news news = {.event = "RebuildFinished",
                              .array = "data",
                              .component = " mismatches found: 128 (on raid level 5)",
                              .compared = true};
    assert_event(&news, RF_STATE_FAILED,
                 "the check of array data found 128 sectors whose data and parity differ; one of its disks returns "
                 "corrupt data");
    static const char fine[] = "array data has finished a rebuild or check (`richtfest status`)";
    news.compared = false; /* the first resync: what the disks held before fits nothing */
    assert_event(&news, RF_DONE, fine);
    news.compared = true;
    news.component = " mismatches found: 128 (on raid level 10)";
    assert_event(&news, RF_DONE, fine);
}

static void put(const char *path, const char *text)
{
    rf_autofree char *full = rf_format("%s%s", unit_scratch(), path), *above = rf_strdup(full);
    *strrchr(above, '/') = '\0';
    assert_int_equal(rf_make_dirs(above, 0755, NULL), 0);
    assert_int_equal(rf_write_file(full, text, strlen(text), 0644, NULL), 0);
}

/* A person looks for a disk, not for a partition. */
static void a_component_says_its_disk(void **state)
{
    (void)state;
    put("/sys/devices/pci/block/sdc/serial", "S3Z1\n");
    put("/sys/devices/pci/block/sdc/device/serial", "S3Z1\n");
    put("/sys/devices/pci/block/sdc/size", "1000\n");
    put("/sys/devices/pci/block/sdc/sdc4/partition", "4\n");
    put("/sys/class/block/keep", "");
    put("/sys/block/keep", "");
    rf_autofree char *part = rf_format("%s/sys/class/block/sdc4", unit_scratch());
    rf_autofree char *disk = rf_format("%s/sys/block/sdc", unit_scratch());
    assert_int_equal(symlink("../../devices/pci/block/sdc/sdc4", part), 0);
    assert_int_equal(symlink("../devices/pci/block/sdc", disk), 0);
    rf_autofree char *known = rf_md_component(unit_scratch(), "/dev/sdc4");
    assert_string_equal(known, "sdc4 (serial S3Z1)");
    rf_autofree char *gone = rf_md_component(unit_scratch(), "/dev/sdz4");
    assert_string_equal(gone, "sdz4");
}

/* The monitor is there before the array is. */
static void an_array_that_runs_has_not_disappeared(void **state)
{
    (void)state;
    const struct rf_md_news gone = {.event = "DeviceDisappeared", .array = "data"},
                            fail = {.event = "Fail", .array = "data"};
    assert_true(rf_md_event_holds(unit_scratch(), &gone, 0));
    put("/sys/block/md126/md/array_state", "inactive\n");
    rf_autofree char *folder = rf_format("%s/dev/md", unit_scratch()), *link = rf_format("%s/data", folder);
    assert_int_equal(rf_make_dirs(folder, 0755, NULL), 0);
    assert_int_equal(symlink("../md126", link), 0);
    assert_true(rf_md_event_holds(unit_scratch(), &gone, 1));
    put("/sys/block/md126/md/array_state", "clean\n");
    assert_false(rf_md_event_holds(unit_scratch(), &gone, 0));
    assert_true(rf_md_event_holds(unit_scratch(), &fail, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_event),
        cmocka_unit_test(a_rebuild_has_its_percentage),
        cmocka_unit_test(a_new_array_is_no_news),
        cmocka_unit_test(an_array_is_whole_with_its_last_member),
        cmocka_unit_test(one_more_is_missing_than_on_purpose),
        cmocka_unit_test(an_array_that_was_gone_comes_back),
        cmocka_unit_test(a_component_says_its_disk),
        cmocka_unit_test(parity_that_does_not_fit_is_a_failure),
        cmocka_unit_test(an_array_that_runs_has_not_disappeared),
    };
    return cmocka_run_group_tests_name("installer/md_event", tests, unit_scratch_open, unit_scratch_close);
}
