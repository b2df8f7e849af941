/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster maintain, and the apt hook that points to it. */
#include "base/core/file.h"
#include "base/run/hangup.h"
#include "installer/cli/frame.h"
#include "installer/engine/leave.h"
#include "installer/run/node_lock.h"
#include "postinstall/ha/stack.h"
#include "postinstall/update/packages.h"
#include "postinstall/update/record.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define WHAT "richtfest cluster maintain"

enum { HOOK_INPUT_MAX = 16 << 20 };

struct options {
    bool force;
};

static void ignore(int number)
{
    (void)number;
}

/* Not through a runner: the command gets the terminal. Its signals reach this process too, which must keep the stack
 * stopped until the command has ended. */
static int run_in_terminal(char **argv, rf_error **err)
{
    static const int signals[] = {SIGINT, SIGQUIT};
    const struct sigaction action = {.sa_handler = ignore, .sa_flags = SA_RESTART};
    pid_t pid;
    int status;
    for (size_t i = 0; i < RF_COUNT(signals); i++)
        sigaction(signals[i], &action, NULL);
    rf_survive_hangup();
    umask(022);
    const int failure = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);
    if (failure || waitpid(pid, &status, 0) < 0)
        return rf_fail_errno(err, RF_FAILED, failure ?: errno, "cannot run %s", argv[0]);
    if (status == 0)
        return 0;
    return rf_fail(err, RF_FAILED, "%s failed with exit status %d", argv[0],
                   WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

/* The command may need the node lock, as apt's hooks do. */
static int run_outside(struct rf_leave *leave, char **argv, rf_error **err)
{
    int outcome = rf_leave(leave, leave->force, err);
    rf_lock_release(leave->node_lock);
    if (outcome == 0)
        outcome = run_in_terminal(argv, err);
    rf_autoerror rf_error *pending = NULL;
    rf_leave_return(leave, true, &pending);
    rf_autofree char *why = rf_error_text(pending);
    if (why)
        rf_step_note(leave->env, "%s", why);
    return outcome;
}

static int maintain(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_profile *profile = call->node.profile;
    if (!profile->cluster.id)
        return rf_fail(err, RF_BAD_MACHINE, "this node is not a cluster member; run the command directly");
    if (rf_node_lock(RF_RUN_DIR, WHAT, &call->node.lock, NULL, err) < 0)
        return -1;
    rf_call_session(call, RF_STATE_EVENTS, profile->node.id);
    rf_autoleave struct rf_leave leave = {.profile = profile,
                                          .env = rf_call_env(call),
                                          .command = WHAT,
                                          .node_lock = &call->node.lock,
                                          .force = options->force};
    run_outside(&leave, call->words, err);
    return rf_call_end(call, *err, "the maintenance command has finished");
}

const struct rf_subcommand rf_cmd_cluster_maintain = {
    RF_COMMAND("cluster maintain", "[--force] -- COMMAND …", maintain),
    .summary = "run a command while this member is out of service",
    .help =
        "Checks the cluster and moves the HA guests like 'richtfest reboot', and stops Corosync and Pacemaker. After\n"
        "the command they start again, and the HA guests are protected again. Other guests keep running.\n"
        "Exit status 2: the node cannot leave now. Exit status 3: a move or the command failed.\n",
    RF_OPTIONS(RF_FLAG(force, "force", "go on even if a check fails; HA guests may restart or stay off")),
    .words = {1, RF_MANY, "expected a command, such as: -- apt upgrade"},
    .access = RF_ACCESS_PROFILE,
    .effects = RF_GIVES_ROOT | RF_CHANGES_NODE | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};

static int check_packages(rf_error **err)
{
    rf_autofree char *input = NULL;
    if (rf_read_file("/dev/stdin", HOOK_INPUT_MAX, &input, NULL, err) < 0)
        return -1;
    rf_autojson json_t *changes = rf_packages_stack_changes(input);
    rf_autofree char *names = rf_update_names(changes);
    if (!*names || !rf_leave_needed() || (!rf_stack_started() && rf_leave_ceph_held()))
        return 0;
    return rf_fail(err, RF_BAD_MACHINE,
                   "changing %s would restart the cluster stack, which can stop HA guests or reset a node; nothing was "
                   "installed. Run apt as 'sudo " WHAT " -- apt ...'",
                   names);
}

const struct rf_subcommand rf_cmd_apt_guard = {
    RF_SERVICE("apt-guard", check_packages),
    .summary = "stop apt from changing the packages of a running cluster stack",
    .effects = RF_READS_NODE,
};
