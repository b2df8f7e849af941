/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A real signature and the shipped key. tests/lab/test_release_feed.py has the refusals. */
#include "base/tools/code_signing.h"
#include "tests/unit/publisher.h"
#include "tests/unit/unit.h"

/* Alpine Linux's checksum of that file. */
#define CHECKSUM                                                                                                       \
    "0e409eedbcc0f4e1652085c3e384db373858b0cc116c70361a4d066a08afbd6e"                                                 \
    "75792332f95d08773cbed78c1520532886268249d514f2da70acb3ba120420d5"

static void the_publishers_signature_gives_the_releases_checksum(void **state)
{
    (void)state;
    char checksum[RF_SHA512_HEX];
    assert_int_equal(rf_signed_checksum(KEY, SIGNATURE, checksum, NULL), 0);
    assert_string_equal(checksum, CHECKSUM);
}

static void a_changed_signature_gives_none(void **state)
{
    (void)state;
    char checksum[RF_SHA512_HEX], changed[] = SIGNATURE;
    rf_error *error = NULL;
    changed[10] ^= 1;
    assert_int_equal(rf_signed_checksum(KEY, changed, checksum, &error), -1);
    assert_error_has(error, "not the publisher's");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_publishers_signature_gives_the_releases_checksum),
        cmocka_unit_test(a_changed_signature_gives_none),
    };
    return cmocka_run_group_tests_name("base/code_signing", tests, NULL, NULL);
}
