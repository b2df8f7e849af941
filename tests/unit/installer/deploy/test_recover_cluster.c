/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The founder and the other nodes agree on tickets that only the state key and the export together yield. */
#include "installer/deploy/recover_cluster.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/ticket.h"
#include "tests/unit/postinstall/cluster/members.h"

#define EXPORT "{'files': {'ca/key.pem': 'authority'}, 'cluster': {'members': {'n1': 1, 'n2': 4, 'n3': 2}}}"
#define WITHOUT_FOUNDER "cluster: {id: n1, nodes: [{id: n2, endpoint: 192.0.2.2}, {id: n3, endpoint: 192.0.2.3}]}\n"

static json_t *prepared(const char *node, const char *cluster, const char *state_key, const char *export)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autofree char *text = members_text(node, cluster);
    rf_autoprofile rf_profile *profile = rf_profile_parse("test.yaml", text, strlen(text), &problems);
    json_t *identity = quoted(export);
    assert_non_null(profile);
    rf_recover_prepare(profile, state_key, identity);
    return identity;
}

static json_t *in_bundle(const json_t *founder, const char *section, const char *node)
{
    const json_t *bundle = json_object_get(json_object_get(founder, "recovery"), "bundle");
    return json_object_get(json_object_get(bundle, section), node);
}

/* How many of the ticket's key and the host key fit. */
static int matches(const json_t *founder, const char *node, json_t *member)
{
    rf_autojson json_t *owned = member;
    rf_autoticket struct rf_ticket ticket = {0};
    assert_int_equal(rf_ticket_parse(rf_json_string(owned, "ticket"), &ticket, NULL), 0);
    rf_autofree char *key = rf_key_public(ticket.seed);
    rf_autofree char *host_key = rf_key_public(rf_json_string(json_object_get(founder, "recovery"), "host_seed"));
    return (strcmp(key, rf_json_string(in_bundle(founder, "tickets", node), "key")) == 0) +
           (strcmp(host_key, ticket.host_key) == 0);
}

static void a_ticket_needs_the_state_key_and_the_export(void **state)
{
    (void)state;
    rf_autojson json_t *founder = prepared("n1", MEMBERS_SECTION, "new", EXPORT);
    assert_null(json_object_get(founder, "ticket"));
    assert_null(in_bundle(founder, "tickets", "n1"));
    assert_int_equal(matches(founder, "n2", prepared("n2", MEMBERS_SECTION, "new", EXPORT)), 2);
    assert_int_equal(matches(founder, "n3", prepared("n2", MEMBERS_SECTION, "new", EXPORT)), 1);
    assert_int_equal(matches(founder, "n2", prepared("n2", MEMBERS_SECTION, "other", EXPORT)), 0);
    assert_int_equal(matches(founder, "n2", prepared("n2", MEMBERS_SECTION, "new", "{'files': {}}")), 0);
}

static void the_first_listed_node_founds_if_the_founder_has_left(void **state)
{
    (void)state;
    rf_autojson json_t *founder = prepared("n2", WITHOUT_FOUNDER, "new", EXPORT);
    assert_int_equal(matches(founder, "n3", prepared("n3", WITHOUT_FOUNDER, "new", EXPORT)), 2);
    assert_null(in_bundle(founder, "members", "n1"));
    assert_int_equal(rf_json_integer(in_bundle(founder, "members", "n2"), "index", 0), 4);

    char *root = unit_directory();
    rf_autofree char *directory = rf_format("%s" RF_STATE_DIR, root), *text = members_text("n2", WITHOUT_FOUNDER);
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = rf_profile_parse("test.yaml", text, strlen(text), &problems);
    rf_autojson json_t *facts = json_object();
    assert_int_equal(rf_recover_write(founder, directory, NULL), 0);
    rf_cluster_facts(facts, root);
    rf_autocluster rf_cluster *cluster = rf_cluster_new(profile, facts, root, &problems);
    assert_int_equal(cluster->state, RF_CLUSTER_FOUNDING);
    rf_autofree char *shown = rf_json_text(facts);
    assert_null(strstr(shown, rf_json_string(json_object_get(founder, "recovery"), "host_seed")));
    rf_remove_tree(root, NULL);
    free(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_ticket_needs_the_state_key_and_the_export),
                                       cmocka_unit_test(the_first_listed_node_founds_if_the_founder_has_left)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
