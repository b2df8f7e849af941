/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/engine.h"

#include "base/core/memory.h"
#include "installer/engine/boot_upkeep.h"
#include "installer/run/keep_profile.h"
#include "installer/status/disk_errors.h"
#include "installer/status/fallen.h"
#include "installer/status/network_status.h"
#include "postinstall/uplink/uplink_activate.h"

#include <string.h>

int rf_fail_problems(rf_error **err, enum rf_code code, const rf_problems *problems)
{
    rf_autofree char *text = rf_problems_text(problems);
    size_t length = strlen(text);
    if (length && text[length - 1] == '\n')
        text[length - 1] = '\0';
    if (problems->count == 1)
        return rf_fail(err, code, "%s", text + (strncmp(text, "error: ", 7) == 0 ? 7 : 0));
    return rf_fail(err, code, "%zu problems:\n%s", problems->count, text);
}

static void announce(struct rf_session *session, const rf_profile *profile, const struct rf_site *site)
{
    size_t todo = rf_plan_todo(rf_site_plan(site), rf_site_phase(site));
    rf_emit_message(session->events, RF_STARTED, "Richtfest %s: node %s, %zu step%s to do", RF_VERSION,
                    profile->node.id, todo, todo == 1 ? "" : "s");
    if (rf_site_disks(site))
        rf_emit_message(session->events, RF_PROGRESS, "this node no longer matches its profile:\n%s",
                        rf_site_disks(site));
    session->unfit = rf_site_disks(site) || rf_site_waiting(site);
    if (rf_site_waiting(site))
        rf_emit_message(session->events, RF_PROGRESS, "%s", rf_site_waiting(site));
}

static void say(struct rf_session *session, const char *text)
{
    if (text)
        rf_emit_message(session->events, RF_PROGRESS, "%s", text);
}

/* At the end, when what comes up slowly is there. On a node `status` has the members that fell out. */
static void say_disks(struct rf_session *session, enum rf_phase phase, const rf_machine *machine)
{
    rf_autofree char *errors = rf_disk_errors_text(RF_KERNEL_LOG, session->started, machine);
    rf_autofree char *arrays = phase == RF_PHASE_INSTALL ? rf_fallen_text("", machine) : rf_stopped_text("");
    say(session, errors);
    say(session, arrays);
    session->unfit |= arrays != NULL;
}

/* An unreachable node does not fulfil its profile. At boot, the lease may still be on its way. */
static void report_network(struct rf_session *session)
{
    rf_autofree char *problem = rf_network_problem(session->runner, rf_gateway_seconds() / 3);
    say(session, problem);
    session->unfit |= problem != NULL;
}

int rf_engine_apply(struct rf_session *session, const rf_profile *profile, const rf_machine *machine,
                    const struct rf_site_options *options, struct rf_apply_summary *ret_summary, rf_error **err)
{
    /* A RAID rebuild that one step starts can delay the commands of the next by minutes. */
    rf_autorunner rf_runner *runner = rf_runner_patient(session->runner);
    rf_autoproblems rf_problems problems = {0};
    rf_autosite struct rf_site *site = NULL;
    if (rf_site_new(profile, machine, options, &site, &problems, err) < 0)
        return -1;
    if (problems.count)
        return rf_fail_problems(err, RF_BAD_MACHINE, &problems);
    announce(session, profile, site);
    say(session, rf_site_warnings(site));
    if (options->keep && rf_profile_keep(session->events, profile, options->keep, err) < 0)
        return -1;
    rf_autofree char *kill_at = rf_session_kill_at();
    const struct rf_apply_options apply = {.phase = rf_site_phase(site), .kill_at = kill_at};
    struct rf_step_env env = {.runner = runner, .events = session->events};
    int outcome = rf_plan_apply(rf_site_plan(site), &env, &apply, ret_summary, err);
    if (outcome == 0 || rf_site_phase(site) == RF_PHASE_NODE)
        rf_boot_upkeep(&env, profile, machine->environment);
    say_disks(session, rf_site_phase(site), machine);
    if (outcome == 0 && rf_site_phase(site) == RF_PHASE_NODE && machine->network)
        report_network(session);
    json_decref(session->host_keys);
    session->host_keys = json_incref(rf_site_host_keys(site));
    return outcome;
}
