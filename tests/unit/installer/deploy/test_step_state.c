/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What must outlive a reinstalled root: who may read it, and that a node keeps its identity. */
#include "base/core/json.h"
#include "installer/system/private.h"
#include "tests/unit/installer/deploy.h"
#include "tests/unit/installer/vault.h"

#define STATE "target/system/state/"
#define ROOT_ID "target/system/roots/1/etc/machine-id"

static bool able(rf_runner *runner)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("ssh-keygen", "-?")};
    if (rf_run_status(runner, &command, &result, NULL) == 0 && result.status != 127)
        return true;
    print_message("skipped: ssh-keygen is not installed\n");
    return false;
}

#define APPLY(self) assert_int_equal(deployed_apply(&self, &rf_step_state, NULL), 0)

static void everything_is_kept_and_secrets_are_closed(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (!able(self.runner))
        skip();
    deployed_put(&self, ROOT_ID, "");
    APPLY(self);
    rf_autofree char *profile = deployed_read(&self, STATE "profile.yaml"), *original = NULL;
    assert_int_equal(rf_read_file("profiles/musterkunde.yaml", 1 << 18, &original, NULL, NULL), 0);
    assert_string_equal(profile, original);
    rf_autofree char *machine = rf_format("%s/" STATE "machine.json", self.top);
    rf_automachine rf_machine *again = NULL;
    assert_int_equal(rf_machine_load(machine, &again, NULL), 0);
    assert_int_equal(again->disks_count, 2);
    static const struct {
        const char *path;
        unsigned mode;
    } modes[] = {{"profile.yaml", 0600},
                 {"machine.json", 0600},
                 {"machine-id", 0644},
                 {"ssh", 0755},
                 {"ssh/ssh_host_ed25519_key", 0600},
                 {"ssh/ssh_host_ecdsa_key", 0600},
                 {"ssh/ssh_host_ed25519_key.pub", 0644},
                 {"guests", 0700},
                 {"handover", 0700}};
    for (size_t i = 0; i < RF_COUNT(modes); i++) {
        rf_autofree char *path = rf_format(STATE "%s", modes[i].path);
        if (deployed_mode(&self, path) != modes[i].mode)
            fail_msg("%s: %o", path, deployed_mode(&self, path));
    }
    rf_autofree char *kept = deployed_read(&self, STATE "machine-id"), *root = deployed_read(&self, ROOT_ID);
    assert_string_equal(kept, root);
    assert_int_equal(strspn(kept, "0123456789abcdef"), 32);
    assert_string_equal(kept + 32, "\n");
    assert_int_equal(deployed_mode(&self, ROOT_ID), 0444);
}

/* "256 SHA256:… comment (ED25519)": what the first login shows. The caller frees it. */
static char *fingerprint(const struct deployed *self, const char *type)
{
    rf_autofree char *key = rf_format("%s/" STATE "ssh/ssh_host_%s_key.pub", self->top, type);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("ssh-keygen", "-l", "-E", "sha256", "-f", key)};
    assert_int_equal(rf_run(self->runner, &command, &result, NULL), 0);
    const char *begin = strstr(result.out, "SHA256:");
    assert_non_null(begin);
    return rf_format("%.*s", (int)strcspn(begin, " "), begin);
}

/* Nothing showed the keys but the first login itself, which so could be anybody's. */
static void the_console_and_the_last_report_show_the_host_keys(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (!able(self.runner))
        skip();
    rf_deploy_make_beside(self.deploy, 2, 1); /* any root; the probe mounts nothing then */
    deployed_put(&self, "target/system/roots/2.new/etc/machine-id", "");
    APPLY(self);
    rf_autofree char *first = fingerprint(&self, "ed25519"), *second = fingerprint(&self, "ecdsa");
    rf_autofree char *issue = deployed_read(&self, "target/system/roots/2.new/etc/issue.d/richtfest.issue");
    rf_autofree char *wanted =
        rf_format("SSH host key %s (ssh-ed25519)\nSSH host key %s (ecdsa-sha2-nistp256)\n\n", first, second);
    assert_string_equal(issue, wanted);
    assert_int_equal(deployed_mode(&self, "target/system/roots/2.new/etc/issue.d/richtfest.issue"), 0644);
    const struct rf_step step = {.id = (char *)"x", .title = (char *)"x"};
    struct rf_step_env env = {.runner = self.runner, .step = &step};
    assert_int_equal(rf_step_state.probe(&env, self.deploy, NULL),
                     RF_PROBE_DONE); /* also in a run that finds them made */
    rf_autofree char *public = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key.pub");
    const char *line = json_string_value(json_array_get(*self.deploy->host_keys, 0));
    assert_int_equal(json_array_size(*self.deploy->host_keys), 2);
    assert_int_equal(strncmp(public, line, strlen(line)), 0);
    assert_string_equal(strrchr(line, ' '), strchr(line, ' ')); /* without the comment */
}

/* A former identity may hold anything: the installation does not fail for what is only shown. */
static void a_key_that_nobody_can_read_is_not_shown(void **state)
{
    DEPLOYED(self, rf_runner_real());
    deployed_put(&self, STATE "ssh/ssh_host_ed25519_key", "x");
    deployed_put(&self, STATE "ssh/ssh_host_ed25519_key.pub", "ssh-ed25519");
    deployed_put(&self, STATE "ssh/ssh_host_ecdsa_key", "x");
    deployed_put(&self, STATE "ssh/ssh_host_ecdsa_key.pub", "");
    deployed_put(&self, ROOT_ID, "");
    APPLY(self);
    rf_autofree char *issue = deployed_read(&self, "target/system/roots/1/etc/issue.d/richtfest.issue");
    assert_null(issue);
}

static void a_node_keeps_its_identity(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (!able(self.runner))
        skip();
    deployed_put(&self, ROOT_ID, "");
    APPLY(self);
    rf_autofree char *id = deployed_read(&self, STATE "machine-id");
    rf_autofree char *key = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key");
    deployed_put(&self, ROOT_ID, "another\n"); /* a new root */
    deployed_put(&self, STATE "ssh/ssh_host_ecdsa_key.new", "half of one, of a run that was killed");
    APPLY(self);
    rf_autofree char *id_again = deployed_read(&self, STATE "machine-id"), *root = deployed_read(&self, ROOT_ID);
    rf_autofree char *key_again = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key");
    assert_string_equal(id, id_again);
    assert_string_equal(id, root);
    assert_string_equal(key, key_again);
    assert_null(deployed_read(&self, STATE "ssh/ssh_host_ecdsa_key.new"));
}

/* Half a pair is none: sshd would start without that key, or with one whose public half nobody knows. */
static void an_interrupted_key_is_made_anew(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (!able(self.runner))
        skip();
    deployed_put(&self, ROOT_ID, "");
    deployed_put(&self, STATE "ssh/ssh_host_ed25519_key.pub", "half");
    deployed_put(&self, STATE "ssh/ssh_host_ed25519_key.new", "half");
    APPLY(self);
    rf_autofree char *public = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key.pub");
    rf_autofree char *private = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key");
    rf_autofree char *left = deployed_read(&self, STATE "ssh/ssh_host_ed25519_key.new");
    assert_int_equal(strncmp(public, "ssh-ed25519 ", 12), 0);
    assert_non_null(strstr(private, "PRIVATE KEY"));
    assert_null(left);
}

/* The profile is written last: where it is, everything is. */
static void a_failure_leaves_it_undone(void **state)
{
    DEPLOYED(self, rf_runner_fault(rf_runner_real(), 2, 1));
    deployed_put(&self, ROOT_ID, "");
    rf_error *error = NULL;
    assert_int_equal(deployed_apply(&self, &rf_step_state, &error), -1);
    assert_error_has(error, "SSH host key (");
    rf_autofree char *profile = deployed_read(&self, STATE "profile.yaml");
    rf_autofree char *key = deployed_read(&self, STATE "ssh/ssh_host_ecdsa_key");
    assert_null(profile);
    assert_null(key);
}

/* While the new root is unpacked, for minutes, a person may give this node another profile. */
static void a_running_node_keeps_its_profile(void **state)
{
    DEPLOYED(self, rf_runner_real());
    if (!able(self.runner))
        skip();
    self.machine->environment = RF_ENV_NODE;
    rf_deploy_make_beside(self.deploy, 2, 1);
    deployed_put(&self, "target/system/roots/2.new/etc/machine-id", "");
    deployed_put(&self, STATE "profile.yaml", "another\n");
    APPLY(self);
    rf_autofree char *profile = deployed_read(&self, STATE "profile.yaml");
    assert_string_equal(profile, "another\n");
    const struct rf_step step = {.id = (char *)"x", .title = (char *)"x"};
    struct rf_step_env env = {.runner = self.runner, .step = &step};
    assert_int_equal(rf_step_state.probe(&env, self.deploy, NULL), RF_PROBE_DONE);
}

/* `STATE private` stands for the volume, which is mounted there while the node is made. */
static void an_encrypted_node_keeps_its_secrets_behind_links(void **state)
{
    (void)state;
    RF_CLEANUP(deployed_close) struct deployed self;
    deployed_open_as(&self, &vault_new()->runner, RF_UNLOCK_PASSPHRASE);
    if (!able(self.runner))
        skip();
    deployed_put(&self, ROOT_ID, "");
    deployed_put(&self, STATE "private/a-person's", "");
    deployed_put(&self, STATE "vpn/node.key", "of an earlier version");
    deployed_put(&self, "target/system/roots/1/var/lib/libvirt/swtpm/uuid/state", "a guest's TPM");
    *self.deploy->identity = json_pack("{s:{s:s}}", "files", "ca/key.pem", "SECRET");
    APPLY(self);
    deployed_put(&self, STATE "private/swtpm/uuid/state", "what it has become");
    APPLY(self); /* again, as after a kill */
    rf_autofree char *top = rf_format("%s/" STATE, self.top), *root = rf_deploy_root(self.deploy, ""),
                     *ca = deployed_read(&self, STATE "private/ca/key.pem"),
                     *vpn = deployed_read(&self, STATE "private/vpn/node.key"),
                     *tpm = deployed_read(&self, STATE "private/swtpm/uuid/state");
    assert_string_equal(ca, "SECRET");
    assert_string_equal(vpn, "of an earlier version");
    assert_string_equal(tpm, "what it has become");
    assert_int_equal(deployed_mode(&self, STATE "guests"), 0700);
    assert_int_equal(deployed_mode(&self, STATE "private/nvram"), 0755);
    assert_true(rf_private_furnished(top, root));
    /* locked: nothing of it is on the system's own volume, and a repair takes no offence */
    rf_autofree char *volume = rf_format("%sprivate", top), *away = rf_format("%s/away", self.top);
    assert_int_equal(rename(volume, away), 0);
    rf_autofree char *locked = deployed_read(&self, STATE "ca/key.pem");
    assert_null(locked);
    assert_false(rf_private_furnished(top, root));
    json_decref(*self.deploy->identity);
    *self.deploy->identity = NULL;
    self.layout->filesystems_count--; /* as of a finished node: raid/disk/layout.c */
    assert_null(rf_layout_filesystem(self.layout, "private"));
    APPLY(self);
    assert_false(rf_exists(volume));
    self.layout->filesystems_count++;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(everything_is_kept_and_secrets_are_closed),
        cmocka_unit_test(the_console_and_the_last_report_show_the_host_keys),
        cmocka_unit_test(a_key_that_nobody_can_read_is_not_shown),
        cmocka_unit_test(a_node_keeps_its_identity),
        cmocka_unit_test(an_interrupted_key_is_made_anew),
        cmocka_unit_test(a_failure_leaves_it_undone),
        cmocka_unit_test(a_running_node_keeps_its_profile),
        cmocka_unit_test(an_encrypted_node_keeps_its_secrets_behind_links),
    };
    return cmocka_run_group_tests_name("installer/step_state", tests, NULL, NULL);
}
