/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/guest_file.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/partial.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/grow.h"
#include "postinstall/guest/kept.h"
#include "postinstall/ha/release.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/firmware.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/retire.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/node/facts.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/secrets/handed_over.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

/* The names that domain_xml.c gives a guest's own disk, by its drivers. */
static bool own_disk(const char *target)
{
    return target && (strcmp(target, "vda") == 0 || strcmp(target, "sda") == 0);
}

virDomainPtr rf_guest_domain(const rf_node_model *model, const char *name, rf_error **err)
{
    if (rf_placement_refuse(model, name, RF_PLACEMENT_AWAY, err) < 0)
        return NULL;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection)
        return NULL;
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_domain_find(connection, name, &domain, err) < 0)
        return NULL;
    if (domain && rf_domain_ours(domain))
        return RF_STEAL(domain);
    if (!domain && rf_placement_refuse(model, name, ~RF_PLACEMENT(RF_GUEST_HERE), err) < 0)
        return NULL;
    if (!domain && rf_node_guest_named(model, name)) {
        rf_fail(err, RF_FAILED, "there is no guest '%s' in libvirt; 'richtfest apply --node' defines it", name);
        return NULL;
    }
    rf_fail(err, RF_FAILED,
            domain && strstr(name, RF_TRIAL_SUFFIX)
                ? "%s is a trial copy, which has only its consoles and can be deleted"
            : domain ? "%s was not created by Richtfest; manage it with virsh or Cockpit"
                     : "there is no guest '%s'; 'richtfest guest list' lists the guests",
            name);
    return NULL;
}

/* The file behind its disk, and its recipe; the caller frees them. NULL where the document does not say. */
static char *disk_of(virDomainPtr domain)
{
    rf_autofree char *text = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    const xmlNode *devices = document ? rf_xml_child(rf_xml_root(document), "devices") : NULL;
    for (const xmlNode *disk = devices ? devices->children : NULL; disk; disk = disk->next) {
        rf_autofree char *target = rf_xml_attribute(rf_xml_child(disk, "target"), "dev");
        if (disk->type != XML_ELEMENT_NODE || !own_disk(target))
            continue;
        char *file = rf_xml_attribute(rf_xml_child(disk, "source"), "file");
        return file ? file : rf_xml_attribute(rf_xml_child(disk, "source"), "dev");
    }
    return NULL;
}

static char *recipe_of(virDomainPtr domain)
{
    rf_autofree char *text =
        virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, RF_DOMAIN_NAMESPACE, VIR_DOMAIN_AFFECT_CONFIG);
    rf_autoxml xmlDoc *mark = text ? rf_xml_parse("metadata", text, NULL) : NULL;
    return mark ? rf_xml_attribute(rf_xml_root(mark), "recipe") : NULL;
}

static json_t *describe(const rf_node_model *model, virDomainPtr domain)
{
    const char *name = virDomainGetName(domain);
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *recipe = recipe_of(domain), *path = disk_of(domain);
    virDomainInfo info = {0};
    virDomainBlockInfo disk = {0};
    rf_autofree char *tuning = rf_domain_tuning_of(domain);
    const char *fixed = guest && guest->bridge && guest->asked->lan.address ? guest->asked->lan.address : "dhcp";
    rf_autofree char *lan = guest && guest->bridge ? rf_format("%s %s", guest->bridge->name, fixed) : NULL;
    int autostart = 0, snapshots = virDomainSnapshotNum(domain, 0);
    virDomainGetInfo(domain, &info);
    if (path && rf_domain_answers(domain))
        virDomainGetBlockInfo(domain, path, &disk, 0);
    virDomainGetAutostart(domain, &autostart);
    return json_pack("{s:s,s:s*,s:s,s:i,s:I,s:I,s:s*,s:s*,s:s*,s:i,s:b,s:b,s:b,s:o*,s:o*,s:b}", "name", name, "recipe",
                     recipe, "state", rf_domain_state_name(info.state), "cores", (int)info.nrVirtCpu, "memory",
                     (json_int_t)info.maxMem * 1024, "disk", (json_int_t)disk.capacity, "address",
                     guest ? guest->address : NULL, "lan", lan, "tuning", *tuning ? tuning : NULL, "snapshots",
                     snapshots > 0 ? snapshots : 0, "autostart", autostart, "in_profile", guest != NULL,
                     "restart_needed", rf_domain_restart_needed(domain), "data_disks",
                     rf_domain_data_disk_sizes(domain), "pools", rf_disk_pools(model, name), "screen",
                     guest && rf_guest_has_screen(guest));
}

/* As the profile has them, then those that are kept, by name: libvirt's own order changes with each start. */
static int by_profile(const void *left, const void *right, void *data)
{
    const rf_node_model *model = data;
    const char *names[] = {virDomainGetName(*(const virDomainPtr *)left),
                           virDomainGetName(*(const virDomainPtr *)right)};
    size_t places[2];
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const struct rf_node_guest *guest = rf_node_guest_named(model, names[i]);
        places[i] = guest ? (size_t)(guest - model->guests) : model->guests_count;
    }
    return places[0] == places[1] ? strcmp(names[0], names[1]) : places[0] < places[1] ? -1 : 1;
}

json_t *rf_guest_list(const rf_node_model *model, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    virDomainPtr *domains = NULL;
    int count = connection ? virConnectListAllDomains(connection, &domains, 0) : -1;
    if (count < 0) {
        if (connection)
            rf_libvirt_fail(err, "cannot list the guests");
        return NULL;
    }
    json_t *list = json_array();
    qsort_r(domains, (size_t)count, sizeof(*domains), by_profile, (void *)model);
    for (int i = 0; i < count; i++) {
        if (rf_domain_ours(domains[i]))
            json_array_append_new(list, describe(model, domains[i]));
        virDomainFree(domains[i]);
    }
    free(domains);
    return list;
}

json_t *rf_guest_defined_disks(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    return domain ? rf_domain_disks(domain, err) : NULL;
}

int rf_guest_consoles(const rf_node_model *model, const char *name, char **ret_screen, rf_error **err)
{
    rf_autodomain virDomainPtr domain = strstr(name, RF_TRIAL_SUFFIX) ? rf_domain_require(model->libvirt, name, err)
                                                                      : rf_guest_domain(model, name, err);
    const int active = domain ? rf_domain_active(domain, err) : -1;
    if (active <= 0)
        return active ? -1 : rf_fail(err, RF_FAILED, "%s is not running; start it first", name);
    rf_autofree char *text = virDomainGetXMLDesc(domain, 0);
    if (!text)
        return rf_libvirt_fail(err, "cannot read the definition of %s", name);
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", text, err);
    const xmlNode *devices = document ? rf_xml_child(rf_xml_root(document), "devices") : NULL;
    *ret_screen = rf_xml_attribute(rf_xml_child(rf_xml_child(devices, "graphics"), "listen"), "socket");
    return document ? 0 : -1;
}

char *rf_guest_definition(const rf_node_model *model, const char *name)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, NULL);
    return domain ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE) : NULL;
}

static int refuse_running(virDomainPtr domain, rf_error **err)
{
    const char *name = virDomainGetName(domain);
    const int active = rf_domain_active(domain, err);
    if (active > 0)
        return rf_fail(err, RF_FAILED, "%s is running; shut it down first ('sudo richtfest guest shutdown %s')", name,
                       name);
    return active;
}

/* With all that belongs to the disk: a memory that was saved would be put onto the next one. */
static int undefine(virDomainPtr domain, rf_error **err)
{
    const unsigned flags =
        VIR_DOMAIN_UNDEFINE_MANAGED_SAVE | VIR_DOMAIN_UNDEFINE_SNAPSHOTS_METADATA | VIR_DOMAIN_UNDEFINE_NVRAM;
    if (virDomainUndefineFlags(domain, flags) < 0 && virDomainUndefine(domain) < 0)
        return rf_libvirt_fail(err, "cannot undefine %s", virDomainGetName(domain));
    return 0;
}

/* Its domain, which must be ours and shut down; *ret_domain is NULL where it has none yet. */
static int find_off(const struct rf_node_guest *guest, virDomainPtr *ret_domain, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    rf_autodomain virDomainPtr found = NULL;
    if (!connection || rf_domain_find(connection, guest->asked->name, &found, err) < 0)
        return -1;
    if (!found)
        return 0;
    *ret_domain = rf_guest_domain(guest->node, guest->asked->name, err);
    return *ret_domain ? refuse_running(*ret_domain, err) : -1;
}

/* Renames its disks, because the new ones may be the wrong ones. */
static int put_away(const struct rf_node_guest *guest, virDomainPtr domain, const json_t *adopted, char **ret_kept,
                    rf_error **err)
{
    const struct rf_kept set = rf_kept_new(guest->node, guest->asked->name, RF_KEPT_REPLACED);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autojson json_t *added = rf_added_devices(guest, domain);
    rf_autofree char *lost = rf_added_devices_lost(guest, added, NULL);
    /* A missing boot disk may have been renamed, and its UEFI variables and TPM state are still here. */
    if ((domain || rf_exists(disks.items[0].image)) &&
        !rf_disk_adopted(guest, 0, json_string_value(json_array_get(adopted, 0))))
        rf_kept_describe(&set, disks.items[0].image, 0);
    for (size_t i = 0; i < json_array_size(adopted); i++)
        if (rf_disk_adopted(guest, i, json_string_value(json_array_get(adopted, i))))
            free(RF_STEAL(disks.items[i].image));
    rf_autojson json_t *kept = rf_kept_store(&set, &disks, RF_KEPT_BOOT_FIRST, err);
    if (!kept || (domain && undefine(domain, err) < 0)) { /* its snapshots went with the disks */
        rf_kept_bring_back(&set, &disks);
        return -1;
    }
    for (size_t i = 0; i < json_array_size(kept); i++) /* a shared pool's files are open to all */
        if (!rf_image_on_volume(json_string_value(json_array_get(kept, i))))
            chmod(json_string_value(json_array_get(kept, i)), 0600);
    if (lost)
        fprintf(stderr, "richtfest: warning: %s\n", lost);
    *ret_kept = rf_json_join(kept, ", ");
    return 0;
}

/* A node that is cut off may not know that another member runs the guest from the pool. */
static int refuse_disks_of_other_node(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (!guest->node->cluster || rf_image_reachable(disks.items[0].image))
        return 0;
    const char *listed = rf_cluster_entry(guest->node->cluster, name).pool;
    if (listed && rf_owner_refuse_other(listed, name, err) < 0)
        return -1;
    return rf_owner_refuse_other(rf_profile_disk_pool(guest->asked, 0), name, err);
}

int rf_guest_may_get_disk(const struct rf_node_guest *guest, rf_error **err)
{
    return rf_require(guest->node, guest->asked->name, RF_DO_REPLACE, err) < 0 ? -1
                                                                               : refuse_disks_of_other_node(guest, err);
}

int rf_guest_may_replace_disk(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_guest_may_get_disk(guest, err) < 0 || rf_ha_may_release(guest->node, guest->asked->name, err) < 0)
        return -1;
    if (find_off(guest, &domain, err) == 0)
        return 0;
    rf_autoerror rf_error *why = err ? RF_STEAL(*err) : NULL;
    rf_autofree char *text = rf_error_text(why);
    if (!rf_domain_process(guest->asked->name))
        return rf_fail_as(err, RF_FAILED, why);
    return rf_fail(err, RF_FAILED, "%s, or use 'richtfest guest recover %s', which also powers off a hung guest", text,
                   guest->asked->name);
}

int rf_guest_put_disk_away(const struct rf_node_guest *guest, const json_t *adopted, char **ret_kept, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    rf_autofree char *replicas = NULL;
    if (find_off(guest, &domain, err) < 0 || rf_ha_release(guest->node, guest->asked->name, &replicas, err) < 0 ||
        rf_owner_withdraw(guest->asked->name, err) < 0 ||
        rf_operation_unshare(guest->node, guest->asked->name, err) < 0 ||
        put_away(guest, domain, adopted, ret_kept, err) < 0)
        return -1;
    if (replicas)
        rf_append(ret_kept, "%s%s", *ret_kept ? ", " : "", replicas);
    rf_disk_loss_forget(guest->node, guest->asked->name, NULL);
    return 0;
}

char *rf_guest_kept_disks(const rf_node_model *model, const char *name)
{
    rf_autojson json_t *paths = rf_kept_list(model->root, name, RF_KEPT_ANY);
    return rf_json_join(paths, "\n");
}

/* A larger disk alone is of no use: the guest's partition and file system are as they were. */
static int take_space(const struct rf_node_guest *guest, uint64_t bytes, char **ret_words, rf_error **err)
{
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autofree char *why = NULL;
    if (rf_grow_ask(agent, &why) == 1)
        return rf_grow_remember(guest, bytes, err);
    *ret_words = rf_format("the guest does not use the new space yet (%s); run 'richtfest apply --node' to retry", why);
    return 0;
}

int rf_guest_resize(rf_runner *runner, const rf_node_model *model, const char *name, uint64_t bytes, char **ret_words,
                    rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    const bool ours = guest && !rf_guest_foreign(guest) && rf_guest_settled(guest);
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    rf_autofree char *disk = domain ? disk_of(domain) : NULL;
    virDomainBlockInfo now = {0};
    if (!domain || rf_require(model, name, RF_DO_RESIZE, err) < 0)
        return -1;
    if (!disk || virDomainGetBlockInfo(domain, disk, &now, 0) < 0)
        return rf_libvirt_fail(err, "cannot query the disk of %s", name);
    if (bytes + 512 <= now.capacity) { /* it is rounded up to whole sectors */
        rf_autofree char *has = rf_size_text_versus(now.capacity, bytes);
        return rf_fail(err, RF_FAILED, "the disk of %s is %s; a disk cannot be shrunk", name, has);
    }
    const int active = rf_domain_active(domain, err);
    if (active < 0 || (ours && rf_grow_forget(guest, err) < 0) ||
        rf_domain_grow_disk(runner, model->libvirt, name, disk, bytes, err) < 0)
        return -1;
    if (ours && active)
        return take_space(guest, bytes, ret_words, err);
    *ret_words = ours ? rf_strdup("to use the new space, start the guest and run 'richtfest apply --node'")
                      : rf_strdup("to use the new space, grow the partition and the file system inside the guest");
    return 0;
}

int rf_guest_resize_data_disk(rf_runner *runner, const rf_node_model *model, const char *name, size_t index,
                              uint64_t bytes, rf_error **err)
{
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    const char *disk = index < disks.count ? disks.items[index].path : NULL;
    virDomainBlockInfo now = {0};
    if (!domain || rf_require(model, name, RF_DO_RESIZE, err) < 0 ||
        (disk && !rf_exists(disk) && rf_node_require_images(model, name, err) < 0))
        return -1;
    if (!disk)
        return rf_fail(err, RF_FAILED, "%s has no disk %zu; add it to `data_disks` in the profile", name, index + 1);
    if (virDomainGetBlockInfo(domain, disk, &now, 0) < 0)
        return rf_libvirt_fail(err, "cannot query disk %zu of %s", index + 1, name);
    if (bytes + 512 <= now.capacity) { /* it is rounded up to whole sectors */
        rf_autofree char *has = rf_size_text_versus(now.capacity, bytes);
        return rf_fail(err, RF_FAILED, "disk %zu of %s is %s; a disk cannot be shrunk", index + 1, name, has);
    }
    return rf_domain_grow_disk(runner, model->libvirt, name, disk, bytes, err);
}

static int remove_data_disks(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 1; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *half = rf_node_new_image_path(model, name, i);
        if (rf_image_remove(disks.items[i].image, err) < 0 || rf_image_remove(half, err) < 0)
            return -1;
    }
    return 0;
}

/* By name, so that those of a guest that left the profile go too: drives, the note beside one, and what a kill has left. */
static int remove_drives(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *seed = rf_node_seed_path(model, name), *drive = rf_node_artefacts_path(model, name);
    rf_autofree char *wanted = rf_format("%s.wanted", drive),
                     *half_drive = rf_node_path(model, "%s/..%s.artefacts.iso.new", RF_POOL_DIR, name);
    rf_autofree char *half = rf_node_new_image_path(model, name, 0);
    rf_autofree char *installer = rf_node_installer_path(model, name);
    rf_autofree char *drivers = rf_node_drivers_path(model, name), *answers = rf_node_answers_path(model, name);
    rf_autofree char *scripts = rf_node_scripts_path(model, name);
    const char *const paths[] = {seed, drive, wanted, half_drive, half, installer, drivers, answers, scripts};
    for (size_t i = 0; i < RF_COUNT(paths); i++)
        if (rf_image_remove(paths[i], err) < 0)
            return -1;
    return 0;
}

/* What the node keeps of it beside its definition. */
static int remove_files(const rf_node_model *model, const char *name, const char *disk, rf_error **err)
{
    rf_autofree char *state = rf_guest_directory(model->root, name);
    if (rf_owner_withdraw(name, err) < 0 || (disk && rf_image_remove(disk, err) < 0) ||
        remove_data_disks(model, name, err) < 0 || rf_condition_remove(model, name, err) < 0 ||
        rf_partial_abandon(model, name, err) < 0)
        return -1;
    return remove_drives(model, name, err) < 0 || rf_location_forget(model->root, name, NULL, err) < 0 ||
                   rf_remove_tree(state, err) < 0
               ? -1
               : rf_handed_over_remove(model->root, name, err);
}

/* An import or restore writes it before there is a definition, with which libvirt would delete it. */
static int remove_firmware(const struct rf_node_guest *guest, rf_error **err)
{
    static const char *const suffixes[] = {"qcow2", "fd"};
    for (size_t i = 0; i < RF_COUNT(suffixes); i++) {
        rf_autofirmware struct rf_firmware place =
            rf_firmware_named(guest->node->root, guest->asked->name, guest->uuid, suffixes[i]);
        if (rf_firmware_remove(&place, err) < 0)
            return -1;
    }
    return 0;
}

/* Also those that an interrupted import has left. */
static bool has_files(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *half = rf_node_new_image_path(guest->node, guest->asked->name, i);
        if (rf_exists(disks.items[i].path) || rf_exists(half))
            return true;
    }
    return false;
}

/* One whose seeding has not come as far as its definition, or whose disk and definition are lost: 1 where there is none. */
static int delete_undefined(const rf_node_model *model, const char *name, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    if (!connection)
        return -1;
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_domain_find(connection, name, &domain, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    rf_autofree char *disk = guest ? rf_strdup(disks.items[0].path) : NULL;
    const bool known =
        rf_cluster_guest(model->cluster, name) || (guest && (has_files(guest) || rf_guest_settled(guest)));
    if (domain || !known)
        return 1;
    if ((guest && remove_firmware(guest, err) < 0) || remove_files(model, name, disk, err) < 0)
        return -1;
    rf_pool_refresh(model);
    return 0;
}

int rf_guest_delete(const rf_node_model *model, const char *name, rf_error **err)
{
    if (rf_require(model, name, RF_DO_DELETE, err) < 0)
        return -1;
    int undefined = delete_undefined(model, name, err);
    if (undefined <= 0)
        return undefined;
    rf_autodomain virDomainPtr domain = rf_guest_domain(model, name, err);
    rf_autofree char *disk = domain ? disk_of(domain) : NULL, *pool = rf_node_path(model, "%s/", RF_POOL_DIR);
    if (!domain || refuse_running(domain, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    const char *own = disks.items[0].image;
    if (disk && strstr(disk, RF_POOLS_DIR "/") && strcmp(disk, own) != 0 && !rf_exists(disk)) { /* its pool was lost */
        free(disk);
        disk = rf_strdup(own);
    }
    if (disk && strcmp(disk, own) != 0 && !rf_starts_with(disk, pool))
        return rf_fail(err, RF_FAILED, "the disk of %s is not in the pool (%s); nothing was removed", name, disk);
    if (disk && strcmp(disk, own) != 0)
        return rf_fail(err, RF_FAILED, "%s uses %s, which may be another guest's disk; nothing was removed", name,
                       disk);
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *added = guest ? rf_added_devices_list(guest) : NULL;
    if (remove_files(model, name, disk, err) < 0 || undefine(domain, err) < 0)
        return -1;
    if (added)
        fprintf(stderr, "richtfest: warning: a restore or import of %s will lack these devices: %s\n", name, added);
    rf_pool_refresh(model);
    return 0;
}
