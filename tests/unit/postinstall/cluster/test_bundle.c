/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The shared state: profile rules, shared sections, the view, bundles and their files, tickets and admission. */
#include "base/core/config_file.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/membership.h"
#include "postinstall/cluster/ticket.h"
#include "postinstall/guest/configure.h"
#include "profiles/shared.h"
#include "tests/unit/postinstall/cluster/members.h"

static void assert_problem(const char *node, const char *rest, const json_t *facts, const char *expected)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autofree char *text = members_text(node, rest);
    rf_autoprofile rf_profile *profile = rf_profile_parse("test.yaml", text, strlen(text), &problems);
    if (profile)
        rf_cluster_free(rf_cluster_new(profile, facts, "", &problems));
    rf_autofree char *said = rf_problems_text(&problems);
    if (!strstr(said, expected))
        fail_msg("\"%s\" does not say \"%s\"", said, expected);
}

#define N1 "{id: n1, endpoint: 192.0.2.1}"

static void the_profile_rules_name_each_mistake(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"cluster: {id: n2, nodes: [{id: n2, endpoint: 192.0.2.2}]}", "does not list this node"},
        {"cluster: {id: n1, nodes: [" N1 ", {id: n1, endpoint: 192.0.2.2}]}", "listed twice"},
        {"cluster: {id: n1, nodes: [" N1 ", {id: n2, endpoint: 192.0.2.1}]}", "is also the endpoint"},
        {"cluster: {id: n1, nodes: [" N1 "], subnet: 10.20.0.0/24}", "overlaps network.guests.subnet"},
        {"cluster: {id: n1, nodes: [" N1 "], subnet: 10.22.0.0/28}", "too small"},
        {"cluster: {id: n1, nodes: [{id: n1, endpoint: 10.22.0.5}]}", "inside cluster.subnet"},
        {MEMBERS_SECTION "guests: [{name: a, recipe: plain, node: n4}]", "not in cluster.nodes"},
        {"cluster: {id: n1, nodes: [" N1 "]}\nguests: [{name: a, recipe: plain, ha: true}]", "three votes"},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++)
        assert_problem("n1", cases[i][0], NULL, cases[i][1]);
}

static void a_member_refuses_a_profile_that_contradicts_its_bundle(void **state)
{
    (void)state;
    rf_autojson json_t *facts = member_facts("{}");
    assert_problem("n1", "", facts, "cannot be changed or removed");
    assert_problem("n1", "cluster: {id: n1, nodes: [" N1 "]}", facts, "n2 is a member");
    assert_problem("n1", "cluster: {id: n1, nodes: [" N1 "], subnet: 10.23.0.0/24}", facts, "uses 10.22.0.0/24");
}

static void the_view_orders_members_and_holds_no_secret(void **state)
{
    (void)state;
    automember struct member n2 = member_open("n2", "", member_facts("{}"), ""), n3 = member_open("n3", "", NULL, "");
    const rf_cluster *cluster = n2.model->cluster;
    assert_int_equal(cluster->members_count, 2);
    assert_ptr_equal(cluster->leader, &cluster->members[0]);
    assert_string_equal(cluster->self->address, "10.22.0.2");
    assert_int_equal(n3.model->cluster->state, RF_CLUSTER_JOINING);
    rf_autojson json_t *bundle = quoted("{'id': 'n1', 'profile': 'x', 'secrets': {}, 'files': {}, 'tickets': {}}");
    rf_autojson json_t *shown = rf_cluster_bundle_public(bundle);
    assert_json(shown, "{'id': 'n1'}");
}

static void shared_sections_replace_or_complete_a_profile(void **state)
{
    (void)state;
    const char *own = "# mine\nnode: {id: n2, admins: [a]}\naccess: {tls: own}\nnetwork: {uplink: {mtu: 1400}}\n";
    rf_autofree char *shared = rf_shared_extract("guests: [{name: '007'}]\nnode: {id: n1, admins: [b]}\nreport: x\n");
    rf_autofree char *replaced = rf_shared_replace(own, shared), *completed = rf_shared_complete(own, shared);
    assert_string_equal(shared, "node:\n  admins:\n  - b\nguests:\n- name: '007'\n");
    assert_string_equal(
        replaced, "node:\n  id: n2\n  admins:\n  - b\nnetwork:\n  uplink:\n    mtu: 1400\nguests:\n- name: '007'\n");
    assert_true(strstr(completed, "- a\n") && strstr(completed, "tls: own") && strstr(completed, "'007'"));
    rf_autofree char *mine = rf_shared_extract(own), *unchanged = rf_shared_replace(own, mine);
    assert_string_equal(unchanged, own);
    assert_null(rf_shared_replace("- a list", shared));
}

/* A difference would rename the guest after each move or failover, behind a snapshot that pauses it. */
static void a_guest_has_the_same_configuration_on_every_member(void **state)
{
    (void)state;
    const char *nodes[] = {"n1", "n2"};
    char digests[2][RF_SHA256_HEX];
    for (size_t i = 0; i < RF_COUNT(nodes); i++) {
        json_t *facts = member_facts("{'a': {'node': 'n1', 'address': '10.20.0.10'}}");
        json_object_set_new(json_object_get(facts, "cluster"), "settings",
                            quoted("{'guest_domain': 'n1.example.org'}"));
        automember struct member member = member_open(nodes[i], "{name: a, recipe: plain}", facts, "/nonexistent");
        assert_string_equal(member.model->guests[0].fqdn, "a.n1.example.org");
        rf_configure_digest(&member.model->guests[0], digests[i]);
    }
    assert_string_equal(digests[0], digests[1]);
    rf_autofree char *shared = rf_shared_extract("node: {id: n1, timezone: Europe/Berlin}\n");
    rf_autofree char *replaced = rf_shared_replace("node: {id: n2, timezone: UTC}\n", shared);
    assert_string_equal(replaced, "node:\n  id: n2\n  timezone: Europe/Berlin\n");
}

static void bundles_are_ordered_and_patched(void **state)
{
    (void)state;
    rf_autojson json_t *order = quoted("[{'epoch': 1, 'leader': 'n3', 'serial': 9}, {'epoch': 2, 'leader': 'n1',"
                                       " 'serial': 7}, {'epoch': 2, 'leader': 'n1', 'serial': 8},"
                                       " {'epoch': 2, 'leader': 'n2', 'serial': 3}]");
    for (size_t i = 0; i < json_array_size(order); i++)
        assert_true(rf_bundle_compare(i ? json_array_get(order, i - 1) : NULL, json_array_get(order, i)) < 0);
    rf_autojson json_t *bundle = quoted("{'a': {'b': 1, 'c': 2}}"),
                       *patch = quoted("{'a': {'b': null}, 'd': {'e': 3}}");
    rf_autofree char *before = rf_bundle_mismatch(bundle, patch);
    assert_string_equal(before, "a.b");
    rf_bundle_patch(bundle, patch);
    assert_json(bundle, "{'a': {'c': 2}, 'd': {'e': 3}}");
    assert_null(rf_bundle_mismatch(bundle, patch));
}

#define RECORD RF_STATE_GUESTS "/web/born"

static void records_travel_from_their_host_and_stay_in_their_directory(void **state)
{
    (void)state;
    rf_autofree char *host = rf_format("%s/host", unit_scratch()), *peer = rf_format("%s/peer", unit_scratch());
    rf_autojson json_t *empty = members_bundle("{'web': {'node': 'n2'}}"), *full = json_deep_copy(empty),
                       *deleted = members_bundle("{}");
    rf_config_file_set(host, RECORD, "first", 0600, NULL);
    rf_config_file_set(host, RF_STATE_GUESTS "/web/health.json", "{}", 0600, NULL);
    json_object_set_new(full, "files", rf_files_changed(host, empty, "n2", NULL));
    assert_int_equal(rf_files_install(peer, empty, full, "n1", NULL), 0);
    assert_true(rf_config_file_is(peer, RECORD, "first"));
    assert_true(rf_config_file_is(peer, RF_STATE_GUESTS "/web/health.json", NULL));
    rf_config_file_set(host, RECORD, "newer", 0600, NULL);
    assert_int_equal(rf_files_install(host, empty, full, "n2", NULL), 0);
    assert_true(rf_config_file_is(host, RECORD, "newer"));
    assert_int_equal(rf_files_install(peer, full, deleted, "n1", NULL), 0);
    assert_true(rf_config_file_is(peer, RECORD, NULL));

    rf_error *error = NULL;
    rf_autojson json_t *outside = quoted("{'files': {'ca': {'entries': {'ca/../profile.yaml': {'data': 'eA=='}}}}}");
    assert_int_equal(rf_files_install(peer, NULL, outside, "n1", &error), -1);
    assert_error_has(error, "invalid file entry");
}

static void a_ticket_notices_every_changed_or_missing_character(void **state)
{
    (void)state;
    rf_autofree char *seed = rf_key_seed_new(), *key = rf_key_public(seed);
    struct rf_ticket issued = {"n1", "n2", "n1", "2001:db8::1", key, seed, 1900000000, NULL};
    rf_autofree char *text = rf_ticket_text(&issued), *padded = rf_format(" %s\r\n", text);
    rf_autoticket struct rf_ticket parsed = {0};
    assert_int_equal(rf_ticket_parse(padded, &parsed, NULL), 0);
    assert_string_equal(parsed.seed, seed);
    assert_int_equal(parsed.expires, issued.expires);
    for (size_t i = 0; text[i]; i++) {
        struct rf_ticket unused;
        rf_autofree char *changed = rf_strdup(text), *cut = rf_format("%.*s", (int)i, text);
        changed[i] ^= 1;
        assert_int_equal(rf_ticket_parse(changed, &unused, NULL), -1);
        assert_int_equal(rf_ticket_parse(cut, &unused, NULL), -1);
    }
    issued.endpoint = "host\nPort 22";
    rf_autofree char *invalid = rf_ticket_text(&issued);
    assert_int_equal(rf_ticket_parse(invalid, &issued, NULL), -1);
}

static void lifetimes_have_a_unit_and_a_limit(void **state)
{
    (void)state;
    static const char *const wrong[] = {"", "24", "h", "0h", "-1h", "31d", "1hh", "1w", "99999999999999999999999s"};
    unsigned seconds;
    assert_int_equal(rf_ticket_lifetime("90m", &seconds, NULL), 0);
    assert_int_equal(seconds, 5400);
    for (size_t i = 0; i < RF_COUNT(wrong); i++)
        assert_int_equal(rf_ticket_lifetime(wrong[i], &seconds, NULL), -1);
}

static int admit(json_t *bundle, const char *node, rf_error **err)
{
    rf_autofree char *seed = rf_key_seed_new(), *key = rf_key_public(seed);
    rf_autojson json_t *patch = json_pack("{s:{s:s},s:{s:{s:s,s:I}}}", "nodes", node, "192.0.2.9", "tickets", node,
                                          "id", node, "expires", (json_int_t)time(NULL) + 3600);
    rf_autojson json_t *args =
        json_pack("{s:s,s:{s:s,s:s,s:{s:s,s:s,s:s}}}", "ticket", node, "joiner", "node", node, "version", RF_VERSION,
                  "keys", "host_key", key, "client_key", key, "mesh_key", seed);
    rf_bundle_patch(bundle, patch);
    return rf_edit_admit(&(struct rf_change){.bundle = bundle, .args = args}, err);
}

static void a_cluster_admits_sixteen_nodes(void **state)
{
    (void)state;
    rf_autojson json_t *bundle = members_bundle("{}");
    rf_error *error = NULL;
    for (int index = 3; index <= RF_CLUSTER_NODES_MAX; index++) {
        rf_autofree char *node = rf_format("n%d", index);
        assert_int_equal(admit(bundle, node, NULL), 0);
        assert_int_equal(rf_json_integer(rf_bundle_entry(bundle, "members", node), "index", 0), index);
    }
    assert_int_equal(admit(bundle, "extra", &error), -1);
    assert_error_has(error, "already has 16 members");
}

static void replacing_a_node_loses_only_its_unreplicated_disks(void **state)
{
    (void)state;
    rf_autojson json_t *bundle =
        members_bundle("{'a': {'node': 'n1'}, 'b': {'node': 'n2'},"
                       " 'c': {'node': 'n2', 'ha': {'state': 'active', 'nodes': ['n1', 'n2']}}}");
    rf_autojson json_t *args = quoted("{'node': 'n2', 'replace': true, 'heir': 'n1', 'ticket': {}}");
    const struct rf_change change = {.bundle = bundle, .args = args};
    rf_error *error = NULL;
    assert_int_equal(rf_edit_remove(&change, &error), -1);
    assert_error_has(error, "holds a replica of c");
    assert_int_equal(rf_edit_ticket(&change, NULL), 0);
    assert_json(rf_bundle_entry(bundle, "members", "n2"), "{'index': 2, 'generation': 1}");
    assert_json(rf_bundle_entry(bundle, "guests", "a"), "{'node': 'n1'}");
    assert_json(rf_bundle_entry(bundle, "guests", "b"), "{'node': 'n2', 'lost': true}");
    assert_null(json_object_get(rf_bundle_entry(bundle, "guests", "c"), "lost"));
}

static void the_standby_of_a_lost_guest_is_removed_only_with_the_flag(void **state)
{
    (void)state;
    rf_autojson json_t *bundle = members_bundle("{'a': {'node': 'n1', 'standby': 'n2', 'lost': true}}");
    rf_autojson json_t *args = quoted("{'node': 'n2'}");
    const struct rf_change change = {.bundle = bundle, .args = args};
    rf_error *error = NULL;
    assert_int_equal(rf_edit_remove(&change, &error), -1);
    assert_error_has(error, "n2 may have the only copy of a");
    json_object_set_new(args, "heir", json_string("n1"));
    assert_int_equal(rf_edit_remove(&change, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_profile_rules_name_each_mistake),
        cmocka_unit_test(a_member_refuses_a_profile_that_contradicts_its_bundle),
        cmocka_unit_test(the_view_orders_members_and_holds_no_secret),
        cmocka_unit_test(shared_sections_replace_or_complete_a_profile),
        cmocka_unit_test(a_guest_has_the_same_configuration_on_every_member),
        cmocka_unit_test(bundles_are_ordered_and_patched),
        cmocka_unit_test(records_travel_from_their_host_and_stay_in_their_directory),
        cmocka_unit_test(a_ticket_notices_every_changed_or_missing_character),
        cmocka_unit_test(lifetimes_have_a_unit_and_a_limit),
        cmocka_unit_test(a_cluster_admits_sixteen_nodes),
        cmocka_unit_test(replacing_a_node_loses_only_its_unreplicated_disks),
        cmocka_unit_test(the_standby_of_a_lost_guest_is_removed_only_with_the_flag),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
