/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest backup login, key, restic. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "installer/cli/node/backup_command.h"
#include "postinstall/backup/creation.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/rotation.h"
#include "postinstall/backup/survey.h"
#include "postinstall/cluster/share.h"
#include "postinstall/secrets/handover.h"
#include "profiles/schema/patterns_backup.h"

#include <string.h>

enum { INPUT_MAX = 65536 };

static char *read_input(rf_error **err)
{
    rf_autosecret char *text = rf_alloc(INPUT_MAX + 1);
    if (isatty(STDIN_FILENO))
        fputs("Enter the credentials as NAME=VALUE lines, and end with Ctrl-D. SFTP and paths need none.\n", stderr);
    const size_t size = fread(text, 1, INPUT_MAX, stdin);
    if (size < INPUT_MAX && strlen(text) == size)
        return RF_STEAL(text);
    rf_fail(err, RF_USAGE, "standard input is not a short list of NAME=VALUE lines");
    return NULL;
}

static int try_copy(const rf_node_model *model, const char *keys, rf_error **err)
{
    if (!model->profile->backup.copy.repository || model->profile->backup.read_only)
        return 0;
    rf_autorestic rf_restic *copy = rf_offsite_create(model, keys, err);
    return copy ? 0 : -1;
}

static bool concerns_copy(const json_t *given)
{
    return json_object_get(given, "COPY_REST_USERNAME") || json_object_get(given, "COPY_REST_PASSWORD");
}

static int bind_to_copy(const rf_profile *profile, json_t *given, rf_error **err)
{
    if (!concerns_copy(given) || json_object_get(given, "COPY_REST_REPOSITORY"))
        return 0;
    if (!profile->backup.copy.repository)
        return rf_fail(err, RF_BAD_PROFILE, "the node's profile has no `backup.copy`; apply one that has it first");
    return json_object_set_new(given, "COPY_REST_REPOSITORY", json_string(profile->backup.copy.repository));
}

/* restic's usual environment file names the repository too. */
static int drop_repository(const rf_profile *profile, json_t *given, rf_error **err)
{
    const char *named = rf_json_string(given, RF_BACKUP_REPOSITORY_VARIABLE);
    rf_autofree char *wrong = NULL, *repository = named ? rf_pattern_read(&rf_pattern_repository, named, &wrong) : NULL;
    if (named && !(repository && rf_repository_same(repository, profile->backup.repository)))
        return rf_fail(err, RF_USAGE,
                       RF_BACKUP_REPOSITORY_VARIABLE
                       " is not the profile's `backup.repository`, %s; remove the line, or "
                       "change the profile",
                       profile->backup.repository);
    json_object_del(given, RF_BACKUP_REPOSITORY_VARIABLE);
    return 0;
}

/* ssh accepts a server's key at the first connection, even if the login then fails. */
static void print_host_keys(rf_runner *runner, const rf_node_model *model, const char *keys)
{
    rf_autofree char *known = rf_format("%s/known_hosts", keys), *fingerprints = NULL;
    if (rf_backup_uses_sftp(model) && rf_exists(known) &&
        rf_run_output(runner, RF_ARGV("ssh-keygen", "-l", "-f", known), &fingerprints, NULL) == 0)
        fprintf(stderr, "This node trusts these SFTP host keys; compare them with the server's:\n%s", fingerprints);
}

/* Tries the new values on a copy of the keys, so that a typing error cannot stop the scheduled backups. */
static int store_credentials(rf_runner *runner, const rf_node_model *model, const json_t *given, rf_error **err)
{
    rf_autofree char *stored = rf_backup_keys_path(model, "");
    rf_autostage char *keys = rf_backup_stage(model, "_login", err);
    if (!keys || rf_records_copy(stored, keys, err) < 0 || rf_backup_credentials_store(keys, given, err) < 0)
        return -1;
    rf_autorestic rf_restic *restic = rf_restic_new(model->profile, keys, NULL, err);
    rf_autojson json_t *snapshots = restic ? rf_repository_list(model, restic, true, NULL, err) : NULL;
    if (!snapshots || (concerns_copy(given) && try_copy(model, keys, err) < 0)) {
        print_host_keys(runner, model, keys);
        return rf_wrap(err, "the input was not stored");
    }
    return rf_backup_keys_writable(model) ? rf_backup_credentials_store(stored, given, err)
                                          : rf_backup_keys_submit(model->cluster, runner, keys, true, err);
}

/* Earlier versions kept the quotes, so they are part of the password of a repository created from this input. */
static int store_input(rf_runner *runner, const rf_node_model *model, const json_t *given, const char *input,
                       rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (store_credentials(runner, model, given, &error) == 0)
        return 0;
    rf_autojson json_t *literal = rf_backup_credentials_parse(input, RF_QUOTES_KEEP, NULL);
    json_object_del(literal, RF_BACKUP_REPOSITORY_VARIABLE);
    if (literal && bind_to_copy(model->profile, literal, NULL) == 0 && !json_equal(literal, given) &&
        store_credentials(runner, model, literal, NULL) == 0) {
        fputs("Warning: the values work only with their quotation marks, and were stored with them.\n", stderr);
        return 0;
    }
    *err = RF_STEAL(error);
    return -1;
}

static int check_copy(struct rf_backup *backup, rf_error **err)
{
    const rf_profile *profile = backup->model->profile;
    if (!profile->backup.copy.repository || profile->backup.read_only)
        return 0;
    rf_autofree char *keys = rf_backup_keys_path(backup->model, "");
    rf_autorestic rf_restic *copy = rf_restic_new_copy(profile, keys, NULL, err);
    return copy ? rf_offsite_check_distinct(backup, copy, err) : -1;
}

static int log_in(struct rf_call *call, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    const rf_node_model *model = call->node.model;
    if (rf_backup_configured(model, err) < 0 || rf_backup_keys_need_leader(model, err) < 0 ||
        rf_survey_check_storage(model, err) < 0)
        return -1;
    rf_autosecret char *input = read_input(err);
    rf_autojson json_t *given = input ? rf_backup_credentials_parse(input, RF_QUOTES_REMOVE, err) : NULL;
    if (!given || drop_repository(model->profile, given, err) < 0 || bind_to_copy(model->profile, given, err) < 0 ||
        (json_object_size(given) && rf_backup_keys_separate(model, err) < 0) ||
        rf_backup_keys_ensure(rf_call_runner(call), model, err) < 0 || rf_backup_use_next_ssh_key(model, err) < 0)
        return -1;
    rf_autofree char *public = rf_backup_keys_path(model, "ssh_key.pub"), *ssh_key = rf_read_line(public);
    if (ssh_key)
        fprintf(stderr, "This node logs in to the SFTP account with this key:\n%s\n", ssh_key);
    if (json_object_size(given) && store_input(rf_call_runner(call), model, given, input, err) < 0)
        return -1;
    rf_autofree char *keys = rf_backup_keys_path(model, "");
    const bool failed = rf_backup_open(&command.backup, RF_BACKUP_CREATE, err) < 0 || try_copy(model, keys, err) < 0;
    print_host_keys(rf_call_runner(call), model, keys);
    if (failed || rf_backup_finish_rotation(&command.backup, err) < 0 || check_copy(&command.backup, err) < 0)
        return -1;
    rf_autojson json_t *findings = rf_survey_findings(model);
    if (rf_json_true(findings, "on_node"))
        fputs("Warning: the repository is on the node's own disks and would be lost with them.\n", stderr);
    printf("%s is ready and holds %zu backups; now run 'richtfest state export' and keep the file off this node\n",
           model->profile->backup.repository, json_array_size(command.backup.snapshots));
    return 0;
}

static int print_key(struct rf_call *call, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    rf_autosecret char *password = NULL;
    rf_autofree char *armored = NULL;
    const rf_node_model *model = call->node.model;
    rf_autofree char *recipients = rf_profile_recipients(model->profile, NULL);
    rf_autofree char *path = rf_backup_keys_path(model, "password");
    if (rf_backup_configured(model, err) < 0 || rf_backup_keys_ensure(rf_call_runner(call), model, err) < 0 ||
        rf_read_file(path, INPUT_MAX, &password, NULL, err) < 0 ||
        rf_handover_encrypt(rf_call_runner(call), model, recipients, password, &armored, err) < 0)
        return -1;
    if (fputs(armored, stdout) < 0 || fflush(stdout) != 0)
        return rf_fail(err, RF_FAILED, "cannot write the key to standard output");
    return rf_backup_key_mark_exported(model, err);
}

struct options {
    bool copy;
};

static int run_restic(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *const *words = (const char *const *)call->words;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    if (rf_backup_prepare(&command.backup, err) < 0)
        return -1;
    if (!options->copy)
        return rf_restic_exec(command.backup.restic, words, err);
    if (!call->node.model->profile->backup.copy.repository)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the node's profile has no `backup.copy`; see " RF_DOCS "/how-to/backup.md");
    rf_autorestic rf_restic *copy = rf_offsite_open(&command.backup, err);
    return copy ? rf_restic_exec(copy, words, err) : -1;
}

const struct rf_subcommand rf_cmd_backup_login = {
    RF_COMMAND("backup login", "", log_in),
    .summary = "store the backup server's credentials and create the repository",
    .help = "Reads NAME=VALUE lines from standard input, and stores them if they work. An empty value removes one.\n"
            "Lines may start with `export`, and values may be quoted. Variables are not expanded.\n"
            "  REST server          RESTIC_REST_USERNAME, RESTIC_REST_PASSWORD\n"
            "  Second REST server   COPY_REST_USERNAME, COPY_REST_PASSWORD, for `backup.copy`\n"
            "  S3                   AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_DEFAULT_REGION\n"
            "  SFTP                 none; the command prints the node's public key\n"
            "  Private CA           RESTIC_CACERT, the path of a PEM file that is copied\n"
            "  Existing repository  RESTIC_PASSWORD; otherwise the node generates a password\n",
    .access = RF_ACCESS_PARTLY,
    .effects = RF_USES_FILES | RF_CHANGES_BACKUPS,
    .takes_secret = true,
};

const struct rf_subcommand rf_cmd_backup_key = {
    RF_COMMAND("backup key", "", print_key),
    .summary = "print the repository's password, encrypted to the admins' SSH keys",
    .help = "    ssh -t NODE 'sudo richtfest backup key >backup-key.age'\n"
            "    ssh NODE cat backup-key.age | age -d -i ~/.ssh/id_ed25519\n",
    .access = RF_ACCESS_PARTLY,
    .effects = RF_REVEALS_SECRETS | RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_backup_restic = {
    RF_COMMAND("backup restic", "[--copy] -- ARGUMENT…", run_restic),
    .summary = "run restic on the node's repository",
    .help = "The exit status is that of restic.\n",
    RF_OPTIONS(RF_FLAG(copy, "copy", "use the second repository, `backup.copy`")),
    .words = {1, RF_MANY, "expected a restic command"},
    .access = RF_ACCESS_PARTLY,
    .effects = RF_READS_GUEST | RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_BACKUPS | RF_DESTROYS_DATA,
};
