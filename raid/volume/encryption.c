/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a machine's description says of the encryption. */
#include "raid/volume/encryption.h"

#include "base/core/memory.h"
#include "raid/array/plan_array.h"
#include "raid/disk/foreign.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/luks.h"

#include <string.h>

bool rf_encryption_recorded(const struct rf_layout_encryption *encryption, const rf_machine *machine)
{
    for (size_t i = 0; i < machine->volumes_count; i++)
        if (machine->volumes[i].map && strcmp(machine->volumes[i].map, encryption->name) == 0)
            return encryption->unlock != RF_UNLOCK_NONE;
    return false;
}

static const char *begin_anew(const struct rf_layout_encryption *encryption)
{
    return encryption->committed ? ""
                                 : ", or start over: no installation of this node has finished, so you can wipe all "
                                   "its disks (" RF_FOREIGN_EMPTY ")";
}

bool rf_encryption_found(const rf_layout *layout, const rf_machine *machine)
{
    const struct rf_volume *array = rf_recorded_array(machine, &layout->data);
    for (size_t i = 0; array && i < array->signatures_count; i++)
        if (rf_luks_ours(&layout->encryption, &array->signatures[i]))
            return true;
    return false;
}

void rf_encryption_problems(const rf_layout *layout, const rf_machine *machine, rf_problems *problems)
{
    static const char key[] = "storage.encryption";
    const struct rf_layout_encryption *encryption = &layout->encryption;
    const struct rf_volume *array = rf_recorded_array(machine, &layout->data);
    const bool wanted = encryption->unlock != RF_UNLOCK_NONE;
    const bool is = rf_encryption_found(layout, machine);
    if (array && array->signatures_count && wanted && !is)
        rf_problem(
            problems, key,
            "array data of this node is not encrypted, and existing data cannot be encrypted; remove this setting%s",
            begin_anew(encryption));
    if (is && !wanted)
        rf_problem(problems, key,
                   "array data of this node is encrypted, but the profile does not specify encryption; set "
                   "`encryption: {unlock: …}`%s",
                   begin_anew(encryption));
    if (encryption->unlock == RF_UNLOCK_TPM2 && !encryption->committed && !machine->tpm2)
        rf_problem(problems, "storage.encryption.unlock",
                   "this machine's firmware reports no TPM 2.0; enable it in the firmware setup, or use `tang` or "
                   "`passphrase`");
}
