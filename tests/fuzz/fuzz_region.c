/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The ISO's reserved region: the input as a whole region, and as the content behind a header with a valid checksum. */
#include "base/core/digest.h"
#include "image/medium/region.h"
#include "tests/fuzz/fuzz.h"

static void parse(const char *bytes, size_t size)
{
    rf_autoregion struct rf_region region = {0};
    rf_error *error = NULL;
    if (!fuzz_accepted(rf_region_parse(bytes, size, &region, &error), &error))
        return;
    REQUIRE(!region.profile || strlen(region.profile) == region.profile_size);
    if (region.profile_url)
        fuzz_accepted(rf_url_check(region.profile_url, &error), &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char digest[RF_SHA256_HEX];
    parse((const char *)data, size);
    rf_sha256(data, size, digest);
    rf_autofree char *sealed = rf_alloc(RF_REGION_HEADER + size);
    snprintf(sealed, RF_REGION_HEADER, "RICHTFEST-REGION %02d %08zu %.32s ", RF_REGION_FORMAT, size, digest);
    sealed[RF_REGION_HEADER - 1] = '\n';
    memcpy(sealed + RF_REGION_HEADER, data, size);
    parse(sealed, RF_REGION_HEADER + size);
    return 0;
}
