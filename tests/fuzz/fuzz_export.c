/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An exported or downloaded guest disk, whose header is checked before qemu-img may open it. */
#include "postinstall/guest/image_header.h"
#include "tests/fuzz/fuzz.h"

enum { BACKING_FILE_OFFSET = 8 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t none[8];
    rf_autotemporary char *path = fuzz_file(0, 0, data, size);
    rf_error *error = NULL;
    uint64_t bytes = 0;
    const bool qcow2 = fuzz_accepted(rf_image_header(path, "qcow2", &bytes, &error), &error);
    REQUIRE(!qcow2 || memcmp(data + BACKING_FILE_OFFSET, none, sizeof(none)) == 0);
    const bool raw = fuzz_accepted(rf_image_header(path, "raw", &bytes, &error), &error);
    REQUIRE(!raw || (!qcow2 && bytes == size));
    fuzz_accepted(rf_image_check_iso(path, &error), &error);
    return 0;
}
