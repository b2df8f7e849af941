/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A vzdump backup, and the configuration in it. Mutations would break the checksums, so they are computed here. */
#include "postinstall/import/appliance.h"
#include "tests/fuzz/fuzz.h"

#include <endian.h>
#include <openssl/evp.h>

enum { HEADER_MD5 = 32, HEADER_SIZE = 56, EXTENT = 512, EXTENT_MD5 = 24 };

static void seal(char *block, size_t size, size_t field)
{
    memset(block + field, 0, 16);
    EVP_Digest(block, size, (unsigned char *)block + field, NULL, EVP_md5(), NULL);
}

static void seal_all(char *data, size_t size)
{
    uint32_t header = 0;
    if (size >= EXTENT)
        memcpy(&header, data + HEADER_SIZE, sizeof(header));
    header = be32toh(header);
    if (header < EXTENT || header > size)
        return;
    seal(data, header, HEADER_MD5);
    for (size_t at = header; at + EXTENT <= size; at += EXTENT)
        if (memcmp(data + at, "VMAE", 4) == 0)
            seal(data + at, EXTENT, EXTENT_MD5);
}

static int check_run(void *streams, const struct rf_vma_run *run, rf_error **err)
{
    (void)err;
    REQUIRE(run->offset + run->size < ((const struct rf_vma_stream *)streams)[run->stream].size + RF_VMA_CLUSTER);
    REQUIRE(run->size && run->size % RF_VMA_CLUSTER == 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autofree char *sealed = fuzz_text(data, size);
    seal_all(sealed, size);
    rf_autotemporary char *path = fuzz_file(0, 0, (const uint8_t *)sealed, size);
    rf_autoappliance struct rf_appliance appliance = {0};
    rf_error *error = NULL;
    if (!fuzz_accepted(rf_appliance_open(&appliance, RF_ARGV(path), &error), &error) || !appliance.backup)
        return 0;
    const struct rf_vma_stream *streams = rf_vma_streams(rf_vzdump_archive(appliance.backup));
    for (const struct rf_disk_source *disk = appliance.disks; disk < appliance.disks + appliance.count; disk++)
        REQUIRE(disk->size && disk->size == streams[disk->stream].size);
    fuzz_accepted(rf_vzdump_read(appliance.backup, check_run, (void *)streams, &error), &error);
    return 0;
}
