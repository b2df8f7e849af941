/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest backup list, restore, confirm, files. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/cli/node/backup_command.h"
#include "installer/run/node_lock.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/series.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/restore.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/probe/probe.h"
#include "postinstall/restore/files.h"
#include "postinstall/restore/missed.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <time.h>

struct options {
    bool json, live, accept_loss, discard_newer;
    const char *at, *output, *disk;
};

#define AT_OPTION                                                                                                      \
    RF_OPTION_TEXT(struct options, at, "at", "TIME|ID", "use the last backup by this time, or the one with this id")

static void print_json(const json_t *document)
{
    rf_autofree char *text = rf_json_text(document);
    fputs(text, stdout);
}

/* In the node's time zone, as --at expects it. */
static char *local_time(const json_t *entry)
{
    const time_t when = rf_json_integer(entry, "time", 0);
    char text[32] = "";
    struct tm parts;
    if (localtime_r(&when, &parts))
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &parts);
    return rf_strdup(text);
}

/* Names come from the repository or a guest's disk, and must not control the terminal. */
static void print_row(const char *first, const json_t *entry, const char *name)
{
    rf_autofree char *when = local_time(entry), *size = rf_size_text((uint64_t)rf_json_integer(entry, "size", 0));
    rf_autofree char *label = rf_probe_last_line(first ? first : ""), *shown = rf_probe_last_line(name ? name : "");
    printf("%-9s  %-19s  %9s  %s\n", label, when, size, shown);
}

static void print_snapshots(const json_t *snapshots)
{
    printf("%-9s  %-19s  %9s  %s\n", "ID", "TIME", "SIZE", "OF");
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        const char *guest = rf_json_string(snapshot, "guest"), *node = rf_json_string(snapshot, "node");
        rf_autofree char *id = rf_format("%.8s", rf_json_string(snapshot, "id"));
        rf_autofree char *owner = guest ? rf_strdup(guest) : rf_format("node %s", node ? node : "?");
        if (rf_json_true(snapshot, "other_disk"))
            rf_append(&owner, " (another disk)");
        if (rf_json_true(snapshot, "future"))
            rf_append(&owner, " (dated in the future)");
        if (rf_json_true(snapshot, "abandoned"))
            rf_append(&owner, " (by its former host, after a failover)");
        print_row(id, snapshot, owner);
    }
}

static void annotate(const struct rf_backup *backup, json_t *snapshot)
{
    const rf_node_model *model = backup->model;
    const char *name = rf_json_string(snapshot, "guest");
    const struct rf_node_guest *guest = name ? rf_node_guest_named(model, name) : NULL;
    const struct rf_series series = rf_series_of(model, guest);
    if (*series.lineage.id && !rf_series_owns(&series, snapshot))
        json_object_set_new(snapshot, "other_disk", json_true());
    if (guest && rf_series_abandoned(&series, backup->snapshots, snapshot))
        json_object_set_new(snapshot, "abandoned", json_true());
    if (rf_snapshot_future(snapshot))
        json_object_set_new(snapshot, "future", json_true());
}

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autobackupcommand struct rf_backup_command command = {0};
    rf_autojson json_t *shown = json_array();
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count > 1)
        return rf_say_usage(self, "expected at most one guest");
    if (rf_backup_command_open(&command, &error) < 0 || rf_backup_open(&command.backup, RF_BACKUP_READ, &error) < 0)
        return rf_say_error(error);
    for (size_t i = 0; i < json_array_size(command.backup.snapshots); i++) {
        json_t *snapshot = json_array_get(command.backup.snapshots, i);
        const char *guest = rf_json_string(snapshot, "guest");
        annotate(&command.backup, snapshot);
        if (!count || (guest && strcmp(guest, words[0]) == 0))
            json_array_append(shown, snapshot);
    }
    (options.json ? print_json : print_snapshots)(shown);
    return RF_OK;
}

static int lock_node(struct rf_lock *ret_lock, rf_error **err)
{
    return rf_node_lock(RF_RUN_DIR, "richtfest backup restore", ret_lock, NULL, err);
}

static int work_restore(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                        rf_error **err)
{
    const struct options *options = data;
    const enum rf_restore_mode mode = options->live ? RF_RESTORE_LIVE : RF_RESTORE_COMPLETE;
    const struct rf_restore_request request = {options->at, mode, options->discard_newer, lock_node};
    if (rf_guest_restore(backup, guest, &request, details, err) < 0)
        return -1;
    if (rf_json_string(details, "kept"))
        rf_step_note(backup->env, "the previous disk is kept as %s; remove it when you no longer need it",
                     rf_json_string(details, "kept"));
    return 0;
}

/* `apply` needs the node's mount namespace, which the restore has left. */
static int start_restored(struct rf_backup_command *command, int mounts, bool json)
{
    rf_error *error = NULL;
    rf_backup_command_end(command, "starting the guest; its data keeps arriving in the background");
    rf_backup_command_close(command);
    if (unshare(CLONE_FS) == 0 && setns(mounts, CLONE_NEWNS) == 0)
        execv("/proc/self/exe", (char *const *)RF_ARGV("richtfest", "apply", "--node", json ? "--json" : NULL));
    rf_fail_errno(&error, RF_FAILED, errno, "cannot run 'richtfest apply --node'");
    return rf_say_error(error);
}

static int accept_loss(struct rf_backup_command *command, const struct rf_node_guest *guest, bool json)
{
    rf_backup_command_report(command, json);
    rf_live_accept_loss(&command->env, guest, &command->failures);
    return rf_backup_command_end(command, "these ranges now read as zeroes; check the guest's file systems and data");
}

/* The node is read again after a wait, during which anything may have happened to the guest. */
static const struct rf_node_guest *open_guest(struct rf_backup_command *command, const char *name, bool claim,
                                              rf_error **err)
{
    for (;; rf_backup_command_close(command)) {
        if (rf_backup_command_open(command, err) < 0 || rf_backup_configured(command->node.model, err) < 0)
            return NULL;
        const rf_node_model *model = command->node.model;
        const struct rf_node_guest *guest = rf_backup_command_guest(command, name, err);
        const int taken =
            guest && claim ? rf_guest_claim_try(model, name, RF_OP_RESTORE, &command->node.claim, err) : 1;
        if (taken)
            return taken > 0 ? guest : NULL;
        if (rf_claim_await(model, name, RF_OP_RESTORE, 0, NULL, err) < 0)
            return NULL;
    }
}

static int restore(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autobackupcommand struct rf_backup_command command = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    if (options.accept_loss && (options.live || options.at))
        return rf_say_usage(self, "--accept-data-loss concerns the running restore, and takes neither --live nor --at");
    const struct rf_node_guest *guest = open_guest(&command, words[0], !options.accept_loss, &error);
    if (guest && options.accept_loss)
        return accept_loss(&command, guest, options.json);
    if (!guest || rf_guest_may_replace_disk(guest, &error) < 0) /* a refusal is no reason for an alert */
        return rf_say_error(error);
    rf_backup_command_report(&command, options.json);
    rf_autofd int mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    if (rf_backup_command_job(&command, (struct rf_job){RF_JOB_RESTORE, guest}, work_restore, &options) && options.live)
        return start_restored(&command, mounts, options.json);
    rf_autofree char *message = rf_format("restored %s; run 'richtfest apply --node' to start it%s", words[0],
                                          guest->recipe->serves_directory ? " and to re-enrol the domain members" : "");
    return rf_backup_command_end(&command, message);
}

static int confirm_guest(const char *name, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = {0};
    if (rf_backup_command_open(&command, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_backup_command_guest(&command, name, err);
    if (!guest || rf_require(guest->node, name, RF_DO_CONFIRM, err) < 0 ||
        rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const int confirmed = rf_conflict_confirm(&command.backup, guest, err);
    if (confirmed > 0)
        printf("%s starts a new series of backups, and the earlier ones are kept; now run 'richtfest %s'\n", name,
               rf_guest_settled(guest) ? "backup run" : "apply --node");
    else if (confirmed == 0)
        printf("%s needs no confirmation\n", name);
    return confirmed;
}

static int confirm(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    return confirm_guest(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

static void print_files(const json_t *answer, const char *output)
{
    const json_t *entries = json_object_get(answer, "entries");
    const char *type = rf_json_string(answer, "type");
    rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(answer, "bytes", 0));
    if (output)
        printf("wrote %s (%s%s)\n", output, size, type && strcmp(type, "directory") == 0 ? ", a tar archive" : "");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        print_row(rf_json_string(entry, "type"), entry, rf_json_string(entry, "name"));
    }
}

/* Reading a file changes nothing, so an older backup is not refused. */
static void note_missed(const struct rf_backup *backup, const char *name, const char *at, const json_t *chosen)
{
    const struct rf_node_guest *guest = rf_node_guest_named(backup->model, name);
    rf_autoerror rf_error *missed = NULL;
    if (!guest || rf_missed_refuse(backup, guest, at, chosen, &missed) == 0)
        return;
    rf_autofree char *text = rf_error_text(missed);
    rf_step_note(backup->env, "warning: %s", text);
}

static int read_files(const char *guest, size_t disk, const char *path, const struct options *options, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = {0};
    /* To qemu-nbd, a relative path with a colon is a URL. */
    rf_autofree char *output =
        options->output ? rf_format("%s%s", options->output[0] == '/' ? "" : "./", options->output) : NULL;
    if (output && rf_exists(output))
        return rf_fail(err, RF_FAILED, "%s exists; choose a new file", options->output);
    if (rf_backup_command_open(&command, err) < 0 || rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const json_t *snapshot = rf_backup_choose(&command.backup, guest, options->at, err);
    if (snapshot)
        note_missed(&command.backup, guest, options->at, snapshot);
    rf_autojson json_t *answer =
        snapshot ? rf_backup_files(&command.backup, rf_json_string(snapshot, "id"), disk, path, output, err) : NULL;
    if (!answer)
        return -1;
    if (options->json)
        print_json(answer);
    else
        print_files(answer, options->output);
    return 0;
}

static int files(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 2 || words[1][0] != '/')
        return rf_say_usage(self, "expected a guest and an absolute path");
    size_t disk;
    if (!rf_disk_index_parse(options.disk, &disk))
        return rf_say_usage(self, "--disk expects a number from 1 to %d", RF_GUEST_DISKS_MAX);
    return read_files(words[0], disk, words[1], &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

static const struct rf_option list_options[] = {RF_OPTION_FLAG(struct options, json, "json", "print the list as JSON"),
                                                {0}};
static const struct rf_option restore_options[] = {
    AT_OPTION,
    RF_OPTION_FLAG(struct options, live, "live", "start the guest at once, and fetch its data in the background"),
    RF_OPTION_FLAG(struct options, discard_newer, RF_DISCARD_NEWER,
                   "go on although a copy or an unfinished live restore has newer data"),
    RF_OPTION_FLAG(struct options, accept_loss, "accept-data-loss",
                   "finish a live restore without the data that it reports lost"),
    RF_OPTION_FLAG(struct options, accept_loss, "accept-loss", "same as --accept-data-loss"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines"),
    {0}};
static const struct rf_option files_options[] = {
    AT_OPTION,
    RF_OPTION_TEXT(struct options, disk, "disk", "NUMBER", "read this disk; data disks start at 2"),
    RF_OPTION_TEXT(struct options, output, "output", "FILE",
                   "copy PATH to this new file; a directory as a tar archive"),
    RF_OPTION_FLAG(struct options, json, "json", "print the result as JSON"),
    {0}};

const struct rf_subcommand rf_cmd_backup_list = {
    .name = "backup list",
    .usage = "[GUEST] [--json]",
    .summary = "list the backups in the repository",
    .options = list_options,
    .run = list,
};

const struct rf_subcommand rf_cmd_backup_restore = {
    .name = "backup restore",
    .usage = "GUEST [--at TIME|ID] [--live | --accept-data-loss] [--discard-newer] [--json]",
    .summary = "replace a guest with its backup, keeping the old disk as a file",
    .options = restore_options,
    .help =
        "Shut the guest down first. TIME is local, as in \"2026-03-01\" or \"2026-03-01 14:30\"; the default is the\n"
        "newest backup of the guest's current disk. The guest's snapshots stay with the old disk.\n"
        "An interrupted restore keeps the guest off until you repeat it, or run 'richtfest guest abandon'.\n"
        "--live applies the profile and returns once the guest is healthy.\n",
    .outlives_session = true,
    .run = restore,
};

const struct rf_subcommand rf_cmd_backup_confirm = {
    .name = "backup confirm",
    .usage = "GUEST",
    .summary = "allow a new disk under a name that has backups of another one",
    .help =
        "The earlier backups are kept and no longer expire. 'richtfest backup restore GUEST --at ID' restores one.\n",
    .run = confirm,
};

const struct rf_subcommand rf_cmd_backup_files = {
    .name = "backup files",
    .usage = "GUEST PATH [--at TIME|ID] [--disk NUMBER] [--output FILE] [--json]",
    .summary = "list or copy files from a guest's backup",
    .options = files_options,
    .help = "Without --output, lists PATH. A temporary VM with 512 MiB of memory and no network reads the backup.\n",
    .outlives_session = true,
    .run = files,
};
