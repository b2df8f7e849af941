/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The node's secrets on their way behind the encryption. Whatever ends a run, and whoever starts the node in between: what was written last is there in
 * the end, and nowhere else.
 */
#include "base/core/paths.h"
#include "installer/system/private.h"
#include "raid/inventory/inventory.h"
#include "tests/unit/installer/vault.h"

#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

struct node {
    char *top, *state, *root;
    struct vault *vault;
    struct rf_step_env env;
    struct rf_layout_encryption encryption;
};

/* A file of each folder, where the node has it before, on the volume, and as who reads it. */
static const struct {
    const char *before, *volume;
    bool linked;
} files[] = {
    {"state/guests/crm/kept.json", "state/private/guests/crm/kept.json", true},
    {"state/ca/key.pem", "state/private/ca/key.pem", true},
    {"state/vpn/node.key", "state/private/vpn/node.key", true},
    {"state/caddy/acme.json", "state/private/caddy/acme.json", true},
    {"root/var/lib/libvirt/swtpm/uuid/tpm2", "state/private/swtpm/uuid/tpm2", false},
    {"root/var/lib/libvirt/qemu/nvram/crm.fd", "state/private/nvram/crm.fd", false},
    {"root/etc/richtfest/proxy/authority.key", "state/private/richtfest/proxy/authority.key", false},
};

static void node_open(struct node *self)
{
    *self = (struct node){.top = unit_directory(), .vault = vault_new()};
    self->state = rf_format("%s/state", self->top);
    self->root = rf_format("%s/root", self->top);
    self->env.runner = &self->vault->runner;
    self->encryption.array = rf_format("%s/array", self->top);
    rf_autofree char *volume = rf_format("%s/private", self->state);
    assert_int_equal(rf_make_dirs(volume, 0755, NULL), 0);
    assert_int_equal(rf_make_dirs(self->root, 0755, NULL), 0);
}

static void node_close(struct node *self)
{
    rf_remove_tree(self->top, NULL);
    rf_runner_free(&self->vault->runner);
    free(self->encryption.array);
    free(self->top);
    free(self->state);
    free(self->root);
}

#define NODE(self)                                                                                                     \
    (void)state;                                                                                                       \
    RF_CLEANUP(node_close) struct node self;                                                                           \
    node_open(&self)

/* False where nothing can be written there. */
static bool try_put(const struct node *self, const char *below, const char *text)
{
    rf_autofree char *path = rf_format("%s/%s", self->top, below), *above = rf_strdup(path);
    *strrchr(above, '/') = '\0';
    return rf_make_dirs(above, 0700, NULL) == 0 && rf_write_file(path, text, strlen(text), 0600, NULL) == 0;
}

static void put(const struct node *self, const char *below, const char *text)
{
    assert_true(try_put(self, below, text));
}

static void put_all(const struct node *self, const char *text)
{
    for (size_t i = 0; i < RF_COUNT(files); i++)
        put(self, files[i].before, text);
}

static void is(const struct node *self, const char *below, const char *text)
{
    rf_autofree char *path = rf_format("%s/%s", self->top, below), *found = NULL;
    rf_read_file(path, 4096, &found, NULL, NULL);
    if (!found || strcmp(found, text) != 0)
        fail_msg("%s: %s, and not %s", below, found ? found : "not there", text);
}

static int furnish(struct node *self, rf_error **err)
{
    return rf_private_furnish(&self->env, &self->encryption, self->state, self->root, err);
}

/* Every name below, with what links lead to and files hold. */
static void add_tree(char **text, const char *path)
{
    struct stat status;
    char target[256] = "";
    rf_autofree char *content = NULL;
    assert_int_equal(lstat(path, &status), 0);
    if (S_ISLNK(status.st_mode))
        assert_true(readlink(path, target, sizeof(target) - 1) > 0);
    if (S_ISREG(status.st_mode))
        assert_int_equal(rf_read_file(path, 4096, &content, NULL, NULL), 0);
    rf_append(text, "%s %o %s%s\n", path, status.st_mode, target, content ? content : "");
    rf_autonames char **names = S_ISDIR(status.st_mode) ? rf_sys_names("", "%s", path) : NULL;
    for (char **name = names; name && *name; name++) {
        rf_autofree char *below = rf_format("%s/%s", path, *name);
        add_tree(text, below);
    }
}

static char *tree(const struct node *self)
{
    char *text = NULL;
    add_tree(&text, self->top);
    return text;
}

/* All of it is on the volume, under its old name, and nothing of it or of the work is left on the system's array. */
static void check_done(const struct node *self)
{
    rf_autofree char *all = tree(self);
    assert_true(rf_private_furnished(self->state, self->root));
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *before = rf_format("%s/%s ", self->top, files[i].before);
        assert_null(strstr(all, before)); /* a link, which is not followed, or an empty folder */
    }
    if (strstr(all, "/."))
        fail_msg("something is left:\n%s", all);
}

static void a_new_node(void **state)
{
    NODE(self);
    rf_autofree char *swtpm = rf_format("%s/var/lib/libvirt/swtpm", self.root),
                     *there = rf_format("%s/private/swtpm", self.state), *vpn = rf_format("%s/vpn", self.state);
    assert_int_equal(rf_make_dirs(swtpm, 0711, NULL), 0); /* the package's */
    assert_false(rf_private_furnished(self.state, self.root));
    assert_int_equal(furnish(&self, NULL), 0);
    check_done(&self);
    assert_int_equal(unit_mode(there), 0711);
    assert_int_equal(unit_mode(vpn), 0750);
    assert_int_equal(self.vault->labelled, 0); /* cut off, it may begin anew without a key */
}

static void what_was_in_the_clear_moves(void **state)
{
    NODE(self);
    put_all(&self, "secret");
    assert_int_equal(furnish(&self, NULL), 0);
    check_done(&self);
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        is(&self, files[i].volume, "secret");
        if (files[i].linked)
            is(&self, files[i].before, "secret");
    }
    assert_int_equal(self.vault->labelled, 1);
}

/* An array whose header could be made anew must not get the only copy. */
static void nothing_moves_to_a_header_that_is_not_in_use(void **state)
{
    NODE(self);
    put_all(&self, "secret");
    self.vault->broken = true;
    assert_int_equal(furnish(&self, NULL), -1);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        is(&self, files[i].before, "secret");
}

/* A node that was installed anew: its system is, and the volume is not. */
static void a_new_system_takes_what_the_volume_has(void **state)
{
    NODE(self);
    rf_autofree char *guests = rf_format("%s/guests/crm", self.state), *ca = rf_format("%s/ca", self.state);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        put(&self, files[i].volume, "in use");
    assert_int_equal(rf_make_dirs(guests, 0700, NULL), 0); /* fresh, without a file */
    assert_int_equal(rf_make_dirs(ca, 0700, NULL), 0);
    assert_int_equal(furnish(&self, NULL), 0);
    check_done(&self);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        is(&self, files[i].volume, "in use");
}

/* The same where the run before had copied, and the system was lost then. */
static void a_copy_that_is_all_there_is(void **state)
{
    NODE(self);
    put(&self, "state/private/.ca.copy/key.pem", "secret");
    assert_int_equal(furnish(&self, NULL), 0);
    check_done(&self);
    is(&self, "state/ca/key.pem", "secret");
}

static void equal_ones(void **state)
{
    NODE(self);
    put_all(&self, "secret");
    for (size_t i = 0; i < RF_COUNT(files); i++)
        put(&self, files[i].volume, "secret");
    assert_int_equal(furnish(&self, NULL), 0);
    check_done(&self);
    is(&self, "state/ca/key.pem", "secret");
}

/* Nobody but a person can know. */
static void two_that_were_in_use(void **state)
{
    NODE(self);
    rf_error *error = NULL;
    put_all(&self, "secret");
    put(&self, "state/private/swtpm/uuid/tpm2", "another");
    rf_autofree char *before = tree(&self),
                     *said = rf_format("%s/var/lib/libvirt/swtpm and %s/private/swtpm contain different files",
                                       self.root, self.state);
    assert_int_equal(furnish(&self, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, said);
    rf_autofree char *after = tree(&self);
    assert_string_equal(before, after);
    assert_int_equal(self.vault->labelled, 0);
}

/* What can make a difference to the next run. */
static bool changes_files(unsigned long number)
{
    static const unsigned long numbers[] = {
#ifdef __NR_rename
        __NR_rename,    __NR_mkdir,   __NR_rmdir,    __NR_unlink,    __NR_symlink,
#endif
        __NR_renameat2, __NR_mkdirat, __NR_unlinkat, __NR_symlinkat, __NR_syncfs};
    for (size_t i = 0; i < RF_COUNT(numbers); i++)
        if (numbers[i] == number)
            return true;
    return false;
}

/* Waits for the next such call, and kills before the nth. True: killed. */
static bool kill_before(pid_t pid, unsigned nth)
{
    int status;
    for (;;) {
        struct __ptrace_syscall_info info = {0};
        assert_int_equal(waitpid(pid, &status, 0), pid);
        if (!WIFSTOPPED(status))
            break;
        const int signal = WSTOPSIG(status) & 0x80 || WSTOPSIG(status) == SIGSTOP ? 0 : WSTOPSIG(status);
        if (WSTOPSIG(status) & 0x80)
            ptrace(PTRACE_GET_SYSCALL_INFO, pid, sizeof(info), &info);
        if (info.op == PTRACE_SYSCALL_INFO_ENTRY && changes_files(info.entry.nr) && --nth == 0) {
            assert_int_equal(kill(pid, SIGKILL), 0);
            assert_int_equal(waitpid(pid, &status, 0), pid);
            return true;
        }
        ptrace(PTRACE_SYSCALL, pid, 0, signal);
    }
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
    return false;
}

/* In a process of its own, which ends before its nth change. */
static bool furnish_killed(struct node *self, unsigned nth)
{
    const pid_t pid = fork();
    if (pid == 0) {
        if (ptrace(PTRACE_TRACEME, 0, 0, 0) < 0)
            _exit(1);
        raise(SIGSTOP);
        _exit(furnish(self, NULL) < 0);
    }
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSTOPPED(status));
    assert_int_equal(ptrace(PTRACE_SETOPTIONS, pid, 0, PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL), 0);
    assert_int_equal(ptrace(PTRACE_SYSCALL, pid, 0, 0), 0);
    return kill_before(pid, nth);
}

/* The node is started, with its fstab for the volume, and writes to all that it can. Returns which files have got the new text. */
static unsigned use(const struct node *self, const char *text)
{
    unsigned written = 0;
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        const char *where = files[i].linked ? files[i].before : files[i].volume;
        rf_autofree char *folder = rf_format("%s/%s", self->top, files[i].volume);
        *strchr(strstr(folder, "/private/") + strlen("/private/"), '/') = '\0';
        if (!files[i].linked && !rf_exists(folder)) { /* systemd tries to make it, and does not mount it */
            assert_int_equal(mkdir(folder, 0755), -1);
            continue;
        }
        written |= try_put(self, where, text) ? 1U << i : 0;
    }
    return written;
}

/* The volume has the folders, without a file in them. */
static void make_empty(const struct node *self)
{
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = rf_format("%s/%s", self->top, files[i].volume);
        *strrchr(path, '/') = '\0';
        assert_int_equal(rf_make_dirs(path, 0755, NULL), 0);
    }
}

/* False: it has come to its end before the nth change. */
static bool killed_and_again(unsigned nth, bool used, bool empty)
{
    RF_CLEANUP(node_close) struct node self;
    node_open(&self);
    put_all(&self, "old");
    if (empty)
        make_empty(&self);
    assert_int_equal(rf_private_reserve(self.state, self.root, NULL), 0); /* as root/configure does before it */
    const bool killed = furnish_killed(&self, nth);
    const unsigned written = used ? use(&self, "new") : 0;
    rf_error *error = NULL;
    if (furnish(&self, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        fail_msg("killed before change %u: %s", nth, why);
    }
    check_done(&self);
    for (size_t i = 0; i < RF_COUNT(files); i++)
        is(&self, files[i].volume, written & 1U << i ? "new" : "old");
    return killed;
}

static bool may_trace(void)
{
    int status;
    const pid_t pid = fork();
    if (pid == 0)
        _exit(ptrace(PTRACE_TRACEME, 0, 0, 0) < 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status == 0;
}

static void killed_anywhere_nothing_is_lost(void **state)
{
    (void)state;
    unsigned points = 1;
    if (!may_trace()) {
        print_message("skipped: no process can be traced here\n");
        skip();
    }
    while (killed_and_again(points, true, false) && (points % 4 || killed_and_again(points, false, false)))
        points++;
    print_message("killed before each of %u changes\n", points - 1);
    assert_true(points > 50);
}

/* The node would mount them, and write to them, as long as they have their names. */
static void empty_folders_on_the_volume_are_no_place_for_new_secrets(void **state)
{
    (void)state;
    unsigned points = 1;
    if (!may_trace())
        skip();
    while (killed_and_again(points, true, true))
        points++;
    assert_true(points > 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_node),
        cmocka_unit_test(what_was_in_the_clear_moves),
        cmocka_unit_test(nothing_moves_to_a_header_that_is_not_in_use),
        cmocka_unit_test(a_new_system_takes_what_the_volume_has),
        cmocka_unit_test(a_copy_that_is_all_there_is),
        cmocka_unit_test(equal_ones),
        cmocka_unit_test(two_that_were_in_use),
        cmocka_unit_test(killed_anywhere_nothing_is_lost),
        cmocka_unit_test(empty_folders_on_the_volume_are_no_place_for_new_secrets),
    };
    return cmocka_run_group_tests_name("installer/private", tests, NULL, NULL);
}
