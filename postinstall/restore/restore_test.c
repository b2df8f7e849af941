/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/restore_test.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/series.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/record.h"
#include "postinstall/model/workers.h"
#include "postinstall/restore/download.h"
#include "postinstall/restore/isolated_domain.h"
#include "postinstall/restore/sandbox.h"
#include "postinstall/restore/test_network.h"
#include "postinstall/secrets/ca.h"

#include <string.h>

enum { PAUSE_SECONDS = 5 };

/* A guest booted from its backup. */
struct copy {
    const struct rf_node_guest *guest; /* NULL: unused */
    const char *snapshot;
    char *name;
    char uuid[RF_UUID_TEXT];
    struct rf_firmware firmware;
    json_t *secrets; /* those that its probes needed when the backup was taken */
};

struct test {
    struct rf_backup *backup;
    rf_sandbox *sandbox;
    struct rf_test_network network;
    struct copy directory, subject;
};

static void copy_clear(struct copy *copy)
{
    rf_firmware_remove(&copy->firmware, NULL);
    rf_firmware_clear(&copy->firmware);
    free(copy->name);
    json_decref(copy->secrets);
}

static void test_clear(struct test *test)
{
    rf_sandbox_free(test->sandbox);
    rf_test_network_close(&test->network);
    copy_clear(&test->directory);
    copy_clear(&test->subject);
}

static int install_firmware(const struct test *test, struct copy *copy, xmlNode *os, rf_error **err)
{
    const rf_node_model *model = copy->guest->node;
    rf_autofree char *files = rf_sandbox_path(test->sandbox, copy->snapshot, "files");
    copy->firmware = rf_records_firmware(model, copy->name, copy->uuid, files);
    if (rf_records_install_firmware(model, copy->name, copy->uuid, files, err) < 0)
        return -1;
    rf_isolated_variables(os, copy->firmware.nvram);
    return 0;
}

/* The domain starts with the guest's disks, in order. A disk that is newer than the backup is left out, and so is an
 * ISO. */
static int attach_disks(struct test *test, const struct copy *copy, xmlNode *devices, rf_error **err)
{
    rf_automanifest rf_manifest *manifest = rf_sandbox_manifest(test->sandbox, copy->snapshot, err);
    const size_t count = rf_guest_disk_count(copy->guest);
    if (!manifest)
        return rf_wrap(err, "cannot open backup %.8s", copy->snapshot);
    if (rf_backup_check_disks(copy->guest, manifest, err) < 0)
        return -1;
    xmlNode *next = rf_xml_child(devices, "disk");
    for (size_t i = 0; xmlStrEqual(next->name, (const xmlChar *)"disk"); i++) {
        xmlNode *disk = next;
        next = disk->next;
        rf_xml_remove(disk, RF_ARGV("source", i < count ? "driver" : NULL));
        if (i < manifest->disks_count && rf_sandbox_disk(test->sandbox, disk, copy->snapshot, i, err) < 0)
            return -1;
        if (i >= manifest->disks_count && i < count) {
            xmlUnlinkNode(disk);
            xmlFreeNode(disk);
        }
    }
    return 0;
}

static int boot(struct test *test, struct copy *copy, rf_error **err)
{
    const rf_node_model *model = copy->guest->node;
    rf_autofree char *kept = rf_sandbox_path(test->sandbox, copy->snapshot, "files/state/kept.json");
    copy->name = rf_format("%s.restore-test", copy->guest->asked->name);
    copy->secrets = rf_record_load_from(RF_REC_KEPT_SECRETS, kept, NULL);
    rf_uuid(model->profile->node.id, copy->name, copy->uuid);
    rf_autoxml xmlDoc *domain = rf_isolated_domain(copy->guest, copy->name, copy->uuid, &test->network);
    if (install_firmware(test, copy, rf_xml_child(rf_xml_root(domain), "os"), err) < 0 ||
        attach_disks(test, copy, rf_xml_child(rf_xml_root(domain), "devices"), err) < 0 ||
        rf_sandbox_create(test->sandbox, copy->name, domain, err) < 0 || rf_test_network_adopt(&test->network, err) < 0)
        return -1;
    return rf_domain_resume(model->libvirt, copy->name, err);
}

static enum rf_health ask(const struct test *test, const struct copy *copy, struct rf_recipe_probe probe,
                          char **ret_words)
{
    const struct rf_node_guest *guest = copy->guest;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, copy->name);
    rf_autofree char *ca_file = rf_ca_certificate_path(guest->node);
    const struct rf_probe_context context = {.agent = agent,
                                             .address = guest->address,
                                             .running = true, /* rf_sandbox_check follows */
                                             .settings = guest->settings,
                                             .secrets = copy->secrets,
                                             .directory_secrets = test->directory.secrets,
                                             .ca_file = rf_exists(ca_file) ? ca_file : NULL};
    probe.seconds = rf_guest_answer_seconds(guest, probe.seconds);
    rf_test_network_enter(&test->network);
    const enum rf_health health = probe.ops->ask(&probe, &context, ret_words);
    rf_test_network_leave(&test->network);
    return health;
}

static int await_probe(const struct test *test, const struct copy *copy, const struct rf_recipe_probe *probe,
                       rf_error **err)
{
    const double deadline = rf_now() + rf_guest_patience(copy->guest, copy->guest->recipe->health_seconds);
    for (;; sleep(PAUSE_SECONDS)) {
        rf_autofree char *words = NULL, *console = rf_isolated_console(copy->guest->node, copy->name);
        const enum rf_health health = ask(test, copy, *probe, &words);
        if (rf_sandbox_check(test->sandbox, err) < 0)
            return -1;
        if (health == RF_HEALTH_OK)
            return 0;
        if (health == RF_HEALTH_BROKEN || rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "backup %.8s of %s fails the probe '%s': %s; its console output is in %s",
                           copy->snapshot, copy->guest->asked->name, probe->name, words, console);
    }
}

/* The isolated network has no reverse proxy, no existing domain and no peers. */
static bool works_in_isolation(const struct test *test, const struct copy *copy, const struct rf_recipe_probe *probe)
{
    return !probe->via_proxy && (!probe->of_directory || test->directory.guest) &&
           (probe->role == RF_ROLE_ANY || !rf_has_peers(copy->guest));
}

static int prove(struct test *test, struct copy *copy, json_t *passed, rf_error **err)
{
    const rf_recipe *recipe = copy->guest->recipe;
    rf_step_note(test->backup->env, "booting backup %.8s of %s", copy->snapshot, copy->guest->asked->name);
    if (boot(test, copy, err) < 0)
        return -1;
    for (size_t i = 0; i < recipe->probes_count; i++) {
        if (!works_in_isolation(test, copy, &recipe->probes[i]))
            continue;
        if (await_probe(test, copy, &recipe->probes[i], err) < 0)
            return -1;
        json_array_append_new(passed, json_string(recipe->probes[i].name));
        rf_step_progress(test->backup->env, i + 1, recipe->probes_count, "probes");
    }
    return 0;
}

/* A backup of another disk would prove nothing about the guest. */
static int choose(const struct rf_backup *backup, struct copy *copy, const char *at, rf_error **err)
{
    const struct rf_series series = rf_series_of(backup->model, copy->guest);
    if (!at && *series.lineage.id && rf_series_conflicts(&series, backup->snapshots))
        return rf_fail(err, RF_FAILED, "the current disk of %s has no backup yet; run 'richtfest backup run %s'",
                       series.name, series.name);
    copy->snapshot = rf_json_string(rf_backup_choose(backup, series.name, at, err), "id");
    return copy->snapshot ? 0 : -1;
}

/* 1 if the copies fit beside the running guests. */
static int check_memory(const struct rf_node_guest *guest, json_t *details, rf_error **err)
{
    const uint64_t needed = guest->memory + RF_GUEST_OVERHEAD +
                            (rf_own_controller(guest) ? guest->directory->memory + RF_GUEST_OVERHEAD : 0);
    uint64_t left;
    if (rf_domain_memory_left(guest->node, &left, err) < 0)
        return -1;
    rf_autofree char *needs = rf_size_text_binary_versus(needed, left), *has = rf_size_text_binary_versus(left, needed);
    if (left < needed)
        json_object_set_new(details, "skipped",
                            json_sprintf("the test needs %s of memory, but the running guests leave %s", needs, has));
    return left >= needed;
}

static bool looks_inside(const rf_recipe *recipe)
{
    for (size_t i = 0; i < recipe->probes_count; i++)
        if (recipe->probes[i].ops != &rf_probe_running && !recipe->probes[i].via_proxy)
            return true;
    return false;
}

/* That an older backup works says nothing about the newest one. */
static bool is_newest(const struct rf_backup *backup, const struct copy *copy)
{
    const struct rf_series series = rf_series_of(backup->model, copy->guest);
    return rf_series_newest(&series, backup->snapshots, 0) == rf_snapshot_find(backup->snapshots, copy->snapshot);
}

int rf_restore_test(struct rf_backup *backup, const struct rf_node_guest *guest, const char *at, json_t *details,
                    rf_error **err)
{
    RF_CLEANUP(test_clear)
    struct test test = {backup, .directory.guest = rf_own_controller(guest), .subject.guest = guest};
    rf_autojson json_t *passed = json_array();
    if (rf_backup_open(backup, RF_BACKUP_READ, err) < 0 || choose(backup, &test.subject, at, err) < 0 ||
        (test.directory.guest && choose(backup, &test.directory, NULL, err) < 0))
        return -1;
    test.sandbox = rf_sandbox_open(backup, err);
    const int fits = test.sandbox ? check_memory(guest, details, err) : -1;
    if (fits <= 0)
        return fits;
    if (rf_test_network_create(backup->model, backup->env->runner, NULL, &test.network, err) < 0 ||
        (test.directory.guest && prove(&test, &test.directory, NULL, err) < 0) ||
        prove(&test, &test.subject, passed, err) < 0)
        return -1;
    if (!looks_inside(guest->recipe))
        json_object_set_new(details, "started_only", json_true());
    if (!is_newest(backup, &test.subject))
        json_object_set_new(details, "unrecorded", json_true());
    return json_object_update_new(
        details, json_pack("{s:s,s:O,s:s*}", "snapshot", test.subject.snapshot, "probes", passed, "lineage",
                           rf_json_string(rf_snapshot_find(backup->snapshots, test.subject.snapshot), "lineage")));
}
