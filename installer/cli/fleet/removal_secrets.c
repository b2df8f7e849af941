/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet remove-admin --replace-secrets. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/fleet/removal.h"
#include "installer/fleet/status.h"

/* Whether `admin revoke` on `member` replaces all secrets of `node`. */
static bool covers(const struct rf_fleet_node *member, const struct rf_fleet_node *node)
{
    if (member == node || rf_fleet_has_own_repository(node))
        return member == node;
    return !rf_fleet_has_own_repository(member) || (follows_leader(node) && !rf_json_true(node->row, "backs_up"));
}

static bool revokes_itself(const struct rf_fleet_node *node)
{
    return !follows_leader(node) || rf_fleet_has_own_repository(node);
}

/* A cluster has one set of secrets, and a password for each backup repository. */
struct secrets {
    bool known; /* the admin had an account */
    bool replaced, outdated;
    bool exposed; /* on another member, where the admin could export the new ones */
    bool works;   /* the same, for certain */
    bool led;     /* a member can replace them */
};

static void add_member(const struct removal *self, const struct rf_fleet_node *node, const struct rf_fleet_node *member,
                       struct secrets *secrets)
{
    const json_t *former = member ? rf_fleet_former_admin(member, self->name) : NULL;
    secrets->known |= former != NULL;
    secrets->exposed |= !member || is_exposed(self, member);
    secrets->works |= member && rf_fleet_key_works(member, self->keys, self->name);
    if (!member || !covers(member, node))
        return;
    rf_autofree char *mark = rf_fleet_state_path(&self->command.fleet, member->id, self->mark);
    secrets->outdated |= rf_exists(mark) || (rf_fleet_row_alert(member->row, "backup-key/unchanged") &&
                                             !rf_json_true(member->row, "backup_read_only"));
    secrets->replaced |= json_is_true(former);
    secrets->led |= revokes_itself(member) && rf_json_true(member->row, "fleet");
}

static struct secrets secrets_of(const struct removal *self, const struct rf_fleet_node *node)
{
    json_t *peers = node->peers;
    struct secrets secrets = {0};
    add_member(self, node, node, &secrets);
    for (void *at = json_object_iter(peers); at; at = json_object_iter_next(peers, at))
        add_member(self, node, rf_fleet_find(&self->command.fleet, json_object_iter_key(at)), &secrets);
    secrets.replaced &= !secrets.outdated && !self->command.options.again;
    return secrets;
}

static void request_secrets(const struct removal *self, struct rf_fleet_task *task)
{
    const struct secrets secrets = secrets_of(self, task->node);
    if (secrets.exposed || (!secrets.led && !secrets.replaced)) {
        rf_fleet_task_fail(
            task, "the key is gone, but the secrets are unchanged: %s",
            secrets.exposed
                ? "a member of its cluster is not selected, or the key may work there"
                : "the request needs `access.fleet`, and in a cluster a leader with the same backup repository");
    } else if (!secrets.known) {
        rf_fleet_task_fail(task,
                           "it keeps its secrets, because it has no record of %s; if it was reinstalled since, run "
                           "'richtfest admin revoke %s' there",
                           self->name, self->name);
        task->state = RF_TASK_SKIPPED;
    } else if (!secrets.replaced && revokes_itself(task->node)) {
        rf_free_secret(task->payload);
        task->payload = rf_strdup(self->name);
        task->state = RF_TASK_UNTOUCHED;
    } else if (secrets.replaced) {
        fprintf(stderr, "%s: its secrets were replaced earlier; if %s may have had access since, add --again\n",
                task->node->id, self->name);
    }
}

static void clear_marks(const struct removal *self, const struct rf_fleet_node *leader)
{
    FOR_TASKS(task, self)
    {
        rf_autofree char *path = rf_fleet_state_path(&self->command.fleet, task->node->id, self->mark);
        if (task->node == leader || (json_object_get(leader->peers, task->node->id) && covers(leader, task->node)))
            rf_remove_file(path, NULL);
    }
}

static void ask_revoked(void *data, size_t index)
{
    const struct rf_fleet_batch *batch = data;
    if (batch->tasks[index].request.action)
        rf_fleet_ask(batch->fleet, batch->tasks[index].node);
}

/* A member can change its own repository's password only after the leader has changed the shared one. */
static bool goes_last(const struct rf_fleet_node *node)
{
    return follows_leader(node) && rf_fleet_has_own_repository(node);
}

static int replace_secrets(struct removal *self, bool last, rf_error **err)
{
    FOR_TASKS(task, self)
    {
        if (!task->failure && goes_last(task->node) == last)
            request_secrets(self, task);
    }
    if (rf_fleet_command_change_all(&self->command, "revoke", err) < 0)
        return -1;
    rf_fleet_parallel(&self->command.fleet, self->command.fleet.count, ask_revoked, &self->command.batch);
    FOR_TASKS(task, self)
    {
        if (task->failure || revokes_itself(task->node))
            json_object_set_new(json_object_get(self->details, task->node->id), "secrets_replaced",
                                json_boolean(!task->failure));
        rf_autofree char *failure = task->request.action ? RF_STEAL(task->failure) : NULL;
        if (failure)
            rf_fleet_task_fail(task, "the key is gone, but replacing the secrets failed: %s", failure);
        else if (task->request.action)
            clear_marks(self, task->node);
    }
    return 0;
}

int rf_removal_replace_secrets(struct removal *self, rf_error **err)
{
    return replace_secrets(self, false, err) < 0 ? -1 : replace_secrets(self, true, err);
}

int rf_removal_mark_exposure(const struct removal *self, rf_error **err)
{
    FOR_TASKS(task, self)
    {
        const struct secrets secrets = secrets_of(self, task->node);
        if (secrets.works && secrets.replaced &&
            rf_fleet_state_save(&self->command.fleet, task->node->id, self->mark, self->keys, err) < 0)
            return -1;
    }
    return 0;
}
