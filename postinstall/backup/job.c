/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/job.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/source.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/record.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>

static char *size_of(const json_t *success, const char *key)
{
    return rf_size_text((uint64_t)rf_json_integer(success, key, 0));
}

static const char *text_of(const json_t *success, const char *key)
{
    const char *text = rf_json_string(success, key);
    return text ? text : "unknown";
}

time_t rf_job_unfrozen_since(const json_t *success)
{
    if (strcmp(text_of(success, "consistency"), "crash-consistent") != 0)
        return 0;
    return rf_json_integer(success, "unfrozen_since", rf_json_integer(success, "time", 0));
}

static char *summarize_backup(const json_t *success)
{
    rf_autofree char *size = size_of(success, "size"), *read = size_of(success, "read");
    rf_autofree char *added = size_of(success, "added");
    return rf_format("backup %.8s, %s, read %s of %s, uploaded %s", text_of(success, "snapshot"),
                     text_of(success, "consistency"), read, size, added);
}

static char *summarize_snapshot(const json_t *success)
{
    return rf_format("backup %.8s", text_of(success, "snapshot"));
}

static char *summarize_prune(const json_t *success)
{
    const char *waiting = rf_json_string(success, "waiting_for");
    return waiting ? rf_format("retention was applied; unused space is freed after the backup of %s", waiting)
                   : rf_strdup("retention was applied");
}

static char *summarize_check(const json_t *success)
{
    return rf_format("no errors in the index and in data subset %s", text_of(success, "part"));
}

static char *summarize_test(const json_t *success)
{
    const json_t *probes = json_object_get(success, "probes");
    if (rf_json_true(success, "started_only"))
        return rf_format("backup %.8s was started; nothing inside it was checked", text_of(success, "snapshot"));
    char *text = rf_format("backup %.8s booted and passed", text_of(success, "snapshot"));
    for (size_t i = 0; i < json_array_size(probes); i++)
        rf_append(&text, "%s %s", i ? "," : ":", json_string_value(json_array_get(probes, i)));
    return text;
}

static char *summarize_copy(const json_t *success)
{
    const char *left = rf_json_string(success, "left");
    return rf_format("%s is current for this node; backups copied: %lld%s%s", text_of(success, "repository"),
                     rf_json_integer(success, "copied", 0), left ? "; left to their hosts: those of " : "", left ?: "");
}

/* If another operation has the guest by now, that one has ended the export, or uses one of its own. */
static int recover_backup(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autolock struct rf_lock claim = {0};
    if (rf_guest_claim_try(guest->node, guest->asked->name, RF_OP_BACKUP, &claim, NULL) > 0)
        return rf_backup_source_recover(guest, err);
    return rf_backup_source_thaw(guest, err);
}

static const struct {
    const char *name, *title;
    bool per_guest;
    char *(*summarize)(const json_t *success);
    int (*recover)(const struct rf_node_guest *guest, rf_error **err);
} kinds[RF_JOB_KINDS] = {
    [RF_JOB_BACKUP] = {"backup", "Backup", true, summarize_backup, recover_backup},
    [RF_JOB_NODE] = {"backup-node", "Backup of the node's identity", false, summarize_snapshot, NULL},
    [RF_JOB_COPY] = {"backup-copy", "Copy to the second repository", false, summarize_copy, NULL},
    [RF_JOB_PRUNE] = {"backup-prune", "Pruning of the repository", false, summarize_prune, NULL},
    [RF_JOB_CHECK] = {"backup-check", "Check of the repository", false, summarize_check, NULL},
    [RF_JOB_TEST] = {"backup-test", "Restore test", true, summarize_test, NULL},
    [RF_JOB_RESTORE] = {"backup-restore", "Restore", true, summarize_snapshot, NULL},
};

const char *rf_job_kind_name(enum rf_job_kind kind)
{
    return kinds[kind].name;
}

bool rf_job_per_guest(enum rf_job_kind kind)
{
    return kinds[kind].per_guest;
}

char *rf_job_summary(enum rf_job_kind kind, const json_t *success)
{
    return kinds[kind].summarize(success);
}

static char *join(const char *first, const char *separator, struct rf_job job)
{
    return job.guest ? rf_format("%s%s%s", first, separator, job.guest->asked->name) : rf_strdup(first);
}

char *rf_job_id(struct rf_job job)
{
    return join(kinds[job.kind].name, "/", job);
}

char *rf_job_title(struct rf_job job)
{
    return join(kinds[job.kind].title, " of ", job);
}

static int lock(const rf_node_model *model, struct rf_job job, bool wait, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *own = join(kinds[job.kind].name, ".", job), *name = rf_format("_%s", own);
    return rf_backup_lock(model, name, wait, ret_lock, err);
}

json_t *rf_job_record(const rf_node_model *model, struct rf_job job)
{
    rf_autofree char *name = join(kinds[job.kind].name, ".", job);
    rf_autojson json_t *record = rf_record_load(rf_record(model->root, RF_REC_BACKUP_JOB, name));
    return json_is_object(record) ? RF_STEAL(record) : json_object();
}

static int save(const rf_node_model *model, struct rf_job job, const json_t *record, rf_error **err)
{
    rf_autofree char *name = join(kinds[job.kind].name, ".", job);
    return rf_record_save(rf_record(model->root, RF_REC_BACKUP_JOB, name), record, err);
}

void rf_job_note(const rf_node_model *model, struct rf_job job, const char *key, json_t *value)
{
    rf_autojson json_t *owned = value;
    rf_autolock struct rf_lock held = {0};
    const bool idle = lock(model, job, false, &held, NULL) > 0;
    rf_autojson json_t *record = rf_job_record(model, job);
    if (idle && json_object_set(record, key, owned) == 0)
        save(model, job, record, NULL);
}

static void emit(const struct rf_backup *backup, struct rf_job job, enum rf_state state, const char *message,
                 double seconds)
{
    rf_autofree char *id = rf_job_id(job), *title = rf_job_title(job);
    rf_emit(backup->env->events, &(struct rf_event){.step = id,
                                                    .title = title,
                                                    .state = state,
                                                    .message = message,
                                                    .seconds = seconds,
                                                    .code = state == RF_STATE_FAILED ? RF_FAILED : RF_OK});
}

static void set_outcome(json_t *record, const char *key, const char *message)
{
    json_t *text = json_string(message);
    json_object_set_new(record, key,
                        json_pack("{s:I,s:o}", "time", (json_int_t)time(NULL), "message",
                                  text ? text : json_string("see the journal of richtfest-backup")));
}

static void recover(struct rf_backup *backup, struct rf_job job)
{
    rf_autojson json_t *record = rf_job_record(backup->model, job);
    rf_autoerror rf_error *error = NULL;
    if (json_object_del(record, "running") < 0)
        return;
    if (kinds[job.kind].recover)
        kinds[job.kind].recover(job.guest, &error);
    /* Other members cannot tell for half an hour that its lock in the repository is stale. */
    if (!backup->model->profile->backup.read_only && rf_backup_prepare(backup, NULL) == 0)
        rf_restic_unlock(backup->restic);
    rf_autofree char *left = rf_error_text(error);
    rf_autofree char *message =
        rf_format("interrupted by a signal or a restart of the node%s%s", left ? "; " : "", left ? left : "");
    set_outcome(record, "failure", message);
    emit(backup, job, RF_STATE_FAILED, message, -1);
    save(backup->model, job, record, NULL);
}

static bool marked_running(const rf_node_model *model, struct rf_job job)
{
    rf_autojson json_t *record = rf_job_record(model, job);
    return json_object_get(record, "running") != NULL;
}

bool rf_job_interrupted(const rf_node_model *model, struct rf_job job, bool wait)
{
    rf_autolock struct rf_lock held = {0};
    return (wait || marked_running(model, job)) && lock(model, job, wait, &held, NULL) > 0 &&
           marked_running(model, job);
}

void rf_job_recover(struct rf_backup *backup, struct rf_job job)
{
    rf_autolock struct rf_lock held = {0};
    if (lock(backup->model, job, false, &held, NULL) > 0)
        recover(backup, job);
}

/* It waits for the job's lock, which the kernel releases however this process ends. 0 if it could not be started;
 * the timer's next run then cleans up. */
static pid_t start_guardian(struct rf_job job)
{
    rf_autofree char *id = rf_job_id(job);
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_t actions;
    pid_t pid = 0;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    posix_spawn_file_actions_init(&actions);
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    const int failed = posix_spawn(&pid, "/proc/self/exe", &actions, &attributes,
                                   (char *const *)RF_ARGV("richtfest", "backup", "cleanup", id), environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return failed ? 0 : pid;
}

static void stop_guardian(const pid_t *pid)
{
    if (*pid > 0 && kill(*pid, SIGKILL) == 0)
        waitpid(*pid, NULL, 0);
}

static void conclude(struct rf_backup *backup, struct rf_job job, json_t *record, json_t *details, const char *failure)
{
    const double seconds = rf_now() - backup->env->started;
    const char *skipped = rf_json_string(details, "skipped");
    rf_autofree char *summary = rf_job_summary(job.kind, details);
    json_object_set_new(details, "time", json_incref(json_object_get(record, "running")));
    json_object_set_new(details, "seconds", json_real(seconds));
    json_object_del(record, "running");
    json_object_del(record, "skipped");
    if (failure || skipped) {
        set_outcome(record, failure ? "failure" : "skipped", failure ? failure : skipped);
        emit(backup, job, failure ? RF_STATE_FAILED : RF_SKIPPED, failure ? failure : skipped, seconds);
        return;
    }
    if (!json_object_get(details, "unrecorded")) {
        json_object_del(record, "failure");
        json_object_set(record, "success", details);
    }
    emit(backup, job, RF_DONE, summary, seconds);
}

int rf_job_run(struct rf_backup *backup, struct rf_job job, rf_job_work *work, const void *data, rf_error **err)
{
    rf_autolock struct rf_lock held = {0};
    if (lock(backup->model, job, true, &held, err) < 0)
        return -1;
    recover(backup, job);
    RF_CLEANUP(stop_guardian) const pid_t guardian = start_guardian(job);
    rf_autofree char *id = rf_job_id(job), *title = rf_job_title(job);
    rf_autojson json_t *record = rf_job_record(backup->model, job), *details = json_object();
    rf_autoerror rf_error *error = NULL;
    const struct rf_step step = {.id = id, .title = title};
    if (!json_object_get(record, "since"))
        json_object_set_new(record, "since", json_integer(time(NULL)));
    json_object_set_new(record, "running", json_integer(time(NULL)));
    backup->env->step = &step;
    backup->env->started = rf_now();
    emit(backup, job, RF_STARTED, NULL, -1);
    if (save(backup->model, job, record, &error) == 0)
        work(backup, job.guest, data, details, &error);
    backup->env->step = NULL;
    rf_autofree char *failure = rf_error_text(error);
    conclude(backup, job, record, details, failure);
    if (save(backup->model, job, record, failure ? NULL : err) < 0 && !failure)
        return -1;
    return failure ? rf_fail(err, rf_error_code(error), "%s failed: %s", title, failure) : 0;
}
