/* SPDX-License-Identifier: GPL-3.0-or-later */
/* On libvirt's mock, whose snapshots are as real as its domains. */
#include "base/core/paths.h"
#include "postinstall/libvirt/snapshot.h"
#include "tests/unit/postinstall/fixture.h"
#include "tests/unit/postinstall/full_pool.h"
#include "tests/unit/postinstall/libvirt_faults.h"

#include <libvirt/virterror.h>
#include <pthread.h>

static virDomainPtr define(const struct fixture *fixture, const char *name)
{
    rf_autofree char *xml =
        rf_format("<domain type='test'><name>%s</name><memory>1024</memory><os><type>hvm</type></os></domain>", name);
    virDomainPtr domain = virDomainDefineXML(rf_libvirt_connect(fixture->model->libvirt, NULL), xml);
    assert_non_null(domain);
    return domain;
}

/* "a b c" of the snapshots' names. */
static char *names(virDomainPtr domain)
{
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(list); i++)
        rf_append(&text, "%s%s", i ? " " : "", rf_json_string(json_array_get(list, i), "name"));
    return text;
}

static void remove_all(virDomainPtr domain)
{
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    for (size_t i = 0; i < json_array_size(list); i++)
        rf_snapshot_delete(domain, rf_json_string(json_array_get(list, i), "name"), NULL);
    virDomainUndefine(domain);
}

static void taken_listed_and_brought_back(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "x");
    rf_autofree char *back = NULL, *first = NULL;
    assert_int_equal(rf_snapshot_rollback(domain, NULL, NULL, &error), -1);
    assert_error(error, "x has no snapshot");
    assert_int_equal(rf_snapshot_take(domain, "a", "the first", NULL, NULL), 0);
    assert_int_equal(rf_snapshot_take(domain, "b", NULL, NULL, NULL), 0);
    rf_autofree char *both = names(domain);
    assert_string_equal(both, "a b");
    assert_int_equal(rf_snapshot_rollback(domain, NULL, &back, NULL), 0);
    assert_string_equal(back, "b");
    assert_int_equal(rf_snapshot_rollback(domain, "a", &first, NULL), 0);
    assert_string_equal(first, "a");
    assert_int_equal(rf_snapshot_rollback(domain, "c", NULL, &error), -1);
    assert_error(error, "x has no snapshot 'c'; available snapshots: a, b");
    rf_autojson json_t *list = rf_snapshot_list(domain, NULL);
    assert_string_equal(rf_json_string(json_array_get(list, 0), "description"), "the first");
    assert_true(json_is_true(json_object_get(json_array_get(list, 0), "current")));
    assert_int_equal(rf_snapshot_take(domain, "z", NULL, NULL, NULL), 0);
    assert_int_equal(rf_snapshot_take(domain, "y", NULL, NULL, NULL), 0);
    rf_autofree char *all = names(domain);
    assert_string_equal(all, "a b z y");
    remove_all(domain);
    fixture_close(&fixture);
}

static void names_are_made_from_the_time(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "x");
    rf_autofree char *name = NULL;
    assert_int_equal(rf_snapshot_take(domain, NULL, NULL, &name, NULL), 0);
    assert_int_equal(strlen(name), strlen("2026-11-21T15-20-05Z"));
    remove_all(domain);
    fixture_close(&fixture);
}

static void the_engine_keeps_its_last_ones_and_everybody_elses(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autodomain virDomainPtr domain = define(&fixture, "dc1");
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "define", NULL), 0);
    rf_autofree char *none = names(domain);
    assert_string_equal(none, ""); /* it has not settled: nothing of it is worth keeping */
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    assert_int_equal(rf_snapshot_take(domain, "by-hand", NULL, NULL, NULL), 0);
    static const char *const old[] = {"richtfest-2020-a", "richtfest-2021-b", "richtfest-2022-c"};
    for (size_t i = 0; i < RF_COUNT(old); i++)
        assert_int_equal(rf_snapshot_take(domain, old[i], NULL, NULL, NULL), 0);
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "configure", NULL), 0);
    rf_autofree char *left = names(domain);
    assert_non_null(strstr(left, "by-hand"));
    assert_null(strstr(left, "2020-a"));
    assert_non_null(strstr(left, "2021-b"));
    assert_non_null(strstr(left, "Z-configure"));
    remove_all(domain);
    fixture_close(&fixture);
}

static void nothing_is_changed_where_nobody_knows_whether_there_is_a_guest(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "define", &error), 0); /* not defined */
    *faults() = (struct faults){.lookup = true};
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "define", &error), -1);
    assert_error_has(error, "cannot query whether guest 'dc1' exists");
    *faults() = (struct faults){0};
    fixture_close(&fixture);
}

/* The memory of one that runs goes into its disk, and a pool that is full stops every guest. */
static void a_full_pool_gets_no_memory(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    struct rf_pool_share none = {0};
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "dc1");
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    fixture_write(&fixture, RF_POOL_DIR "/dc1.qcow2", "x", 0600);
    *full_pool() = true;
    assert_int_equal(rf_snapshot_room(&fixture.env, fixture.model, domain, &none, NULL), 0); /* it is shut down */
    assert_null(none.room);
    assert_int_equal(virDomainCreate(domain), 0);
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "define", &error), -1);
    assert_error_has(
        error,
        "nothing was changed because the snapshot failed: cannot take a snapshot of dc1 with its memory: at least ");
    rf_autofree char *all = names(domain);
    assert_string_equal(all, "");
    *full_pool() = false;
    assert_int_equal(rf_snapshot_before(&fixture.env, guest, "define", &error), 0);
    assert_int_equal(virDomainDestroy(domain), 0);
    remove_all(domain);
    fixture_close(&fixture);
}

struct lane {
    struct fixture *fixture;
    int result;
    pthread_t thread;
};

static void *take(void *data)
{
    struct lane *lane = data;
    lane->result = rf_snapshot_before(&lane->fixture->env, &lane->fixture->model->guests[0], "configure", NULL);
    return NULL;
}

static bool waits(const struct fixture *fixture)
{
    rf_autofree char *events = fixture_read(fixture, "/events.jsonl");
    return events && strstr(events, "one at a time");
}

/* A new admin's key concerns every guest: none of them waits for the others' memory as well. */
static void guests_stand_still_one_after_the_other(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "dc1");
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}\n", 0600);
    struct rf_pool_turn others = {0};
    struct lane lane = {.fixture = &fixture, .result = -1};
    rf_pool_turn_take(&fixture.env, fixture.model, &others);
    assert_int_equal(pthread_create(&lane.thread, NULL, take, &lane), 0);
    for (unsigned i = 0; i < 100 && !waits(&fixture); i++)
        usleep(20000);
    rf_autofree char *none = names(domain);
    rf_pool_turn_end(&others);
    pthread_join(lane.thread, NULL);
    rf_autofree char *one = names(domain);
    assert_string_equal(none, "");
    assert_non_null(strstr(one, "-configure"));
    assert_int_equal(lane.result, 0);
    remove_all(domain);
    fixture_close(&fixture);
}

static void a_failure_names_its_cause(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "x");
    assert_int_equal(rf_snapshot_take(domain, "a", NULL, NULL, NULL), 0);
    assert_int_equal(rf_snapshot_take(domain, "a", NULL, NULL, &error), -1);
    assert_error_has(error, "already exists");
    remove_all(domain);
    fixture_close(&fixture);
}

static void the_undo_snapshot_drops_the_memory_unless_that_cannot_help(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autofree char *undo = NULL;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture_write(&fixture, RF_POOL_DIR "/x.qcow2", "x", 0600);
    rf_autodomain virDomainPtr domain = virDomainDefineXML(
        rf_libvirt_connect(fixture.model->libvirt, NULL),
        "<domain type='test'><name>x</name><memory unit='PiB'>1</memory><os><type>hvm</type></os></domain>");
    assert_int_equal(virDomainCreate(domain), 0);
    *full_pool() = true;
    const int refused = rf_snapshot_undo(fixture.model, domain, NULL, &undo, NULL);
    *full_pool() = false;
    assert_true(refused < 0 && virDomainIsActive(domain) == 1 && virDomainSnapshotNum(domain, 0) == 0);
    const int saved = rf_snapshot_undo(fixture.model, domain, NULL, &undo, NULL);
    assert_true(saved == 0 && virDomainIsActive(domain) == 0 && virDomainSnapshotNum(domain, 0) == 1);
    remove_all(domain);
    fixture_close(&fixture);
}

static unsigned busy_reverts;

/* Stands before the library's own, and fails as it does while virtlogd has the console log open. */
int virDomainRevertToSnapshot(virDomainSnapshotPtr snapshot, unsigned flags)
{
    int (*real)(virDomainSnapshotPtr, unsigned);
    *(void **)&real = dlsym(RTLD_NEXT, "virDomainRevertToSnapshot");
    if (!busy_reverts)
        return real(snapshot, flags);
    busy_reverts--;
    real(NULL, 0); /* creates this thread's error */
    virErrorPtr error = virGetLastError();
    free(error->message);
    error->message = rf_strdup("Cannot open log file: '/var/log/libvirt/qemu/x-console.log': Device or resource busy");
    error->code = VIR_ERR_SYSTEM_ERROR;
    return -1;
}

static void a_rollback_waits_for_the_console_log(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = define(&fixture, "x");
    assert_int_equal(rf_snapshot_take(domain, "a", NULL, NULL, NULL), 0);
    busy_reverts = 2;
    assert_int_equal(rf_snapshot_rollback(domain, "a", NULL, NULL), 0);
    assert_int_equal(busy_reverts, 0);
    remove_all(domain);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_undo_snapshot_drops_the_memory_unless_that_cannot_help),
        cmocka_unit_test(a_failure_names_its_cause),
        cmocka_unit_test(taken_listed_and_brought_back),
        cmocka_unit_test(a_rollback_waits_for_the_console_log),
        cmocka_unit_test(names_are_made_from_the_time),
        cmocka_unit_test(the_engine_keeps_its_last_ones_and_everybody_elses),
        cmocka_unit_test(a_full_pool_gets_no_memory),
        cmocka_unit_test(guests_stand_still_one_after_the_other),
        cmocka_unit_test(nothing_is_changed_where_nobody_knows_whether_there_is_a_guest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
