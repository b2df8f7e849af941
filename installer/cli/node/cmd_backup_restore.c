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
#include "postinstall/operations/clone.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/restore.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/operations/trial.h"
#include "postinstall/probe/probe.h"
#include "postinstall/restore/file_search.h"
#include "postinstall/restore/missed.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <time.h>

struct options {
    bool trial, live, accept_loss, discard_newer, unattended;
    const char *at, *output, *disk, *pool, *find;
    size_t index; /* of that disk */
};

#define AT_OPTION RF_TEXT(at, "at", "TIME|ID", "use the last backup by this time, or the one with this id")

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
        if (rf_json_true(snapshot, "not_in_profile"))
            rf_append(&owner, " (not in the profile; address=%s)", rf_json_string(snapshot, "address") ?: "?");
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
    if (name && !guest)
        json_object_set_new(snapshot, "not_in_profile", json_true());
    if (*series.lineage.id && !rf_series_owns(&series, snapshot))
        json_object_set_new(snapshot, "other_disk", json_true());
    if (guest && rf_series_abandoned(&series, backup->snapshots, snapshot))
        json_object_set_new(snapshot, "abandoned", json_true());
    if (rf_snapshot_future(snapshot))
        json_object_set_new(snapshot, "future", json_true());
}

static int list(struct rf_call *call, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    rf_autojson json_t *shown = json_array();
    if (rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(command.backup.snapshots); i++) {
        json_t *snapshot = json_array_get(command.backup.snapshots, i);
        const char *guest = rf_json_string(snapshot, "guest");
        annotate(&command.backup, snapshot);
        if (!call->count || (guest && strcmp(guest, call->words[0]) == 0))
            json_array_append(shown, snapshot);
    }
    return rf_call_print(call, RF_STEAL(shown), print_snapshots);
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
    const struct rf_restore_request request = {options->at, mode, options->discard_newer, lock_node,
                                               .pool = options->pool};
    if (rf_guest_restore(backup, guest, &request, details, err) < 0)
        return -1;
    if (rf_json_string(details, "kept"))
        rf_step_note(backup->env, "the previous disk is kept as %s; remove it when you no longer need it",
                     rf_json_string(details, "kept"));
    return 0;
}

/* `apply` needs the node's mount namespace, which the restore has left. */
static int start_restored(struct rf_backup_command *command, int mounts, rf_error **err)
{
    struct rf_call *call = command->call;
    const char *unattended = ((const struct options *)call->options)->unattended ? "--unattended" : NULL;
    rf_backup_command_end(command, "starting the guest; its data keeps arriving in the background");
    rf_backup_command_close(command);
    rf_call_deliver(call);
    rf_on_node_close(&call->node);
    if (unshare(CLONE_FS) == 0 && setns(mounts, CLONE_NEWNS) == 0)
        execv("/proc/self/exe",
              (char *const *)RF_ARGV("richtfest", "apply", "--node", call->json ? "--json" : NULL, unattended));
    return rf_fail_errno(err, RF_FAILED, errno, "cannot run 'richtfest apply --node'");
}

static int accept_loss(struct rf_backup_command *command, const struct rf_node_guest *guest)
{
    rf_backup_command_report(command);
    rf_live_accept_loss(command->backup.env, guest, &command->failures);
    return rf_backup_command_end(command, "these ranges now read as zeroes; check the guest's file systems and data");
}

/* The node is read again after a wait, during which anything may have happened to the guest. */
static const struct rf_node_guest *claim_guest(struct rf_call *call, bool claim, rf_error **err)
{
    const char *name = call->words[0];
    while (rf_backup_configured(call->node.model, err) == 0) {
        const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_LIST, err);
        const int taken =
            guest && claim ? rf_guest_claim_try(call->node.model, name, RF_OP_RESTORE, &call->node.claim, err) : 1;
        if (taken)
            return taken > 0 ? guest : NULL;
        if (rf_claim_await(call->node.model, name, RF_OP_RESTORE, 0, NULL, err) < 0)
            break;
        rf_on_node_close(&call->node);
        if (rf_on_node_open_partly(&call->node, err) < 0)
            break;
    }
    return NULL;
}

static int check_restore(struct rf_call *call)
{
    const struct options *options = call->options;
    if (options->accept_loss && (options->live || options->at))
        return rf_usage(call, "--accept-data-loss concerns the running restore, and takes neither --live nor --at");
    if (options->unattended && !(options->live && call->json))
        return rf_usage(call, "--unattended requires --live and --json");
    if (options->trial && (options->live || options->accept_loss || options->pool || options->discard_newer))
        return rf_usage(call, "--trial leaves the guest alone, and takes only --at");
    return 0;
}

/* The trial's network must be in the node's mount namespace, which the download leaves. */
static int start_trial(struct rf_backup_command *command, const struct rf_node_guest *guest, const char *at,
                       rf_error **err)
{
    rf_autofd int mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    rf_autolock struct rf_lock alone = {0};
    if (rf_trial_download(command->backup.env, guest, at, RF_CLONE_DIR, err) < 0)
        return -1;
    if (unshare(CLONE_FS) < 0 || setns(mounts, CLONE_NEWNS) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot return to the node's mount namespace");
    return lock_node(&alone, err) < 0 ? -1 : rf_trial_start(command->backup.env->runner, guest, RF_CLONE_DIR, err);
}

static int restore_beside(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    const struct rf_node_guest *guest = claim_guest(call, false, err);
    rf_autolock struct rf_lock cloning = {0};
    if (!guest || rf_trial_check(guest, true, err) < 0 || rf_clone_reserve(guest->node, &cloning, err) < 0)
        return -1;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    rf_backup_command_report(&command);
    start_trial(&command, guest, options->at, &command.failures);
    rf_clone_end(guest->node, NULL);
    rf_autofree char *message =
        rf_format("started %s" RF_TRIAL_SUFFIX " with the address %s in the network namespace of that name; end it "
                  "with 'richtfest guest delete %s" RF_TRIAL_SUFFIX " --with-its-disk'",
                  name, guest->address, name);
    return rf_backup_command_end(&command, message);
}

static int restore(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (options->trial)
        return restore_beside(call, err);
    const struct rf_node_guest *guest = claim_guest(call, !options->accept_loss, err);
    if (!guest)
        return -1;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    if (options->accept_loss)
        return accept_loss(&command, guest);
    if (rf_guest_may_replace_disk(guest, err) < 0) /* a refusal is no reason for an alert */
        return -1;
    rf_backup_command_report(&command);
    rf_autofd int mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    if (rf_backup_command_job(&command, (struct rf_job){RF_JOB_RESTORE, guest}, work_restore, options) && options->live)
        return start_restored(&command, mounts, err);
    rf_autofree char *message = rf_format("restored %s; run 'richtfest apply --node' to start it%s", call->words[0],
                                          guest->recipe->serves_directory ? " and to re-enrol the domain members" : "");
    return rf_backup_command_end(&command, message);
}

static int confirm_guest(struct rf_call *call, rf_error **err)
{
    const char *name = call->words[0];
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_LIST, err);
    if (!guest || rf_require(guest->node, name, RF_DO_CONFIRM, err) < 0 ||
        rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const int confirmed = rf_conflict_confirm(&command.backup, guest, err);
    if (confirmed > 0)
        printf("%s starts a new series of backups, and the earlier ones are kept; now run 'richtfest %s'\n", name,
               rf_guest_settled(guest) ? "backup run" : "apply --node");
    else if (confirmed == 0)
        printf("%s needs no confirmation\n", name);
    return confirmed < 0 ? -1 : 0;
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

static int check_files(struct rf_call *call)
{
    struct options *options = call->options;
    if (options->find ? call->count != 1 : call->count != 2 || call->words[1][0] != '/')
        return rf_wrong_words(call);
    if (options->find && (!*options->find || strchr(options->find, '/')))
        return rf_usage(call, "--find expects a file's name without its directory");
    if (!rf_disk_index_parse(options->disk, &options->index))
        return rf_usage(call, "--disk expects a number from 1 to %d", RF_GUEST_DISKS_MAX);
    if (options->output && rf_exists(options->output))
        return rf_fail(&call->error, RF_FAILED, "%s exists; choose a new file", options->output);
    return 0;
}

static void print_match(const json_t *match)
{
    rf_autofree char *where =
        rf_format("disk %lld: %s", rf_json_integer(match, "disk", 0), rf_json_field(match, "path"));
    if (json_object_get(match, "mode"))
        rf_append(&where, " (owner %lld, group %lld, mode %llo)", rf_json_integer(match, "uid", 0),
                  rf_json_integer(match, "gid", 0), rf_json_integer(match, "mode", 0));
    print_row(rf_json_string(match, "backup"), match, where);
    fflush(stdout);
}

static int find_files(struct rf_call *call, struct rf_backup *backup, const struct rf_files_request *request,
                      rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *matches =
        rf_backup_find(backup, call->words[0], options->at, request, call->json ? NULL : print_match, err);
    if (matches && request->output)
        rf_give_to_sudo_user(request->output);
    if (matches && call->json)
        rf_print_json(json_pack("{s:O}", "matches", matches));
    else if (matches && options->output)
        printf("wrote %s%s\n", options->output,
               rf_json_is(json_array_get(matches, 0), "type", "directory") ? " (a tar archive)" : "");
    return matches ? 0 : -1;
}

static int read_files(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    /* To qemu-nbd, a relative path with a colon is a URL. */
    rf_autofree char *output =
        options->output ? rf_format("%s%s", options->output[0] == '/' ? "" : "./", options->output) : NULL;
    if (rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0)
        return -1;
    const struct rf_files_request request = {call->words[1], options->find, options->disk ? options->index + 1 : 0,
                                             output};
    if (options->find)
        return find_files(call, &command.backup, &request, err);
    const json_t *snapshot = rf_backup_choose(&command.backup, call->words[0], options->at, err);
    if (snapshot)
        note_missed(&command.backup, call->words[0], options->at, snapshot);
    rf_autojson json_t *answer =
        snapshot ? rf_backup_files(&command.backup, rf_json_string(snapshot, "id"), &request, err) : NULL;
    if (!answer)
        return -1;
    if (output)
        rf_give_to_sudo_user(output);
    if (call->json)
        rf_print_json(RF_STEAL(answer));
    else
        print_files(answer, options->output);
    return 0;
}

const struct rf_subcommand rf_cmd_backup_list = {
    RF_COMMAND("backup list", "[GUEST] [--json]", list),
    .summary = "list the backups in the repository",
    RF_ONLY_JSON("print the list as JSON"),
    .words = {0, 1, "expected at most one guest"},
    .access = RF_ACCESS_PARTLY,
    .effects = RF_READS_NODE,
    .staff = RF_STAFF_NODE,
};

const struct rf_subcommand rf_cmd_backup_restore = {
    RF_OPERATION(
        "backup restore",
        "GUEST [--at TIME|ID] [--pool POOL] [--live | --trial | --accept-data-loss] [--discard-newer] [--json]",
        restore),
    .summary = "replace a guest with its backup, keeping the old disk as a file",
    .help =
        "Shut the guest down first. TIME is local, as in \"2026-03-01\" or \"2026-03-01 14:30\"; the default is the\n"
        "newest backup of the guest's current disk. The guest's snapshots stay with the old disk.\n"
        "An interrupted restore keeps the guest off until you repeat it, or run 'richtfest guest abandon'.\n"
        "--live applies the profile and returns once the guest is healthy.\n",
    RF_OPTIONS(AT_OPTION,
               RF_FLAG(live, "live", "start the guest at once, and fetch its data in the background",
                       .effects = RF_CHANGES_POWER | RF_CHANGES_NODE),
               RF_FLAG(unattended, "unattended",
                       "with --live and --json, apply as a service does, which leaves other guests alone"),
               RF_TEXT(pool, "pool", "POOL", "restore all disks to this pool"),
               RF_FLAG(trial, "trial", "start the backup as GUEST.trial in an isolated network, beside the guest",
                       .effects = RF_READS_GUEST),
               RF_FLAG(discard_newer, RF_DISCARD_NEWER, "go on although other data of the guest may be newer",
                       .effects = RF_DESTROYS_DATA),
               RF_FLAG(accept_loss, "accept-data-loss", "finish a live restore without the data that it reports lost"),
               RF_FLAG(accept_loss, "accept-loss", "same as --accept-data-loss"), RF_OPTION_EVENTS),
    RF_ONE_GUEST,
    .check = check_restore,
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_GUEST | RF_DESTROYS_DATA,
    .outlives_session = true,
};

const struct rf_subcommand rf_cmd_backup_confirm = {
    RF_COMMAND("backup confirm", "GUEST", confirm_guest),
    .summary = "allow a new disk under a name that has backups of another one",
    .help =
        "The earlier backups are kept and no longer expire. 'richtfest backup restore GUEST --at ID' restores one.\n",
    RF_ONE_GUEST,
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_backup_files = {
    RF_COMMAND("backup files", "GUEST (PATH | --find NAME) [--at TIME|ID] [--disk NUMBER] [--output FILE] [--json]",
               read_files),
    .summary = "list, find or copy files in a guest's backup",
    .help = "Without --output, lists PATH. A temporary VM with 512 MiB of memory and no network reads the backup.\n"
            "--find searches all backups, newest first, and lists each version once. With --output, it copies the "
            "newest.\n",
    RF_OPTIONS(AT_OPTION,
               RF_TEXT(find, "find", "NAME", "search for this file name, in any case; * and ? are wildcards"),
               RF_TEXT(disk, "disk", "NUMBER", "read only this disk; data disks start at 2"),
               RF_TEXT(output, "output", "FILE", "copy PATH to this new file; a directory as a tar archive",
                       .effects = RF_USES_FILES),
               RF_OPTION_JSON("print the result as JSON")),
    .words = {1, 2, "expected a guest and an absolute path"},
    .check = check_files,
    .access = RF_ACCESS_PARTLY,
    .effects = RF_READS_GUEST,
    .outlives_session = true,
};
