/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "installer/engine/encryption.h"
#include "tests/unit/installer/deploy.h"

#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

static void said(json_t *encryption, const char *wanted)
{
    rf_autofree char *text = rf_encryption_text(encryption);
    assert_string_equal(text, wanted);
    json_decref(encryption);
}

static void what_a_person_reads(void **state)
{
    (void)state;
    said(NULL, "");
    said(json_null(), ""); /* as `status` has it where nothing is encrypted */
    said(json_pack("{s:s,s:b,s:[ss],s:n}", "unlock", "tpm2", "open", 1, "keys", "tpm2", "recovery", "why"),
         "Encryption of array data: open; keys: tpm2, recovery\n");
    said(json_pack("{s:s,s:b,s:[s],s:s}", "unlock", "passphrase", "open", 0, "keys", "recovery", "why",
                   "the recovery key must be entered manually"),
         "Encryption of array data: LOCKED; keys: recovery\n"
         "  The guests are waiting for it to be unlocked: the recovery key must be entered manually\n"
         "  Run `richtfest unlock` with the recovery key (`richtfest secrets show storage/data`).\n");
    said(json_pack("{s:s,s:b,s:s,s:s,s:[s],s:n}", "unlock", "tpm2", "open", 1, "private", "missing", "missing",
                   RF_STATE_PRIVATE, "keys", "tpm2", "why"),
         "Encryption of array data: open; keys: tpm2\n"
         "  The guests, public hostnames and the VPN are waiting for /var/lib/richtfest/private, which is not mounted; "
         "run `richtfest unlock` to mount it or see the cause.\n");
    said(json_pack("{s:s,s:b,s:s,s:s,s:[s],s:n}", "unlock", "tpm2", "open", 1, "private", "mounted", "missing",
                   "/var/lib/libvirt/swtpm", "keys", "tpm2", "why"),
         "Encryption of array data: open; keys: tpm2\n"
         "  The guests are waiting for /var/lib/libvirt/swtpm, which is not mounted; run `richtfest unlock` to mount "
         "it or see the cause.\n");
    said(json_pack("{s:s,s:b,s:s,s:[s],s:n}", "unlock", "tang", "open", 0, "private", "missing", "keys", "recovery",
                   "why"),
         "Encryption of array data: LOCKED; keys: recovery\n"
         "  The guests, public hostnames and the VPN are waiting for it to be unlocked\n  Run `richtfest unlock` with "
         "the recovery key "
         "(`richtfest secrets show storage/data`).\n");
    said(json_pack("{s:s,s:b,s:[],s:n}", "unlock", "tang", "open", 0, "keys", "why"),
         "Encryption of array data: LOCKED; keys: none could be read\n"
         "  The guests are waiting for it to be unlocked\n  Run `richtfest unlock` with the recovery key (`richtfest "
         "secrets show "
         "storage/data`).\n");
}

/* A node without guests was "all healthy" while its VPN waited. */
static void what_something_waits_for_is_not_well(void **state)
{
    (void)state;
    static const struct {
        int open;
        const char *private;
        bool well;
    } rows[] = {
        {1, "mounted", true}, {1, "none", true}, {1, "missing", false}, {0, "missing", false}, {0, "none", false}};
    assert_true(rf_encryption_well(NULL));
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autojson json_t *encryption =
            json_pack("{s:b,s:s,s:n}", "open", rows[i].open, "private", rows[i].private, "missing");
        assert_int_equal(rf_encryption_well(encryption), rows[i].well);
        json_object_set_new(encryption, "missing", json_string("/var/lib/libvirt/swtpm"));
        assert_false(rf_encryption_well(encryption));
    }
}

/* A node's systemd, in a root directory of its own. It mounts what fstab has. */
struct booted {
    rf_runner runner;
    const char *lost; /* the place whose line is gone; "": none, but the volume has nothing yet; or NULL */
    char *said;       /* what came of it */
};

static const char *const places[] = {RF_STATE_PRIVATE, "/var/lib/libvirt/swtpm", "/var/lib/libvirt/qemu/nvram",
                                     "/etc/richtfest", RF_POOL_DIR};

/* As systemctl(1) says it: 5, there is no such unit. */
static int start_mount(const struct booted *self, const char *where)
{
    if (self->lost && strcmp(self->lost, where) == 0)
        return 5;
    if (!rf_is_mounted(where) && mount("none", where, "tmpfs", 0, NULL) < 0)
        _exit(1);
    if (strcmp(where, RF_STATE_PRIVATE) == 0 && (!self->lost || *self->lost))
        rf_make_dirs(RF_STATE_PRIVATE "/guests", 0700, NULL);
    return 0;
}

static int booted_run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    (void)err;
    struct booted *self = (struct booted *)runner;
    const char *verb = strcmp(command->argv[0], "systemctl") == 0 ? command->argv[1] : "";
    *result = (struct rf_result){.out = rf_strdup(""), .err = rf_strdup("")};
    if (strcmp(verb, "start") == 0)
        result->status = start_mount(self, *command->argv[2] == '/' ? command->argv[2] : RF_POOL_DIR);
    else if (strcmp(verb, "stop") == 0)
        umount(RF_POOL_DIR);
    else if (strcmp(verb, "is-active") == 0)
        result->status = rf_is_mounted(RF_POOL_DIR) ? 0 : 3;
    if (strcmp(verb, "restart") == 0)
        rf_append(&self->said, "a run, ");
    return 0;
}

static void boot(const struct deployed *node)
{
    const struct rf_layout_encryption *encryption = &node->layout->encryption;
    rf_autofree char *uuid = rf_strdup("CRYPT-LUKS2-");
    if (unshare(CLONE_NEWNS) < 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 || chroot(node->top) < 0 ||
        chdir("/") < 0)
        _exit(1);
    for (const char *digit = encryption->uuid; *digit; digit++)
        if (*digit != '-')
            rf_append(&uuid, "%c", *digit);
    rf_append(&uuid, "-%s", encryption->name);
    for (size_t i = 0; i < RF_COUNT(places); i++)
        rf_make_dirs(places[i], 0755, NULL);
    if (rf_make_dirs("/sys/block/dm-9/dm", 0755, NULL) < 0 || symlink("private/guests", RF_STATE_GUESTS) < 0 ||
        rf_write_file("/sys/block/dm-9/dm/uuid", uuid, strlen(uuid), 0644, NULL) < 0)
        _exit(1);
}

/* What comes of it where that line is gone, but the guests' volume is mounted; `again`: the line is there again. The caller frees it. */
static char *unlocked(const char *lost, bool again)
{
    static const struct rf_runner_ops ops = {"booted", booted_run, NULL};
    RF_CLEANUP(deployed_close) struct deployed node;
    deployed_open_as(&node, rf_runner_dry(), RF_UNLOCK_PASSPHRASE);
    const pid_t pid = fork();
    if (pid == 0) {
        struct booted self = {.runner = {&ops}, .lost = lost};
        struct rf_step_env env = {.runner = &self.runner};
        rf_error *error = NULL;
        boot(&node);
        for (size_t i = 0; lost && i < RF_COUNT(places); i++)
            start_mount(&self, places[i]);
        self.lost = again ? NULL : lost;
        const int status = rf_encryption_unlock(&env, node.layout, NULL, &error);
        rf_autofree char *why = rf_error_text(error);
        rf_append(&self.said, "%s; %s", rf_is_mounted(RF_POOL_DIR) ? "guests" : "no guests", status < 0 ? why : "open");
        _exit(rf_write_file("/said", self.said, strlen(self.said), 0644, NULL) < 0);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    return deployed_read(&node, "said");
}

/* A person changed fstab, or it is of a root that knows nothing of it. Guests that started now would get new TPMs. */
static void nothing_is_said_to_be_well_without_the_secrets(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip();
    rf_autofree char *well = unlocked(NULL, false), *cut_off = unlocked("", false);
    assert_string_equal(well, "a run, guests; open");
    assert_int_equal(strncmp(cut_off, "no guests; ", strlen("no guests; ")), 0);
    assert_non_null(strstr(cut_off, ": " RF_STATE_PRIVATE " is mounted but incomplete"));
    for (size_t i = 0; i < RF_COUNT(places) - 1; i++) { /* but the guests' volume */
        rf_autofree char *said = unlocked(places[i], false), *again = unlocked(places[i], true),
                         *why = rf_format("no guest is started: cannot mount %s: ", places[i]),
                         *line = rf_format(" %s ", places[i]);
        assert_int_equal(strncmp(said, "no guests; ", strlen("no guests; ")), 0);
        assert_non_null(strstr(said, why));
        assert_non_null(strstr(strchr(said, '\n'), line));
        assert_string_equal(again, "a run, guests; open");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_a_person_reads),
                                       cmocka_unit_test(what_something_waits_for_is_not_well),
                                       cmocka_unit_test(nothing_is_said_to_be_well_without_the_secrets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
