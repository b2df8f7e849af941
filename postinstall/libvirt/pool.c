/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The libvirt storage pool `images`. */
#include "postinstall/libvirt/pool.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"

#include <string.h>

int rf_pool_there(const rf_node_model *model, rf_error **err)
{
    if (!rf_pool_unmounted(model->root))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "the images volume is not mounted at %s, so guest disks cannot be read or created; check 'systemctl "
                   "status var-lib-libvirt-images.mount' and 'richtfest status', then run 'richtfest apply --node'",
                   RF_POOL_DIR);
}

/* Never succeeds: this plan lacks the guests' steps, so the service has to plan again. */
static int unmounted_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    if (rf_pool_there(arg, err) < 0)
        return -1;
    return rf_fail(err, RF_FAILED, RF_POOL_DIR " was mounted after this run began; run 'richtfest apply --node' again");
}

void rf_pool_unmounted_plan_add(const rf_node_model *model, rf_plan *plan)
{
    static const struct rf_step_ops ops = {.name = "pool-unmounted", .apply = unmounted_apply};
    struct rf_step *step = rf_plan_add(plan, &ops, model, RF_PHASE_NODE, "pool/" RF_POOL_NAME,
                                       "Wait for the images volume: libvirt and the guests need it");
    step->lane = RF_LANE_LOCKED;
    step->independent = true;
}

xmlDoc *rf_pool_xml(const rf_node_model *model)
{
    char uuid[RF_UUID_TEXT];
    rf_uuid(model->profile->node.id, "pool/images", uuid);
    rf_autofree char *path = rf_node_path(model, "%s", RF_POOL_DIR);
    xmlDoc *document = rf_xml_new("pool");
    xmlNode *root = rf_xml_root(document);
    xmlNewProp(root, (const xmlChar *)"type", (const xmlChar *)"dir");
    rf_xml_add_text(root, "name", RF_POOL_NAME);
    rf_xml_add_text(root, "uuid", uuid);
    rf_xml_add_text(rf_xml_add(root, "target", NULL), "path", path);
    return document;
}

static virStoragePoolPtr find(const rf_node_model *model, virConnectPtr connection)
{
    rf_autofree char *path = rf_node_path(model, "%s", RF_POOL_DIR);
    virStoragePoolPtr pool = virStoragePoolLookupByTargetPath(connection, path); /* active pools only */
    return pool ? pool : virStoragePoolLookupByName(connection, RF_POOL_NAME);
}

static enum rf_probe pool_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection)
        return RF_PROBE_ERROR;
    rf_autopool virStoragePoolPtr pool = find(model, connection);
    int autostart = 0;
    bool done =
        pool && virStoragePoolIsActive(pool) == 1 && virStoragePoolGetAutostart(pool, &autostart) == 0 && autostart;
    return done ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int pool_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const rf_node_model *model = arg;
    rf_autofree char *path = rf_node_path(model, "%s", RF_POOL_DIR);
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection || rf_make_dirs(path, 0711, err) < 0)
        return -1;
    rf_autopool virStoragePoolPtr pool = find(model, connection);
    if (!pool) {
        rf_autoxml xmlDoc *document = rf_pool_xml(model);
        rf_autofree char *text = rf_xml_text(document);
        pool = virStoragePoolDefineXML(connection, text, 0);
    }
    if (!pool)
        return rf_libvirt_fail(err, "cannot define pool '%s' on %s", RF_POOL_NAME, path);
    if (virStoragePoolIsActive(pool) != 1 && virStoragePoolCreate(pool, 0) < 0)
        return rf_libvirt_fail(err, "cannot start pool '%s' on %s", RF_POOL_NAME, path);
    if (virStoragePoolSetAutostart(pool, 1) < 0)
        return rf_libvirt_fail(err, "cannot enable autostart for pool '%s'", RF_POOL_NAME);
    return 0;
}

const struct rf_step_ops rf_step_pool = {"pool", pool_probe, pool_apply, NULL};

void rf_pool_refresh(const rf_node_model *model)
{
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, NULL);
    rf_autopool virStoragePoolPtr pool = connection ? find(model, connection) : NULL;
    if (pool)
        virStoragePoolRefresh(pool, 0);
}

int rf_disk_may(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (rf_pool_there(guest->node, err) < 0 || rf_location_require(guest->node->root, name, err) < 0)
        return -1;
    rf_disk_loss_detect(guest);
    if (rf_exists(disks.items[0].path))
        return 0;
    if (!rf_guest_settled(guest))
        return rf_guest_require_here(guest, err);
    return rf_fail(err, RF_FAILED,
                   "the disk of %s is missing (%s) and is not recreated automatically because the guest was in use; "
                   "put the file back, run 'richtfest guest recover %s', or start over with an empty disk "
                   "('richtfest guest delete %s --with-its-disk', then 'richtfest apply --node')%s",
                   name, disks.items[0].path, name, name, rf_disk_loss_advice(guest));
}
