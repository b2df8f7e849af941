/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet remove-admin. Each node gets its own stored profile without the admin, so that no other pending
 * change is rolled out with it, and no failing node has to stop the others. */
#include "base/core/printable.h"
#include "base/core/units.h"
#include "image/medium/signers.h"
#include "installer/cli/fleet/removal.h"
#include "installer/fleet/admin_files.h"
#include "installer/fleet/exposure.h"
#include "installer/fleet/plan.h"
#include "installer/fleet/status.h"
#include "profiles/admin_edit.h"
#include "profiles/yaml/emit.h"
#include "profiles/yaml/yaml.h"

#include <fnmatch.h>
#include <string.h>

enum { RETRY_SECONDS = 5 };

static void removal_clear(struct removal *self)
{
    rf_fleet_command_close(&self->command);
    free(self->mark);
    json_decref(self->keys);
    json_decref(self->details);
}

static int find_keys(struct removal *self, rf_error **err)
{
    const struct rf_argv *given = &self->command.options.keys;
    rf_autofree char *silent = NULL;
    bool former = false;
    self->keys = rf_fleet_admin_keys(&self->command.fleet, self->name);
    FOR_TASKS(task, self)
    {
        former |= rf_fleet_former_admin(task->node, self->name) != NULL;
        if (rf_fleet_row_is(task->node->row, "failed"))
            rf_append(&silent, "%s %s", silent ? "" : "; these nodes did not answer:", task->node->id);
    }
    if (!former && !json_object_size(self->keys))
        return rf_fail(err, RF_BAD_PROFILE, "no profile and no node that answered has an admin %s%s", self->name,
                       silent ?: "");
    for (size_t i = 0; i < given->count; i++) {
        if (!json_object_get(self->keys, given->words[i]) &&
            rf_fleet_admin_owns(&self->command.fleet, NULL, given->words[i]))
            return rf_fail(err, RF_BAD_PROFILE,
                           "%s is another admin's key; if that is wrong, delete it from the profiles first",
                           given->words[i]);
        json_object_set(self->keys, given->words[i], json_true());
    }
    for (size_t i = 0; i < self->command.options.not_keys.count; i++)
        if (json_object_del(self->keys, self->command.options.not_keys.words[i]) < 0)
            fprintf(stderr, "richtfest: warning: --not-key %s matches no key of %s\n",
                    self->command.options.not_keys.words[i], self->name);
    if (!json_object_size(self->keys))
        return rf_fail(err, RF_BAD_PROFILE,
                       "the keys of the former admin %s are no longer known; name them with --key%s", self->name,
                       silent ?: "");
    return rf_fleet_admin_check_namesakes(&self->command.fleet, self->name, self->keys, err);
}

/* Emitting resolves any aliases, but loses the comments. */
static char *without_admin(const char *text, const rf_node *stored, const char *name)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *flat = rf_yaml_emit(stored);
    rf_autonode rf_node *again = rf_yaml_read("", flat, strlen(flat), &ignored);
    const rf_node *entry = rf_admin_entry(again, name);
    return rf_admin_delete(text, stored, rf_admin_entry(stored, name))
               ?: entry ? rf_admin_delete(flat, again, entry)
                        : NULL;
}

static bool has_unfinished_run(const struct rf_fleet_node *node)
{
    return rf_json_true(node->row, "pending") || !rf_json_true(node->row, "applied");
}

/* A profile without the admin is applied again, because its last run may not have got far enough. A member that still
 * has the admin gets the change from its leader. */
static void prepare(const struct removal *self, struct rf_fleet_task *task)
{
    rf_autonode rf_node *stored = rf_fleet_pulled(task);
    const bool listed = rf_admin_entry(stored, self->name);
    if (listed && follows_leader(task->node))
        return;
    if (has_unfinished_run(task->node) && rf_fleet_key_reassigned(task->node, self->keys, self->name)) {
        rf_fleet_task_fail(task, "its stored profile was not applied, because it gives the key to another admin");
        return;
    }
    task->payload = listed ? without_admin(task->output, stored, self->name) : rf_strdup(task->output);
    if (!stored || !task->payload)
        rf_fleet_task_fail(task, "its stored profile cannot be edited");
}

static int prepare_all(struct removal *self, rf_error **err)
{
    struct rf_fleet_batch *batch = &self->command.batch;
    FOR_TASKS(task, self)
    {
        if (!task->failure && !is_exposed(self, task->node))
            task->state = RF_TASK_UNCHANGED;
    }
    if (rf_fleet_batch_run(batch, "pull", err) < 0)
        return -1;
    rf_autofree char *signer =
        batch->list ? rf_signers_identify(&rf_signed_request, batch->list, batch->signature, NULL) : NULL;
    if (rf_fleet_admin_owns(batch->fleet, self->name, signer))
        return rf_fail(err, RF_BAD_MACHINE,
                       "you sign with a key of %s; another admin must run this command, unless you first delete that "
                       "key from the entry",
                       self->name);
    FOR_TASKS(task, self)
    {
        if (task->state == RF_TASK_UNTOUCHED)
            prepare(self, task);
    }
    return 0;
}

/* For requests that must not change the nodes' results. */
static struct rf_fleet_batch side_batch(const struct removal *self)
{
    const struct rf_fleet_batch *own = &self->command.batch;
    struct rf_fleet_batch batch = {own->fleet, .patience = own->patience, .read_seconds = own->read_seconds};
    rf_fleet_batch_open(&batch);
    return batch;
}

static int show_unfinished_runs(const struct removal *self, rf_error **err)
{
    rf_autobatch struct rf_fleet_batch plans = side_batch(self);
    for (size_t i = 0; i < plans.fleet->count; i++)
        if (has_unfinished_run(plans.tasks[i].node))
            plans.tasks[i].payload = rf_strdup(self->command.batch.tasks[i].payload);
    if (rf_fleet_batch_run(&plans, "plan", err) < 0)
        return -1;
    for (const struct rf_fleet_task *task = plans.tasks; task < plans.tasks + plans.fleet->count; task++) {
        rf_autofree char *steps = task->request.action ? rf_fleet_plan_steps(task) : NULL;
        if (steps)
            fprintf(stderr, "%s has not fully applied its stored profile; the rest is applied too:\n%s\n",
                    task->node->id, task->failure ?: steps);
    }
    return 0;
}

/* Applying a profile starts every guest, and so does replacing the secrets. */
static void list_guests_that_start(const struct rf_fleet_node *node)
{
    const json_t *guests = json_object_get(node->row, "guests");
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (rf_json_is(json_array_get(guests, i), "state", "shut off"))
            rf_append(&names, " %s", rf_json_string(json_array_get(guests, i), "name") ?: "?");
    if (names)
        fprintf(stderr, "%s: these guests are off, and will be started:%s\n", node->id, names);
}

/* NULL if there are none. */
static char *peers_with_own_keys(const struct rf_fleet_node *node)
{
    const json_t *peers = json_object_get(node->trusted, "own_key_peers");
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < json_array_size(peers); i++)
        rf_append(&names, " %.64s", json_string_value(json_array_get(peers, i)) ?: "?");
    return names ? rf_printable(rf_format("these VPN peers have their own `public_key`, and keep their access until "
                                          "you remove them from the profile:%s",
                                          names))
                 : NULL;
}

static bool confirm(const struct removal *self)
{
    const struct rf_fleet_options *options = &self->command.options;
    size_t count = 0;
    FOR_TASKS(task, self)
    {
        const bool changes = task->state == RF_TASK_UNTOUCHED || (options->replace_secrets && !task->failure);
        rf_autofree char *peers = peers_with_own_keys(task->node);
        count += task->state == RF_TASK_UNTOUCHED;
        if (changes)
            list_guests_that_start(task->node);
        if (changes && peers)
            fprintf(stderr, "%s: %s\n", task->node->id, peers);
        if (task->failure)
            fprintf(stderr, "%s is left out: %s\n", task->node->id, task->failure);
        if (task->payload && json_object_size(task->node->peers) && self->command.fleet.left_out) {
            rf_fleet_print_peers(task->node, stderr);
            fputc('\n', stderr);
        }
    }
    rf_fleet_admin_preview(&self->command.fleet, self->name, self->keys);
    if (options->replace_secrets)
        fputs("Replacing the secrets disconnects every VPN device without its own `public_key` until it is set up "
              "again.\n",
              stderr);
    rf_autofree char *question =
        rf_format("Delete %s from the profiles and from %zu node%s%s?", self->name, count, count == 1 ? "" : "s",
                  options->replace_secrets ? ", and replace the secrets wherever that is due" : "");
    return options->yes || rf_fleet_confirm(question, "--yes");
}

static bool awaits_leader(const struct removal *self, const struct rf_fleet_task *member)
{
    FOR_TASKS(task, self)
    {
        if (!member->payload && json_object_get(member->node->peers, task->node->id) && !follows_leader(task->node) &&
            !task->failure)
            return true;
    }
    return false;
}

static void ask_again(void *data, size_t index)
{
    const struct removal *self = data;
    const struct rf_fleet_batch *batch = &self->command.batch;
    const struct rf_fleet_task *task = &batch->tasks[index];
    const double deadline = rf_now() + (follows_leader(task->node) && awaits_leader(self, task) ? batch->patience : 0);
    if (task->state == RF_TASK_UNCHANGED || rf_fleet_row_is(task->node->row, "failed"))
        return;
    for (bool told = false;; told = true, sleep(RETRY_SECONDS)) {
        rf_fleet_ask(batch->fleet, task->node);
        if (!rf_fleet_removal_pending(task->node, self->name) || rf_now() > deadline)
            return;
        if (!told)
            fprintf(stderr, "%s: waiting up to %u s for the change from its cluster\n", task->node->id,
                    batch->patience);
    }
}

/* What counts is the node's state afterwards, not whether the request succeeded. */
static void judge(const struct removal *self, struct rf_fleet_task *task)
{
    json_t *reasons = rf_fleet_exposure(task->node, self->keys, self->name);
    rf_autofree char *failure = RF_STEAL(task->failure), *text = NULL;
    json_object_set_new(self->details, task->node->id, json_pack("{s:o}", "exposure", reasons));
    for (size_t i = 0; i < json_array_size(reasons); i++)
        rf_append(&text, "%s%s", i ? "; " : "", json_string_value(json_array_get(reasons, i)));
    if (text && failure && !strstr(text, failure))
        rf_append(&text, " (%s)", failure);
    if (text)
        rf_fleet_task_fail(task, "the key may still work: %s", text);
    else if (failure)
        task->state = task->request.action ? RF_TASK_DONE : RF_TASK_UNCHANGED;
}

/* A cluster without its leader or a majority cannot change its profile, and may stay so for days. */
static int lock_remaining(const struct removal *self, rf_error **err)
{
    rf_autobatch struct rf_fleet_batch locks = side_batch(self);
    for (size_t i = 0; i < locks.fleet->count; i++)
        if (rf_fleet_has_admin(locks.tasks[i].node, self->name))
            locks.tasks[i].payload = rf_strdup(self->name);
    if (rf_fleet_batch_run(&locks, "lock", err) < 0)
        return -1;
    for (const struct rf_fleet_task *task = locks.tasks; task < locks.tasks + locks.fleet->count; task++)
        if (task->request.action && task->failure)
            fprintf(stderr, "richtfest: warning: %s: cannot lock the account %s: %s\n", task->node->id, self->name,
                    task->failure);
        else if (task->request.action)
            fprintf(stderr, "%s: the account %s is locked until it has left the profile\n", task->node->id, self->name);
    return 0;
}

static int lock_out(struct removal *self, rf_error **err)
{
    struct rf_fleet *fleet = &self->command.fleet;
    if (rf_fleet_admin_delete(fleet, self->name, self->keys, err) < 0 ||
        rf_fleet_command_change_all(&self->command, "apply", err) < 0)
        return -1;
    rf_fleet_parallel(fleet, fleet->count, ask_again, self);
    FOR_TASKS(task, self)
    {
        if (task->state == RF_TASK_DONE && !task->payload && !awaits_leader(self, task))
            rf_fleet_task_fail(
                task, "it gets the change only from its cluster's leader, which has failed or is not selected");
    }
    FOR_TASKS(task, self)
    {
        judge(self, task);
    }
    return lock_remaining(self, err);
}

static void warn_of_leftovers(const struct removal *self)
{
    FOR_TASKS(task, self)
    {
        json_t *texts = rf_fleet_leftovers(task->node, self->keys);
        rf_autofree char *peers = self->command.options.replace_secrets ? peers_with_own_keys(task->node) : NULL;
        json_array_append_new(texts, json_string(peers));
        for (size_t i = 0; i < json_array_size(texts); i++)
            fprintf(stderr, "richtfest: warning: %s: %s\n", task->node->id,
                    json_string_value(json_array_get(texts, i)));
        json_object_set_new(json_object_get(self->details, task->node->id), "warnings", texts);
    }
}

static int run(struct rf_call *call, rf_error **err)
{
    RF_CLEANUP(removal_clear) struct removal self = {.command.thorough = true, .details = json_object()};
    if (rf_fleet_command_open(&self.command, call, err) < 0)
        return -1;
    self.name = *self.command.arguments;
    self.mark = rf_format("exposed-%s", self.name);
    if (self.command.options.again && !self.command.options.replace_secrets)
        return rf_usage(call, "--again requires --replace-secrets");
    if (strlen(self.name) > 32 || fnmatch("+([A-Za-z0-9._-])", self.name, FNM_EXTMATCH) != 0)
        return rf_usage(call, "expected an account name from `node.admins`");
    if (rf_fleet_command_ask(&self.command, err) < 0 || find_keys(&self, err) < 0 ||
        rf_removal_mark_exposure(&self, err) < 0 || prepare_all(&self, err) < 0 || show_unfinished_runs(&self, err) < 0)
        return -1;
    if (!confirm(&self))
        return RF_BAD_MACHINE;
    if (lock_out(&self, err) < 0 ||
        (self.command.options.replace_secrets && rf_removal_replace_secrets(&self, err) < 0))
        return -1;
    if (!self.command.options.replace_secrets)
        fprintf(stderr, "This does not replace the passwords and VPN keys that %s knew; --replace-secrets does.\n",
                self.name);
    warn_of_leftovers(&self);
    rf_fleet_say_left_out(&self.command.fleet);
    return rf_fleet_command_end(&self.command, self.details);
}

const struct rf_subcommand rf_cmd_fleet_remove_admin = {
    RF_COMMAND("fleet remove-admin", "DIR NAME [--replace-secrets [--again]] [--yes] [OPTION…]", run),
    .summary = "remove an admin from all profiles and nodes, and verify it",
    .help = "Rolls out no other change of the profiles, and continues after a failure. Repeating it is safe.\n"
            "Exit status 1: there is no such admin. Exit status 2: not confirmed.\n"
            "Exit status 3: the admin's key may still work on a node, or its secrets could not be replaced.\n",
    RF_OPTIONS_OF(
        struct rf_fleet_options,
        RF_FLEET_FLAG(replace_secrets, "replace-secrets", "also run `admin revoke`, which replaces the VPN's keys"),
        RF_FLEET_FLAG(again, "again", "replace the secrets even where an earlier run has"),
        RF_FLEET_LIST(keys, "key", "FINGERPRINT", "also look for this key of the admin; may be repeated"),
        RF_FLEET_LIST(not_keys, "not-key", "FINGERPRINT",
                      "ignore a key that the admin was given by mistake; may be repeated"),
        RF_FLEET_CHANGE_OPTIONS),
    .words = {2, 2, "expected a directory of profiles and an admin's name"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE,
};
