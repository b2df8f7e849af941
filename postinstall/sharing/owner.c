/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/sharing/owner.h"

#include "base/core/config_file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/cluster/pacemaker_state.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/record.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <string.h>

enum { FORMAT = 1, YIELD_SECONDS = 5 };

static json_t *open_pool(const char *name, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name);
    if (!rf_pool_shared(pool)) {
        rf_fail(err, RF_FAILED, "this node has not connected the shared pool %s; run 'richtfest apply --node'", name);
        return NULL;
    }
    return rf_pool_require("", name, err) < 0 ? NULL : RF_STEAL(pool);
}

static bool agree(const json_t *pool, const json_t *record, const char *key)
{
    return json_equal(json_object_get(pool, key), json_object_get(record, key));
}

static size_t image_count(const json_t *record)
{
    return json_array_size(json_object_get(record, "images"));
}

static const char *image_at(const json_t *record, size_t index)
{
    return json_string_value(json_array_get(json_object_get(record, "images"), index)) ?: "";
}

/* Whoever can write to the server must not be able to give a guest one of the node's own files or devices. */
static bool is_in_pool(const json_t *pool, const char *guest, size_t index, const char *image)
{
    const struct rf_volume_ops *volumes = rf_pool_ops_of(pool)->volumes;
    rf_autofree char *file = rf_pool_image("", rf_json_field(pool, "name"), guest, index);
    if (!volumes)
        return strcmp(image, file) == 0;
    rf_autofree char *directory = volumes->directory(pool), *prefix = rf_pool_volume_prefix(pool);
    rf_autofree char *start = rf_format("%s/%s", directory, prefix);
    return rf_starts_with(image, start) && !strpbrk(image + strlen(start), "/@ \n");
}

static bool is_valid(const json_t *pool, const char *guest, const json_t *record)
{
    for (size_t i = 0; i < image_count(record); i++)
        if (i == RF_GUEST_DISKS_MAX || !is_in_pool(pool, guest, i, image_at(record, i)))
            return false;
    return rf_json_integer(record, "format", 0) == FORMAT && rf_json_string(record, "node");
}

json_t *rf_owner_load(const char *name, const char *guest, rf_error **err)
{
    rf_autojson json_t *pool = open_pool(name, err);
    rf_autofree char *text = pool ? rf_pool_ops_of(pool)->sharing->read_owner(pool, guest, err) : NULL;
    if (!text)
        return NULL;
    rf_autojson json_t *record = json_loads(text, 0, NULL);
    if (!*text || (rf_json_string(record, "token") && !agree(pool, record, "token"))) /* of a former cluster */
        return json_object();
    if (is_valid(pool, guest, record))
        return RF_STEAL(record);
    rf_fail(err, RF_FAILED,
            "the owner record of %s in pool %s is damaged; see " RF_DOCS "/reference/operations.md#shared-pools", guest,
            name);
    return NULL;
}

json_t *rf_owner_load_complete(const char *pool, const char *guest, rf_error **err)
{
    rf_autojson json_t *record = rf_owner_load(pool, guest, err);
    if (!record || image_count(record))
        return RF_STEAL(record);
    rf_fail(err, RF_FAILED,
            "pool %s lists no current disks of %s; its node may have been replacing or moving them; if that node is "
            "lost, see " RF_DOCS "/how-to/pools.md#without-an-owner-record",
            pool, guest);
    return NULL;
}

/* `images` may be NULL. */
static json_t *own_record(const json_t *pool, json_t *images)
{
    return json_pack("{s:i,s:s,s:s,s:O*}", "format", FORMAT, "token", rf_json_field(pool, "token"), "node",
                     rf_json_field(pool, "node"), "images", images);
}

static int store(const json_t *pool, const char *guest, json_t *images, rf_error **err)
{
    rf_autojson json_t *record = own_record(pool, images);
    rf_autofree char *text = rf_json_text(record);
    return rf_pool_ops_of(pool)->sharing->write_owner(pool, guest, text, err);
}

char *rf_owner_binding(const char *guest)
{
    return rf_record_line(rf_record("", RF_REC_BINDING, guest));
}

static int bind_to(const char *pool, const char *guest, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_record("", RF_REC_BINDING, guest));
    return rf_make_dirs(RF_STATE_LOCATIONS, 0700, err) < 0 ? -1 : rf_config_file_set("", path, pool, 0600, err);
}

int rf_owner_is_self(const char *guest, rf_error **err)
{
    rf_autofree char *name = rf_owner_binding(guest), *boot = rf_location_of("", guest, 0);
    if (!name || strcmp(name, boot) != 0)
        return 0;
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load(name, guest, err);
    return record ? agree(pool, record, "node") : -1;
}

static int refuse_taken(const json_t *record, const char *guest, rf_error **err)
{
    return rf_fail(
        err, RF_FAILED,
        "node %s has taken over the disks of %s; run 'richtfest cluster sync', and if that fails, see " RF_DOCS
        "/reference/operations.md#shared-pools",
        rf_json_field(record, "node"), guest);
}

int rf_owner_refuse_other(const char *name, const char *guest, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load(name, guest, NULL);
    if (!image_count(record) || agree(pool, record, "node") ||
        (!rf_pool_ops_of(pool)->volumes && !rf_exists(image_at(record, 0))))
        return 0;
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster)
        return -1;
    return rf_cluster_member(cluster, rf_json_field(record, "node")) ? refuse_taken(record, guest, err) : 0;
}

bool rf_owner_may_be_other(const char *name, const char *guest)
{
    rf_autojson json_t *pool = rf_pool_load("", name);
    rf_autojson json_t *record = rf_pool_shared(pool) ? rf_owner_load(name, guest, NULL) : json_object();
    return !record || (json_object_size(record) && !agree(pool, record, "node"));
}

/* After `pool forget`, the binding has no effect until the pool is connected again. */
static char *effective_binding(const char *guest)
{
    rf_autofree char *name = rf_owner_binding(guest), *boot = rf_location_of("", guest, 0);
    rf_autojson json_t *pool = name ? rf_pool_load("", name) : NULL;
    const bool forgotten = !rf_pool_shared(pool) && strcmp(name ?: "", boot) != 0;
    return forgotten ? NULL : RF_STEAL(name);
}

int rf_owner_check(const char *guest, rf_error **err)
{
    rf_autofree char *name = effective_binding(guest);
    if (!name)
        return 0;
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load(name, guest, err);
    if (json_object_size(record) && !agree(pool, record, "node"))
        return refuse_taken(record, guest, err);
    return record ? 0 : -1;
}

/* A data disk that is new in the profile does not exist yet, and one that has left it may still be attached. */
json_t *rf_owner_describe(const struct rf_node_guest *guest, const char *name)
{
    rf_autojson json_t *pool = rf_pool_load("", name), *images = json_array();
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        const char *path = disks.items[i].image;
        rf_autofree char *place = rf_pool_of_path(path);
        rf_autofree char *image = rf_image_reachable(path) ? rf_image_target(path) : NULL;
        if (i && !image && (strcmp(place, RF_MAIN_POOL) == 0 || i >= rf_guest_disk_count(guest)))
            break;
        if (!image || strcmp(place, name) != 0)
            return NULL;
        json_array_append_new(images, json_string(image));
    }
    return own_record(pool, images);
}

static int attach_images(const json_t *pool, const json_t *record, enum rf_attach mode, rf_error **err)
{
    for (size_t i = 0; i < image_count(record); i++)
        if (rf_pool_ops_of(pool)->sharing->attach(pool, image_at(record, i), mode, err) < 0)
            return -1;
    return 0;
}

int rf_owner_publish(const char *name, const char *guest, const json_t *record, rf_error **err)
{
    rf_autojson json_t *pool = open_pool(name, err);
    if (!pool || rf_owner_check(guest, err) < 0 || attach_images(pool, record, RF_ATTACH_OWN, err) < 0 ||
        store(pool, guest, json_object_get(record, "images"), err) < 0)
        return -1;
    return bind_to(name, guest, err);
}

int rf_owner_withdraw(const char *guest, rf_error **err)
{
    rf_autofree char *name = effective_binding(guest);
    if (!name)
        return 0;
    rf_autojson json_t *pool = rf_pool_load("", name);
    return rf_owner_check(guest, err) < 0 ? -1 : store(pool, guest, NULL, err);
}

static int explain_missing(const json_t *pool, const char *image, rf_error **err)
{
    if (!rf_pool_available("", rf_json_field(pool, "name")) || rf_exists(image))
        return -1;
    return rf_wrap(err, "a disk is missing (put it back, or see " RF_DOCS "/how-to/pools.md#without-an-owner-record)");
}

static int await_images(const json_t *pool, const json_t *record, rf_error **err)
{
    const struct rf_sharing_ops *ops = rf_pool_ops_of(pool)->sharing;
    for (size_t i = 0; ops->await_free && i < image_count(record); i++)
        if (ops->await_free(pool, image_at(record, i), err) < 0)
            return explain_missing(pool, image_at(record, i), err);
    return 0;
}

int rf_owner_await_free(const char *name, const char *guest, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load_complete(name, guest, err);
    return record ? await_images(pool, record, err) : -1;
}

int rf_owner_lock(const char *guest, struct rf_lock *ret_lock, rf_error **err)
{
    return rf_record_lock(rf_record("", RF_LOCK_OWNER, guest), "richtfest", ret_lock, err);
}

static int detach(const char *name, const char *guest, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name);
    const struct rf_pool_ops *ops = rf_pool_ops_of(pool);
    if (ops->volumes && rf_pool_require("", name, err) < 0)
        return -1;
    for (size_t i = 0; ops->volumes && i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *path = rf_pool_image("", name, guest, i), *device = rf_image_target(path);
        rf_image_identity_forget(path);
        if (device && (ops->sharing->detach(pool, device, err) < 0 || rf_remove_file(path, err) < 0))
            return -1;
    }
    return rf_location_forget("", guest, name, err);
}

static int link_volume(const char *path, const char *device, rf_error **err)
{
    rf_autofree char *present = rf_image_target(path), *directory = rf_path_in_directory_of("/", path);
    if (present && strcmp(present, device) == 0)
        return 0;
    return symlink(device, path) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path)
                                     : rf_directory_flush(directory, err);
}

static int link_volumes(const char *pool, const char *guest, const json_t *record, rf_error **err)
{
    for (size_t i = 0; i < image_count(record); i++) {
        rf_autofree char *path = rf_pool_image("", pool, guest, i);
        if (link_volume(path, image_at(record, i), err) < 0)
            return -1;
    }
    return 0;
}

/* A former owner that is alive gives the disks up, which spares its other guests the fence. */
static void ask_to_yield(const json_t *pool, const char *guest, const json_t *record)
{
    if (!rf_pool_fences_nodes(pool) || agree(pool, record, "node"))
        return;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", NULL);
    const struct rf_cluster_member *former = cluster ? rf_cluster_member(cluster, rf_json_field(record, "node")) : NULL;
    rf_autojson json_t *args = json_pack("{s:s}", "guest", guest);
    if (former && !rf_stack_node_down(runner, former->id))
        rf_rpc(cluster, runner, former, &(struct rf_rpc_call){RF_YIELD_VERB, args, YIELD_SECONDS}, NULL, NULL);
}

int rf_verb_pool_yield(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const char *guest = rf_json_field(request->args, "guest");
    rf_autofree char *name = rf_cluster_guest(request->cluster, guest) ? rf_owner_binding(guest) : NULL;
    (void)ret_result;
    if (!name || rf_domain_process(guest))
        return 0;
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load(name, guest, err);
    for (size_t i = 0; rf_pool_fences_nodes(pool) && !agree(pool, record, "node") && i < image_count(record); i++)
        if (rf_pool_ops_of(pool)->sharing->detach(pool, image_at(record, i), err) < 0)
            return -1;
    return record ? 0 : -1;
}

static int take_record(const json_t *pool, const char *guest, const json_t *record, enum rf_attach mode, rf_error **err)
{
    if (mode != RF_ATTACH_JOIN && store(pool, guest, json_object_get(record, "images"), err) < 0)
        return -1;
    if (mode == RF_ATTACH_SEIZE)
        ask_to_yield(pool, guest, record);
    return 0;
}

/* The boot disk's location comes last, and marks the work as complete. */
int rf_owner_attach(const char *name, const char *guest, enum rf_attach mode, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_load("", name), *record = rf_owner_load_complete(name, guest, err);
    const bool anew = mode != RF_ATTACH_OWN && !rf_domain_process(guest); /* an earlier mapping may be fenced */
    if (!record || (anew && mode == RF_ATTACH_SEIZE && await_images(pool, record, err) < 0) ||
        (anew && detach(name, guest, err) < 0) || bind_to(name, guest, err) < 0 ||
        take_record(pool, guest, record, mode, err) < 0 || link_volumes(name, guest, record, err) < 0 ||
        attach_images(pool, record, mode, err) < 0)
        return rf_wrap(err, "cannot attach the disks of %s", guest);
    for (size_t i = image_count(record); i-- > 0;)
        if (rf_location_set("", guest, i, name, err) < 0)
            return -1;
    return 0;
}

int rf_owner_release(rf_libvirt *libvirt, const char *guest, rf_error **err)
{
    rf_autofree char *name = rf_owner_binding(guest);
    if (!name)
        return 0;
    if (rf_domain_kill(libvirt, guest, err) < 0 || rf_definition_forget(libvirt, guest, err) < 0)
        return -1;
    return detach(name, guest, err);
}
