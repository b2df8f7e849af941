/* SPDX-License-Identifier: GPL-3.0-or-later */
/* High availability without a cluster: generated configuration, refusals, plans and the protection verdict. */
#include "base/core/config_file.h"
#include "base/core/units.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/problems.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/record.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/steps.h"
#include "postinstall/ha/volume.h"
#include "postinstall/ha/watchdog.h"
#include "postinstall/model/capacity.h"
#include "postinstall/plan_guest.h"
#include "tests/unit/postinstall/fixture.h"

#define CLUSTER                                                                                                        \
    "cluster:\n  id: musterkunde-n1\n  witness: {endpoint: 203.0.113.3}\n"                                             \
    "  nodes: [{id: musterkunde-n1, endpoint: 192.0.2.1}, {id: n2, endpoint: 198.51.100.2}]\n"
#define PROTECTED "  - {name: crm, recipe: box, ha: true}\n" CLUSTER
#define ORDINARY "  - {name: crm, recipe: box}\n" CLUSTER
#define REPLICA(state)                                                                                                 \
    ", 'ha': {'state': '" state "', 'volume': 'crm-1a2b3c4d', 'minor': 3, 'nodes': ['musterkunde-n1', 'n2']}"

/* JSON with single quotes. */
static json_t *parse(const char *text)
{
    rf_autofree char *quoted = rf_replace(text, "'", "\"");
    json_t *json = json_loads(quoted, 0, NULL);
    assert_non_null(json);
    return json;
}

static json_t *facts_with(const char *replica, const char *more)
{
    rf_autofree char *text =
        rf_format("{'cluster': {'id': 'musterkunde-n1', 'leader': 'musterkunde-n1',"
                  "'members': {'musterkunde-n1': {'index': 1}, 'n2': {'index': 2}},"
                  "'settings': {'witness': {'mesh_key': 'key'}}, 'guests': {'crm': {'node': 'musterkunde-n1'%s}}}%s}",
                  replica, more);
    return parse(text);
}

static struct rf_replica open_active(struct fixture *fixture)
{
    rf_autojson json_t *facts = facts_with(REPLICA("active"), "");
    struct rf_replica replica;
    fixture_open_with(fixture, PROTECTED, facts, rf_runner_dry());
    assert_true(rf_replica_in_use(fixture->model->cluster, "crm", &replica));
    return replica;
}

static void the_configuration_matches_the_golden_files(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_replica replica = open_active(&fixture);
    const rf_cluster *cluster = fixture.model->cluster;
    rf_autoxml xmlDoc *base = rf_cib_base(cluster, 30), *guest = rf_cib_guest(&replica);
    rf_autofree char *corosync = rf_corosync_config(fixture.model->profile, cluster, &rf_timers[RF_TIMING_STANDARD]),
                     *base_text = rf_xml_text(base), *guest_text = rf_xml_text(guest);
    assert_golden("ha-corosync.conf", corosync);
    assert_golden("ha-cib-base.xml", base_text);
    assert_golden("ha-cib-guest.xml", guest_text);
    fixture_close(&fixture);
}

static void sbd_knows_the_node_by_its_name_in_corosync(void **state)
{
    (void)state;
    rf_autoservice struct rf_service files =
        rf_stack_files("musterkunde-n1", "/dev/watchdog0", &rf_timers[RF_TIMING_STANDARD]);
    assert_string_equal(files.files[0].path, "/etc/default/sbd");
    assert_non_null(strstr(files.files[0].text, "\nSBD_OPTS=\"-n musterkunde-n1\"\n"));
}

static void the_witness_votes_only_for_an_even_number_of_members(void **state)
{
    (void)state;
    struct rf_cluster_member witness = {.mesh_key = "key"};
    static const unsigned votes[] = {0, 1, 3, 3, 5};
    rf_cluster cluster = {.witness = &witness};
    for (cluster.members_count = 1; cluster.members_count < RF_COUNT(votes); cluster.members_count++)
        assert_int_equal(rf_corosync_votes(&cluster), votes[cluster.members_count]);
    cluster.members_count = 2;
    witness.mesh_key = NULL;
    assert_int_equal(rf_corosync_votes(&cluster), 2);
}

static void softdog_is_no_hardware_watchdog(void **state)
{
    (void)state;
    rf_autofree char *root = unit_directory();
    rf_config_file_set(root, "/sys/class/watchdog/watchdog0/identity", "Software Watchdog\n", 0644, NULL);
    assert_null(rf_watchdog_find(root, RF_FENCING_WATCHDOG));
    rf_config_file_set(root, "/sys/class/watchdog/watchdog1/identity", "i6300ESB timer\n", 0644, NULL);
    rf_autofree char *hardware = rf_watchdog_find(root, RF_FENCING_WATCHDOG),
                     *software = rf_watchdog_find(root, RF_FENCING_SOFTDOG);
    assert_string_equal(hardware, "/dev/watchdog1");
    assert_string_equal(software, "/dev/watchdog0");
    rf_remove_tree(root, NULL);
}

static void a_plan_refuses_what_cannot_be_fenced_or_replicated(void **state)
{
    (void)state;
    static const struct {
        const char *profile, *facts, *refusal;
    } rows[] = {
        {PROTECTED, ", 'ha': {'watchdog': true}", NULL},
        {PROTECTED, ", 'ha': {'watchdog': false}", "no hardware watchdog"},
        {PROTECTED "  fencing: softdog\n", ", 'ha': {'watchdog': false}", NULL},
        {ORDINARY, ", 'ha': {'watchdog': false}", NULL},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct fixture fixture;
        rf_autojson json_t *facts = facts_with("", rows[i].facts);
        rf_autoproblems rf_problems problems = {0};
        fixture_open_with(&fixture, rows[i].profile, facts, rf_runner_dry());
        rf_ha_check(fixture.model, facts, &problems);
        assert_int_equal(problems.count, rows[i].refusal != NULL);
        if (rows[i].refusal)
            assert_non_null(strstr(problems.items[0].text, rows[i].refusal));
        fixture_close(&fixture);
    }
}

static void only_pacemaker_starts_a_replicated_guest(void **state)
{
    (void)state;
    static const char running[] = ", 'guests': {'crm': {'state': 'running', 'settled': true}}";
    static const struct {
        const char *profile, *replica, *facts, *steps;
    } rows[] = {
        {PROTECTED, REPLICA("active"), running, "disk domain health "},
        {PROTECTED, REPLICA("active"), "", ""},
        {PROTECTED, REPLICA("enabling"), ", 'ha': {'copied': {'crm': true}}", "ha "},
        {PROTECTED, REPLICA("disabling"), "", "ha "},
        {ORDINARY, REPLICA("active"), running, "ha "},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct fixture fixture;
        rf_autojson json_t *facts = facts_with(rows[i].replica, rows[i].facts);
        rf_autoplan rf_plan *plan = rf_plan_new();
        rf_autofree char *steps = rf_strdup("");
        fixture_open_with(&fixture, rows[i].profile, facts, rf_runner_dry());
        rf_guest_plan_add(fixture.model->guests, facts, plan);
        for (size_t step = 0; step < plan->count; step++)
            if (strstr("disk domain start health ha", plan->steps[step].ops->name))
                rf_append(&steps, "%s ", plan->steps[step].ops->name);
        assert_string_equal(steps, rows[i].steps);
        fixture_close(&fixture);
    }
}

static void drbd_states_are_read_per_minor(void **state)
{
    (void)state;
    static const char text[] = "version: 8.4.11 (api:1/proto:86-101)\n"
                               " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                               "    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n"
                               " 2: cs:Unconfigured\n"
                               "11: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n"
                               "\t[=======>............] sync'ed: 41.7% (120/204)M\n"
                               "12: cs:WFConnection ro:Secondary/Unknown ds:Consistent/DUnknown C r-----\n";
    const struct rf_drbd_state good = rf_drbd_parse(text, 1), syncing = rf_drbd_parse(text, 11),
                               alone = rf_drbd_parse(text, 12);
    assert_true(rf_drbd_in_sync(&good) && rf_drbd_primary(&good) && good.synced == -1);
    assert_true(rf_drbd_connected(&syncing) && !rf_drbd_in_sync(&syncing) && syncing.synced == 41);
    assert_false(rf_drbd_connected(&alone) || rf_drbd_primary(&alone));
    assert_string_equal(rf_drbd_parse(text, 2).role, "");
    assert_string_equal(rf_drbd_parse(NULL, 1).role, "");
}

static void a_volume_grows_before_its_reserve_is_used_up(void **state)
{
    (void)state;
    const uint64_t disk = 80 * RF_GIB, memory = 4 * RF_GIB, size = rf_volume_size(disk, memory, RF_GIB);
    assert_int_equal(size, 104 * RF_GIB);
    assert_false(rf_volume_short(size, disk, memory, 90 * RF_GIB));
    assert_true(rf_volume_short(size, disk, memory, 91 * RF_GIB));
    assert_true(rf_volume_short(size, 2 * disk, memory, 0));
    assert_false(rf_volume_short(rf_volume_size(disk, memory, size), disk, memory, size));
}

#define ONLINE "online='true' standby='false' maintenance='false' pending='false' unclean='false' shutdown='false'"

static const char status_xml[] =
    "<pacemaker-result><summary><current_dc with_quorum='true'/></summary>"
    "<nodes><node name='musterkunde-n1' " ONLINE "/><node name='n2' " ONLINE "/></nodes>"
    "<resources><resource id='guest-crm-1a2b3c4d' role='Started' failed='false' managed='true'><node "
    "name='musterkunde-n1'/></resource>"
    "</resources><node_attributes><node name='n2'><attribute name='master-drbd-crm-1a2b3c4d' value='10000'/></node>"
    "</node_attributes><node_history><node name='n2'><resource_history id='guest-crm-1a2b3c4d' "
    "migration-threshold='3'/></node></node_history></pacemaker-result>";
static const char config_xml[] =
    "<configuration><crm_config><nvpair name='stonith-enabled' value='true'/><nvpair name='have-watchdog' "
    "value='true'/>"
    "<nvpair name='stonith-watchdog-timeout' value='30'/></crm_config><constraints/></configuration>";
static const char report_json[] =
    "{'connection': 'Connected', 'disk': 'UpToDate', 'peer_disk': 'UpToDate', "
    "'synced': -1, 'votes': 3, 'quorum': 2, 'records': true, 'memory': 4096, 'fencer': true}";

/* Each row breaks one thing in a protected cluster. */
static void anything_amiss_means_unprotected(void **state)
{
    (void)state;
    static const struct {
        const char *from, *to, *reason;
    } rows[] = {
        {"nothing", "", NULL},
        {"<pacemaker-result>", "", "no-cluster"},
        {"with_quorum='true'", "with_quorum='false'", "no-quorum"},
        {"'have-watchdog' value='true'", "'have-watchdog' value='false'", "no-fencing"},
        {"value='30'", "value='0'", "no-fencing"},
        {"managed='true'", "managed='false'", "unmanaged"},
        {"<constraints/>", "<rsc_location id='pin-crm-1a2b3c4d'/>", "moving"},
        {"'Started'", "'Stopped'", "not-running"},
        {"failed='false'", "failed='true'", "not-running"},
        {"'musterkunde-n1' online='true'", "'musterkunde-n1' online='false'", "failover"},
        {"'n2' online='true'", "'n2' online='false'", "peer-down"},
        {"'n2' online='true' standby='false'", "'n2' online='true' standby='true'", "peer-down"},
        {"'connection'", "'error'", "unknown"},
        {"'synced': -1", "'synced': 40", "resync"},
        {"'Connected'", "'WFConnection'", "disconnected"},
        {"'disk': 'UpToDate'", "'disk': 'Diskless'", "degraded"},
        {"<constraints/>", "<rsc_location id='fence-crm-1a2b3c4d'><expression value='musterkunde-n1'/></rsc_location>",
         "standby-not-ready"},
        {"value='10000'", "value='0'", "standby-not-ready"},
        {"migration-threshold='3'", "migration-threshold='3' fail-count='1000000'", "standby-not-ready"},
        {"'records': true", "'records': false", "standby-not-ready"},
        {"'fencer': true", "'fencer': false", "no-fencing"},
        {"'records'", "'libvirt': false, 'records'", "standby-not-ready"},
        {"4096", "1023", "no-memory"},
        {"'votes': 3", "'votes': 2", "no-spare-vote"},
        {"'votes': 3", "'witness': false, 'votes': 3", "no-spare-vote"},
    };
    struct fixture fixture;
    const struct rf_replica replica = open_active(&fixture);
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *status = rf_replace(status_xml, rows[i].from, rows[i].to),
                         *config = rf_replace(config_xml, rows[i].from, rows[i].to),
                         *report = rf_replace(report_json, rows[i].from, rows[i].to), *line = NULL;
        rf_autopacemaker struct rf_pacemaker pacemaker = {rf_xml_parse("status", status, NULL),
                                                          rf_xml_parse("config", config, NULL)};
        rf_autojson json_t *local = parse(report_json), *standby = parse(report);
        const struct rf_protection_input input = {&pacemaker, &replica, local, standby, 1024, local, NULL, NULL};
        rf_autojson json_t *guest = json_pack("{s:o}", "ha", rf_protection_judge(&input));
        const json_t *verdict = json_object_get(guest, "ha");
        rf_protection_append(&line, guest);
        assert_int_equal(json_is_true(json_object_get(verdict, "protected")), !rows[i].reason);
        assert_non_null(strstr(line, rows[i].reason ? "UNPROTECTED: " : "protected; n2 can take over"));
        if (rows[i].reason)
            assert_string_equal(rf_json_string(verdict, "reason"), rows[i].reason);
    }
    fixture_close(&fixture);
}

static void the_active_node_needs_the_witness_too(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_replica replica = open_active(&fixture);
    rf_autopacemaker struct rf_pacemaker pacemaker = {rf_xml_parse("status", status_xml, NULL),
                                                      rf_xml_parse("config", config_xml, NULL)};
    rf_autojson json_t *standby = parse(report_json), *active = parse("{'votes': 2, 'quorum': 2}");
    const struct rf_protection_input input = {&pacemaker, &replica, standby, standby, 1024, active, NULL, NULL};
    rf_autojson json_t *verdict = rf_protection_judge(&input);
    assert_string_equal(rf_json_string(verdict, "reason"), "no-spare-vote");
    assert_non_null(strstr(rf_json_string(verdict, "detail"), "musterkunde-n1 lacks"));
    fixture_close(&fixture);
}

#define TWO_GUESTS                                                                                                     \
    "  - {name: crm, recipe: box, ha: true, memory: 12 GiB}\n  - {name: erp, recipe: box, ha: true, memory: 12 GiB}\n"

static void guests_that_fail_over_together_need_their_memory_together(void **state)
{
    (void)state;
    struct fixture fixture;
    struct rf_replica replica;
    rf_autojson json_t *facts = facts_with(
        REPLICA("active") "}, 'erp': {'node': 'musterkunde-n1', 'ha': {'state': 'active', 'volume': 'erp-1', "
                          "'minor': 4, 'nodes': ['musterkunde-n1', 'n2']}",
        "");
    rf_autofree char *status = rf_replace(status_xml, "</resources>",
                                          "<resource id='guest-erp-1' role='Started' failed='false'><node "
                                          "name='musterkunde-n1'/></resource></resources>");
    rf_autopacemaker struct rf_pacemaker both = {rf_xml_parse("status", status, NULL), NULL},
                                         one = {rf_xml_parse("status", status_xml, NULL), NULL};
    fixture_open_with(&fixture, TWO_GUESTS CLUSTER, facts, rf_runner_dry());
    assert_true(rf_replica_find(fixture.model->cluster, "crm", &replica));
    assert_int_equal(rf_protection_memory(fixture.model, &one, &replica), 12 * RF_GIB + RF_GUEST_OVERHEAD);
    assert_int_equal(rf_protection_memory(fixture.model, &both, &replica), 24 * RF_GIB + 2 * RF_GUEST_OVERHEAD);
    fixture_close(&fixture);
}

static void standby_guests_are_charged_to_both_nodes(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autoproblems rf_problems warnings = {0};
    fixture_open_with(&fixture, TWO_GUESTS "  - {name: wiki, recipe: box, node: n2, memory: 12 GiB}\n" CLUSTER, NULL,
                      rf_runner_dry());
    rf_capacity_check_failover(fixture.model, "musterkunde-n1", 32 * RF_GIB, &warnings);
    rf_capacity_check_failover(fixture.model, "n2", 48 * RF_GIB, &warnings);
    assert_int_equal(warnings.count, 0);
    rf_capacity_check_failover(fixture.model, "n2", 32 * RF_GIB, &warnings);
    assert_int_equal(warnings.count, 1);
    assert_non_null(strstr(warnings.items[0].text, "if musterkunde-n1 fails, n2 needs"));
    assert_non_null(strstr(warnings.items[0].text, "crm, erp"));
    fixture_close(&fixture);
}

static void a_failover_is_reported_for_a_day(void **state)
{
    (void)state;
    struct fixture fixture;
    const struct rf_replica replica = open_active(&fixture);
    json_t *shared = fixture.model->cluster->shared;
    json_object_set_new(json_object_get(shared, "settings"), "ha", json_true());
    json_object_set_new(json_object_get(rf_cluster_guest(fixture.model->cluster, "crm"), "ha"), "failover",
                        rf_ha_failover_record(&replica, "n2", 60));
    rf_autojson json_t *soon = rf_ha_problems(fixture.model, NULL, 24 * 3600),
                       *later = rf_ha_problems(fixture.model, NULL, 25 * 3600);
    const json_t *problem = json_array_get(json_object_get(soon, "problems"), 0);
    assert_string_equal(rf_json_string(problem, "key"), "failover/crm");
    assert_string_equal(rf_json_string(problem, "message"),
                        "guest crm failed over from musterkunde-n1 to n2 at 1970-01-01 00:01 UTC");
    assert_int_equal(json_array_size(json_object_get(later, "problems")), 0);
    fixture_close(&fixture);
}

/* The reason "stopped" raises no alert, so it must not cover a guest that nobody wanted off. */
static void a_guest_that_is_off_for_a_new_disk_is_not_stopped(void **state)
{
    (void)state;
    struct fixture fixture;
    struct rf_replica replica = open_active(&fixture);
    const struct rf_pacemaker pacemaker = {0};
    replica.stopped = true;
    replica.adding = 1;
    rf_autojson json_t *verdict =
        rf_protection_judge(&(struct rf_protection_input){.pacemaker = &pacemaker, .replica = &replica});
    assert_string_equal(rf_json_string(verdict, "reason"), "enabling");
    fixture_close(&fixture);
}

static void a_guest_that_is_shut_down_keeps_its_backup_job(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autojson json_t *facts = facts_with(REPLICA("active"), "");
    fixture_open_with(&fixture, PROTECTED "backup: {repository: /srv/backup}\n", facts, rf_runner_dry());
    fixture_write(&fixture, RF_STATE_GUESTS "/crm/settled.json", "{}", 0600);
    json_object_set_new(json_object_get(rf_cluster_guest(fixture.model->cluster, "crm"), "ha"), "shut_down",
                        json_true());
    assert_true(rf_backup_covers(&fixture.model->guests[0]));
    fixture_close(&fixture);
}

static void a_record_that_stays_unpublished_is_reported(void **state)
{
    (void)state;
    rf_autojson json_t *facts = facts_with(REPLICA("active"), "");
    struct fixture fixture;
    fixture_open_with(&fixture, PROTECTED, facts, rf_runner_dry());
    json_object_set_new(json_object_get(fixture.model->cluster->shared, "settings"), "ha", json_true());
    assert_int_equal(rf_config_file_set(fixture.model->root, RF_HA_RUN "/crm.unpublished", "", 0600, NULL), 0);
    const time_t since = rf_record_failing_since(fixture.model->root, "crm");
    rf_autojson json_t *early = rf_ha_problems(fixture.model, NULL, since + 299);
    rf_autojson json_t *late = rf_ha_problems(fixture.model, NULL, since + 300);
    assert_int_equal(json_array_size(json_object_get(early, "problems")), 0);
    assert_string_equal(rf_json_string(json_array_get(json_object_get(late, "problems"), 0), "key"), "ha/crm/firmware");
    json_object_set_new((json_t *)rf_cluster_guest(fixture.model->cluster, "crm"), "node", json_string("n2"));
    rf_autojson json_t *moved = rf_ha_problems(fixture.model, NULL, since + 300);
    assert_int_equal(json_array_size(json_object_get(moved, "problems")), 0);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_configuration_matches_the_golden_files),
        cmocka_unit_test(sbd_knows_the_node_by_its_name_in_corosync),
        cmocka_unit_test(the_witness_votes_only_for_an_even_number_of_members),
        cmocka_unit_test(softdog_is_no_hardware_watchdog),
        cmocka_unit_test(a_plan_refuses_what_cannot_be_fenced_or_replicated),
        cmocka_unit_test(only_pacemaker_starts_a_replicated_guest),
        cmocka_unit_test(drbd_states_are_read_per_minor),
        cmocka_unit_test(a_volume_grows_before_its_reserve_is_used_up),
        cmocka_unit_test(anything_amiss_means_unprotected),
        cmocka_unit_test(a_guest_that_is_off_for_a_new_disk_is_not_stopped),
        cmocka_unit_test(a_guest_that_is_shut_down_keeps_its_backup_job),
        cmocka_unit_test(a_record_that_stays_unpublished_is_reported),
        cmocka_unit_test(the_active_node_needs_the_witness_too),
        cmocka_unit_test(guests_that_fail_over_together_need_their_memory_together),
        cmocka_unit_test(standby_guests_are_charged_to_both_nodes),
        cmocka_unit_test(a_failover_is_reported_for_a_day),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
