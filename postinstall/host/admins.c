/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Accounts by useradd, usermod and chpasswd. */
#include "postinstall/host/admins.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/host/login_hook.h"
#include "postinstall/host/password_history.h"
#include "postinstall/host/staff.h"
#include "postinstall/secrets/handover.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <shadow.h>
#include <string.h>
#include <time.h>

enum { TEXT_MAX = 65536, PASSWORD_LENGTH = 20 };

/* The day on which an account that left the profile expired, in days since 1970 (shadow(5)); a date of people's own is never that one. */
#define LOCKED_DAY "1"

#define KEYS_MARK "# Written by richtfest from the profile.\n"

#define RECIPIENT_MARK "# Receives passwords only: " /* a comment for sshd */

#define ADMIN_GROUP "sudo"

/* polkit lets this group manage libvirt without a password, which equals root. Earlier releases put admins into it, and
 * still do when they deploy a newer boot environment. */
#define LIBVIRT_GROUP "libvirt"

char *rf_sshd_config(void)
{
    return rf_strdup("# Written by richtfest: keys only, the admins' own accounts only.\n"
                     "PasswordAuthentication no\n"
                     "KbdInteractiveAuthentication no\n"
                     "PermitRootLogin no\n"
                     "AuthorizedKeysFile " RF_SSH_KEYS_DIR "/%u .ssh/authorized_keys\n");
}

char *rf_admin_keys(const struct rf_admin *admin)
{
    char *text = rf_strdup(KEYS_MARK);
    for (size_t i = 0; i < admin->ssh_keys_count; i++)
        rf_append(&text, "%s\n", admin->ssh_keys[i]);
    for (size_t i = 0; i < admin->recipient_keys_count; i++)
        rf_append(&text, RECIPIENT_MARK "%s\n", admin->recipient_keys[i]);
    return text;
}

static bool holds(const char *path, const char *wanted)
{
    rf_autofree char *text = NULL;
    return rf_exists(path) && rf_read_file(path, TEXT_MAX, &text, NULL, NULL) == 0 && strcmp(text, wanted) == 0;
}

static enum rf_probe sshd_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    rf_autofree char *path = rf_node_path(arg, "%s", RF_SSHD_CONFIG), *wanted = rf_sshd_config();
    return holds(path, wanted) && rf_login_hook_installed(arg) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int sshd_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *path = rf_node_path(arg, "%s", RF_SSHD_CONFIG), *text = rf_sshd_config();
    rf_autofree char *directory = rf_node_path(arg, "%s", "/etc/ssh/sshd_config.d");
    if (rf_login_hook_install(arg, err) < 0)
        return -1;
    if (holds(path, text))
        return 0;
    if (rf_make_dirs(directory, 0755, err) < 0 || rf_write_file(path, text, strlen(text), 0644, err) < 0)
        return -1;
    return rf_run_service(env->runner, RF_ARGV("systemctl", "try-reload-or-restart", "ssh.service"), err);
}

const struct rf_step_ops rf_step_sshd = {"sshd", sshd_probe, sshd_apply, NULL};

static FILE *open_etc(const rf_node_model *model, const char *name)
{
    rf_autofree char *path = rf_node_path(model, "/etc/%s", name);
    return fopen(path, "re");
}

static bool account_exists(const struct rf_node_admin *admin)
{
    rf_autofile FILE *file = open_etc(admin->node, "passwd");
    for (struct passwd *entry; file && (entry = fgetpwent(file));)
        if (strcmp(entry->pw_name, admin->asked->name) == 0)
            return true;
    return false;
}

static bool group_has(const struct rf_node_admin *admin, const char *group)
{
    rf_autofile FILE *file = open_etc(admin->node, "group");
    for (struct group *entry; file && (entry = fgetgrent(file));) {
        if (strcmp(entry->gr_name, group) != 0)
            continue;
        for (char **member = entry->gr_mem; *member; member++)
            if (strcmp(*member, admin->asked->name) == 0)
                return true;
    }
    return false;
}

static bool password_set(const struct rf_node_admin *admin)
{
    const enum rf_password_origin origin = rf_password_origin(admin);
    return origin != RF_PASSWORD_NONE && origin != RF_PASSWORD_RETIRED;
}

json_t *rf_admins_locked(const rf_node_model *model)
{
    rf_autofile FILE *file = open_etc(model, "shadow");
    json_t *names = json_object();
    for (struct spwd *entry; file && (entry = fgetspent(file));)
        if (entry->sp_expire == strtol(LOCKED_DAY, NULL, 10))
            json_object_set(names, entry->sp_namp, json_true());
    return names;
}

static bool locked(const struct rf_node_admin *admin)
{
    rf_autojson json_t *names = rf_admins_locked(admin->node);
    return json_object_get(names, admin->asked->name);
}

bool rf_admin_shut_out(const char *root, const char *name)
{
    rf_node_model model = {.root = (char *)root};
    const struct rf_node_admin admin = {.node = &model, .asked = &(struct rf_admin){.name = (char *)name}};
    rf_autofile FILE *known = open_etc(&model, "passwd");
    return known && (!account_exists(&admin) || locked(&admin) || !group_has(&admin, ADMIN_GROUP));
}

bool rf_admin_suspended(const char *root, const char *name)
{
    rf_autofree char *path = rf_format("%s" RF_ADMIN_SUSPENDED, root, name);
    return rf_exists(path);
}

static char *keys_path(const struct rf_node_admin *admin)
{
    return rf_node_path(admin->node, "%s/%s", RF_SSH_KEYS_DIR, admin->asked->name);
}

static enum rf_probe admin_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const struct rf_node_admin *admin = arg;
    rf_autofree char *path = keys_path(admin), *keys = rf_admin_keys(admin->asked);
    const bool suspended = rf_admin_suspended(admin->node->root, admin->asked->name);
    const bool done = account_exists(admin) && holds(path, keys) && locked(admin) == suspended &&
                      group_has(admin, ADMIN_GROUP) != suspended && !group_has(admin, LIBVIRT_GROUP);
    return done ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int leave_group(struct rf_step_env *env, const struct rf_node_admin *admin, const char *group, rf_error **err)
{
    if (!group_has(admin, group))
        return 0;
    return rf_run_argv(env->runner, RF_ARGV("gpasswd", "--delete", admin->asked->name, group), err);
}

static int lock_account(struct rf_step_env *env, const struct rf_node_admin *admin, rf_error **err)
{
    const char *name = admin->asked->name;
    if (!account_exists(admin))
        return 0;
    if (rf_run_argv(env->runner, RF_ARGV("usermod", "--expiredate", LOCKED_DAY, name), err) < 0)
        return -1;
    return leave_group(env, admin, ADMIN_GROUP, err) < 0 ? -1 : leave_group(env, admin, LIBVIRT_GROUP, err);
}

/* A full disk must not keep a key valid, so this cannot fail. */
static void remember_keys(const struct rf_node_admin *admin)
{
    rf_autofree char *directory = rf_node_path(admin->node, RF_FORMER_KEYS_DIR), *installed = keys_path(admin);
    rf_autofree char *path = rf_format("%s/%s", directory, admin->asked->name), *known = NULL, *keys = NULL;
    if (rf_read_file(installed, TEXT_MAX, &keys, NULL, NULL) < 0 ||
        (rf_exists(path) && rf_read_file(path, 16 * TEXT_MAX, &known, NULL, NULL) < 0))
        return;
    rf_autofree char *all = rf_replace(keys, RECIPIENT_MARK, "");
    for (char *rest = all, *line; (line = strsep(&rest, "\n"));)
        if (*line != '#' && !strstr(known ?: "", line))
            rf_append(&known, "%s\n", line);
    if (known && rf_make_dirs(directory, 0700, NULL) == 0)
        rf_write_file(path, known, strlen(known), 0600, NULL);
}

/* A name that returns may be another person's, or its credentials may have been stolen. A deployment drops a locked
 * account, but keeps its home. Without a password, rf_step_admin_password delivers a new one. */
static int open_account(struct rf_step_env *env, const struct rf_node_admin *admin, rf_error **err)
{
    const char *name = admin->asked->name;
    rf_autofree char *ssh = rf_node_path(admin->node, "/home/%s/.ssh", name);
    rf_autofree char *aside = rf_format("%s.before-%lld", ssh, (long long)time(NULL));
    if (rename(ssh, aside) < 0 && errno != ENOENT)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", ssh);
    if (!account_exists(admin))
        return rf_run_argv(env->runner, RF_ARGV("useradd", "--create-home", "--shell", "/bin/bash", name), err);
    if (rf_password_record(admin, err) < 0)
        return -1;
    return rf_run_argv(env->runner, RF_ARGV("usermod", "--expiredate", "", "--password", "!", name), err);
}

/* The keys first: from then on the admin gets in, whatever fails later. */
static int admin_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_admin *admin = arg;
    const char *name = admin->asked->name;
    rf_autofree char *path = keys_path(admin), *keys = rf_admin_keys(admin->asked);
    rf_autofree char *directory = rf_node_path(admin->node, "%s", RF_SSH_KEYS_DIR);
    if (rf_staff_delete(env->runner, admin->node->root, name, err) < 0) /* a promotion */
        return -1;
    remember_keys(admin);
    if (rf_make_dirs(directory, 0755, err) < 0 || rf_write_file(path, keys, strlen(keys), 0644, err) < 0)
        return -1;
    const bool suspended = rf_admin_suspended(admin->node->root, name);
    if ((!account_exists(admin) || (locked(admin) && !suspended)) && open_account(env, admin, err) < 0)
        return -1;
    if (suspended)
        return lock_account(env, admin, err);
    if (!group_has(admin, ADMIN_GROUP) &&
        rf_run_argv(env->runner, RF_ARGV("usermod", "--append", "--groups", ADMIN_GROUP, name), err) < 0)
        return -1;
    return leave_group(env, admin, LIBVIRT_GROUP, err);
}

const struct rf_step_ops rf_step_admin = {"admin", admin_probe, admin_apply, NULL};

bool rf_admin_keys_ours(const char *path)
{
    rf_autofree char *text = NULL;
    return rf_read_file(path, TEXT_MAX, &text, NULL, NULL) == 0 && rf_starts_with(text, KEYS_MARK);
}

static bool is_admin(const rf_node_model *model, const char *name)
{
    for (size_t i = 0; i < model->admins_count; i++)
        if (strcmp(model->admins[i].asked->name, name) == 0)
            return true;
    return false;
}

/* The first one that has keys and left the profile; NULL: none. The caller frees it. */
static char *old_one(const rf_node_model *model)
{
    rf_autofree char *directory = rf_node_path(model, "%s", RF_SSH_KEYS_DIR);
    rf_autodir DIR *entries = model->admins_count ? opendir(directory) : NULL;
    for (struct dirent *entry; entries && (entry = readdir(entries));) {
        rf_autofree char *path = rf_format("%s/%s", directory, entry->d_name);
        if (entry->d_name[0] != '.' && !is_admin(model, entry->d_name) && rf_admin_keys_ours(path))
            return rf_strdup(entry->d_name);
    }
    return NULL;
}

static enum rf_probe old_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    rf_autofree char *name = old_one(arg);
    return name ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static char *revoked_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, RF_STATE_DIR "/admin-%s.revoked", name);
}

json_t *rf_admins_former(const rf_node_model *model)
{
    rf_autofree char *directory = rf_node_path(model, RF_STATE_HANDOVER "/admins");
    rf_autojson json_t *names = rf_admins_locked(model);
    json_t *former = json_object();
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);)
        if (fnmatch("*.age", entry.name, FNM_PERIOD) == 0)
            json_object_setn(names, entry.name, strlen(entry.name) - strlen(".age"), json_true());
    for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at)) {
        const char *name = json_object_iter_key(at);
        rf_autofree char *mark = revoked_path(model, name), *home = rf_node_path(model, "/home/%s", name);
        rf_autofree char *password = rf_format("%s/%s.age", directory, name);
        if (!is_admin(model, name) && (rf_exists(password) || rf_exists(home))) /* system accounts expire too */
            json_object_set_new(former, name, json_boolean(rf_exists(mark)));
    }
    return former;
}

int rf_admin_mark_revoked(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autojson json_t *former = rf_admins_former(model);
    rf_autofree char *path = revoked_path(model, name);
    return json_object_get(former, name) ? rf_write_file(path, "", 0, 0600, err) : 0;
}

int rf_admin_suspend(struct rf_step_env *env, const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_admin *admin = NULL;
    bool someone_stays = false;
    for (size_t i = 0; i < model->admins_count; i++)
        if (strcmp(model->admins[i].asked->name, name) == 0)
            admin = &model->admins[i];
        else
            someone_stays |= !rf_admin_shut_out(model->root, model->admins[i].asked->name);
    if (!admin || !someone_stays)
        return rf_fail(err, RF_BAD_MACHINE, admin ? "%s is the last admin who can log in" : "%s is not an admin", name);
    rf_autofree char *path = rf_node_path(model, RF_ADMIN_SUSPENDED, name);
    return rf_write_file(path, "", 0, 0600, err) < 0 ? -1 : admin_apply(env, admin, err);
}

static int check_not_all_suspended(const rf_node_model *model, rf_error **err)
{
    const char *name = NULL;
    for (size_t i = 0; i < model->admins_count; i++)
        if (!rf_admin_suspended(model->root, name = model->admins[i].asked->name))
            return 0;
    return name ? rf_fail(err, RF_BAD_MACHINE,
                          "every admin in the profile is locked; add another, or delete " RF_ADMIN_SUSPENDED, name)
                : 0;
}

static int old_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    if (check_not_all_suspended(arg, err) < 0)
        return -1;
    for (char *name; (name = old_one(arg));) {
        rf_autofree char *held = name;
        const struct rf_admin asked = {.name = held};
        const struct rf_node_admin admin = {.node = arg, .asked = &asked};
        rf_autofree char *path = keys_path(&admin);
        if (lock_account(env, &admin, err) < 0)
            return rf_wrap(err, "cannot lock the account of %s, who is no longer in the profile", held);
        rf_autofree char *mark = revoked_path(arg, held), *suspension = rf_node_path(arg, RF_ADMIN_SUSPENDED, held);
        if (rf_remove_file(mark, err) < 0 || rf_remove_file(suspension, err) < 0)
            return -1;
        remember_keys(&admin);
        if (unlink(path) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s", path);
    }
    return 0;
}

const struct rf_step_ops rf_step_admins_old = {"admins-old", old_probe, old_apply, NULL};

/* In memory: a disk keeps the bytes of a file that is gone, and the system's array is never encrypted. After a restart before the handover there is a new
 * password, which is set and handed over as the first one would have been. */
static char *stash_path(const struct rf_node_admin *admin)
{
    return rf_node_path(admin->node, "%s/admins/%s.secret", RF_RUN_DIR, admin->asked->name);
}

/* Where former versions of this program kept them, on the system's disks, and nothing else: also those of who has left the profile since, whom no step is about. */
static char *clear_folder(const struct rf_node_admin *admin)
{
    return rf_node_path(admin->node, "%s/admins", RF_STATE_DIR);
}

static char *handover_path(const struct rf_node_admin *admin)
{
    return rf_node_path(admin->node, "%s/admins/%s.age", RF_STATE_HANDOVER, admin->asked->name);
}

static enum rf_probe password_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const struct rf_node_admin *admin = arg;
    rf_autofree char *stash = stash_path(admin), *clear = clear_folder(admin), *handover = handover_path(admin);
    const bool pending = rf_exists(stash) || rf_exists(clear);
    return password_set(admin) && rf_exists(handover) && !pending ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* The password that is on its way, or a new one that is kept before anything knows it. */
static int stashed_password(const struct rf_node_admin *admin, char **ret_password, rf_error **err)
{
    rf_autofree char *stash = stash_path(admin);
    rf_autofree char *directory = rf_node_path(admin->node, "%s/admins", RF_RUN_DIR);
    if (rf_exists(stash))
        return rf_read_file(stash, TEXT_MAX, ret_password, NULL, err);
    rf_autosecret char *password = rf_password(PASSWORD_LENGTH);
    if (rf_make_dirs(directory, 0700, err) < 0 || rf_write_file(stash, password, strlen(password), 0600, err) < 0)
        return -1;
    *ret_password = RF_STEAL(password);
    return 0;
}

static int set_password(rf_runner *runner, const char *name, const char *password, rf_error **err)
{
    rf_autosecret char *line = rf_format("%s:%s\n", name, password);
    struct rf_command command = {.argv = RF_ARGV("chpasswd"), .input = line, .input_size = strlen(line)};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &command, &result, err);
}

static int hand_over(struct rf_step_env *env, const struct rf_node_admin *admin, rf_error **err)
{
    const rf_profile *profile = admin->node->profile;
    rf_autosecret char *password = NULL;
    rf_autofree char *stash = stash_path(admin), *handover = handover_path(admin), *armored = NULL;
    rf_autofree char *recipients = rf_profile_recipients(profile, admin->asked);
    if (stashed_password(admin, &password, err) < 0)
        return -1;
    rf_autosecret char *text = rf_format("node: %s\nuser: %s (Cockpit on port 9090, sudo)\npassword: %s\n",
                                         profile->node.hostname, admin->asked->name, password);
    /* Without the file, the step is repeated even if a power cut loses the stash. */
    if (rf_remove_file(handover, err) < 0 || rf_password_record(admin, err) < 0 ||
        set_password(env->runner, admin->asked->name, password, err) < 0 || rf_password_record(admin, err) < 0 ||
        rf_handover_encrypt(env->runner, admin->node, recipients, text, &armored, err) < 0 ||
        rf_handover_deliver(env, handover, "admin", admin->asked->name, armored, err) < 0)
        return -1;
    return rf_remove_file(stash, err);
}

/* Where that folder is all that was left to be done, the admin has a password, and perhaps one of his own since. */
static int password_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *clear = clear_folder(arg);
    if (rf_remove_tree(clear, err) < 0)
        return -1;
    return password_probe(env, arg, err) == RF_PROBE_DONE ? 0 : hand_over(env, arg, err);
}

const struct rf_step_ops rf_step_admin_password = {"password", password_probe, password_apply, NULL};
