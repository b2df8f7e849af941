/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/snapshot.h"

#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/ha/follow.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/operations/guest_file.h"

#include <string.h>

json_t *rf_guest_snapshots(const rf_node_model *model, const char *guest, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, guest, err);
    return domain ? rf_snapshot_list(domain, err) : NULL;
}

static char *name_warning(const char *name)
{
    enum { ID_DIGITS = 3 }; /* QEMU numbers an image's snapshots from 1 */
    static const char portable[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    if (!name[strspn(name, "0123456789")] && strlen(name) <= ID_DIGITS)
        return rf_format("QEMU also identifies snapshots by number, which can prevent a rollback to '%s'", name);
    if (name[strspn(name, portable)])
        return rf_strdup(
            "while a guest runs, QEMU accepts only letters, digits, '-', '.' and '_' in a snapshot's name");
    return NULL;
}

char *rf_guest_snapshot(const rf_node_model *model, const char *guest, const char *name, char **ret_warning,
                        rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, guest, err);
    rf_autopoolshare struct rf_pool_share share = {0};
    rf_autofree char *taken = NULL;
    struct rf_step_env env = {0};
    if (!domain || rf_require(model, guest, RF_DO_SNAPSHOT, err) < 0 ||
        (name && rf_snapshot_check_new_name(domain, name, err) < 0) ||
        rf_snapshot_room(&env, model, domain, &share, err) < 0)
        return NULL;
    *ret_warning = name ? name_warning(name) : NULL;
    return rf_snapshot_take(domain, name, NULL, &taken, err) < 0 ? NULL : RF_STEAL(taken);
}

int rf_guest_snapshot_delete(rf_runner *runner, const rf_node_model *model, const char *guest, const char *name,
                             rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, guest, err);
    if (!domain || rf_require(model, guest, RF_DO_DELETE_SNAPSHOT, err) < 0 ||
        rf_snapshot_delete(domain, name, err) < 0)
        return -1;
    return rf_ha_publish(model, runner, guest, err);
}
