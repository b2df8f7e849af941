// SPDX-License-Identifier: GPL-3.0-or-later
#include "postinstall/host/staff.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/memory.h"
#include "postinstall/host/admins.h"
#include "postinstall/model/record.h"
#include "postinstall/network/ruleset.h"

#include <pwd.h>
#include <shadow.h>
#include <string.h>
#include <sys/param.h>

#define GROUP "richtfest-staff" /* sshd's DenyGroups and the web page know it too */
#define SUDOERS "/etc/sudoers.d/" GROUP
#define SUDO_RULE "# Written by Richtfest.\n%" GROUP " ALL=(root) NOPASSWD: /usr/bin/richtfest as *\n"
#define NO_PASSWORD "!"

/* Above the range of useradd, and outside those of systemd. The firewall goes by them. */
enum { UID_FIRST = 60800, UID_LAST = 60999, UID_PEOPLE = 1000, FORMAT = 1 };

static char *firewall_rules(const rf_node_model *model, size_t table)
{
    (void)model;
    (void)table;
    return rf_format("    chain output {\n"
                     "        type filter hook output priority filter - 1; policy accept;\n"
                     "        meta skuid %d-%d counter reject\n"
                     "    }\n",
                     UID_FIRST, UID_LAST);
}

static const struct rf_ruleset firewall = {.path = RF_RULESETS_DIR "/" GROUP ".nft",
                                           .tables = RF_ARGV("inet richtfest_staff"),
                                           .body = firewall_rules};

static FILE *open_below(const char *root, const char *file)
{
    rf_autofree char *path = rf_format("%s%s", root, file);
    return fopen(path, "re");
}

static bool is_staff(uid_t uid)
{
    return uid >= UID_FIRST && uid <= UID_LAST;
}

/* 0 if there is no such account. */
static uid_t uid_of(const char *root, const char *name)
{
    rf_autofile FILE *file = open_below(root, "/etc/passwd");
    for (struct passwd *entry; file && (entry = fgetpwent(file));)
        if (rf_same(entry->pw_name, name))
            return entry->pw_uid;
    return 0;
}

json_t *rf_staff_present(const char *root)
{
    rf_autofile FILE *file = open_below(root, "/etc/passwd");
    json_t *accounts = json_object();
    for (struct passwd *entry; file && (entry = fgetpwent(file));)
        if (is_staff(entry->pw_uid))
            json_object_set_new(accounts, entry->pw_name, json_string(entry->pw_gecos) ?: json_string(""));
    return accounts;
}

/* It is stored in the last part of the account's comment, which Cockpit does not show as a name. */
json_t *rf_staff_wanted(const rf_profile *profile)
{
    json_t *accounts = json_object();
    for (size_t i = 0; i < profile->access.staff_count; i++) {
        const struct rf_staff *staff = &profile->access.staff[i];
        rf_autofree char *rights = rf_strdup(rf_staff_role(staff));
        char digest[RF_SHA256_HEX];
        for (size_t k = 0; k < staff->guests_count; k++)
            rf_append(&rights, " %s", staff->guests[k]);
        rf_sha256(rights, strlen(rights), digest);
        json_object_set_new(accounts, staff->name, json_sprintf(",,,,%.16s", digest));
    }
    return accounts;
}

static char *wanted_hash(const char *root, const char *name)
{
    return rf_record_string(rf_record(root, RF_REC_STAFF_PASSWORD, name), "hash") ?: rf_strdup(NO_PASSWORD);
}

static bool has_wanted_hash(const char *root, const char *name)
{
    rf_autosecret char *hash = wanted_hash(root, name);
    rf_autofile FILE *file = open_below(root, "/etc/shadow");
    for (struct spwd *entry; file && (entry = fgetspent(file));)
        if (rf_same(entry->sp_namp, name))
            return rf_same(entry->sp_pwdp, hash);
    return false;
}

static int run_with_input(rf_runner *runner, const char *const *argv, const char *input, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &(struct rf_command){.argv = argv, .input = input, .input_size = strlen(input)}, &result,
                  err);
}

static int install_hash(rf_runner *runner, const char *root, const char *name, rf_error **err)
{
    rf_autosecret char *hash = wanted_hash(root, name), *line = rf_format("%s:%s\n", name, hash);
    return run_with_input(runner, RF_ARGV("chpasswd", "--encrypted"), line, err);
}

static char *slice_of(const char *root, const char *name)
{
    return rf_format("user-%u.slice", uid_of(root, name));
}

/* An open console would outlast its permission. Both commands fail if the account has no session. */
static void end_sessions(rf_runner *runner, const char *root, const char *name)
{
    rf_autofree char *slice = slice_of(root, name);
    rf_run_argv(runner, RF_ARGV("systemctl", "kill", "--signal=KILL", slice), NULL);
    rf_run_argv(runner, RF_ARGV("loginctl", "disable-linger", name), NULL);
}

/* A deleted account keeps a record too, so that another member cannot bring its password back. */
static int store_hash(const char *root, const char *name, const char *hash, rf_error **err)
{
    const struct rf_record record = rf_record(root, RF_REC_STAFF_PASSWORD, name);
    rf_autojson json_t *before = rf_record_load(record);
    const json_int_t version = MAX(rf_json_integer(before, "version", 0) + 1, time(NULL));
    rf_autojson json_t *after = json_pack("{s:i,s:s,s:I}", "format", FORMAT, "hash", hash, "version", version);
    return rf_record_save(record, after, err);
}

int rf_staff_delete(rf_runner *runner, const char *root, const char *name, rf_error **err)
{
    if (!is_staff(uid_of(root, name)))
        return 0;
    if (store_hash(root, name, NO_PASSWORD, err) < 0 || install_hash(runner, root, name, err) < 0)
        return -1;
    end_sessions(runner, root, name);
    return rf_run_argv(runner, RF_ARGV("userdel", "--force", name), err);
}

int rf_staff_set_password(rf_runner *runner, const char *root, const char *name, const char *hash, rf_error **err)
{
    if (!is_staff(uid_of(root, name)))
        return rf_fail(err, RF_BAD_MACHINE, "there is no staff account '%s'; add it to `access.staff` and apply", name);
    if (store_hash(root, name, hash, err) < 0 || install_hash(runner, root, name, err) < 0)
        return -1;
    end_sessions(runner, root, name);
    return 0;
}

json_t *rf_staff_passwords(const char *root)
{
    rf_autojson json_t *names = rf_record_keys(root, RF_REC_STAFF_PASSWORD);
    json_t *records = json_object();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        json_object_set_new(records, name, rf_record_load(rf_record(root, RF_REC_STAFF_PASSWORD, name)));
    }
    return records;
}

int rf_staff_merge_passwords(rf_runner *runner, const char *root, const json_t *records, rf_error **err)
{
    rf_autojson json_t *own = rf_staff_passwords(root);
    const char *name;
    json_t *record;
    json_object_foreach((json_t *)records, name, record)
    {
        const json_int_t known = rf_json_integer(json_object_get(own, name), "version", 0);
        if (!is_staff(uid_of(root, name)))
            continue;
        if (rf_json_integer(record, "version", 0) > known &&
            rf_record_save(rf_record(root, RF_REC_STAFF_PASSWORD, name), record, err) < 0)
            return -1;
        if (has_wanted_hash(root, name))
            continue;
        if (install_hash(runner, root, name, err) < 0)
            return -1;
        end_sessions(runner, root, name);
    }
    return 0;
}

/* The first name that has an account or a password, but has left the profile. The caller frees it. */
static char *former(const rf_node_model *model)
{
    rf_autojson json_t *names = rf_staff_passwords(model->root), *present = rf_staff_present(model->root);
    const char *name;
    json_t *record;
    json_object_update(names, present);
    json_object_foreach(names, name, record)
    {
        if (!rf_profile_staff(model->profile, name) && !rf_json_is(record, "hash", NO_PASSWORD))
            return rf_strdup(name);
    }
    return NULL;
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autojson json_t *present = rf_staff_present(model->root), *wanted = rf_staff_wanted(model->profile);
    rf_autofree char *gone = former(model);
    if (gone || !json_equal(present, wanted))
        return RF_PROBE_TODO;
    for (size_t i = 0; i < model->profile->access.staff_count; i++)
        if (!has_wanted_hash(model->root, model->profile->access.staff[i].name))
            return RF_PROBE_TODO;
    if (!json_object_size(wanted))
        return RF_PROBE_DONE;
    return rf_config_file_is(model->root, SUDOERS, SUDO_RULE) ? rf_ruleset_probe(&firewall, model, env, err)
                                                              : RF_PROBE_TODO;
}

/* /var/tmp is the only place on a disk that everyone may write to. */
static int confine_group(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    if (rf_run_argv(env->runner, RF_ARGV("groupadd", "--force", "--system", GROUP), err) < 0 ||
        run_with_input(env->runner, RF_ARGV("systemd-tmpfiles", "--create", "-"),
                       "a+ /var/tmp - - - - group:" GROUP ":r-x\n", err) < 0 ||
        rf_ruleset_apply(&firewall, model, env, err) < 0)
        return -1;
    return rf_config_file_set(model->root, SUDOERS, SUDO_RULE, 0440, err);
}

/* The locked account of a former admin gives way. Only an admin sets the password, so the user cannot change it. */
static int create(rf_runner *runner, const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autojson json_t *locked = rf_admins_locked(model);
    rf_autofree char *first = rf_format("UID_MIN=%d", UID_FIRST), *last = rf_format("UID_MAX=%d", UID_LAST);
    if (json_object_get(locked, name) && uid_of(model->root, name) >= UID_PEOPLE &&
        rf_run_argv(runner, RF_ARGV("userdel", name), err) < 0)
        return -1;
    return rf_run_argv(runner,
                       RF_ARGV("useradd", "--key", first, "--key", last, "--key", "SUB_UID_COUNT=0", "--key",
                               "SUB_GID_COUNT=0", "--key", "PASS_MIN_DAYS=99999", "--gid", GROUP, "--no-create-home",
                               "--home-dir", "/nonexistent", "--shell", "/bin/bash", name),
                       err);
}

/* The digest comes last, so that an interruption repeats the rest. */
static int set_rights(rf_runner *runner, const char *root, const char *name, const char *digest, rf_error **err)
{
    rf_autofree char *slice = slice_of(root, name);
    if (rf_run_argv(runner,
                    RF_ARGV("systemctl", "set-property", slice, "MemoryMax=512M", "TasksMax=128", "CPUQuota=100%"),
                    err) < 0)
        return -1;
    end_sessions(runner, root, name);
    return rf_run_argv(runner, RF_ARGV("usermod", "--comment", digest, name), err);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autojson json_t *present = rf_staff_present(model->root), *wanted = rf_staff_wanted(model->profile);
    for (char *next; (next = former(model));) {
        rf_autofree char *name = next;
        if (rf_staff_delete(env->runner, model->root, name, err) < 0 ||
            store_hash(model->root, name, NO_PASSWORD, err) < 0)
            return rf_wrap(err, "cannot delete the staff account %s", name);
    }
    if (json_object_size(wanted) && confine_group(env, model, err) < 0)
        return -1;
    for (size_t i = 0; i < model->profile->access.staff_count; i++) {
        const char *name = model->profile->access.staff[i].name, *digest = rf_json_field(wanted, name);
        if ((!json_object_get(present, name) && create(env->runner, model, name, err) < 0) ||
            (!rf_json_is(present, name, digest) && set_rights(env->runner, model->root, name, digest, err) < 0) ||
            (!has_wanted_hash(model->root, name) && install_hash(env->runner, model->root, name, err) < 0))
            return rf_wrap(err, "cannot set up the staff account %s", name);
        rf_autosecret char *hash = wanted_hash(model->root, name);
        if (rf_same(hash, NO_PASSWORD))
            rf_step_note(env, "%s can log in after 'richtfest staff password %s'", name, name);
    }
    return 0;
}

const struct rf_step_ops rf_step_staff = {"staff", probe, apply, NULL};
