/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A real signature and the shipped key. tests/lab/test_release_feed.py has the refusals. */
#include "base/tools/code_signing.h"
#include "tests/unit/unit.h"

#define KEY "postinstall/recipes/nextcloud/release-key.pem"
/* Of nextcloud-12.0.0.zip: the signature that Nextcloud's update server sent, and Alpine Linux's checksum. */
#define SIGNATURE                                                                                                      \
    "My4ZSUly2nD1t+pKhS4uzzlkVt08TQi64DbICxO2nIGB1I3RpyqXgd+BXWobTG35J7DiJ6LEbHw/YMuzYj/vi+XJ\n"                       \
    "xbmkGrsHxWhlc5jdn3sc406Dgr4ywyZztiS2SCMytTAg0vwiH3pBP68rx/2ltPN7hS3HkReqb/28rAegntXVd35R\n"                       \
    "9w9YGbOl4zfqmnSJzUBXGiOmKhh6KPcPaiavxDXCgR+4v2pgu9J3RmPgkq0m2AsDl6YPOxN+FGVHKbBPTJw0efCx\n"                       \
    "t7Q3Mdo70zmJbyE+Dal+UV+EgZC3tU+zd2vUckrs6B2xNoSBlo1UOjo2dL+1Gy7Ry+R0Y1eFw+XYJQ=="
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
