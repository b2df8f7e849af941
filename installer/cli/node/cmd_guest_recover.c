/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest recover. */
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "installer/jobs/recover_choice.h"
#include "installer/run/audit.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/placement.h"
#include "postinstall/recovery/rule.h"

#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#define SPOOL RF_STATE_DIR "/report-backup.spool"
enum { BACKUPS_SHOWN = 3, ANSWER_MINUTES = 15 };

struct options {
    struct rf_recover_request request;
    const char *from;
    bool yes, discard_newer, dry_run;
};

struct guests {
    struct rf_recovery *items;
    size_t count;
    json_t *found; /* the result of rf_recover_plan for each */
    json_t *answers;
    char *off;     /* the silent node that they were on, or NULL */
    bool takeover; /* it is the leader */
};

static void guests_clear(struct guests *guests)
{
    for (size_t i = 0; i < guests->count; i++)
        rf_recovery_close(&guests->items[i]);
    free(guests->items);
    json_decref(guests->found);
    json_decref(guests->answers);
    free(guests->off);
}

static json_t *plan_of(const json_t *found, size_t number)
{
    return json_array_get(json_object_get(found, "plans"), number);
}

static json_t *choice_of(const json_t *found, size_t number)
{
    return json_object_get(plan_of(found, number), "choice");
}

/* Names and remarks may come from a repository or another node, and must not control the terminal. */
static void RF_PRINTF(1, 2) print_line(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    for (char *c = text; *c; c++)
        *c = (unsigned char)*c < ' ' ? ' ' : *c;
    puts(text);
}

static void print_candidate(const json_t *candidate, int width)
{
    const time_t taken = rf_version_of(candidate).time, now = time(NULL);
    const bool undated = rf_json_true(candidate, "undated");
    const char *remark = rf_json_string(candidate, "remark");
    rf_autofree char *date = rf_date_text(taken), *age = rf_seconds_text(now > taken ? (double)(now - taken) : 0);
    rf_autofree char *missing =
        rf_candidate_state(candidate) == RF_DATA_DAMAGED ? NULL : rf_candidate_missing(candidate);
    rf_autofree char *state = rf_strdup(missing && !remark ? "incomplete" : rf_json_field(candidate, "state"));
    if (remark)
        rf_append(&state, ": %s", remark);
    if (missing)
        rf_append(&state, "%s disk %s is missing or damaged", remark ? ";" : ":", missing);
    print_line("  %-*s  %-15s  %-20s  %-12s  %s", width, rf_json_field(candidate, "id"), rf_candidate_label(candidate),
               undated ? "unknown" : date, undated ? "-" : age, state);
}

static bool is_planned(const json_t *found, const json_t *candidate)
{
    return json_equal(json_object_get(choice_of(found, 0), "candidate"), candidate);
}

static void print_search(const json_t *found)
{
    const json_t *candidates = json_object_get(found, "candidates"), *silent = json_object_get(found, "silent");
    size_t backups = 0, hidden = 0, width = strlen("ID");
    for (size_t i = 0; i < json_array_size(candidates); i++)
        width = MAX(width, strlen(rf_json_field(json_array_get(candidates, i), "id")));
    printf("Data of %s, newest first:\n  %-*s  %-15s  %-20s  %-12s  STATE\n", rf_json_field(found, "guest"), (int)width,
           "ID", "WHAT", "TIME", "AGE");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        if (rf_candidate_is_backup(candidate) && ++backups > BACKUPS_SHOWN && !is_planned(found, candidate))
            hidden++;
        else
            print_candidate(candidate, (int)width);
    }
    if (hidden)
        printf("  and %zu older backup%s\n", hidden, hidden == 1 ? "" : "s");
    for (size_t i = 0; i < json_array_size(silent); i++) {
        const json_t *entry = json_array_get(silent, i);
        if (!rf_json_is(entry, "kind", "backup")) /* that is among a plan's doubts */
            print_line("  Not searched: %s %s (%s)", rf_json_field(entry, "kind"), rf_json_field(entry, "place"),
                       rf_json_field(entry, "reason"));
    }
}

static void print_plans(const json_t *found)
{
    for (size_t number = 0; plan_of(found, number); number++) {
        const json_t *steps = json_object_get(plan_of(found, number), "steps");
        const json_t *doubts = json_object_get(plan_of(found, number), "doubts");
        if (plan_of(found, 1))
            printf("\n%zu. %s:\n", number + 1, rf_json_field(plan_of(found, number), "title"));
        else
            printf("\n%s:\n", rf_json_field(plan_of(found, number), "title"));
        for (size_t i = 0; i < json_array_size(steps); i++)
            print_line("  - %s", json_string_value(json_array_get(steps, i)));
        for (size_t i = 0; i < json_array_size(doubts); i++)
            print_line("  Warning: %s", json_string_value(json_array_get(doubts, i)));
    }
    const json_t *notes = json_object_get(found, "notes");
    puts("");
    for (size_t i = 0; i < json_array_size(notes); i++)
        print_line("Note: %s", json_string_value(json_array_get(notes, i)));
}

static void print_all(const struct guests *guests)
{
    const json_t *all = guests->found;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *found = json_array_get(all, i);
        if (json_object_get(found, "candidates"))
            print_search(found);
        if (json_array_size(all) > 1 && rf_json_string(found, "refusal"))
            print_line("%s is left out: %s", rf_json_field(found, "guest"), rf_json_field(found, "refusal"));
        print_plans(found);
    }
    if (guests->count == 1 && json_array_size(json_object_get(json_array_get(all, 0), "candidates")) > 1)
        puts("For other data, run the command with --use ID or --at TIME.");
    if (guests->takeover)
        printf("This node takes the cluster's leadership over from %s.\n", guests->off);
    fflush(stdout);
}

/* A host that answers has the guest's newest disks, and its own record of them. */
static int require_reach(const struct rf_recovery *recovery, const char *from, rf_error **err)
{
    const struct rf_node_guest *guest = recovery->guest;
    const char *name = guest->asked->name;
    const struct rf_guest_entry entry = rf_cluster_entry(guest->node->cluster, name);
    if (from && !rf_same(from, entry.host) && !rf_same(from, entry.former))
        return rf_fail(err, RF_BAD_MACHINE, "%s was not on %s", name, from);
    if (rf_guest_is_local(guest))
        return 0;
    if (entry.ha)
        return rf_fail(
            err, RF_BAD_MACHINE,
            "%s is highly available, and Pacemaker fails it over; to restore it, run the command on its host", name);
    if (!entry.recorded || (rf_rpc_result(recovery->answers, guest->host) && !entry.lost))
        return rf_fail(err, RF_BAD_MACHINE, "%s is on node %s; run the command there", name, guest->host);
    return 0;
}

static json_t *names_of(struct rf_call *call, const json_t *answers, rf_error **err)
{
    const char *from = ((const struct options *)call->options)->from;
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open_partly(&node, err) < 0)
        return NULL;
    if (from && !rf_cluster_member(node.model->cluster, from))
        rf_fail(err, RF_BAD_MACHINE,
                "'%s' is not a member of this node's cluster; 'richtfest status --cluster' lists the members' ids",
                from);
    else if (from && (rf_same(from, node.profile->node.id) || rf_rpc_result(answers, from)))
        rf_fail(err, RF_BAD_MACHINE,
                "%s is running; 'richtfest guest move' moves its guests, and 'richtfest guest recover GUEST' on a "
                "guest's node recovers one",
                from);
    else
        return call->count ? json_pack("[o]", json_string_nocheck(call->words[0]))
                           : rf_recover_guests_of(node.model, from);
    return NULL;
}

/* The node on which the guest is to run. */
static const char *target_of(const struct rf_recovery *recovery, const json_t *choice)
{
    return rf_json_string(json_object_get(choice, "candidate"), "node") ?: recovery->guest->node->profile->node.id;
}

/* With several guests, the failure of one leaves only that one out. */
static int plan_all(struct rf_call *call, struct guests *guests, bool claim, rf_error **err)
{
    const struct options *options = call->options;
    rf_autojson json_t *names =
        rf_recovery_sync(rf_call_runner(call), &guests->answers, err) < 0 ? NULL : names_of(call, guests->answers, err);
    if (!names)
        return -1;
    guests->items = rf_alloc((json_array_size(names) + 1) * sizeof(*guests->items));
    for (uint64_t promised = 0; guests->count < json_array_size(names);) {
        const char *name = json_string_value(json_array_get(names, guests->count));
        struct rf_recovery *recovery = &guests->items[guests->count++];
        rf_autoerror rf_error *why = NULL;
        *recovery = (struct rf_recovery){rf_call_env(call), .answers = guests->answers, .promised = promised};
        const bool open =
            rf_recovery_open(recovery, name, claim, &why) == 0 && require_reach(recovery, options->from, &why) == 0;
        json_t *found = open ? rf_recover_plan(recovery, &options->request, &why) : NULL;
        if (!found && call->count)
            return rf_fail_as(err, rf_error_code(why) == RF_USAGE ? RF_USAGE : RF_BAD_MACHINE, why);
        if (choice_of(found, 0) && rf_same(target_of(recovery, choice_of(found, 0)), call->node.profile->node.id))
            promised += recovery->guest->memory + RF_GUEST_OVERHEAD;
        rf_autofree char *text = rf_error_text(why);
        json_array_append_new(guests->found,
                              found ?: json_pack("{s:s,s:s,s:[]}", "guest", name, "refusal", text, "plans"));
    }
    return 0;
}

/* The node that must be off, or NULL. */
static int find_silent_host(struct rf_call *call, struct guests *guests, rf_error **err)
{
    const char *off = ((const struct options *)call->options)->from;
    for (size_t i = 0; !off && i < guests->count; i++)
        off = rf_json_string(choice_of(json_array_get(guests->found, i), 0), "off");
    rf_autocluster rf_cluster *cluster = off ? rf_cluster_load("", NULL) : NULL;
    guests->off = rf_strdup(off);
    guests->takeover = cluster && rf_same(cluster->leader->id, off);
    return guests->takeover ? rf_recovery_lead(rf_call_runner(call), guests->answers, off, true, err) : 0;
}

/* --yes is given before the plan is known, and so covers neither a silent host nor newer data. */
static int check_unattended(const struct options *options, const struct guests *guests, rf_error **err)
{
    if (guests->off && !options->from)
        return rf_fail(err, RF_BAD_MACHINE, "make sure that %s is powered off, then add --from %s", guests->off,
                       guests->off);
    for (size_t i = 0; !options->discard_newer && i < guests->count; i++) {
        const json_t *plan = plan_of(json_array_get(guests->found, i), 0);
        rf_autofree char *doubts = rf_json_join(json_object_get(plan, "doubts"), "; ");
        if (rf_json_false(plan, "safe"))
            return rf_fail(err, RF_BAD_MACHINE, "%s; to go on all the same, add --" RF_DISCARD_NEWER, doubts);
    }
    return 0;
}

/* Returns the index of the chosen plan. The claims stop the guests' backups, so it does not wait for ever. */
static int ask(const struct guests *guests, rf_error **err)
{
    const json_t *only = guests->count == 1 ? json_array_get(guests->found, 0) : NULL;
    const size_t plans = json_array_size(json_object_get(only, "plans"));
    if (guests->off)
        printf("%s does not answer. It must be powered off, or its guests would run twice. Go on only if it is.\n",
               guests->off);
    rf_autofree char *numbered =
        rf_format("No disk is deleted. Run plan %s? Anything else cancels: ", plans > 2 ? "1, 2 or 3" : "1 or 2");
    rf_autofree char *line =
        rf_ask(plans > 1 ? numbered : "No disk is deleted. Run this plan? [y/N] ", ANSWER_MINUTES * 60);
    if (!strcasecmp(line, "y") || !strcasecmp(line, "yes"))
        return 0;
    return line[0] >= '1' && !line[1] && (size_t)(line[0] - '1') < plans
               ? line[0] - '1'
               : rf_fail(err, RF_BAD_MACHINE, "cancelled; nothing was changed");
}

static char *describe_result(const struct rf_recovery *recovery, const json_t *choice)
{
    const json_t *candidate = json_object_get(choice, "candidate");
    const char *name = rf_json_field(choice, "guest");
    const char *node = target_of(recovery, choice);
    rf_autofree char *data = rf_candidate_kind(candidate) == RF_DATA_PRESENT ? rf_strdup("its present disks")
                                                                             : rf_candidate_text(candidate, name);
    return rf_format("%s runs on %s from %s", name, node, data);
}

static bool needs_download(const json_t *choice)
{
    return rf_candidate_is_backup(json_object_get(choice, "candidate")) || json_object_get(choice, "backup");
}

/* Copies start within seconds, and so do not wait for the downloads. */
static int run_all(struct rf_call *call, struct guests *guests, size_t number)
{
    rf_autofree char *failures = NULL, *results = NULL;
    rf_autoerror rf_error *error = NULL;
    rf_call_report(call, call->node.profile, SPOOL);
    if (guests->takeover && rf_recovery_lead(rf_call_runner(call), guests->answers, guests->off, false, &error) < 0)
        return rf_call_end(call, error, NULL);
    if (guests->takeover)
        results = rf_strdup("this node is the leader now");
    for (size_t turn = 0; turn < 2 * guests->count; turn++) {
        const json_t *found = json_array_get(guests->found, turn % guests->count);
        struct rf_recovery *recovery = &guests->items[turn % guests->count];
        json_t *choice = choice_of(found, number);
        rf_autoerror rf_error *why = NULL;
        if (needs_download(choice) != (turn >= guests->count))
            continue;
        recovery->env = rf_call_env(call);
        const bool done = choice && rf_recovery_run(recovery, choice, &why) == 0;
        if (!choice)
            rf_fail(&why, RF_FAILED, "%s", rf_json_field(found, "refusal"));
        rf_autofree char *text = done ? describe_result(recovery, choice) : rf_error_text(why);
        if (done) {
            rf_audit("guest-recover", "%s", text);
            rf_append(&results, "%s%s", results ? "\n" : "", text);
        } else {
            rf_append(&failures, "%s%s is not recovered: %s", failures ? "\n" : "", rf_json_field(found, "guest"),
                      text);
        }
    }
    for (size_t i = 0; i < guests->count; i++)
        if (choice_of(json_array_get(guests->found, i), number))
            rf_recovery_follow(&guests->items[i], choice_of(json_array_get(guests->found, i), number));
    if (guests->takeover)
        rf_run_argv(rf_call_runner(call), RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
    if (failures)
        rf_fail(&error, RF_FAILED, "%s%s%s", failures, results ? "\n" : "", results ?: "");
    return rf_call_end(call, error, results ?: "that node has no guest left to recover");
}

static const char *only_refusal(const json_t *all)
{
    for (size_t i = 0; i < json_array_size(all); i++)
        if (plan_of(json_array_get(all, i), 0))
            return NULL;
    return json_array_size(all) > 1 ? "none of these guests can be recovered"
                                    : rf_json_string(json_array_get(all, 0), "refusal");
}

static int recover(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const bool only_plan = options->dry_run || (call->json && !options->yes);
    RF_CLEANUP(guests_clear) struct guests guests = {.found = json_array()};
    if (plan_all(call, &guests, !only_plan, err) < 0 || find_silent_host(call, &guests, err) < 0)
        return -1;
    if (call->json && only_plan)
        return rf_call_print(
            call, json_pack("{s:O,s:s*,s:b}", "guests", guests.found, "off", guests.off, "takeover", guests.takeover),
            NULL);
    if (!call->json)
        print_all(&guests);
    if (only_refusal(guests.found) && (call->count || !guests.takeover))
        return rf_fail(err, RF_BAD_MACHINE, "%s", only_refusal(guests.found));
    if (!guests.count && !guests.takeover)
        return run_all(call, &guests, 0);
    if (only_plan)
        return 0;
    const int number = options->yes ? check_unattended(options, &guests, err) : ask(&guests, err);
    return number < 0 ? -1 : run_all(call, &guests, (size_t)number);
}

static int check(struct rf_call *call)
{
    const struct options *options = call->options;
    if (!call->count && !options->from)
        return rf_wrong_words(call);
    if (options->request.use && (options->request.at || !call->count))
        return rf_usage(call, "--use needs a guest, and excludes --at");
    if (options->dry_run && options->yes)
        return rf_usage(call, "--dry-run excludes --yes");
    if (!options->yes)
        call->output = RF_OUTPUT_TEXT;

    return 0;
}

const struct rf_subcommand rf_cmd_guest_recover = {
    RF_OPERATION(
        "guest recover",
        "[GUEST] [--from NODE] [--use ID | --at TIME|ID] [--pool POOL] [--dry-run | --yes [--discard-newer]] [--json]",
        recover),
    .summary = "find a guest's newest data, and start the guest from it",
    .help =
        "Lists the guest's disks, copies and backups, proposes the newest usable data, and asks once. It powers off\n"
        "a hung guest and deletes no disk. Repeat it after an interruption.\n"
        "--json prints the candidates and plans and changes nothing; with --yes, it prints events.\n"
        "Exit status 2: refused or cancelled, and nothing changed. Exit status 3: it failed for a guest.\n",
    RF_OPTIONS(RF_TEXT(from, "from", "NODE", "recover the guests of this member, which is powered off",
                       .effects = RF_CHANGES_CLUSTER),
               RF_TEXT(request.use, "use", "ID", "use the data with this id in the list"),
               RF_TEXT(request.at, "at", "TIME|ID", "use the last backup by this time, or the one with this id"),
               RF_TEXT(request.pool, "pool", "POOL", "put all disks into this pool"),
               RF_FLAG(dry_run, "dry-run", "only show the data and the plan"),
               RF_FLAG(yes, "yes", "run the proposal without asking, unless it has a warning"),
               RF_FLAG(discard_newer, RF_DISCARD_NEWER, "with --yes, run it in spite of warnings"),
               RF_OPTION_JSON("print the plan as JSON, or with --yes the events")),
    .words = {0, 1, "expected one guest, or --from NODE"},
    .check = check,

    .access = RF_ACCESS_PARTLY,
    .effects = RF_READS_NODE | RF_CHANGES_POWER | RF_CHANGES_GUEST | RF_CHANGES_CLUSTER | RF_DESTROYS_DATA,
    .outlives_session = true,
};
