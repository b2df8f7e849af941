/* SPDX-License-Identifier: GPL-3.0-or-later */
/* On libvirt's test driver. In a network namespace, the loopback interface stands in for the guest's tap device. */
#include "postinstall/guest/after_restore.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/health/condition.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/genid.h"
#include "postinstall/libvirt/ports.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/restored.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/operations/snapshot_expiry.h"
#include "tests/unit/error_match.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#include <dlfcn.h>
#include <libvirt/libvirt-qemu.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>

struct box {
    struct fixture fixture;
    struct rf_node_guest *guest;
    virDomainPtr domain;
};

struct hook {
    int status, runs, runs_connected;
    char input[256]; /* base64 */
};

static struct hook *hook(void)
{
    static struct hook seen;
    return &seen;
}

static bool connected(void)
{
    struct ifreq request = {.ifr_name = "lo"};
    rf_autofd int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    assert_int_equal(ioctl(fd, SIOCGIFFLAGS, &request), 0);
    return request.ifr_flags & IFF_UP;
}

char *virDomainQemuAgentCommand(virDomainPtr domain, const char *command, int timeout, unsigned flags)
{
    (void)domain;
    (void)timeout;
    (void)flags;
    rf_autojson json_t *parsed = json_loads(command, 0, NULL);
    if (strstr(command, "/hook")) {
        hook()->runs++;
        hook()->runs_connected += connected();
        snprintf(hook()->input, sizeof(hook()->input), "%s",
                 rf_json_string(json_object_get(parsed, "arguments"), "input-data"));
    }
    return strstr(command, "guest-exec-status") ? rf_format(ENDED("%d", ""), hook()->status) : rf_strdup(PID);
}

static int setup(void **state)
{
    static const char xml[] = "<domain type='test'><name>box</name><memory>1024</memory><os><type>hvm</type></os>"
                              "<metadata><r:guest xmlns:r='urn:richtfest:guest:1' recipe='plain' digest='x'/>"
                              "</metadata></domain>";
    struct box *box = *state = rf_alloc(sizeof(*box));
    fixture_open_with(&box->fixture, "  - {name: box, recipe: plain}\n", NULL, rf_runner_dry());
    fixture_write(&box->fixture, RF_STATE_GUESTS "/box/settled.json", "{}", 0600);
    box->guest = &box->fixture.model->guests[0];
    box->domain = virDomainDefineXML(rf_libvirt_connect(box->fixture.model->libvirt, NULL), xml);
    json_decref(box->guest->recipe->after_restore);
    box->guest->recipe->after_restore = json_pack("[s]", "/hook");
    *hook() = (struct hook){0};
    return 0;
}

static int teardown(void **state)
{
    rf_autofree struct box *box = *state;
    rf_autojson json_t *list = rf_snapshot_list(box->domain, NULL);
    for (size_t i = 0; i < json_array_size(list); i++)
        rf_snapshot_delete(box->domain, rf_json_string(json_array_get(list, i), "name"), NULL);
    if (virDomainIsActive(box->domain) == 1)
        virDomainDestroy(box->domain);
    virDomainUndefine(box->domain);
    virDomainFree(box->domain);
    fixture_close(&box->fixture);
    return 0;
}

static void use_loopback(struct box *box)
{
    if (unshare(CLONE_NEWNET) < 0)
        skip();
    strcpy(box->guest->port, "lo");
    assert_int_equal(rf_ports_connect(box->guest, true, NULL), 0);
}

static char *roll_back(struct box *box, const char *snapshot, const char *expected)
{
    rf_autofree char *chosen = NULL;
    char *words = NULL;
    assert_int_equal(rf_guest_rollback_undoable(box->fixture.model, "box",
                                                &(struct rf_rollback_request){.snapshot = snapshot}, &chosen, &words,
                                                NULL),
                     0);
    assert_string_equal(chosen, expected);
    return words;
}

static void a_running_guest_is_disconnected_until_its_hook_has_run(void **state)
{
    struct box *box = *state;
    use_loopback(box);
    fixture_write(&box->fixture, RF_STATE_DIR "/conditions/box.json", "{\"born\": \"\", \"remembered\": 7}", 0600);
    assert_int_equal(virDomainCreate(box->domain), 0);
    assert_int_equal(rf_snapshot_take(box->domain, "s", NULL, NULL, NULL), 0);
    rf_autofree char *words = roll_back(box, NULL, "s");
    assert_non_null(strstr(words, "after-restore hook has run"));
    assert_true(hook()->runs == 1 && hook()->runs_connected == 0 && connected());
    assert_string_equal(hook()->input, "eyJyZW1lbWJlcmVkIjo3fQ=="); /* {"remembered":7} */
    assert_int_equal(rf_domain_running(box->guest, NULL), 1);
    assert_false(rf_restored_pending(box->guest));
}

static void a_stopped_guest_starts_disconnected(void **state)
{
    struct box *box = *state;
    use_loopback(box);
    assert_int_equal(virDomainCreate(box->domain), 0);
    assert_int_equal(virDomainSuspend(box->domain), 0); /* the test driver cannot start a domain paused */
    assert_int_equal(rf_guest_forget_changes(box->guest, NULL), 0);
    assert_int_equal(rf_step_start.apply(&box->fixture.env, box->guest, NULL), 0);
    assert_false(connected());
    assert_int_equal(rf_step_health.apply(&box->fixture.env, box->guest, NULL), 0);
    assert_true(hook()->runs == 1 && hook()->runs_connected == 0 && connected());
    assert_int_equal(rf_step_health.probe(&box->fixture.env, box->guest, NULL), RF_PROBE_DONE);
    assert_int_equal(rf_restored_mark(box->guest, NULL, NULL), 0);
    assert_int_equal(rf_step_health.probe(&box->fixture.env, box->guest, NULL), RF_PROBE_TODO);
}

static void a_failed_hook_is_a_problem_until_a_retry_succeeds(void **state)
{
    struct box *box = *state;
    use_loopback(box);
    hook()->status = 2;
    assert_int_equal(virDomainCreate(box->domain), 0);
    assert_int_equal(rf_snapshot_take(box->domain, "s", NULL, NULL, NULL), 0);
    rf_autofree char *words = roll_back(box, NULL, "s");
    rf_autojson json_t *condition = rf_guest_condition(box->guest, 0);
    const json_t *problem = json_array_get(json_object_get(condition, "problems"), 0);
    assert_non_null(strstr(words, "the after-restore hook of box failed"));
    assert_string_equal(rf_json_string(problem, "key"), "guest/box/restore");
    assert_true(json_is_true(json_object_get(problem, "fails")) && connected());
    hook()->status = 0;
    rf_after_restore_retry(box->fixture.model);
    rf_after_restore_retry(box->fixture.model);
    assert_int_equal(hook()->runs, 2);
    assert_null(rf_guest_condition(box->guest, 0));
}

static void a_rollback_can_be_undone_and_renews_the_generation_id(void **state)
{
    struct box *box = *state;
    assert_int_equal(rf_snapshot_take(box->domain, "a", NULL, NULL, NULL), 0);
    rf_autofree char *words = roll_back(box, NULL, "a"), *first = virDomainGetXMLDesc(box->domain, 0);
    assert_non_null(strstr(words, "minutes old; to undo the rollback, run 'richtfest guest rollback box richtfest-"));
    assert_true(virDomainIsActive(box->domain) == 0 && rf_restored_pending(box->guest));
    assert_true(strstr(first, "<genid>") && rf_genid_current(box->domain, box->guest));
    rf_autojson json_t *list = rf_snapshot_list(box->domain, NULL);
    const char *undo = rf_json_string(json_array_get(list, 1), "name");
    assert_non_null(strstr(words, undo));
    free(roll_back(box, NULL, "a")); /* not the newer one, which would undo the first rollback */
    rf_autofree char *second = virDomainGetXMLDesc(box->domain, 0);
    assert_string_not_equal(first, second);
    free(roll_back(box, undo, undo));
}

static bool snapshots_fail;

virDomainSnapshotPtr virDomainSnapshotCreateXML(virDomainPtr domain, const char *xml, unsigned flags)
{
    virDomainSnapshotPtr (*real)(virDomainPtr, const char *, unsigned);
    *(void **)&real = dlsym(RTLD_NEXT, "virDomainSnapshotCreateXML");
    return real(domain, snapshots_fail ? "<broken/>" : xml, flags);
}

static void a_rollback_that_cannot_be_undone_needs_the_flag(void **state)
{
    struct box *box = *state;
    struct rf_rollback_request request = {.snapshot = "a"};
    rf_autofree char *chosen = NULL, *words = NULL;
    rf_error *error = NULL;
    assert_int_equal(rf_snapshot_take(box->domain, "a", NULL, NULL, NULL), 0);
    snapshots_fail = true;
    const int refused = rf_guest_rollback_undoable(box->fixture.model, "box", &request, &chosen, &words, &error);
    const bool changed = rf_restored_pending(box->guest);
    request.discard_newer = true;
    const int forced = rf_guest_rollback_undoable(box->fixture.model, "box", &request, &chosen, &words, NULL);
    snapshots_fail = false;
    assert_true(refused < 0 && !changed && forced == 0);
    assert_error_has(error, "add --discard-newer");
    assert_non_null(strstr(words, "the rollback cannot be undone"));
}

static void only_automatic_snapshots_expire(void **state)
{
    struct box *box = *state;
    assert_int_equal(rf_snapshot_take(box->domain, "mine", NULL, NULL, NULL), 0);
    assert_int_equal(rf_snapshot_before(&box->fixture.env, box->guest, "configure", NULL), 0);
    rf_snapshots_expire(box->fixture.model, box->fixture.runner, time(NULL) + 29 * 86400);
    assert_int_equal(virDomainSnapshotNum(box->domain, 0), 2);
    for (int run = 0; run < 2; run++)
        rf_snapshots_expire(box->fixture.model, box->fixture.runner, time(NULL) + 31 * 86400);
    rf_autojson json_t *list = rf_snapshot_list(box->domain, NULL);
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(rf_json_string(json_array_get(list, 0), "name"), "mine");
}

static int snapshots_after_days(struct box *box, int days)
{
    rf_snapshots_expire(box->fixture.model, box->fixture.runner, time(NULL) + (time_t)days * 86400);
    return virDomainSnapshotNum(box->domain, 0);
}

static void nothing_expires_for_a_week_after_a_jump_of_the_clock(void **state)
{
    struct box *box = *state;
    assert_int_equal(rf_snapshot_before(&box->fixture.env, box->guest, "configure", NULL), 0);
    assert_int_equal(snapshots_after_days(box, 0), 1);
    assert_int_equal(snapshots_after_days(box, 400), 1);
    assert_int_equal(snapshots_after_days(box, 406), 1);
    assert_int_equal(snapshots_after_days(box, 408), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_running_guest_is_disconnected_until_its_hook_has_run, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stopped_guest_starts_disconnected, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_hook_is_a_problem_until_a_retry_succeeds, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_can_be_undone_and_renews_the_generation_id, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rollback_that_cannot_be_undone_needs_the_flag, setup, teardown),
        cmocka_unit_test_setup_teardown(only_automatic_snapshots_expire, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_expires_for_a_week_after_a_jump_of_the_clock, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/after_restore", tests, NULL, NULL);
}
