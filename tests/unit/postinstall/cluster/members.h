/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Profiles, bundles and models of a small cluster, for the tests of its pure parts. */
#pragma once

#include "tests/unit/postinstall/fixture.h"

#define MEMBERS_SECTION                                                                                                \
    "cluster: {id: n1, nodes: [{id: n1, endpoint: 192.0.2.1}, {id: n2, endpoint: '2001:db8::2'}, "                     \
    "{id: n3, endpoint: n3.example.org}]}\n"

/* JSON with ' for ". */
static inline json_t *quoted(const char *text)
{
    rf_autofree char *json = rf_replace(text, "'", "\"");
    json_t *parsed = json_loads(json, 0, NULL);
    if (!parsed)
        fail_msg("not JSON: %s", json);
    return parsed;
}

static inline void assert_json(const json_t *actual, const char *expected)
{
    rf_autojson json_t *wanted = quoted(expected);
    rf_autofree char *text = json_dumps(actual, JSON_ENCODE_ANY);
    if (!json_equal(actual, wanted))
        fail_msg("expected %s, got %s", expected, text);
}

static inline char *members_text(const char *node, const char *rest)
{
    return rf_format("richtfest: 1\nnode: {id: %s, hostname: %s.example.org, admins: [{name: ada, ssh_keys: [" TEST_KEY
                     "]}]}\nstorage: {level: raid1, disks: {count: 2}}\n%s",
                     node, node, rest);
}

/* n1 leads, n2 has joined, n3 is only listed. */
static inline json_t *members_bundle(const char *guests)
{
    rf_autofree char *text = rf_format(
        "{'format': 1, 'id': 'n1', 'epoch': 1, 'serial': 5, 'leader': 'n1', 'subnet': '10.22.0.0/24', 'guests': %s,"
        " 'nodes': {'n1': '192.0.2.1', 'n2': '2001:db8::2', 'n3': 'n3.example.org'}, 'members': {"
        "  'n2': {'index': 2, 'generation': 1, 'host_key': 'h2', 'client_key': 'c2', 'mesh_key': 'm2'},"
        "  'n1': {'index': 1, 'generation': 1, 'host_key': 'h1', 'client_key': 'c1', 'mesh_key': 'm1'}}}",
        guests);
    return quoted(text);
}

struct member {
    rf_profile *profile;
    rf_node_model *model;
    json_t *facts;
};

static inline void member_close(struct member *member)
{
    rf_node_model_free(member->model);
    rf_profile_free(member->profile);
    json_decref(member->facts);
}
#define automember RF_CLEANUP(member_close)

/* Takes ownership of `facts`. */
static inline struct member member_open(const char *node, const char *guests, json_t *facts, const char *root)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autofree char *rest = rf_format(MEMBERS_SECTION "guests: [%s]\n", guests), *text = members_text(node, rest);
    const struct rf_node_options options = {.recipes_dir = RECIPES, .root = root, .uri = "test:///default"};
    struct member member = {.profile = rf_profile_parse("test.yaml", text, strlen(text), &problems), .facts = facts};
    member.model = member.profile ? rf_node_model_new(member.profile, facts, &options, &problems) : NULL;
    rf_autofree char *said = rf_problems_text(&problems);
    if (!member.model)
        fail_msg("no model: %s", said);
    return member;
}

static inline json_t *member_facts(const char *placement)
{
    return json_pack("{s:o}", "cluster", members_bundle(placement));
}
