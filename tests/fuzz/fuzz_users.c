/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A CSV or LDIF file for `user import`. */
#include "postinstall/office/user_file.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_error *error = NULL;
    static const struct rf_user_file_options options[] = {
        {NULL, NULL, 1800000000}, {NULL, "cp850", 1800000000}, {"name=1,groups=2,expires=3", NULL, 1800000000}};
    rf_autojson json_t *file = rf_user_file_read((const char *)data, size, &options[size % RF_COUNT(options)], &error);
    if (!fuzz_accepted(file ? 0 : -1, &error))
        return 0;
    const json_t *users = json_object_get(file, "users");
    REQUIRE(json_array_size(users) == json_array_size(json_object_get(file, "lines")));
    for (size_t i = 0; i < json_array_size(users); i++) {
        rf_autojson json_t *again = rf_user_checked(json_array_get(users, i), NULL);
        REQUIRE(json_equal(again, json_array_get(users, i)));
    }
    return 0;
}
