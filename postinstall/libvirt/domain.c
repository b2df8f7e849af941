/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Defining and starting domains. */
#include "postinstall/libvirt/domain.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/cdrom.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/libvirt/genid.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/permit.h"
#include "postinstall/libvirt/ports.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/libvirt/tuning.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/guest_address.h"
#include "postinstall/model/guest_past.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/replica.h"
#include "postinstall/model/restored.h"
#include "postinstall/model/restoring.h"

#include <libvirt/virterror.h>
#include <string.h>

enum {
    MEMINFO_MAX = 65536,
    ENDING_SECONDS = 120,
    POLL_MS = 500,
};

/* As rf_domain_find. */
static int find(const struct rf_node_guest *guest, virDomainPtr *ret_domain, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    return connection ? rf_domain_find(connection, guest->asked->name, ret_domain, err) : -1;
}

int rf_domain_running(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    int state = VIR_DOMAIN_NOSTATE;
    const int found = find(guest, &domain, err);
    if (found <= 0)
        return found;
    if (virDomainGetState(domain, &state, NULL, 0) == 0)
        return state == VIR_DOMAIN_RUNNING || state == VIR_DOMAIN_BLOCKED;
    if (virGetLastErrorCode() == VIR_ERR_NO_DOMAIN) /* undefined just now */
        return 0;
    return rf_libvirt_fail(err, "cannot query whether %s is running", guest->asked->name);
}

int rf_domain_reset(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    if (find(guest, &domain, err) < 0)
        return -1;
    if (!domain || virDomainReset(domain, 0) < 0)
        return rf_libvirt_fail(err, "cannot reset guest %s", guest->asked->name);
    return 0;
}

static char *digest_in(virDomainPtr domain, unsigned where)
{
    return rf_domain_marked(domain, where, "digest");
}

static char *tuning_in(virDomainPtr domain, unsigned where)
{
    char *text = rf_domain_marked(domain, where, "tuning");
    return text ? text : rf_strdup("");
}

static bool refused(virDomainPtr domain, const char *tuning)
{
    rf_autofree char *text = rf_domain_marked(domain, VIR_DOMAIN_AFFECT_LIVE, "refused");
    return text && strcmp(text, tuning) == 0;
}

char *rf_domain_tuning_of(virDomainPtr domain)
{
    rf_autofree char *next = tuning_in(domain, VIR_DOMAIN_AFFECT_CONFIG);
    rf_autofree char *live = virDomainIsActive(domain) == 1 ? tuning_in(domain, VIR_DOMAIN_AFFECT_LIVE) : NULL;
    const bool no = live && refused(domain, next);
    if (live && (no || strcmp(live, next) != 0))
        return rf_format("%s, but running with: %s%s", *next ? next : "none", *live ? live : "none",
                         no ? " (the change was rejected while running and takes effect at the next start)" : "");
    return RF_STEAL(next);
}

char *rf_domain_tuning_given(virDomainPtr domain)
{
    rf_autofree char *next = tuning_in(domain, VIR_DOMAIN_AFFECT_CONFIG);
    return virDomainIsActive(domain) == 1 && refused(domain, next) ? RF_STEAL(next) : rf_domain_tuning_of(domain);
}

bool rf_domain_tuning_refused(virDomainPtr domain)
{
    rf_autofree char *rejected = rf_domain_marked(domain, VIR_DOMAIN_AFFECT_LIVE, "refused");
    rf_autofree char *next = rejected ? tuning_in(domain, VIR_DOMAIN_AFFECT_CONFIG) : NULL;
    return rejected && rf_same(rejected, next);
}

static bool tuned(virDomainPtr domain, const struct rf_node_guest *guest)
{
    rf_autofree char *wanted = rf_tuning_text(guest), *known = rf_domain_tuning_given(domain);
    return strcmp(wanted, known) == 0;
}

bool rf_domain_restart_needed(virDomainPtr domain)
{
    if (virDomainIsActive(domain) != 1)
        return false;
    rf_autofree char *live = digest_in(domain, VIR_DOMAIN_AFFECT_LIVE),
                     *next = digest_in(domain, VIR_DOMAIN_AFFECT_CONFIG);
    return live && next && strcmp(live, next) != 0;
}

bool rf_domain_autostart(const struct rf_node_guest *guest)
{
    /* A cluster node that boots does not know yet whether the guest is still placed on it, and libvirt starts
     * before the pools. */
    return !guest->node->cluster && !guest->directory && !guest->asked->start_after && rf_guest_settled(guest) &&
           !rf_guest_restoring(guest) && !rf_guest_stopped(guest) &&
           !rf_location_pooled(guest->node->root, guest->asked->name);
}

static bool starts_as_wanted(virDomainPtr domain, const struct rf_node_guest *guest)
{
    int autostart = 0;
    return virDomainGetAutostart(domain, &autostart) == 0 && (autostart != 0) == rf_domain_autostart(guest);
}

static bool has_all_images(const char *definition, const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const bool pools =
        strstr(definition, RF_POOLS_DIR "/") || rf_location_pooled(guest->node->root, guest->asked->name);
    for (size_t i = pools ? 0 : 1; i < rf_guest_disk_count(guest); i++)
        if (!disks.items[i].device && !strstr(definition, disks.items[i].image))
            return false;
    return true;
}

/* The seed's drive, and that of the artefacts where there is one, as long as the guest is not settled; then neither. */
static bool drives_as_wanted(virDomainPtr domain, const struct rf_node_guest *guest)
{
    rf_autofree char *seed = rf_guest_seed_path(guest), *artefacts = rf_guest_artefacts_path(guest);
    rf_autofree char *text = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE);
    const bool settled = rf_guest_settled(guest), more = !settled && rf_exists(artefacts);
    return text && (strstr(text, seed) != NULL) == !settled && (strstr(text, artefacts) != NULL) == more &&
           (strstr(text, "error_policy='stop'") != NULL) == rf_domain_pauses_on_error(guest) &&
           has_all_images(text, guest) && rf_cdroms_defined(text, guest);
}

static bool defined_as_wanted(virDomainPtr domain, const struct rf_node_guest *guest)
{
    rf_autofree char *digest = domain ? rf_domain_digest_of(domain) : NULL;
    char wanted[RF_SHA256_HEX];
    rf_domain_digest(guest, wanted);
    rf_autojson json_t *actual = domain ? rf_domain_size(domain) : NULL, *drift = rf_guest_drift(guest, actual);
    /* Nobody would see the plan of an unattended run, so that leaves changes by hand alone. */
    return digest && strcmp(digest, wanted) == 0 && (!drift || guest->node->unattended) &&
           drives_as_wanted(domain, guest) && tuned(domain, guest) && rf_guest_address_kept(guest) &&
           rf_guest_zone_kept(guest) && rf_genid_current(domain, guest);
}

/* The stored definition with the defaults that it lacks; NULL if it has them all. */
static char *with_defaults(virDomainPtr domain, const struct rf_node_guest *guest)
{
    rf_autofree char *text = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE);
    rf_autoxml xmlDoc *document = text ? rf_xml_parse("domain", text, NULL) : NULL;
    return document && rf_domain_add_defaults(rf_xml_root(document), guest) ? rf_xml_text(document) : NULL;
}

static int amend(virDomainPtr domain, const char *definition, rf_error **err)
{
    rf_autodomain virDomainPtr defined = virDomainDefineXML(virDomainGetConnect(domain), definition);
    return defined ? 0 : rf_libvirt_fail(err, "cannot update the definition of %s", virDomainGetName(domain));
}

static enum rf_probe domain_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    rf_autodomain virDomainPtr domain = NULL;
    if (find(arg, &domain, err) < 0)
        return RF_PROBE_ERROR;
    if (!defined_as_wanted(domain, arg) || !starts_as_wanted(domain, arg))
        return RF_PROBE_TODO;
    rf_autofree char *amended = with_defaults(domain, arg);
    return amended ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static void tell_restart(struct rf_step_env *env, const struct rf_node_guest *guest)
{
    rf_step_note(env,
                 "%s is still running with its previous definition; restart it when convenient (sudo richtfest "
                 "guest reboot %s)",
                 guest->asked->name, guest->asked->name);
}

static void tell_refused(struct rf_step_env *env, const struct rf_node_guest *guest, const char *now,
                         const rf_error *why)
{
    rf_autofree char *text = rf_error_text(why);
    rf_step_note(
        env,
        "%s is still running with its previous weight or limits (%s); the new values take effect at the next start: %s",
        guest->asked->name, *now ? now : "none", text);
}

/* The running domain's mark says what it runs with, so it is changed last. A machine that can't change a running guest is no failure: the
 * guest has it with its next start, and until then the mark says that it was refused. */
static int tune_running(struct rf_step_env *env, virDomainPtr domain, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autofree char *wanted = rf_tuning_text(guest), *live = tuning_in(domain, VIR_DOMAIN_AFFECT_LIVE);
    rf_autofree char *before = rf_domain_marked(domain, VIR_DOMAIN_AFFECT_LIVE, "refused");
    if (virDomainIsActive(domain) != 1 || (strcmp(wanted, live) == 0 && !before))
        return 0;
    rf_autofree char *now = rf_tuning_apply(domain, guest, live, !before, &why);
    if (why)
        tell_refused(env, guest, now, why);
    rf_autofree char *digest = digest_in(domain, VIR_DOMAIN_AFFECT_LIVE);
    rf_autofree char *mark = rf_domain_mark(guest, digest, now, why ? wanted : NULL);
    if (virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, mark, "richtfest", RF_DOMAIN_NAMESPACE,
                             VIR_DOMAIN_AFFECT_LIVE) < 0)
        return rf_libvirt_fail(err, "cannot record the weight and limits of %s", guest->asked->name);
    return 0;
}

/* Is it there with another definition? -1: nobody could say. (Only whether it starts with the node is no reason for a snapshot.) */
static int redefined(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autodomain virDomainPtr domain = NULL;
    if (find(guest, &domain, err) < 0)
        return -1;
    rf_autofree char *digest = domain ? rf_domain_digest_of(domain) : NULL;
    char wanted[RF_SHA256_HEX];
    rf_domain_digest(guest, wanted);
    return digest && strcmp(digest, wanted) != 0;
}

static void tell_emulated(struct rf_step_env *env, const rf_node_model *model)
{
    rf_step_note(env, "KVM is not available on this node, so the guest runs under slow emulation%s%s",
                 model->kvm_reason ? ": " : "", model->kvm_reason ? model->kvm_reason : "");
}

/* Pacemaker runs the guest on this node, or keeps it off there. */
static bool replicated_here(const struct rf_node_guest *guest)
{
    if (rf_guest_placement(guest) != RF_GUEST_HA)
        return false;
    if (rf_domain_running(guest, NULL) == 1)
        return true;
    rf_autocluster rf_cluster *cluster = rf_cluster_load(guest->node->root, NULL);
    struct rf_replica replica;
    return rf_replica_in_use(cluster, guest->asked->name, &replica) && replica.stopped &&
           strcmp(replica.host, cluster->self->id) == 0;
}

/* Returns as rf_added_devices_keep. */
static char *keep_added_devices(const struct rf_node_guest *guest, xmlDoc *document)
{
    rf_autodomain virDomainPtr domain = NULL;
    rf_autofree char *text =
        find(guest, &domain, NULL) > 0 ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE) : NULL;
    return rf_added_devices_keep(guest, text, document);
}

/* libxml2 sets up its schema types on first use, without a lock. Two validations at once in a new libvirtd can fail. */
static virDomainPtr define_validated(const struct rf_node_guest *guest, virConnectPtr connection, const char *text,
                                     rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_record_lock(rf_record(guest->node->root, RF_LOCK_DEFINE, NULL), "a guest's definition", &lock, err) < 0)
        return NULL;
    virDomainPtr domain = virDomainDefineXMLFlags(connection, text, VIR_DOMAIN_DEFINE_VALIDATE);
    if (!domain)
        rf_libvirt_fail(err, "cannot define guest %s", guest->asked->name);
    return domain;
}

static int define(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    /* The new definition names the images, which lack what the guest wrote to overlays. */
    if (!connection || rf_overlay_refuse(guest->node, guest->asked->name, err) < 0)
        return -1;
    if (!guest->node->kvm)
        tell_emulated(env, guest->node);
    rf_autoxml xmlDoc *document = rf_domain_xml(guest, !rf_guest_settled(guest));
    rf_autofree char *removed = keep_added_devices(guest, document), *text = rf_xml_text(document);
    char digest[RF_SHA256_HEX];
    rf_domain_digest(guest, digest);
    const int changes = redefined(guest, err);
    if (changes < 0 || (changes && rf_snapshot_once(env, guest, "define", digest, err) < 0) ||
        rf_guest_zone_keep(guest, err) < 0 ||
        rf_guest_address_keep(guest, err) < 0 || /* before it can be started: it is the guest's from then on */
        rf_uefi_make(env->runner, guest, err) < 0)
        return -1;
    rf_autodomain virDomainPtr domain = define_validated(guest, connection, text, err);
    if (!domain)
        return -1;
    if (virDomainSetAutostart(domain, rf_domain_autostart(guest)) < 0)
        return rf_libvirt_fail(err, "cannot set the autostart of %s", guest->asked->name);
    if (removed)
        rf_step_note(env, "%s", removed);
    if (rf_snapshot_spent(guest, "define", err) < 0)
        return -1;
    if (rf_domain_restart_needed(domain))
        tell_restart(env, guest);
    return tune_running(env, domain, guest, err);
}

static int domain_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autodomain virDomainPtr domain = NULL;
    if ((!replicated_here(guest) && rf_guest_require_here(guest, err) < 0) || find(guest, &domain, err) < 0)
        return -1;
    /* An upgrade or another `state` alone must not remove devices that were added by hand. */
    const bool defined = defined_as_wanted(domain, guest), autostart = defined && !starts_as_wanted(domain, guest);
    rf_autofree char *amended = defined ? with_defaults(domain, guest) : NULL;
    if (autostart && virDomainSetAutostart(domain, rf_domain_autostart(guest)) < 0)
        return rf_libvirt_fail(err, "cannot set the autostart of %s", guest->asked->name);
    if ((amended ? amend(domain, amended, err) : autostart ? 0 : define(env, guest, err)) < 0)
        return -1;
    return rf_disk_count_record(guest, err);
}

const struct rf_step_ops rf_step_domain = {"domain", domain_probe, domain_apply, NULL};

static enum rf_probe start_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    int running = rf_domain_running(arg, err);
    if (running > 0 && rf_answers_require_inserted(arg, err) < 0)
        return RF_PROBE_ERROR;
    return running < 0                                                          ? RF_PROBE_ERROR
           : running && !rf_record_exists(rf_guest_record(arg, RF_REC_RETIRED)) ? RF_PROBE_DONE
                                                                                : RF_PROBE_TODO;
}

static uint64_t meminfo(const char *text, const char *key)
{
    const char *line = text ? strstr(text, key) : NULL;
    return line ? strtoull(line + strlen(key), NULL, 10) * RF_KIB : UINT64_MAX;
}

/* What the guests that run may take, those that a person made by hand included. -1 and *err where libvirt does not say. */
static int given_out(virConnectPtr connection, uint64_t *ret_bytes, rf_error **err)
{
    rf_autofree virDomainPtr *domains = NULL;
    int count = virConnectListAllDomains(connection, &domains, VIR_CONNECT_LIST_DOMAINS_ACTIVE);
    if (count < 0)
        return rf_libvirt_fail(err, "cannot list the running guests");
    *ret_bytes = 0;
    for (int i = 0; i < count; i++) {
        rf_autodomain virDomainPtr domain = domains[i];
        virDomainInfo info;
        if (virDomainGetInfo(domain, &info) == 0) /* else it has ended meanwhile */
            *ret_bytes += info.maxMem * RF_KIB + RF_GUEST_OVERHEAD;
    }
    return 0;
}

/* Its memory is taken as it is used, so nothing would fail now; but later the kernel would end some guest or other. So what those that run may
 * take counts as taken, and what others than guests have, too; no guest gets what the node keeps. What a guest has of its host's page
 * cache counts as free. */
static int memory_left(const rf_node_model *model, virConnectPtr connection, uint64_t *ret_taken, uint64_t *ret_left,
                       rf_error **err)
{
    rf_autofree char *path = rf_node_path(model, "/proc/meminfo"), *text = NULL;
    rf_read_file(path, MEMINFO_MAX, &text, NULL, NULL);
    uint64_t available = meminfo(text, "MemAvailable:"), total = meminfo(text, "MemTotal:");
    uint64_t room = total == UINT64_MAX ? total : rf_capacity_room(model->profile, total);
    if (given_out(connection, ret_taken, err) < 0)
        return -1;
    uint64_t own = room > *ret_taken ? room - *ret_taken : 0;
    *ret_left = own < available ? own : available;
    return 0;
}

int rf_domain_memory_left(const rf_node_model *model, uint64_t *ret_bytes, rf_error **err)
{
    uint64_t taken = 0;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, err);
    return connection ? memory_left(model, connection, &taken, ret_bytes, err) : -1;
}

static int enough_memory(const struct rf_node_guest *guest, virConnectPtr connection, rf_error **err)
{
    uint64_t taken = 0, left = 0;
    if (memory_left(guest->node, connection, &taken, &left, err) < 0)
        return -1;
    if (left >= guest->memory + RF_GUEST_OVERHEAD)
        return 0;
    rf_autofree char *needs = rf_size_text_binary_versus(guest->memory + RF_GUEST_OVERHEAD, left),
                     *has = rf_size_text_binary_versus(left, guest->memory + RF_GUEST_OVERHEAD),
                     *others = rf_size_text_binary(taken);
    return rf_fail(err, RF_FAILED,
                   "cannot start %s: it needs %s of memory, but this node has only %s left (running guests may use "
                   "%s); reduce the guests' memory in the profile, or shut down another guest",
                   guest->asked->name, needs, has, others);
}

int rf_domain_require_memory(const struct rf_node_guest *guest, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    return connection ? enough_memory(guest, connection, err) : -1;
}

/* A restored guest stays unreachable until its hook has run. */
static int resume(const struct rf_node_guest *guest, virDomainPtr domain, int *ret_resumed, rf_error **err)
{
    if (rf_restored_pending(guest) && rf_ports_connect(guest, false, err) < 0)
        return -1;
    const int answers = rf_answers_pending(guest, err);
    if (answers < 0 || (answers && rf_answers_insert(guest, err) < 0))
        return -1;
    *ret_resumed = answers ? rf_answers_boot(guest, domain) : virDomainResume(domain);
    return 0;
}

/* The memory is given out before the next one asks for it. */
static int create(const struct rf_node_guest *guest, virConnectPtr connection, virDomainPtr domain, int *ret_created,
                  rf_error **err)
{
    rf_autostarting pthread_mutex_t *lock = rf_libvirt_starting(guest->node->libvirt);
    (void)lock;
    if (rf_disk_deletion_refuse(guest->node, guest->asked->name, err) < 0 || enough_memory(guest, connection, err) < 0)
        return -1;
    rf_disk_replacement_detect(guest->node, guest->asked->name, true);
    const int paused = rf_restored_pending(guest) ? 1 : rf_answers_pending(guest, err);
    if (paused < 0)
        return -1;
    *ret_created = rf_domain_create(domain, paused ? VIR_DOMAIN_START_PAUSED : 0);
    return paused && *ret_created == 0 ? resume(guest, domain, ret_created, err) : 0;
}

/* The domain's state. Its guest may be off, and its QEMU still at work on what that has written: until it has ended libvirt starts no other. */
static int state_of(const struct rf_node_guest *guest, virDomainPtr domain, int *ret_state, rf_error **err)
{
    for (double deadline = rf_now() + ENDING_SECONDS; rf_now() < deadline; usleep(POLL_MS * 1000)) {
        if (virDomainGetState(domain, ret_state, NULL, 0) < 0)
            return rf_libvirt_fail(err, "cannot query guest %s", guest->asked->name);
        if (*ret_state != VIR_DOMAIN_SHUTDOWN)
            return 0;
    }
    return rf_fail(err, RF_FAILED,
                   "cannot start %s: it has shut down, but its QEMU process has not exited after %u s and may still be "
                   "writing; check the node's disks with 'richtfest status', then run 'richtfest apply --node'",
                   guest->asked->name, ENDING_SECONDS);
}

static int bring_up(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    int state = VIR_DOMAIN_NOSTATE, result;
    if (rf_domain_find(connection, guest->asked->name, &domain, err) < 0)
        return -1;
    if (domain && rf_retire_outlast(env, guest, domain, err) < 0)
        return -1;
    if (!domain)
        return rf_libvirt_fail(err, "cannot query guest %s", guest->asked->name);
    if (state_of(guest, domain, &state, err) < 0)
        return -1;
    switch (state) {
    case VIR_DOMAIN_RUNNING:
    case VIR_DOMAIN_BLOCKED:
        return 0;
    case VIR_DOMAIN_PAUSED:
        if (resume(guest, domain, &result, err) < 0)
            return -1;
        break;
    case VIR_DOMAIN_PMSUSPENDED:
        result = virDomainPMWakeup(domain, 0);
        break;
    default:
        if (create(guest, connection, domain, &result, err) < 0)
            return -1;
    }
    if (result == 0)
        return 0;
    rf_autoerror rf_error *why = NULL;
    rf_libvirt_fail(&why, "cannot start guest %s", guest->asked->name);
    if (rf_domain_running(guest, NULL) == 1)
        return 0; /* after a boot libvirt itself starts settled guests at the same time */
    if (err)
        *err = RF_STEAL(why);
    return -1;
}

static int start_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    if (rf_guest_require_here(arg, err) < 0 || bring_up(env, arg, err) < 0)
        return -1;
    rf_retire_forget(arg);
    return 0;
}

const struct rf_step_ops rf_step_start = {"start", start_probe, start_apply, NULL};
