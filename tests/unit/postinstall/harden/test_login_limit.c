/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/login_limit.h"
#include "tests/unit/unit.h"

static void a_client_is_blocked_for_a_while(void **state)
{
    (void)state;
    static const struct {
        const char *client, *same, *other;
    } rows[] = {{"::ffff:192.0.2.7", "192.0.2.7", "::ffff:192.0.2.8"},
                {"2001:db8::1", "2001:db8::2", "2001:db8:0:1::1"},
                {NULL, "not an address", "127.0.0.1"}};
    rf_autofree char *path = rf_format("%s/logins.json", unit_scratch());
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        const time_t now = 10000 * (time_t)(i + 1);
        for (int attempt = 0; attempt < RF_LOGIN_ATTEMPTS; attempt++)
            assert_int_equal(rf_login_attempt(path, rows[i].client, now, NULL), 0);
        assert_int_equal(rf_login_attempt(path, rows[i].other, now, NULL), 0);
        assert_int_equal(rf_login_succeeded(path, rows[i].other, now, NULL), 0);
        assert_int_equal(rf_login_attempt(path, rows[i].same, now + 1, NULL), RF_LOGIN_BLOCK_SECONDS - 1);
        rf_autojson json_t *blocked = rf_login_blocked(path, now);
        assert_int_equal(json_array_size(blocked), 1);
        assert_int_equal(rf_login_attempt(path, rows[i].client, now + RF_LOGIN_BLOCK_SECONDS, NULL), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_is_blocked_for_a_while),
    };
    return cmocka_run_group_tests_name("postinstall/harden/login_limit", tests, unit_scratch_open, unit_scratch_close);
}
