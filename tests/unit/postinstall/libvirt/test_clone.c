/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/clone.h"
#include "tests/unit/postinstall/agent.h"
#include "tests/unit/postinstall/fixture.h"

static void assert_commands(struct fake_agent fake, const char *expected)
{
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autodomain virDomainPtr domain = fixture_running(&fixture);
    assert_int_equal(rf_domain_clone_disks(domain, &fake.agent, NULL, fixture.root, NULL, NULL), 0);
    assert_string_equal(fake.asked, expected);
    virDomainDestroy(domain);
    rf_agent_free(&fake.agent);
    fixture_close(&fixture);
}

#define COMMAND(name) "{\"execute\":\"guest-" name "\"}\n"

static void a_freeze_that_times_out_is_thawed(void **state)
{
    (void)state;
    assert_commands(FAKE(PONG, "", "", PONG),
                    COMMAND("ping") COMMAND("fsfreeze-freeze") COMMAND("fsfreeze-thaw") COMMAND("fsfreeze-thaw"));
}

static void a_guest_without_an_agent_is_not_frozen(void **state)
{
    (void)state;
    assert_commands(FAKE(""), COMMAND("ping"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_freeze_that_times_out_is_thawed),
        cmocka_unit_test(a_guest_without_an_agent_is_not_frozen),
    };
    return cmocka_run_group_tests_name("postinstall/clone", tests, NULL, NULL);
}
