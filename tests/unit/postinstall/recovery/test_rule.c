/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/guest/kept.h"
#include "postinstall/recovery/local.h"
#include "postinstall/recovery/rule.h"
#include "tests/unit/postinstall/fixture.h"

static struct fixture fixture;
static json_t *found;

static int setup(void **state)
{
    (void)state;
    fixture_open(&fixture, NULL, rf_runner_dry());
    found = json_pack("{s:[],s:[]}", "candidates", "silent");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_close(&fixture);
    json_decref(found);
    return 0;
}

static const struct rf_node_guest *guest(void)
{
    return &fixture.model->guests[0];
}

/* `disks` is JSON, or NULL. */
static json_t *add(enum rf_data_kind kind, const char *id, time_t time, const char *disks)
{
    json_t *candidate = rf_candidate_new(kind, id, time);
    json_object_set_new(candidate, "disks", disks ? json_loads(disks, 0, NULL) : NULL);
    rf_candidates_add(json_object_get(found, "candidates"), candidate);
    return candidate;
}

static const char *proposal(bool others)
{
    return rf_json_field(rf_data_propose(found, guest(), others), "id");
}

static bool objects(time_t time, bool intact)
{
    const struct rf_incoming backup = {"the backup", .version = {time, RF_EPOCH_UNKNOWN, RF_EPOCH_UNKNOWN}};
    rf_autofree char *objection = rf_data_objection(found, guest(), &backup, intact);
    return objection != NULL;
}

static void the_newest_usable_data_is_proposed(void **state)
{
    (void)state;
    assert_string_equal(proposal(false), "");
    rf_candidate_mark(add(RF_DATA_KEPT, "replaced", 500, "[\"/a\"]"), RF_DATA_GIVEN_UP, "replaced");
    assert_string_equal(proposal(false), "replaced");
    add(RF_DATA_BACKUP, "old", 100, NULL);
    add(RF_DATA_OFFSITE, "new", 200, NULL);
    assert_string_equal(proposal(false), "new");
    json_t *copy = add(RF_DATA_COPY, "copy", 300, NULL);
    assert_string_equal(proposal(false), "copy");
    add(RF_DATA_PRESENT, "present", 250, "[\"/b\"]");
    assert_string_equal(proposal(false), "present");
    rf_candidate_mark(copy, RF_DATA_DAMAGED, "errors");
    assert_string_equal(proposal(true), "new");
    rf_autojson json_t *doubts = rf_data_doubts(found, guest(), rf_data_propose(found, guest(), true), NULL);
    assert_int_equal(json_array_size(doubts), 1);
}

static void a_part_is_completed_from_a_backup_unless_a_copy_is_whole(void **state)
{
    (void)state;
    const json_t *part = add(RF_DATA_SURVIVING, "part", 300, "[null, \"/b\"]");
    assert_string_equal(proposal(false), "");
    const json_t *backup = add(RF_DATA_BACKUP, "backup", 100, NULL);
    assert_string_equal(proposal(false), "part");
    assert_ptr_equal(rf_data_completion(found, guest(), part), backup);
    add(RF_DATA_COPY, "copy", 200, NULL);
    assert_string_equal(proposal(false), "copy");
}

static void what_a_former_host_wrote_after_a_failover_is_not_newer(void **state)
{
    (void)state;
    json_t *candidates = json_object_get(found, "candidates");
    json_t *stale = rf_candidate_new(RF_DATA_BACKUP, "stale", 900), *copy = rf_candidate_new(RF_DATA_COPY, "copy", 600);
    json_object_update_new(stale, rf_fork_json((struct rf_fork){0}));
    json_object_update_new(copy, rf_fork_json((struct rf_fork){500, 400, 500}));
    rf_candidates_add(candidates, copy);
    rf_candidates_add(candidates, stale);
    assert_string_equal(proposal(false), "copy");
}

static void only_newer_data_that_nobody_has_given_up_is_an_objection(void **state)
{
    (void)state;
    rf_candidate_mark(add(RF_DATA_KEPT, "replaced", 900, "[\"/a\"]"), RF_DATA_GIVEN_UP, "replaced");
    assert_false(objects(100, false));
    rf_candidate_mark(add(RF_DATA_COPY, "copy", 200, NULL), RF_DATA_DAMAGED, "errors");
    assert_true(objects(100, false));
    assert_false(objects(300, false));
    add(RF_DATA_SURVIVING, "surviving", 50, "[\"/b\"]");
    assert_true(objects(300, false));
    assert_false(objects(300, true));
}

static void kept_images_form_a_set_by_their_name(void **state)
{
    (void)state;
    rf_autojson json_t *times =
        json_pack("{s:i,s:i,s:i,s:i}", "/p/dc1.before-2027.qcow2", 5, "/p/dc1.before-move-unverified-1.qcow2", 6,
                  "/p/dc1.before-copy-1.disk9.qcow2", 7, "/p/dc10.before-2027.qcow2", 8);
    rf_autojson json_t *sets = rf_data_kept(guest(), times, false);
    assert_int_equal(json_array_size(sets), 3);
    assert_int_equal(rf_candidate_state(rf_json_find(sets, "id", "before-2027")), RF_DATA_GIVEN_UP);
    assert_int_equal(rf_candidate_state(rf_json_find(sets, "id", "before-move-unverified-1")), RF_DATA_DOUBTFUL);
    assert_int_equal(rf_candidate_state(rf_json_find(sets, "id", "before-copy-1")), RF_DATA_DAMAGED);
}

static void a_kept_copy_has_its_tpm_state(void **state)
{
    (void)state;
    const struct rf_kept set = rf_kept_named(fixture.model, "dc1", RF_KEPT_COPY, "1");
    fixture_write(&fixture, "/record/tpm/tpm2/tpm2-00.permall", "sealed", 0600);
    fixture_write(&fixture, "/pool/other", "", 0600);
    rf_autofree char *tpm = rf_format("%s/record/tpm", fixture.root), *pool = rf_format("%s/pool/", fixture.root);
    rf_autofree char *kept = rf_format("%sdc1.before-copy-1.firmware/tpm/tpm2/tpm2-00.permall", pool);
    assert_int_equal(rf_kept_describe_as(&set, pool, &(struct rf_lineage){0}, &(struct rf_firmware){NULL, tpm}, NULL),
                     0);
    rf_autofree char *content = rf_read_line(kept);
    assert_string_equal(content, "sealed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_newest_usable_data_is_proposed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_part_is_completed_from_a_backup_unless_a_copy_is_whole, setup, teardown),
        cmocka_unit_test_setup_teardown(what_a_former_host_wrote_after_a_failover_is_not_newer, setup, teardown),
        cmocka_unit_test_setup_teardown(only_newer_data_that_nobody_has_given_up_is_an_objection, setup, teardown),
        cmocka_unit_test_setup_teardown(kept_images_form_a_set_by_their_name, setup, teardown),
        cmocka_unit_test_setup_teardown(a_kept_copy_has_its_tpm_state, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
