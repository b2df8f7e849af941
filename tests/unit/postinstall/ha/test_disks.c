/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A highly available guest's disks: the list, DRBD's volumes, the domain, the plan and the refusals. */
#include "postinstall/guest/data_disk.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/estimate.h"
#include "postinstall/ha/peer.h"
#include "postinstall/ha/steps.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disks.h"
#include "postinstall/plan_guest.h"
#include "tests/unit/postinstall/fixture.h"

#define CLUSTER                                                                                                        \
    "cluster:\n  id: musterkunde-n1\n  witness: {endpoint: 203.0.113.3}\n"                                             \
    "  nodes: [{id: musterkunde-n1, endpoint: 192.0.2.1}, {id: n2, endpoint: 198.51.100.2}]\n"
#define GUEST(keys) "  - {name: crm, recipe: box, " keys "}\n" CLUSTER
#define ONE_DISK GUEST("ha: true")
#define TWO_DISKS GUEST("ha: true, memory: 16 GiB, disk: 120 GiB, data_disks: [{size: 1000 GiB}]")
#define REPLICA(more)                                                                                                  \
    ", 'ha': {'state': 'active', 'volume': 'crm-1a2b3c4d', 'minor': 3, 'nodes': ['musterkunde-n1', 'n2']" more "}"
#define ONE_VOLUME REPLICA("")
#define TWO_VOLUMES REPLICA(", 'data_sizes': [4194304]")
#define RUNNING ", 'guests': {'crm': {'state': 'running', 'settled': true}}"

struct cluster_fixture {
    struct fixture base;
    json_t *facts;
    const struct rf_node_guest *guest;
    struct rf_replica replica;
};

static void close_cluster(struct cluster_fixture *fixture)
{
    fixture_close(&fixture->base);
    json_decref(fixture->facts);
}
#define autofixture RF_CLEANUP(close_cluster)

/* `entry` and `facts` are JSON with single quotes. n2 runs the previous release. */
static void open_cluster(struct cluster_fixture *fixture, const char *profile, const char *entry, const char *facts)
{
    rf_autofree char *text = rf_format("{'cluster': {'id': 'musterkunde-n1', 'leader': 'musterkunde-n1',"
                                       "'members': {'musterkunde-n1': {'index': 1, 'level': 1}, 'n2': {'index': 2}},"
                                       "'guests': {'crm': {'node': 'musterkunde-n1'%s}}}%s}",
                                       entry, facts);
    rf_autofree char *quoted = rf_replace(text, "'", "\"");
    fixture->facts = json_loads(quoted, 0, NULL);
    assert_non_null(fixture->facts);
    fixture_open_with(&fixture->base, profile, fixture->facts, rf_runner_dry());
    fixture->guest = fixture->base.model->guests;
    rf_replica_find(fixture->base.model->cluster, "crm", &fixture->replica);
}

static void the_list_names_files_or_devices(void **state)
{
    (void)state;
    autofixture struct cluster_fixture files, devices, left;
    open_cluster(&files, TWO_DISKS, "", "");
    open_cluster(&devices, TWO_DISKS, TWO_VOLUMES, "");
    open_cluster(&left, "  - {name: other, recipe: box}\n" CLUSTER, TWO_VOLUMES, "");
    rf_autodisks struct rf_guest_disks plain = rf_guest_disks(files.guest), replicated = rf_guest_disks(devices.guest),
                                       by_name = rf_node_disks(left.base.model, "crm");
    assert_true(plain.count == 2 && replicated.count == 2 && by_name.count == 2);
    assert_string_equal(plain.items[1].target, "vdd");
    assert_string_equal(plain.items[1].path + strlen(files.base.root), "/var/lib/libvirt/images/crm.disk2.qcow2");
    assert_null(plain.items[1].device);
    assert_string_equal(replicated.items[0].path, "/dev/drbd3");
    assert_string_equal(replicated.items[1].path, "/dev/drbd259");
    assert_string_equal(by_name.items[1].path, "/dev/drbd259");
}

static void one_volume_keeps_its_configuration_and_more_share_the_resource(void **state)
{
    (void)state;
    autofixture struct cluster_fixture one, two;
    open_cluster(&one, ONE_DISK, ONE_VOLUME, "");
    open_cluster(&two, TWO_DISKS, TWO_VOLUMES, "");
    const rf_cluster *cluster = one.base.model->cluster;
    rf_autofree char *single = rf_drbd_config(cluster, &one.replica, rf_drbd_rate(cluster, 0, 0));
    rf_autofree char *several = rf_drbd_config(cluster, &two.replica, 6 * 1000 * 1000);
    assert_golden("ha-drbd.res", single);
    assert_golden("ha-drbd-volumes.res", several);
}

static void resyncs_share_the_bandwidth(void **state)
{
    (void)state;
    autofixture struct cluster_fixture fixture;
    open_cluster(&fixture, TWO_DISKS, TWO_VOLUMES, "");
    const rf_cluster *cluster = fixture.base.model->cluster;
    assert_int_equal(rf_drbd_rate(cluster, 0, 0), 40 * RF_MIB);
    assert_int_equal(rf_drbd_rate(cluster, 12 * RF_MIB, 2), 6 * RF_MIB);
    assert_int_equal(rf_drbd_rate(cluster, 12 * RF_MIB, 1), 12 * RF_MIB);
    assert_int_equal(rf_drbd_rate(cluster, 100 * RF_KIB, 1), 250 * RF_KIB);
    assert_int_equal(rf_drbd_rate(cluster, RF_TIB, 1), 4 * RF_GIB);
}

static void a_resource_is_as_good_as_its_worst_volume(void **state)
{
    (void)state;
    static const char text[] = "version: 8.4.11\n"
                               " 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n"
                               " 2: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "257: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"
                               "\t[=======>............] sync'ed: 41.5% (600/1024)M\n"
                               "258: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "1025: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n";
    const struct rf_drbd_state behind = rf_drbd_parse(text, 1), good = rf_drbd_parse(text, 2);
    assert_true(behind.volumes == 3 && behind.synced == 41 && !rf_drbd_in_sync(&behind));
    assert_string_equal(behind.disk, "Inconsistent");
    assert_string_equal(behind.connection, "SyncTarget");
    assert_true(good.volumes == 2 && good.synced == -1 && rf_drbd_in_sync(&good) && rf_drbd_primary(&good));
}

static void the_writes_of_all_its_volumes_are_counted(void **state)
{
    (void)state;
    static const char text[] = "version: 8.4.11\n"
                               " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "    ns:5 nr:0 dw:4 dr:9 al:1\n"
                               " 2: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "    ns:5 nr:0 dw:100 dr:9 al:1\n"
                               "257: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "    ns:5 nr:0 dw:30 dr:9 al:1\n";
    assert_int_equal(rf_drbd_parse_written(text, &(struct rf_replica){.minor = 1, .disks = 2}), 34);
}

static void the_domain_and_its_snapshots_follow_the_disks(void **state)
{
    (void)state;
    autofixture struct cluster_fixture fixture;
    char replicated[RF_SHA256_HEX], ordinary[RF_SHA256_HEX];
    open_cluster(&fixture, TWO_DISKS, TWO_VOLUMES, "");
    rf_autoxml xmlDoc *document = rf_domain_xml(fixture.guest, false);
    rf_autofree char *own = rf_xml_text(document);
    rf_autofree char *xml = rf_replace(
        own, "</devices>", "<disk type='file'><source file='/by/hand'/><target dev='vde'/></disk></devices>");
    rf_autofree char *snapshot = rf_format("<domainsnapshot>%s</domainsnapshot>", xml);
    assert_non_null(strstr(xml, "<source dev=\"/dev/drbd259\"/>"));

    rf_autojson json_t *definition = json_pack("{s:s,s:[{s:s}]}", "domain", xml, "snapshots", "xml", snapshot);
    assert_false(rf_definition_set_disks(definition, &fixture.replica, true));
    assert_true(rf_definition_set_disks(definition, &fixture.replica, false));
    rf_autofree char *files = rf_json_text(definition);
    assert_true(!strstr(files, "drbd") && !strstr(files, "\\\"block\\\"") && strstr(files, "crm.disk2.qcow2"));
    assert_true(rf_definition_set_disks(definition, &fixture.replica, true));
    rf_autofree char *devices = rf_json_text(definition);
    assert_true(!strstr(devices, ".qcow2") && strstr(devices, "/by/hand"));

    rf_domain_digest(fixture.guest, replicated);
    json_object_clear(json_object_get(fixture.base.model->cluster->shared, "guests"));
    rf_domain_digest(fixture.guest, ordinary);
    assert_string_equal(replicated, ordinary);
}

static void a_guest_that_is_kept_off_is_changed_before_it_starts(void **state)
{
    (void)state;
    static const struct {
        const char *profile, *entry, *facts;
        bool unattended;
        const char *steps;
    } rows[] = {
        {TWO_DISKS, TWO_VOLUMES, RUNNING, false, "disk data-disks domain health "},
        {TWO_DISKS, ONE_VOLUME, RUNNING, true, "replicas disk data-disks domain ha health "},
        {TWO_DISKS, REPLICA(", 'data_sizes': [1], 'adding': 1"), "", true,
         "replicas disk data-disks domain ha health "},
        {GUEST("ha: false"), REPLICA(", 'adding': 1"), "", true, "replicas ha "},
        {ONE_DISK, REPLICA(", 'shut_down': true"), "", false, "disk domain ha health "},
        {ONE_DISK, REPLICA(", 'shut_down': true"), "", true, ""},
        {TWO_DISKS, REPLICA(", 'shut_down': true"), "", true, ""},
        {ONE_DISK, REPLICA(", 'stopped': true"), "", true, "ha "},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        autofixture struct cluster_fixture fixture;
        rf_autoplan rf_plan *plan = rf_plan_new();
        rf_autofree char *steps = rf_strdup("");
        open_cluster(&fixture, rows[i].profile, rows[i].entry, rows[i].facts);
        fixture.base.model->unattended = rows[i].unattended;
        rf_guest_plan_add(fixture.guest, fixture.facts, plan);
        for (size_t step = 0; step < plan->count; step++)
            if (strstr("replicas data-disks domain start health ha", plan->steps[step].ops->name))
                rf_append(&steps, "%s ", plan->steps[step].ops->name);
        assert_string_equal(steps, rows[i].steps);
    }
}

static void the_plan_shows_space_downtime_and_resync_time(void **state)
{
    (void)state;
    autofixture struct cluster_fixture fixture;
    open_cluster(&fixture, TWO_DISKS "  bandwidth: 12 MB\n", "", "");
    rf_autofree char *title = rf_ha_enable_title(fixture.guest);
    assert_string_equal(title,
                        "Replicate the disks of crm to a second node (1.38 TiB on each); this shuts the guest down "
                        "once for up to 101 min at 200 MB/s, and it is protected after a resync of up to 28 h at "
                        "12.0 MB/s");
}

static void assert_refusal(int result, rf_error **error, const char *words)
{
    rf_autoerror rf_error *why = RF_STEAL(*error);
    rf_autofree char *text = rf_error_text(why);
    assert_int_equal(result, -1);
    assert_non_null(strstr(text, words));
}

static void a_replicated_disk_cannot_drop_out_of_the_profile(void **state)
{
    (void)state;
    autofixture struct cluster_fixture fixture;
    rf_error *error = NULL;
    open_cluster(&fixture, ONE_DISK, TWO_VOLUMES, "");
    assert_refusal(rf_data_disks_listed(fixture.guest, &error), &error, "disk 2 of crm is replicated but not in");
}

static void only_a_current_release_takes_over_data_disks_or_a_tpm(void **state)
{
    (void)state;
    autofixture struct cluster_fixture plain, disks, tpm;
    rf_autoproblems rf_problems problems = {0};
    rf_error *error = NULL;
    open_cluster(&plain, ONE_DISK, "", "");
    open_cluster(&disks, TWO_DISKS, "", "");
    open_cluster(&tpm,
                 "  - {name: crm, recipe: image, ha: true, settings: {url: 'https://example.org/a', format: raw, "
                 "firmware: uefi, tpm: true, sha256: "
                 "ab23456789012345678901234567890123456789012345678901234567890123}}\n" CLUSTER,
                 "", "");
    const rf_cluster *cluster = plain.base.model->cluster;
    assert_int_equal(rf_ha_require_peer(cluster, plain.guest, "n2", NULL), 0);
    assert_int_equal(rf_ha_require_peer(cluster, disks.guest, "musterkunde-n1", NULL), 0);
    assert_refusal(rf_ha_require_peer(cluster, disks.guest, "n2", &error), &error, "the data disks of crm");
    assert_refusal(rf_ha_require_peer(cluster, tpm.guest, "n2", &error), &error, "the TPM of crm");
    rf_ha_check(tpm.base.model, tpm.facts, &problems);
    assert_int_equal(problems.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_list_names_files_or_devices),
        cmocka_unit_test(one_volume_keeps_its_configuration_and_more_share_the_resource),
        cmocka_unit_test(resyncs_share_the_bandwidth),
        cmocka_unit_test(a_resource_is_as_good_as_its_worst_volume),
        cmocka_unit_test(the_writes_of_all_its_volumes_are_counted),
        cmocka_unit_test(the_domain_and_its_snapshots_follow_the_disks),
        cmocka_unit_test(a_guest_that_is_kept_off_is_changed_before_it_starts),
        cmocka_unit_test(the_plan_shows_space_downtime_and_resync_time),
        cmocka_unit_test(a_replicated_disk_cannot_drop_out_of_the_profile),
        cmocka_unit_test(only_a_current_release_takes_over_data_disks_or_a_tpm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
