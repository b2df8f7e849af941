/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The identity of a lost node: fetched from a web server of our own, opened by a real age, written by the step `state`. */
#include "base/core/digest.h"
#include "base/core/json.h"
#include "image/medium/region.h"
#include "tests/unit/base/receiver.h"
#include "tests/unit/installer/deploy.h"

#define STATE "target/system/state/"
#define IDENTITY(node)                                                                                                 \
    "{\"richtfest_identity\": 1, \"node\": \"" node "\", \"files\": {"                                                 \
    "\"machine-id\": \"0123456789abcdef0123456789abcdef\\n\", \"ssh/ssh_host_ed25519_key\": \"former\\n\", "           \
    "\"ssh/ssh_host_ed25519_key.pub\": \"former public\\n\", \"ca/key.pem\": \"authority\\n\"}}"

/* A key as age-keygen writes it, and `text` encrypted to it. The caller frees both. */
static bool sealed(rf_runner *runner, const char *text, char **ret_key, char **ret_sealed)
{
    rf_autoresult struct rf_result key = {0}, to = {0}, out = {0};
    if (rf_run(runner, &(struct rf_command){.argv = RF_ARGV("age-keygen")}, &key, NULL) < 0) {
        print_message("skipped: age is not installed\n");
        return false;
    }
    const struct rf_command public = {
        .argv = RF_ARGV("age-keygen", "-y"), .input = key.out, .input_size = key.out_size};
    assert_int_equal(rf_run(runner, &public, &to, NULL), 0);
    to.out[strcspn(to.out, "\n")] = '\0';
    const struct rf_command seal = {
        .argv = RF_ARGV("age", "--armor", "--recipient", to.out), .input = text, .input_size = strlen(text)};
    assert_int_equal(rf_run(runner, &seal, &out, NULL), 0);
    const char *line = strstr(key.out, "AGE-SECRET-KEY-1");
    *ret_key = rf_format("%.*s", (int)strcspn(line, "\n"), line);
    *ret_sealed = RF_STEAL(out.out);
    return true;
}

static void customise(const struct deployed *self, char *key)
{
    char url[] = "http://127.0.0.1/p.yaml";
    rf_autofree char *bytes = NULL, *path = rf_format("%s" RF_REGION_FILE, self->medium);
    assert_int_equal(rf_region_format(&(struct rf_region){.profile_url = url, .state_key = key}, &bytes, NULL), 0);
    deployed_put(self, "medium" RF_REGION_FILE, "");
    assert_int_equal(rf_write_file(path, bytes, RF_REGION_SIZE, 0600, NULL), 0);
}

/* Serves `body` once, and has the profile name it, with the checksum of `pinned`. */
static void serve(struct deployed *self, struct receiver *server, const char *const answers[2], const char *pinned)
{
    char sha256[RF_SHA256_HEX];
    receiver_answer(server, answers);
    rf_sha256(pinned, strlen(pinned), sha256);
    free(self->profile->node.restore.url);
    free(self->profile->node.restore.sha256);
    self->profile->node.restore.url = rf_format("http://127.0.0.1:%u/n1.restore.age", server->port);
    self->profile->node.restore.sha256 = rf_strdup(sha256);
}

static int restore(struct deployed *self, const char *body, const char *pinned, rf_error **err)
{
    struct receiver server;
    rf_autofree char *answer =
        rf_format("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
    serve(self, &server, (const char *const[2]){answer, NULL}, pinned);
    int result = deployed_apply(self, &rf_step_restore, err);
    receiver_close(&server);
    return result;
}

static void the_node_is_who_it_was(void **state)
{
    DEPLOYED(self, rf_runner_real());
    rf_autofree char *key = NULL, *file = NULL;
    if (!sealed(self.runner, IDENTITY("musterkunde-n1"), &key, &file))
        skip();
    customise(&self, key);
    struct rf_step_env env = {.runner = self.runner};
    assert_int_equal(rf_step_restore.probe(&env, self.deploy, NULL), RF_PROBE_TODO);
    assert_int_equal(restore(&self, file, file, NULL), 0);
    assert_int_equal(rf_step_restore.probe(&env, self.deploy, NULL), RF_PROBE_DONE);
    deployed_put(&self, "target/system/roots/1/etc/machine-id", "");
    deployed_put(&self, STATE "ssh/ssh_host_ed25519_key", "of an installation that was not finished");
    assert_int_equal(deployed_apply(&self, &rf_step_state, NULL), 0);
    rf_autofree char *host = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key"),
                     *id = deployed_read(&self, "target/system/roots/1/etc/machine-id"),
                     *ca = deployed_read(&self, STATE "ca/key.pem"),
                     *other = deployed_read(&self, STATE "ssh/ssh_host_ecdsa_key");
    assert_string_equal(host, "former\n");
    assert_string_equal(id, "0123456789abcdef0123456789abcdef\n");
    assert_string_equal(ca, "authority\n");
    assert_non_null(other); /* the backup had none */
}

static void refused(struct deployed *self, const char *body, const char *pinned, const char *why)
{
    rf_error *error = NULL;
    assert_int_equal(restore(self, body, pinned, &error), -1);
    assert_error_has(error, why);
    assert_null(*self->deploy->identity);
}

static void nothing_else_is_taken(void **state)
{
    DEPLOYED(self, rf_runner_real());
    rf_autofree char *key = NULL, *file = NULL, *other_key = NULL, *other = NULL;
    if (!sealed(self.runner, IDENTITY("musterkunde-n1"), &key, &file) ||
        !sealed(self.runner, IDENTITY("another-n1"), &other_key, &other))
        skip();
    customise(&self, NULL);
    refused(&self, file, file, "the installation medium has no decryption key");
    customise(&self, key);
    refused(&self, file, "another file", "node.restore.sha256: the file's checksum is ");
    refused(&self, other, other, "age exited with status 1: ");
    customise(&self, other_key);
    refused(&self, other, other,
            "the identity backup belongs to node another-n1, but the profile is for musterkunde-n1");
}

/* It stands before the first write, and an installed node is asked nothing. */
static void only_a_new_node_asks_for_it(void **state)
{
    DEPLOYED(self, rf_runner_dry());
    self.profile->node.restore.url = rf_strdup("https://user:secret@you.example/n1.restore.age?token=secret");
    for (int installed = 0; installed <= 1; installed++) {
        rf_autoplan rf_plan *plan = rf_plan_new();
        self.layout->disks[0].committed = installed;
        rf_deploy_check_steps(self.deploy, plan);
        assert_int_equal(plan->count, installed ? 1 : 2);
        if (!installed)
            assert_string_equal(plan->steps[1].title,
                                "Fetch the node's identity backup from https://you.example/n1.restore.age");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_node_is_who_it_was),
        cmocka_unit_test(nothing_else_is_taken),
        cmocka_unit_test(only_a_new_node_asks_for_it),
    };
    return cmocka_run_group_tests_name("installer/step_restore", tests, NULL, NULL);
}
