/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/uplink/uplink_change.h"

#include "base/core/config_file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/record.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/card.h"
#include "postinstall/uplink/stand_in.h"
#include "postinstall/uplink/uplink_config.h"
#include "postinstall/uplink/uplink_select.h"

#include <string.h>

int rf_uplink_lock(const rf_node_model *node, struct rf_lock *ret_lock, rf_error **err)
{
    return rf_record_lock(rf_record(node->root, RF_LOCK_UPLINK, NULL), "an uplink change", ret_lock, err);
}

int rf_uplink_recover(rf_runner *runner, const rf_node_model *node, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_record(node->root, RF_REC_UPLINK_ROLLBACK, NULL));
    if (!rf_record_exists(rf_record(node->root, RF_REC_UPLINK_ROLLBACK, NULL)))
        return 0;
    rf_autojson json_t *journal = rf_record_load_from(RF_REC_UPLINK_ROLLBACK, path, err);
    rf_autouplinkfiles struct rf_uplink_files previous = rf_uplink_files_from_json(journal);
    if (!journal || rf_uplink_activate(runner, node, &previous, err) < 0 ||
        rf_record_remove(rf_record(node->root, RF_REC_UPLINK_ROLLBACK, NULL), err) < 0)
        return rf_wrap(err, "cannot restore the previous network configuration");
    return 1;
}

static int write_journal(const rf_node_model *node, const struct rf_uplink_files *files, rf_error **err)
{
    rf_autojson json_t *journal = rf_uplink_files_to_json(files);
    if (!journal)
        return rf_fail(err, RF_BAD_MACHINE, "an uplink file in " RF_NETWORKD_DIR " is not UTF-8; convert it");
    return rf_record_save(rf_record(node->root, RF_REC_UPLINK_ROLLBACK, NULL), journal, err);
}

/* A gateway that was already configured and silent must not block unrelated changes. */
static unsigned new_gateways(const struct rf_uplink_files *previous, const struct rf_uplink_files *files)
{
    const char *before = rf_uplink_files_top(previous), *cursor = rf_uplink_files_top(files);
    unsigned families = 0;
    for (char *gateway; (gateway = rf_config_next(&cursor, "Gateway")); free(gateway)) {
        rf_autofree char *line = rf_format("\nGateway=%s\n", gateway);
        if (!before || !strstr(before, line))
            families |= rf_ip_family(gateway);
    }
    return families;
}

/* When the profile stops naming its NIC or bond, the selection starts from the NIC in use. */
static void keep_nic(const rf_node_model *node, const struct rf_uplink_files *previous, struct rf_uplink_files *files)
{
    rf_autofree char *macs = rf_stand_in_mac(node);
    if (!macs)
        macs = rf_uplink_files_macs(previous);
    for (char *rest = macs; rest;) {
        const char *mac = strsep(&rest, " ");
        rf_autofree char *nic = rf_card_named(node, mac);
        if (nic && rf_card_carrier(node, nic)) {
            rf_uplink_pin(files, mac);
            return;
        }
    }
}

static int try_files(rf_runner *runner, const rf_node_model *node, const struct rf_uplink_files *previous,
                     struct rf_uplink_files *files, unsigned worked, rf_error **err)
{
    const unsigned required = (worked & rf_uplink_enabled_families(files)) | new_gateways(previous, files);
    const bool selects = rf_uplink_needs_selection(node, files);
    if (selects)
        keep_nic(node, previous, files);
    const bool stay = worked || rf_uplink_static_families(previous);
    if ((selects ? rf_uplink_select(runner, node, files, stay, err) : rf_uplink_activate(runner, node, files, err)) < 0)
        return -1;
    return rf_uplink_wait(runner, node, files, required, rf_gateway_seconds(), err);
}

int rf_uplink_change(rf_runner *runner, const rf_node_model *node, struct rf_uplink_files *files, rf_error **err)
{
    rf_autouplinkfiles struct rf_uplink_files previous = rf_uplink_files_read(node->root);
    rf_autoerror rf_error *failure = NULL;
    const unsigned worked = rf_uplink_reachable(runner, node, &previous, RF_IPV4 | RF_IPV6);
    if (write_journal(node, &previous, err) < 0)
        return -1;
    /* An isolated LAN has no gateway to lose: a lease is enough there. */
    if (try_files(runner, node, &previous, files, worked, &failure) == 0 ||
        (!worked && !rf_uplink_static_families(files) && rf_uplink_has_address(runner, node, files)))
        return rf_record_remove(rf_record(node->root, RF_REC_UPLINK_ROLLBACK, NULL), err);
    rf_autofree char *why = rf_error_text(failure);
    if (rf_uplink_recover(runner, node, err) < 0)
        return rf_wrap(err, "%s", why);
    if (worked && rf_uplink_wait(runner, node, &previous, worked, rf_gateway_seconds(), err) < 0)
        return rf_wrap(err, "%s; the previous network configuration was restored, but fails too", why);
    return rf_fail(err, rf_error_code(failure), "%s; the previous network configuration was restored", why);
}
