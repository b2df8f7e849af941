/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The standby against streams that are valid, cut short or malformed, with the real qemu-nbd. */
#include "base/core/config_file.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/receive.h"
#include "tests/unit/postinstall/cluster/members.h"

#include <sys/mman.h>

#define WEB "{name: web, recipe: plain, replicate: {to: n2}}"
#define FIRST "11111111-1111-4111-8111-111111111111"
#define SECOND "22222222-2222-4222-8222-222222222222"
#define LINEAGE "33333333-3333-4333-8333-333333333333"
#define ABOUT "'format': 1, 'guest': 'web', 'lineage': '" LINEAGE "', 'disks': [1048576]"
#define WHOLE "{" ABOUT ", 'id': '" FIRST "'}"
#define INCREMENT "{" ABOUT ", 'id': '" SECOND "', 'base': '" FIRST "'}"
#define RECORD "{'record': {'domain.xml': 'eA==', 'state/born': 'eQ=='}}"

static struct member n2;
static rf_runner *runner;

static void store_placement(const char *placement)
{
    rf_autojson json_t *bundle = members_bundle(placement);
    rf_autofree char *text = rf_json_text(bundle);
    assert_int_equal(rf_config_file_set(unit_scratch(), RF_CLUSTER_BUNDLE, text, 0600, NULL), 0);
}

static void put_json(struct rf_stream *stream, enum rf_frame_type type, const char *text)
{
    rf_autojson json_t *message = quoted(text);
    assert_int_equal(rf_stream_send_json(stream, type, message, NULL), 0);
}

/* The stream: `begin`, a block of the byte `fill` at 0, `extra` without a payload, and `commit`. NULL omits one. */
static rf_error *receive(const char *begin, char fill, const struct rf_frame *extra, const char *commit)
{
    static char block[RF_BLOCK_BYTES];
    rf_autofd int in = memfd_create("in", MFD_CLOEXEC), out = memfd_create("out", MFD_CLOEXEC);
    struct rf_stream source = {.in = out, .out = in}, standby = {.in = in, .out = out};
    struct rf_step_env env = {.runner = runner};
    rf_error *error = NULL;
    memset(block, fill, sizeof(block));
    if (begin)
        put_json(&source, RF_FRAME_BEGIN, begin);
    rf_stream_send(&source, (struct rf_frame){RF_FRAME_DATA, 0, 0, sizeof(block)}, block, NULL);
    if (extra)
        rf_stream_send(&source, *extra, NULL, NULL);
    if (commit)
        put_json(&source, RF_FRAME_COMMIT, commit);
    lseek(in, 0, SEEK_SET);
    rf_receive(n2.model->guests, &env, &standby, NULL, &error);
    return error;
}

static void assert_point(const char *id, char fill)
{
    rf_autojson json_t *point = rf_copy_point(n2.model, "web", NULL);
    rf_autofree char *disk = rf_copy_disk(n2.model, "web", RF_COPY_CURRENT, 0);
    rf_autofree char *check = rf_format("read -P %d 0 64k", fill);
    assert_non_null(point);
    assert_string_equal(rf_json_string(point, "id"), id);
    assert_int_equal(rf_run_argv(runner, RF_ARGV("qemu-io", "-r", "-c", check, disk), NULL), 0);
}

static int with_first_point(void **state)
{
    unit_scratch_open(state);
    rf_autofree char *pool = rf_format("%s" RF_POOL_DIR, unit_scratch());
    runner = rf_runner_real();
    n2 = member_open("n2", WEB, member_facts("{'web': {'node': 'n1'}}"), unit_scratch());
    store_placement("{'web': {'node': 'n1'}}");
    if (rf_make_dirs(pool, 0700, NULL) < 0 ||
        rf_config_file_set(unit_scratch(), RF_STATE_PROFILE, n2.profile->text, 0600, NULL) < 0)
        return -1;
    rf_autoerror rf_error *error = receive(WHOLE, 'a', NULL, RECORD);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fail_msg("%s", why);
    return 0;
}

static int close_all(void **state)
{
    member_close(&n2);
    rf_runner_free(runner);
    return unit_scratch_close(state);
}

static void an_increment_replaces_the_point_with_its_record(void **state)
{
    (void)state;
    rf_autofree char *born = rf_format("%s" RF_COPIES_DIR "/web/record/state/born", unit_scratch());
    rf_autofree char *next = rf_copy_directory(n2.model, "web", RF_COPY_NEXT);
    assert_point(FIRST, 'a');
    assert_int_equal(unit_mode(born), 0600);
    assert_null(receive(INCREMENT, 'b', NULL, "{'record': {'domain.xml': 'eA=='}}"));
    assert_point(SECOND, 'b');
    assert_false(rf_exists(born) || rf_exists(next));
}

static void a_bad_description_changes_nothing(void **state)
{
    (void)state;
    static const struct {
        const char *change, *error;
    } cases[] = {
        {"{'format': 2}", "upgrade Richtfest on the standby"},
        {"{'guest': '../web'}", "is invalid"},
        {"{'id': '--help'}", "is invalid"},
        {"{'disks': []}", "is invalid"},
        {"{'disks': [-512]}", "is invalid"},
        {"{'disks': [1000]}", "is invalid"},
        {"{'disks': ['1G']}", "is invalid"},
        {"{'disks': [512,512,512,512,512,512,512,512,512,512,512,512,512,512,512,512,512]}", "is invalid"},
        {"{'disks': [2097152]}", "does not fit the copy"},
        {"{'base': '" SECOND "'}", "does not fit the copy"},
        {"{'base': 1}", "does not fit the copy"},
        {"{'replace': true}", "does not fit the copy"},
        {"{'lineage': '" SECOND "'}", "is of another disk of web and is kept"},
        {"{'bytes': 9000000000000000000}", "free beyond the reserve"},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autojson json_t *begin = quoted(INCREMENT);
        json_object_update_new(begin, quoted(cases[i].change));
        rf_autofree char *text = json_dumps(begin, 0);
        rf_error *error = receive(text, 'x', NULL, RECORD);
        assert_error_has(error, cases[i].error);
    }
    rf_error *error = receive(NULL, 'x', NULL, RECORD);
    assert_error_has(error, "it starts with frame 'D'");
    assert_point(FIRST, 'a');
}

static void a_bad_frame_changes_nothing(void **state)
{
    (void)state;
    static const struct {
        struct rf_frame frame;
        const char *error;
    } cases[] = {
        {{RF_FRAME_ZERO, 1, 0, 512}, "outside disk 2"},
        {{RF_FRAME_ZERO, 255, 0, 512}, "outside disk 256"},
        {{RF_FRAME_ZERO, 0, 1048576, 1}, "outside disk 1"},
        {{RF_FRAME_DATA, 0, UINT64_MAX - 10, 512}, "outside disk 1"},
        {{RF_FRAME_DATA, 0, 0, RF_DATA_BYTES + 1}, "has length"},
        {{RF_FRAME_COMMIT, 0, 0, UINT32_MAX}, "has length"},
        {{RF_FRAME_COMPARE, 0, 0, 0}, "has length"},
        {{RF_FRAME_COMPARE, 0, 512, 512}, "starts inside a block"},
        {{RF_FRAME_OK, 0, 0, 2}, "unexpected frame 'K'"},
        {{'?', 0, 0, 2}, "unknown frame type"},
        {{RF_FRAME_COMMIT, 0, 0, 8}, "holds no JSON object"},
        {{RF_FRAME_DATA, 0, 0, 4096}, "the connection ended"},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_error *error = receive(INCREMENT, 'x', &cases[i].frame, RECORD);
        assert_error_has(error, cases[i].error);
    }
    assert_point(FIRST, 'a');
}

static void a_record_cannot_leave_its_directory(void **state)
{
    (void)state;
    static const char *const files[] = {"'../../web/point.json': 'eA=='",
                                        "'a/../../x': 'eA=='",
                                        "'/x': 'eA=='",
                                        "'': 'eA=='",
                                        "'a/': 'eA=='",
                                        "'a': '!'",
                                        "'a': 1"};
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *commit = rf_format("{'record': {'domain.xml': 'eA==', %s}}", files[i]);
        rf_error *error = receive(INCREMENT, 'x', NULL, commit);
        assert_error_has(error, "has an invalid file");
    }
    rf_error *error = receive(INCREMENT, 'x', NULL, "{}");
    assert_error_has(error, "lacks its definition");
    assert_point(FIRST, 'a');
}

static void a_comparison_continues_an_interrupted_one(void **state)
{
    (void)state;
    static const char larger[] =
        "{'format': 1, 'guest': 'web', 'lineage': '" LINEAGE "', 'disks': [2097152, 512], 'id': '" SECOND "'}";
    rf_autofree char *next = rf_copy_disk(n2.model, "web", RF_COPY_NEXT, 0);
    rf_error *error = receive(larger, 'b', NULL, NULL);
    assert_error_has(error, "the connection ended");
    assert_point(FIRST, 'a');
    assert_int_equal(
        rf_run_argv(runner, RF_ARGV("qemu-io", "-c", "read -P 98 0 64k", "-c", "write -P 7 1M 4k", next), NULL), 0);
    assert_null(receive(larger, 'c', &(struct rf_frame){RF_FRAME_ZERO, 0, 0, RF_BLOCK_BYTES}, RECORD));
    assert_point(SECOND, 0);
    rf_autofree char *disk = rf_copy_disk(n2.model, "web", RF_COPY_CURRENT, 0);
    assert_int_equal(rf_run_argv(runner, RF_ARGV("qemu-io", "-r", "-c", "read -P 7 1M 4k", disk), NULL), 0);
}

static void only_the_present_host_may_send(void **state)
{
    (void)state;
    rf_error *error = NULL;
    assert_non_null(rf_receive_admit(n2.model, "web", "n1", NULL));
    assert_null(rf_receive_admit(n2.model, "web", "n3", &error));
    assert_error_has(error, "its disks there are stale");
    assert_null(rf_receive_admit(n2.model, "../web", "n1", NULL));
    assert_null(rf_receive_admit(n2.model, NULL, "n1", NULL));
    store_placement("{'web': {'node': 'n2'}}");
    error = receive(INCREMENT, 'x', NULL, RECORD);
    assert_error_has(error, "web has left n1 during the transfer");
    assert_point(FIRST, 'a');
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, with_first_point, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_increment_replaces_the_point_with_its_record),
        TEST(a_bad_description_changes_nothing),
        TEST(a_bad_frame_changes_nothing),
        TEST(a_record_cannot_leave_its_directory),
        TEST(a_comparison_continues_an_interrupted_one),
        TEST(only_the_present_host_may_send),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
