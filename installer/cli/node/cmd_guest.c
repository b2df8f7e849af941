/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest list, snapshot, rollback. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "postinstall/ha/follow.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/operations/snapshot.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/restore/test_network.h"

#include <string.h>
#include <time.h>

enum { STAFF_SNAPSHOTS_MAX = 20 };
enum { AGENT_SECONDS = 30 }; /* what a guest's agent may take to answer after a rollback */

static const char *or_dash(const char *text)
{
    return text ? text : "-";
}

static void print_guest(const json_t *guest)
{
    rf_autofree char *memory = rf_size_text_binary((uint64_t)rf_json_integer(guest, "memory", 0));
    rf_autofree char *disk = rf_size_text((uint64_t)rf_json_integer(guest, "disk", 0));
    printf("%-15s %-18s %-10s %5d %-10s %-9s %-15s %9d%s%s%s%s\n", rf_json_string(guest, "name"),
           or_dash(rf_json_string(guest, "recipe")), rf_json_string(guest, "state"),
           (int)rf_json_integer(guest, "cores", 0), memory, disk, or_dash(rf_json_string(guest, "address")),
           (int)rf_json_integer(guest, "snapshots", 0),
           rf_json_true(guest, "in_profile") ? "" : "  kept: not in the profile",
           rf_json_string(guest, "lan") ? "  at " : "",
           rf_json_string(guest, "lan") ? rf_json_string(guest, "lan") : "",
           rf_json_true(guest, "restart_needed") ? "  changed: restart required" : "");
}

static int list_guests(struct rf_call *call, rf_error **err)
{
    rf_autojson json_t *list = rf_guest_list(call->node.model, err);
    if (!list)
        return -1;
    if (call->json) {
        rf_print_json(RF_STEAL(list));
        return 0;
    }
    printf("%-15s %-18s %-10s %5s %-10s %-9s %-15s %9s\n", "GUEST", "RECIPE", "STATE", "CORES", "MEMORY", "DISK",
           "ADDRESS", "SNAPSHOTS");
    for (size_t i = 0; i < json_array_size(list); i++)
        print_guest(json_array_get(list, i));
    for (size_t i = 0; i < call->node.model->guests_count; i++) {
        const struct rf_node_guest *guest = &call->node.model->guests[i];
        if (!rf_guest_is_local(guest))
            printf("%-15s %-18s on node %s\n", guest->asked->name, guest->recipe->name, guest->host);
    }
    rf_autojson json_t *trials = rf_test_network_list(RF_TRIAL_SUFFIX);
    for (size_t i = 0; i < json_array_size(trials); i++) {
        const char *name = json_string_value(json_array_get(trials, i));
        printf("%-15s temporary copy%s\n", name, rf_domain_process(name) ? "" : "; it is off, and can only be deleted");
    }
    return 0;
}

const struct rf_subcommand rf_cmd_guest_list = {
    RF_COMMAND("guest list", "[--json]", list_guests),
    .summary = "list the node's guests with their sizes and snapshots",
    .help = "Guests, snapshots, the network `guests` and the pool `images` have the same names in Cockpit and virsh.\n",
    RF_ONLY_JSON("print all details as JSON"),
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_NODE,
    .staff = RF_STAFF_NODE,
};

static void print_snapshots(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        char when[32];
        time_t taken = (time_t)rf_json_integer(one, "taken", 0);
        struct tm utc;
        strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&taken, &utc));
        printf("%-40s %s%s%s\n", rf_json_string(one, "name"), when, rf_json_string(one, "description") ? "  " : "",
               rf_json_string(one, "description") ? rf_json_string(one, "description") : "");
    }
}

struct options {
    bool list, delete, discard_newer;
};

static int check_snapshot(struct rf_call *call)
{
    const struct options *options = call->options;
    const char *name = call->words[1];
    if ((options->list && name) || (!name && options->delete))
        return rf_wrong_words(call);
    if (name && rf_starts_with(name, RF_SNAPSHOT_PREFIX) && !options->delete)
        return rf_usage(
            call, "'%s': this prefix is reserved for automatic snapshots, which the node removes; choose another name",
            name);
    call->access = options->list ? RF_ACCESS_OPEN : call->access;
    return 0;
}

/* An operator cannot delete snapshots, and must not fill the pool with them. A rollback takes one too. */
static int check_staff_limit(const struct rf_call *call, const char *guest, rf_error **err)
{
    if (!rf_profile_staff(call->node.profile, getenv("SUDO_USER")))
        return 0;
    rf_autojson json_t *all = rf_guest_snapshots(call->node.model, guest, err);
    if (json_array_size(all) >= STAFF_SNAPSHOTS_MAX)
        return rf_fail(err, RF_BAD_MACHINE, "%s has %zu snapshots; ask an admin to delete some", guest,
                       json_array_size(all));
    return all ? 0 : -1;
}

static int snapshot(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *guest = call->words[0], *name = call->words[1];
    rf_autofree char *warning = NULL;
    if (options->list)
        return rf_call_print(call, rf_guest_snapshots(call->node.model, guest, err), print_snapshots);
    if (options->delete)
        return rf_guest_snapshot_delete(rf_call_runner(call), call->node.model, guest, name, err);
    if (check_staff_limit(call, guest, err) < 0)
        return -1;
    rf_autofree char *taken = rf_guest_snapshot(call->node.model, guest, name, &warning, err);
    if (warning)
        fprintf(stderr, "warning: %s\n", warning);
    if (!taken)
        return -1;
    rf_autofree char *message = rf_format("%s: snapshot %s", guest, taken);
    rf_guest_result(call->node.profile, "snapshot", guest, message, call->json);
    return rf_ha_publish(call->node.model, rf_call_runner(call), guest, err);
}

const struct rf_subcommand rf_cmd_guest_snapshot = {
    RF_OPERATION("guest snapshot", "[--json] GUEST [NAME] | --list [--json] GUEST | --delete GUEST NAME", snapshot),
    .summary = "create, list or remove snapshots of a guest",
    .help = "A running guest is paused while its memory is saved. Cockpit shows the same snapshots.\n"
            "Snapshots whose names start with " RF_SNAPSHOT_PREFIX
            " are taken automatically before a change; the last three are kept for 30 days.\n",
    RF_OPTIONS(
        RF_FLAG(list, "list", "list the guest's snapshots", .staff = true, .query = true, .effects = RF_READS_NODE),
        RF_FLAG(delete, "delete", "remove the snapshot NAME", .effects = RF_DESTROYS_DATA),
        RF_OPTION_JSON("print the list, or the new snapshot's event, as JSON")),
    .words = {1, 2, "expected a guest and an optional snapshot name"},
    .check = check_snapshot,
    RF_CLAIM(RF_OP_SNAPSHOT),
    .effects = RF_CHANGES_GUEST,
    .outlives_session = true,
    .staff = RF_STAFF_GUEST,
};

static int bring_back(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *guest = call->words[0];
    const struct rf_rollback_request request = {call->words[1], AGENT_SECONDS, options->discard_newer};
    rf_autofree char *back = NULL, *words = NULL;
    if (check_staff_limit(call, guest, err) < 0 ||
        rf_guest_rollback_undoable(call->node.model, guest, &request, &back, &words, err) < 0)
        return -1;
    rf_autofree char *message = rf_format("%s was rolled back to snapshot %s\n%s", guest, back, words);
    if (message[strlen(message) - 1] == '\n')
        message[strlen(message) - 1] = '\0';
    rf_guest_result(call->node.profile, "rollback", guest, message, call->json);
    return rf_ha_publish(call->node.model, rf_call_runner(call), guest, err);
}

const struct rf_subcommand rf_cmd_guest_rollback = {
    RF_OPERATION("guest rollback", "GUEST [SNAPSHOT] [--discard-newer] [--json]", bring_back),
    .summary = "roll a guest back to a snapshot (default: the newest)",
    .help = "Undoes all changes in the guest since the snapshot. The present state is first saved as a snapshot "
            "named\n" RF_SNAPSHOT_PREFIX "TIME-rollback, which is kept for 30 days and is never the default.\n"
            "A running guest's clock is set from the node.\n"
            "'richtfest apply --node' then reconfigures the guest and, if it is a domain member, enrols it again.\n",
    RF_OPTIONS(RF_FLAG(discard_newer, RF_DISCARD_NEWER, "go on if the present state cannot be saved",
                       .effects = RF_DESTROYS_DATA),
               RF_OPTION_JSON("print the result as a JSON event")),
    .words = {1, 2, "expected one guest"},
    RF_CLAIM(RF_OP_ROLLBACK),
    .effects = RF_CHANGES_GUEST | RF_CHANGES_POWER,
    .outlives_session = true,
    .staff = RF_STAFF_GUEST,
};
