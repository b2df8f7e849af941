/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sharing a login through the leader, with both nodes' state in directories. */
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/share.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/logins.h"
#include "tests/unit/postinstall/cluster/members.h"

/* Stands in for SSH from n2 to the leader n1, which cannot call back. */
struct pair {
    rf_runner runner;
    char *roots[2];
    rf_cluster *leader, *member;
    bool old_leader;
};

static int ssh(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    const struct pair *pair = (struct pair *)runner;
    const char *const *verb = command->argv;
    while (verb[1])
        verb++;
    rf_autojson json_t *message = json_loads(command->input ?: "", 0, NULL), *answer = NULL;
    const struct rf_rpc_request request = {
        .cluster = pair->leader, .runner = runner, .args = json_object_get(message, "args")};
    const bool login = strcmp(*verb, "store-login") == 0;
    if (!login && strcmp(*verb, "fetch") != 0)
        return rf_fail(err, RF_FAILED, "unreachable");
    if ((login ? rf_verb_store_login : rf_verb_fetch)(&request, &answer, err) < 0)
        return -1;
    if (login && pair->old_leader)
        json_object_clear(answer);
    rf_autojson json_t *reply = json_pack("{s:O}", "result", answer);
    *result = (struct rf_result){.out = rf_json_text(reply), .err = rf_strdup("")};
    result->out_size = strlen(result->out);
    return 0;
}

static void put(const char *root, const char *file, const char *text)
{
    rf_autofree char *path = rf_format("%s%s", root, file), *directory = rf_strdup(path);
    *strrchr(directory, '/') = '\0';
    assert_int_equal(rf_make_dirs(directory, 0700, NULL), 0);
    assert_int_equal(rf_write_file(path, text, strlen(text), 0600, NULL), 0);
}

static rf_cluster *install(const char *root, const char *node)
{
    rf_autojson json_t *bundle = members_bundle("{}");
    rf_autofree char *profile = members_text(node, MEMBERS_SECTION), *text = rf_json_text(bundle);
    put(root, RF_STATE_PROFILE, profile);
    put(root, RF_CLUSTER_BUNDLE, text);
    rf_cluster *cluster = rf_cluster_load(root, NULL);
    assert_non_null(cluster);
    return cluster;
}

static struct pair pair_open(void)
{
    static const struct rf_runner_ops ops = {.name = "pair", .run = ssh};
    struct pair pair = {{&ops}, .roots = {unit_directory(), unit_directory()}};
    pair.leader = install(pair.roots[0], "n1");
    pair.member = install(pair.roots[1], "n2");
    return pair;
}

static void pair_close(struct pair *pair)
{
    rf_cluster_free(pair->leader);
    rf_cluster_free(pair->member);
    for (size_t i = 0; i < RF_COUNT(pair->roots); i++) {
        rf_remove_tree(pair->roots[i], NULL);
        free(pair->roots[i]);
    }
}

static void log_in(struct pair *pair, const rf_cluster *where)
{
    rf_autojson json_t *login = quoted("{'password': 'secret'}");
    rf_error *error = NULL;
    if (rf_login_submit(where, &pair->runner, RF_MAIL_LOGIN, login, &error) < 0)
        fail_msg("%s", rf_error_text(error));
}

static bool has_login(const rf_cluster *node)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_DIR "/" RF_MAIL_LOGIN, node->root);
    return rf_exists(path);
}

static void a_member_has_its_login_when_the_call_returns(void **state)
{
    (void)state;
    RF_CLEANUP(pair_close) struct pair pair = pair_open();
    log_in(&pair, pair.member);
    assert_true(has_login(pair.leader));
    assert_true(has_login(pair.member));
}

static void an_older_leader_returns_no_version(void **state)
{
    (void)state;
    RF_CLEANUP(pair_close) struct pair pair = pair_open();
    pair.old_leader = true;
    log_in(&pair, pair.member);
    assert_true(has_login(pair.leader));
}

static void the_leader_publishes_its_own_login(void **state)
{
    (void)state;
    RF_CLEANUP(pair_close) struct pair pair = pair_open();
    log_in(&pair, pair.leader);
    rf_autojson json_t *bundle = rf_cluster_bundle_read(pair.leader->root, NULL);
    assert_non_null(rf_bundle_entry(rf_bundle_entry(bundle, "files", "ca"), "entries", RF_MAIL_LOGIN));
}

static void a_former_leader_stores_nothing(void **state)
{
    (void)state;
    RF_CLEANUP(pair_close) struct pair pair = pair_open();
    rf_autojson json_t *args = quoted("{'file': '" RF_MAIL_LOGIN "', 'login': {'password': 'x'}}"), *version = NULL;
    const struct rf_rpc_request request = {.cluster = pair.member, .runner = &pair.runner, .args = args};
    rf_error *error = NULL;
    assert_int_equal(rf_verb_store_login(&request, &version, &error), -1);
    assert_error_has(error, "no longer the leader");
    assert_false(has_login(pair.member));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_has_its_login_when_the_call_returns),
        cmocka_unit_test(an_older_leader_returns_no_version),
        cmocka_unit_test(the_leader_publishes_its_own_login),
        cmocka_unit_test(a_former_leader_stores_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
