/* SPDX-License-Identifier: GPL-3.0-or-later */
/* On libvirt's test driver. tests/lab/test_ha_backup.py covers highly available guests. */
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/restored.h"
#include "postinstall/operations/power.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

#include <libvirt/libvirt-qemu.h>
#include <limits.h>

#define SETTLED RF_STATE_GUESTS "/box/settled.json"
#define DISK RF_POOL_DIR "/box.qcow2"
#define DATA_DISK RF_POOL_DIR "/box.disk2.qcow2"

struct box {
    struct fixture fixture;
    struct rf_node_guest *guest;
    virDomainPtr domain;
};

static int hook_runs;

char *virDomainQemuAgentCommand(virDomainPtr domain, const char *command, int timeout, unsigned flags)
{
    (void)domain;
    (void)timeout;
    (void)flags;
    hook_runs += strstr(command, "/hook") != NULL;
    return strstr(command, "guest-exec-status") ? rf_format(ENDED("%d", ""), 0) : rf_strdup(PID);
}

static int setup(void **state)
{
    static const char xml[] =
        "<domain type='test'><name>box</name><memory>1024</memory><os><type>hvm</type></os></domain>";
    struct box *box = *state = rf_alloc(sizeof(*box));
    fixture_open_with(&box->fixture, "  - {name: box, recipe: plain, data_disks: [{size: 1 GB}]}\n", NULL,
                      rf_runner_dry());
    fixture_write(&box->fixture, SETTLED, "{}", 0600);
    fixture_write(&box->fixture, DISK, "", 0600);
    fixture_write(&box->fixture, DATA_DISK, "", 0600);
    box->guest = &box->fixture.model->guests[0];
    box->domain = virDomainDefineXML(rf_libvirt_connect(box->fixture.model->libvirt, NULL), xml);
    return 0;
}

static int teardown(void **state)
{
    rf_autofree struct box *box = *state;
    if (virDomainIsActive(box->domain) == 1)
        virDomainDestroy(box->domain);
    virDomainUndefine(box->domain);
    virDomainFree(box->domain);
    fixture_close(&box->fixture);
    return 0;
}

typedef int operation(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

static void assert_refused(struct box *box, operation *work, const char *reason)
{
    rf_autoerror rf_error *error = NULL;
    const int active = virDomainIsActive(box->domain);
    assert_int_equal(work(&box->fixture.env, box->guest, &error), -1);
    rf_autofree char *text = rf_error_text(error);
    assert_non_null(strstr(text, reason));
    assert_int_equal(virDomainIsActive(box->domain), active);
}

/* libvirt's number of this run of the guest; UINT_MAX if it is off. */
static unsigned run_after(struct box *box, operation *work)
{
    assert_int_equal(work(&box->fixture.env, box->guest, NULL), 0);
    virDomainPtr fresh = virDomainLookupByName(virDomainGetConnect(box->domain), "box");
    const unsigned id = virDomainGetID(fresh);
    virDomainFree(fresh);
    return id;
}

static void only_a_reboot_restarts_a_running_guest(void **state)
{
    struct box *box = *state;
    assert_refused(box, rf_guest_reboot, "richtfest guest start box");
    const unsigned first = run_after(box, rf_guest_start);
    assert_int_equal(rf_domain_running(box->guest, NULL), 1);
    assert_int_equal(run_after(box, rf_guest_start), first);
    assert_int_not_equal(run_after(box, rf_guest_reboot), first);
    assert_int_equal(rf_domain_running(box->guest, NULL), 1);
    assert_int_equal(run_after(box, rf_guest_shut_down), UINT_MAX);
}

static void a_guest_that_is_not_complete_is_neither_created_nor_stopped(void **state)
{
    static const char *const rows[][2] = {
        {DATA_DISK, "if it is new in the profile"}, {DISK, "restore a backup"}, {SETTLED, "is not set up yet"}};
    struct box *box = *state;
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *path = rf_node_path(box->fixture.model, "%s", rows[i][0]);
        assert_int_equal(unlink(path), 0);
        assert_refused(box, rf_guest_start, rows[i][1]);
        assert_int_equal(virDomainCreate(box->domain), 0);
        assert_refused(box, rf_guest_reboot, rows[i][1]);
        assert_int_equal(virDomainDestroy(box->domain), 0);
        assert_false(rf_exists(path));
    }
}

static void a_guest_needs_its_memory(void **state)
{
    struct box *box = *state;
    fixture_write(&box->fixture, "/proc/meminfo", "MemTotal: 67108864 kB\nMemAvailable: 1024 kB\n", 0600);
    assert_refused(box, rf_guest_start, "of memory");
}

static void a_restored_guest_gets_its_hook(void **state)
{
    struct box *box = *state;
    json_decref(box->guest->recipe->after_restore);
    box->guest->recipe->after_restore = json_pack("[s]", "/hook");
    assert_int_equal(rf_restored_mark(box->guest, NULL, NULL), 0);
    assert_int_equal(virDomainCreate(box->domain), 0);
    assert_int_equal(virDomainSuspend(box->domain), 0); /* the test driver cannot start a domain paused */
    run_after(box, rf_guest_start);
    assert_int_equal(hook_runs, 1);
    assert_false(rf_restored_pending(box->guest));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_reboot_restarts_a_running_guest, setup, teardown),
        cmocka_unit_test_setup_teardown(a_guest_that_is_not_complete_is_neither_created_nor_stopped, setup, teardown),
        cmocka_unit_test_setup_teardown(a_guest_needs_its_memory, setup, teardown),
        cmocka_unit_test_setup_teardown(a_restored_guest_gets_its_hook, setup, teardown),
    };
    return cmocka_run_group_tests_name("postinstall/operations/power", tests, NULL, NULL);
}
