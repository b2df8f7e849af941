/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An OVA, an OVF descriptor or a disk image, as far as they are read before qemu-img runs. */
#include "postinstall/import/appliance.h"
#include "tests/fuzz/fuzz.h"

static void as_descriptor(const uint8_t *data, size_t size)
{
    struct rf_ovf ovf;
    rf_error *error = NULL;
    const bool accepted = fuzz_accepted(rf_ovf_parse((const char *)data, size, &ovf, &error), &error);
    for (size_t i = 0; accepted && i < json_array_size(ovf.disks); i++)
        REQUIRE(!strstr(rf_json_string(json_array_get(ovf.disks, i), "file") ?: "", "/../"));
    rf_ovf_clear(&ovf);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autotemporary char *path = fuzz_file(0, 0, data, size);
    rf_autoappliance struct rf_appliance appliance = {0};
    rf_error *error = NULL;
    const bool accepted = fuzz_accepted(rf_appliance_open(&appliance, RF_ARGV(path), &error), &error);
    for (const struct rf_disk_source *disk = appliance.disks; accepted && disk < appliance.disks + appliance.count;
         disk++)
        REQUIRE(disk->format && disk->offset <= size && disk->length <= size - disk->offset);
    as_descriptor(data, size);
    return 0;
}
