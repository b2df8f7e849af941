/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The claim against its table, and the table against the manual. RF_GOLDEN_UPDATE=1 rewrites the manual's table. */
#include "postinstall/backup/partial.h"
#include "postinstall/backup/records.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/restoring.h"
#include "postinstall/operations/abandon.h"
#include "postinstall/operations/activity.h"
#include "postinstall/operations/foreign_start.h"
#include "tests/unit/error_match.h"
#include "tests/unit/postinstall/fixture.h"

#include <endian.h>
#include <pthread.h>

#define PAGE "docs/reference/operations.md"
#define OPEN(name)                                                                                                     \
    RF_CLEANUP(fixture_close) struct fixture name;                                                                     \
    fixture_open(&name, NULL, rf_runner_dry());                                                                        \
    (void)state

static void assert_row(const struct fixture *fixture, const char *row)
{
    static const int results[] = {[RF_VERDICT_RUN] = 1, [RF_VERDICT_REFUSE] = -1};
    assert_int_equal(strlen(row), RF_OPERATIONS + 3);
    for (enum rf_operation second = 0; second < RF_OPERATIONS; second++) {
        rf_autolock struct rf_lock claim = {0}, other = {0};
        assert_int_equal(rf_guest_claim_try(fixture->model, "dc1", second, &claim, NULL),
                         results[rf_verdict_in(row, second)]);
        assert_int_equal(rf_guest_claim_try(fixture->model, "dc2", second, &other, NULL), 1);
    }
}

static void every_pair_follows_the_table(void **state)
{
    OPEN(fixture);
    for (enum rf_operation first = 0; first < RF_OPERATIONS; first++) {
        const struct rf_operation_rules *rules = &rf_operations[first];
        struct rf_lock claim = {0};
        assert_int_not_equal(rf_verdict_in(rules->running, first), RF_VERDICT_RUN);
        assert_int_equal(rf_guest_claim(fixture.model, "dc1", first, &claim, NULL), 0);
        if (rules->interrupted)
            assert_int_equal(rf_operation_begin(fixture.model, "dc1", first, NULL, NULL), 0);
        assert_row(&fixture, rules->running);
        rf_lock_release(&claim);
        if (rules->interrupted)
            assert_row(&fixture, rules->interrupted);
        free(rf_guest_abandon(fixture.model, "dc1", NULL));
        assert_null(rf_activity_status(fixture.model, 0));
    }
}

static void a_live_restore_follows_its_row(void **state)
{
    OPEN(fixture);
    char header[4096] = "QFI\xfb";
    const uint64_t offset = htobe64(512);
    rf_autofree char *disk = rf_image_path(fixture.model->root, "dc1", 1);
    memcpy(header + 8, &offset, sizeof(offset));
    sprintf(header + 512, RF_RESTORING_URL RF_RESTORING_SOCKETS "/%064d.1", 7);
    fixture_write(&fixture, RF_POOL_DIR "/dc1.qcow2", "", 0600);
    assert_int_equal(rf_write_file(disk, header, sizeof(header), 0600, NULL), 0);
    assert_row(&fixture, rf_live_restore_row);
}

static void an_interrupted_operation_is_a_problem_and_keeps_the_guest_off(void **state)
{
    OPEN(fixture);
    rf_error *error = NULL;
    fixture_write(&fixture, RF_POOL_DIR "/backup/dc1.partial", "", 0600);
    assert_int_equal(rf_operation_begin(fixture.model, "dc1", RF_OP_RESTORE, NULL, NULL), 0);
    rf_autojson json_t *status = rf_activity_status(fixture.model, 0);
    assert_string_equal(rf_json_string(json_array_get(json_object_get(status, "problems"), 0), "key"), "operation/dc1");
    assert_int_equal(rf_foreign_start_check(fixture.model, "dc1", &error), -1);
    assert_error_has(error, "repeat 'richtfest backup restore dc1', or give it up with 'richtfest guest abandon dc1'");
    free(rf_guest_abandon(fixture.model, "dc1", NULL));
    assert_null(fixture_read(&fixture, RF_POOL_DIR "/backup/dc1.partial"));
    assert_int_equal(rf_foreign_start_check(fixture.model, "dc1", NULL), 0);
}

static void a_record_that_cannot_be_read_still_excludes(void **state)
{
    OPEN(fixture);
    static const char *const records[] = {"", "[]", "{\"format\": 2}", "{\"format\": 1, \"operation\": \"clone\"}"};
    for (size_t i = 0; i < RF_COUNT(records); i++) {
        fixture_write(&fixture, RF_OPERATIONS_DIR "/dc1.json", records[i], 0600);
        assert_row(&fixture, rf_operations[RF_OP_IMPORT].interrupted);
    }
}

static void the_mark_of_an_earlier_release_is_a_scheduled_restore(void **state)
{
    OPEN(fixture);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/restore", "abcd1234", 0600);
    rf_autojson json_t *record = rf_operation_load(fixture.root, "dc1"), *marked = rf_restore_marked(fixture.root);
    assert_string_equal(rf_json_string(record, "snapshot"), "abcd1234");
    assert_non_null(json_object_get(marked, "dc1"));
    assert_row(&fixture, rf_operations[RF_OP_RESTORE].interrupted);
    assert_int_equal(rf_partial_abandon(fixture.model, "dc1", NULL), 0);
    assert_null(rf_operation_load(fixture.root, "dc1"));
}

static json_int_t next_of(const struct fixture *fixture)
{
    rf_autojson json_t *record = rf_operation_load(fixture->root, "dc1");
    return record ? rf_json_integer(record, "next", 0) : -1;
}

static void a_shared_record_counts_and_only_its_writer_has_the_progress(void **state)
{
    OPEN(fixture);
#define RESTORE "{\"format\": 1, \"operation\": \"restore\", \"shared\": true, "
    rf_autofree char *shared = rf_format("%s" RF_STATE_GUESTS "/dc1/operation.json", fixture.root);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/operation.json", RESTORE "\"since\": 1}", 0600);
    assert_row(&fixture, rf_operations[RF_OP_RESTORE].interrupted);
    fixture_write(&fixture, RF_OPERATIONS_DIR "/dc1.json", RESTORE "\"since\": 1, \"next\": 7}", 0600);
    assert_int_equal(next_of(&fixture), 7);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/operation.json", RESTORE "\"since\": 2}", 0600);
    assert_int_equal(next_of(&fixture), 0);
    assert_int_equal(unlink(shared), 0);
    assert_int_equal(next_of(&fixture), -1);
    fixture_write(&fixture, RF_STATE_GUESTS "/dc1/operation.json", RESTORE "\"since\": 1}", 0600);
    assert_int_equal(rf_operation_unshare(fixture.model, "dc1", NULL), 0);
    assert_false(rf_exists(shared));
    assert_int_equal(next_of(&fixture), 7);
}

static void *claim_snapshot(void *model)
{
    rf_autolock struct rf_lock claim = {0};
    return rf_guest_claim(model, "dc1", RF_OP_SNAPSHOT, &claim, NULL) == 0 ? model : NULL;
}

static void a_transfer_learns_who_preempts_it(void **state)
{
    OPEN(fixture);
    struct rf_lock claim = {0};
    pthread_t thread;
    void *result = NULL;
    rf_autofree char *waiter = NULL;
    assert_int_equal(rf_guest_claim(fixture.model, "dc1", RF_OP_REPLICATE, &claim, NULL), 0);
    assert_null(rf_claim_waiter(fixture.model, "dc1", RF_OP_REPLICATE, RF_VERDICT_PREEMPT));
    assert_int_equal(pthread_create(&thread, NULL, claim_snapshot, fixture.model), 0);
    for (unsigned i = 0; i < 6000 && !waiter; i++, usleep(10000))
        waiter = rf_claim_waiter(fixture.model, "dc1", RF_OP_REPLICATE, RF_VERDICT_PREEMPT);
    assert_null(rf_claim_waiter(fixture.model, "dc1", RF_OP_REPLICATE, RF_VERDICT_WAIT));
    rf_lock_release(&claim);
    pthread_join(thread, &result);
    assert_true(waiter && result);
}

static void append_row(char **text, const char *name, const char *suffix, const char *row)
{
    static const char *const cells[] = {" ", " P ", " W ", " R "};
    rf_append(text, "| %s%s |", name, suffix);
    for (enum rf_operation second = 0; second < RF_OPERATIONS; second++)
        rf_append(text, "%s|", cells[rf_verdict_in(row, second)]);
    rf_append(text, "\n");
}

static char *table_text(void)
{
    char *text = rf_strdup("| First |");
    rf_autofree char *rule = rf_strdup("|-|");
    for (const struct rf_operation_rules *rules = rf_operations; rules < rf_operations + RF_OPERATIONS; rules++) {
        rf_append(&text, " %s |", rules->name);
        rf_append(&rule, "-|");
    }
    rf_append(&text, "\n%s\n", rule);
    for (const struct rf_operation_rules *rules = rf_operations; rules < rf_operations + RF_OPERATIONS; rules++) {
        append_row(&text, rules->name, "", rules->running);
        if (rules->interrupted)
            append_row(&text, rules->name, ", interrupted", rules->interrupted);
    }
    append_row(&text, "live restore", "", rf_live_restore_row);
    return text;
}

static void the_manual_has_the_table(void **state)
{
    rf_autofree char *page = NULL, *table = table_text();
    (void)state;
    assert_int_equal(rf_read_file(PAGE, 1 << 20, &page, NULL, NULL), 0);
    const char *start = strstr(page, "| First |"), *end = start ? strstr(start, "\n\n") : NULL;
    assert_non_null(end);
    rf_autofree char *wanted = rf_format("%.*s%s%s", (int)(start - page), page, table, end + 1);
    unit_golden(PAGE, wanted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_pair_follows_the_table),
        cmocka_unit_test(a_live_restore_follows_its_row),
        cmocka_unit_test(an_interrupted_operation_is_a_problem_and_keeps_the_guest_off),
        cmocka_unit_test(a_record_that_cannot_be_read_still_excludes),
        cmocka_unit_test(the_mark_of_an_earlier_release_is_a_scheduled_restore),
        cmocka_unit_test(a_shared_record_counts_and_only_its_writer_has_the_progress),
        cmocka_unit_test(a_transfer_learns_who_preempts_it),
        cmocka_unit_test(the_manual_has_the_table),
    };
    return cmocka_run_group_tests_name("postinstall/claim", tests, NULL, NULL);
}
