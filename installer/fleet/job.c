/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/job.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/argv.h"
#include "installer/engine/maintenance.h"
#include "installer/run/actor.h"
#include "installer/run/audit.h"
#include "installer/run/cmdline.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define PROGRAM "/usr/bin/richtfest"
#define RECORDS RF_STATE_DIR "/fleet"
#define ANSWERS RF_RUN_DIR "/fleet-answers"
#define UPLOADS RF_POOL_DIR "/fleet" /* an ISO does not fit on every system volume */

enum { KEPT_SECONDS = 7 * RF_FLEET_LIFETIME, POLL_MICROSECONDS = 100000, POLLS_PER_CHECK = 50, RESULT_MAX = 4096 };
enum { ANSWERS_MAX = 16 << 20 };

static char *record_path(const char *id, const char *part)
{
    return rf_format(RECORDS "/%s.%s", id, part);
}

static char *unit_of(const char *id)
{
    return rf_format("richtfest-fleet-%s.service", id);
}

char *rf_fleet_job_payload(const struct rf_fleet_request *request)
{
    return request->action->payload == RF_PAYLOAD_ISO ? rf_format(UPLOADS "/%s.iso", request->id)
                                                      : record_path(request->id, "yaml");
}

/* Returns the bytes that the remaining files occupy. */
static size_t expire(const char *directory, time_t seconds)
{
    rf_autodir DIR *entries = opendir(directory);
    struct stat status;
    size_t left = 0;
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        if (fstatat(dirfd(entries), entry->d_name, &status, 0) < 0)
            continue;
        if (time(NULL) - status.st_mtime > seconds)
            unlinkat(dirfd(entries), entry->d_name, 0);
        else
            left += (size_t)status.st_blocks * S_BLKSIZE;
    }
    return left;
}

bool rf_fleet_job_known(const struct rf_fleet_request *request)
{
    rf_autofree char *path = record_path(request->id, "request");
    expire(RECORDS, KEPT_SECONDS);
    expire(UPLOADS, RF_FLEET_LIFETIME);
    return rf_exists(path);
}

/* The lockout check of `apply` reads the session's address from SSH_CONNECTION. */
int rf_fleet_job_start(const struct rf_fleet_request *request, const json_t *actor, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *path = record_path(request->id, "request"), *text = rf_fleet_request_text(request);
    rf_autofree char *output = record_path(request->id, "output"), *unit = unit_of(request->id);
    const char *source = rf_json_string(actor, "source");
    rf_autofree char *client = source ? rf_format("--setenv=SSH_CONNECTION=%s", source) : NULL;
    rf_autofree char *redirect = rf_format("--property=StandardOutput=append:%s", output);
    if (rf_make_dirs(RECORDS, 0700, err) < 0 || rf_write_file(output, "", 0, 0600, err) < 0 ||
        rf_actor_record(unit, actor, err) < 0 || rf_write_file(path, text, strlen(text), 0600, err) < 0)
        return -1;
    return rf_run_service(runner,
                          RF_ARGV("systemd-run", "--collect", "--unit", unit, "--property=KillMode=mixed",
                                  "--property=RequiresMountsFor=" RF_STATE_DIR, redirect, client ?: "--quiet", PROGRAM,
                                  "fleet", "work", request->id),
                          err);
}

/* False also if systemd does not answer, as during a shutdown. */
static bool unit_has(const char *unit, const char *property, const char *value)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *text = NULL;
    return rf_run_output(runner, RF_ARGV("systemctl", "show", "--value", "--property", property, unit), &text, NULL) ==
               0 &&
           rf_starts_with(text, value);
}

/* An unfinished line waits, unless the job has ended. */
static void relay(FILE *output, bool ended)
{
    rf_autofree char *line = NULL;
    size_t capacity = 0;
    clearerr(output);
    for (ssize_t length; (length = getline(&line, &capacity, output)) > 0;) {
        if (line[length - 1] != '\n' && !ended) {
            fseek(output, -length, SEEK_CUR);
            return;
        }
        printf("| %.*s\n", (int)strcspn(line, "\n"), line);
    }
}

static bool booted_with(const char *argument)
{
    rf_autofree char *value = rf_cmdline(argument);
    return value;
}

/* Whether a boot after `left` has started the guests and can no longer fall back. */
static bool has_returned(const char *left)
{
    rf_autofree char *boot = rf_boot_id();
    return strcmp(left, boot) != 0 && (!booted_with("richtfest.trial") || rf_exists(RF_TRIAL_GOOD)) &&
           unit_has("richtfest-apply.service", "Job", "\n");
}

static void print_result(const json_t *result)
{
    const char *left = rf_json_string(result, "rebooted");
    if (!result)
        printf("| the command was interrupted on the node, or its disk is full\nexit %d\n", RF_FAILED);
    else if (left && !has_returned(left))
        puts("rebooting");
    else if (left && booted_with("richtfest.fallback"))
        printf("| the new system did not boot, and the node fell back to the previous one\nexit %d\n", RF_FAILED);
    else
        printf("exit %lld\n", rf_json_integer(result, "exit", RF_FAILED));
}

int rf_fleet_job_follow(const struct rf_fleet_request *request, rf_error **err)
{
    rf_autofree char *path = record_path(request->id, "output"), *end = record_path(request->id, "result");
    rf_autofree char *unit = unit_of(request->id);
    rf_autofile FILE *output = fopen(path, "re");
    if (!output)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    puts("accepted");
    for (unsigned poll = 1; !rf_exists(end); poll++, usleep(POLL_MICROSECONDS)) {
        relay(output, false);
        if (fflush(stdout) != 0)
            return rf_fail(err, RF_FAILED, "the connection was lost");
        if (poll % POLLS_PER_CHECK == 0 && unit_has(unit, "ActiveState", "inactive"))
            break;
    }
    rf_autojson json_t *result = rf_json_load(end, RESULT_MAX, NULL);
    relay(output, true);
    print_result(result);
    return 0;
}

static int execute(const char *const *argv, FILE *output)
{
    RF_CLEANUP(posix_spawn_file_actions_destroy) posix_spawn_file_actions_t actions;
    int status = -1;
    pid_t pid;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fileno(output), STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, fileno(output), STDERR_FILENO);
    if (posix_spawn(&pid, PROGRAM, &actions, NULL, (char *const *)argv, environ) == 0)
        TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    return WIFEXITED(status) ? WEXITSTATUS(status) : RF_FAILED;
}

static int reboot_if_switched(void)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *text = NULL;
    if (rf_run_output(runner, RF_ARGV(PROGRAM, "root", "list", "--json"), &text, NULL) < 0)
        return RF_FAILED;
    rf_autojson json_t *roots = json_loads(text, 0, NULL);
    return json_equal(json_object_get(roots, "running"), json_object_get(roots, "default"))
               ? RF_OK
               : execute(RF_ARGV("richtfest", "reboot"), stdout);
}

static int perform(const struct rf_fleet_request *request, FILE *output)
{
    rf_autotemporary char *payload = rf_fleet_job_payload(request);
    rf_autofree char *name = request->action->payload == RF_PAYLOAD_NAME ? rf_read_line(payload) : NULL;
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_add(&argv, "richtfest");
    rf_argv_list(&argv, request->action->words);
    if (request->action->payload != RF_PAYLOAD_NONE)
        rf_argv_add(&argv, name ?: payload);
    if (request->action->replaces)
        rf_argv_list(&argv, RF_ARGV("--replaces", request->replaces));
    rf_argv_add(&argv, NULL);
    return execute(argv.words, output);
}

/* A workstation of release 0.2.0 resumes a cut-off answer by repeating the request and skipping the lines that it has.
 * Failures are ignored, so that a full node still answers. */
static void keep_answer(const char *path, FILE *output)
{
    rf_autofree char *buffer = rf_format("/proc/self/fd/%d", fileno(output));
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(buffer, ANSWERS_MAX, &text, &size, NULL) < 0)
        return;
    if (expire(ANSWERS, RF_FLEET_LIFETIME) + size > ANSWERS_MAX)
        rf_remove_tree(ANSWERS, NULL);
    if (rf_make_dirs(ANSWERS, 0700, NULL) == 0)
        rf_write_file(path, text, size, 0600, NULL);
}

static void print_answer(FILE *output, int code)
{
    rewind(output);
    relay(output, true);
    printf("exit %d\n", code);
}

static bool repeat_answer(const char *path)
{
    rf_autofile FILE *output = fopen(path, "re");
    if (!output)
        return false;
    puts("accepted");
    print_answer(output, RF_OK);
    return true;
}

int rf_fleet_job_read(const struct rf_fleet_request *request, rf_error **err)
{
    rf_autofree char *path = rf_format(ANSWERS "/%s", request->id);
    if (repeat_answer(path))
        return 0;
    rf_autofile FILE *output = fdopen(memfd_create("answer", MFD_CLOEXEC), "r");
    if (!output)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot buffer the answer");
    puts("accepted");
    fflush(stdout);
    const int code = perform(request, output);
    if (code == RF_OK)
        keep_answer(path, output);
    print_answer(output, code);
    return 0;
}

static void ignore(int number)
{
    (void)number;
}

int rf_fleet_job_work(const char *id, rf_error **err)
{
    rf_autofree char *path = record_path(id, "request"), *end = record_path(id, "result"), *line = NULL;
    rf_autofree char *boot = rf_boot_id(), *unit = unit_of(id);
    struct rf_fleet_request request;
    /* The result of a command that reboots must still be recorded. Unlike SIG_IGN, a handler is not inherited. */
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = ignore, .sa_flags = SA_RESTART}, NULL);
    if (rf_read_file(path, RESULT_MAX, &line, NULL, err) < 0 || rf_fleet_request_parse(line, &request, err) < 0)
        return -1;
    int code = perform(&request, stdout);
    if (code == RF_OK && request.action->applies)
        code = execute(RF_ARGV("richtfest", "apply", "--node"), stdout);
    if (code == RF_OK && request.action->switches)
        code = reboot_if_switched();
    rf_autofree char *message = rf_format("fleet %s failed with exit status %d", request.action->name, code);
    if (code != RF_OK)
        rf_audit_record(NULL, "command-failed", message);
    rf_actor_record(unit, NULL, NULL);
    rf_autojson json_t *result = json_pack("{s:i,s:s*}", "exit", code, "rebooted", rf_leave_rebooting() ? boot : NULL);
    return rf_json_save(end, result, err);
}
