/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `node.restore.before`. */
#include "profiles/schema/delivery.h"
#include "profiles/schema/profile.h"
#include "tests/unit/unit.h"

#define SOURCE "url: https://a.example/x, sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08, "
#define BACKUP "backup: {repository: /srv/backup}\n"

static char *problems(const char *restore, const char *rest)
{
    rf_autofree char *text =
        rf_format("richtfest: 1\nnode: {id: n1, hostname: n1.a.example, restore: {%s}, admins: [{name: a, ssh_keys: "
                  "[ssh-ed25519 " RF_EXAMPLE_KEY "]}]}\nstorage: {level: single}\n%s",
                  restore, rest);
    rf_autoproblems rf_problems found = {0};
    rf_autoprofile rf_profile *profile = rf_profile_parse("p", text, strlen(text), &found);
    return rf_problems_text(&found);
}

static void a_date_is_its_midnight_and_a_time_is_utc(void **state)
{
    (void)state;
    const time_t midnight = 1896048000;
    assert_int_equal(rf_cutoff_time("2030-01-31"), midnight);
    assert_int_equal(rf_cutoff_time("2030-01-31 18:00"), midnight + 18 * 3600L);
    assert_int_equal(rf_cutoff_time("2030-01-31T18:00:05Z"), midnight + 18 * 3600L + 5);
    assert_int_equal(rf_cutoff_time("2030-01-31T18:00+01:00"), midnight + 17 * 3600L);
    assert_int_equal(rf_cutoff_time("2030-02-30"), -1);
    assert_int_equal(rf_expiry_time("2030-01-31"), midnight + 24 * 3600L - 1);
}

static void it_requires_a_restore_and_backups(void **state)
{
    (void)state;
    rf_autofree char *valid = problems(SOURCE "before: 2030-01-31 18:00", BACKUP),
                     *alone = problems("before: 2030-01-31", BACKUP),
                     *no_backup = problems(SOURCE "before: 2030-01-31", "");
    assert_string_equal(valid, "");
    assert_non_null(strstr(alone, "`before` requires `url`"));
    assert_non_null(strstr(no_backup, "no `backup` section"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_date_is_its_midnight_and_a_time_is_utc),
        cmocka_unit_test(it_requires_a_restore_and_backups),
    };
    return cmocka_run_group_tests_name("profiles/cutoff", tests, NULL, NULL);
}
