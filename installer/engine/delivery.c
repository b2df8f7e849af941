/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/delivery.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "image/medium/region.h"
#include "image/medium/signers.h"
#include "installer/engine/engine.h"
#include "profiles/schema/delivery.h"
#include "raid/inventory/inventory.h"

#include <string.h>
#include <strings.h>

void rf_delivery_check_expiry(const rf_profile *profile, time_t now, rf_problems *problems)
{
    const char *expires = profile->delivery.expires;
    if (!expires || now <= rf_expiry_time(expires))
        return;
    /* Without the time of day, so that the installer's retries give the same message and are reported once. */
    rf_autofree char *today = rf_date_text(now);
    rf_profile_problem(profile, problems, "delivery.expires",
                       "the profile expired at %s (this machine's date is %.10s); set a later date, and sign the "
                       "profile again if it is signed",
                       expires, today);
}

bool rf_delivery_is_bound(const rf_profile *profile)
{
    return profile->delivery.machine.serial || profile->delivery.machine.uuid || profile->delivery.machine.mac;
}

static void report_other_machine(const rf_profile *profile, const char *key, const char *wanted, const char *found,
                                 rf_problems *problems)
{
    rf_profile_problem(profile, problems, key,
                       "the profile is for another machine: it requires %s, but this machine has %s; use this "
                       "machine's profile, or correct the value",
                       wanted, found ? found : "none");
}

static void check_mac(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    rf_autofree char *found = NULL;
    for (size_t i = 0; i < machine->nics_count; i++) {
        const char *mac = machine->nics[i].mac;
        if (mac && strcasecmp(mac, profile->delivery.machine.mac) == 0)
            return;
        if (mac)
            rf_append(&found, "%s%s", found ? ", " : "", mac);
    }
    report_other_machine(profile, "delivery.machine.mac", profile->delivery.machine.mac, found, problems);
}

void rf_delivery_check_machine(const rf_profile *profile, const rf_machine *machine, rf_problems *problems)
{
    const char *serial = profile->delivery.machine.serial, *uuid = profile->delivery.machine.uuid;
    if (serial && (!machine->dmi_serial || strcmp(serial, machine->dmi_serial) != 0))
        report_other_machine(profile, "delivery.machine.serial", serial, machine->dmi_serial, problems);
    if (uuid && (!machine->dmi_uuid || strcasecmp(uuid, machine->dmi_uuid) != 0))
        report_other_machine(profile, "delivery.machine.uuid", uuid, machine->dmi_uuid, problems);
    if (profile->delivery.machine.mac)
        check_mac(profile, machine, problems);
}

enum rf_code rf_delivery_check(const rf_profile *profile, const rf_machine *machine, time_t now, rf_problems *problems)
{
    const size_t before = problems->count;
    if (machine && machine->environment == RF_ENV_NODE)
        return RF_OK;
    rf_delivery_check_expiry(profile, now, problems);
    const bool expired = problems->count > before;
    if (machine)
        rf_delivery_check_machine(profile, machine, problems);
    return expired ? RF_BAD_PROFILE : problems->count > before ? RF_BAD_MACHINE : RF_OK;
}

int rf_delivery_read_signature(const char *profile_path, const char *path, char **ret_signature, rf_error **err)
{
    rf_autofree char *beside = rf_format("%s" RF_SIGNATURE_SUFFIX, profile_path);
    rf_autoerror rf_error *error = NULL;
    if (!path && (strcmp(profile_path, "-") == 0 || !rf_exists(beside)))
        return 0;
    if (rf_read_file(path ? path : beside, RF_SIGNATURE_MAX, ret_signature, NULL, &error) == 0)
        return 0;
    return rf_fail_from(err, RF_BAD_PROFILE, error, "cannot read the signature");
}

int rf_delivery_verify_file(const char *path, const rf_profile *profile, const char *medium, rf_error **err)
{
    rf_automachine rf_machine *system = rf_alloc(sizeof(*system));
    rf_inventory_system("", system);
    if (system->environment == RF_ENV_NODE)
        return 0;
    rf_autofree char *region_file = rf_format("%s" RF_REGION_FILE, medium), *signature = NULL;
    rf_autoregion struct rf_region region = {0};
    if (rf_exists(region_file) && rf_region_read(region_file, &region, err) < 0)
        return -1;
    if (region.signers &&
        (rf_delivery_read_signature(path, NULL, &signature, err) < 0 ||
         rf_signers_verify(region.signers, profile->text, strlen(profile->text), signature, NULL, err) < 0))
        return rf_wrap(err, "%s", path);
    return 0;
}

int rf_delivery_admit(const rf_profile *profile, const rf_machine *machine, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    const enum rf_code code = rf_delivery_check(profile, machine, time(NULL), &problems);
    return code == RF_OK ? 0 : rf_fail_problems(err, code, &problems);
}
