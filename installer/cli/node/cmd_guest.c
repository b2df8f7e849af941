/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest list, console, snapshot, rollback. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/json_output.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/admission/require.h"
#include "postinstall/guest/damage.h"
#include "postinstall/ha/follow.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/libvirt/snapshot_disks.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/rollback.h"
#include "postinstall/operations/supersede.h"
#include "postinstall/restore/test_network.h"
#include "postinstall/sharing/follow.h"

#include <errno.h>
#include <string.h>
#include <time.h>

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

static int list_guests(bool json, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autojson json_t *list = rf_on_node_open(&node, err) == 0 ? rf_guest_list(node.model, err) : NULL;
    if (!list)
        return -1;
    if (json) {
        rf_autofree char *text = rf_json_text(list);
        fputs(text, stdout);
        return 0;
    }
    printf("%-15s %-18s %-10s %5s %-10s %-9s %-15s %9s\n", "GUEST", "RECIPE", "STATE", "CORES", "MEMORY", "DISK",
           "ADDRESS", "SNAPSHOTS");
    for (size_t i = 0; i < json_array_size(list); i++)
        print_guest(json_array_get(list, i));
    for (size_t i = 0; i < node.model->guests_count; i++) {
        const struct rf_node_guest *guest = &node.model->guests[i];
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

struct list_options {
    bool json;
};

static const struct rf_option list_known[] = {
    RF_OPTION_FLAG(struct list_options, json, "json", "print all details as JSON"),
    {0}};

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct list_options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return list_guests(options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_list = {
    .name = "guest list",
    .usage = "[--json]",
    .summary = "list the node's guests with their sizes and snapshots",
    .options = list_known,
    .help = "Guests, snapshots, the network `guests` and the pool `images` have the same names in Cockpit and virsh.\n",
    .run = list,
};

/* virsh does this well (its escape is Ctrl and ]); all that is ours is to know which guests are. */
static int attach(const char *name, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    rf_autodomain virDomainPtr domain = rf_guest_domain(node.model, name, err);
    if (!domain)
        return -1;
    execlp("virsh", "virsh", "--connect", RF_LIBVIRT_URI, "console", name, (char *)NULL);
    return rf_fail_errno(err, RF_FAILED, errno, "virsh");
}

static int console(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    attach(words[0], &error);
    return rf_say_error(error);
}

const struct rf_subcommand rf_cmd_guest_console = {
    .name = "guest console",
    .usage = "GUEST",
    .summary = "attach to a guest's serial console",
    .help = "Press Ctrl-] to detach. Guest accounts have no password; to log in, set one first:\n"
            "    sudo virsh set-user-password GUEST ADMIN PASSWORD\n",
    .run = console,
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

struct snapshot_options {
    const char *guest, *name;
    bool list, delete, json;
};

static void warn_of_name(const char *name)
{
    enum { ID_DIGITS = 3 }; /* QEMU numbers an image's snapshots from 1 */
    static const char portable[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    if (!name[strspn(name, "0123456789")] && strlen(name) <= ID_DIGITS)
        fprintf(stderr, "warning: QEMU also identifies snapshots by number, which can prevent a rollback to '%s'\n",
                name);
    else if (name[strspn(name, portable)])
        fprintf(
            stderr,
            "warning: while a guest runs, QEMU accepts only letters, digits, '-', '.' and '_' in a snapshot's name\n");
}

static int snapshot_guest(const struct snapshot_options *options, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *name = NULL;
    const int opened =
        options->list ? rf_on_node_open(&node, err) : rf_on_node_claim(&node, options->guest, RF_OP_SNAPSHOT, err);
    if (opened < 0)
        return -1;
    rf_autodomain virDomainPtr domain = rf_guest_domain(node.model, options->guest, err);
    const enum rf_action action = options->delete ? RF_DO_DELETE_SNAPSHOT : RF_DO_SNAPSHOT;
    if (!domain || (!options->list && rf_require(node.model, options->guest, action, err) < 0))
        return -1;
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (options->delete)
        return rf_snapshot_delete(domain, options->name, err) < 0
                   ? -1
                   : rf_ha_publish(node.model, runner, options->guest, err);
    if (options->list) {
        rf_autojson json_t *found = rf_snapshot_list(domain, err);
        if (!options->json)
            print_snapshots(found);
        else if (found)
            rf_print_json(json_incref(found));
        return found ? 0 : -1;
    }
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    if ((options->name && rf_snapshot_check_new_name(domain, options->name, err) < 0) ||
        rf_snapshot_room(&env, node.model, domain, &share, err) < 0)
        return -1;
    if (options->name)
        warn_of_name(options->name);
    if (rf_snapshot_take(domain, options->name, NULL, &name, err) < 0)
        return -1;
    rf_autofree char *message = rf_format("%s: snapshot %s", options->guest, name);
    rf_guest_result(node.profile, "snapshot", options->guest, message, options->json);
    return rf_ha_publish(node.model, runner, options->guest, err);
}

static const struct rf_option snapshot_known[] = {
    RF_OPTION_FLAG(struct snapshot_options, list, "list", "list the guest's snapshots"),
    RF_OPTION_FLAG(struct snapshot_options, delete, "delete", "remove the snapshot NAME"),
    RF_OPTION_FLAG(struct snapshot_options, json, "json", "print the list, or the new snapshot's event, as JSON"),
    {0}};

static bool snapshot_fits(const struct snapshot_options *options, int count)
{
    if (options->list)
        return count == 1 && !options->delete;
    return count == 2 || (count == 1 && !options->delete);
}

static int snapshot(const struct rf_subcommand *self, int argc, char **argv)
{
    struct snapshot_options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (!snapshot_fits(&options, count))
        return rf_say_usage(self, "expected a guest and an optional snapshot name");
    options.guest = words[0];
    options.name = count == 2 ? words[1] : NULL;
    const bool own = options.name && rf_starts_with(options.name, RF_SNAPSHOT_PREFIX);
    if (own && !options.delete)
        return rf_say_usage(
            self, "'%s': this prefix is reserved for automatic snapshots, which the node removes; choose another name",
            options.name);
    return snapshot_guest(&options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_snapshot = {
    .name = "guest snapshot",
    .usage = "[--json] GUEST [NAME] | --list [--json] GUEST | --delete GUEST NAME",
    .summary = "create, list or remove snapshots of a guest",
    .options = snapshot_known,
    .help = "A running guest is paused while its memory is saved. Cockpit shows the same snapshots.\n"
            "Snapshots whose names start with " RF_SNAPSHOT_PREFIX
            " are taken automatically before a change; the last three are kept for 30 days.\n",
    .outlives_session = true,
    .run = snapshot,
};

struct rollback_options {
    bool json, discard_newer;
};

static int bring_back(const char *guest, const char *name, const struct rollback_options *options, rf_error **err)
{
    const struct rf_rollback_request request = {name, AGENT_SECONDS, options->discard_newer};
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *back = NULL, *words = NULL;
    if (rf_on_node_claim(&node, guest, RF_OP_ROLLBACK, err) < 0)
        return -1;
    if (rf_guest_rollback_undoable(node.model, guest, &request, &back, &words, err) < 0)
        return -1;
    rf_autofree char *message = rf_format("%s was rolled back to snapshot %s\n%s", guest, back, words);
    if (message[strlen(message) - 1] == '\n')
        message[strlen(message) - 1] = '\0';
    rf_guest_result(node.profile, "rollback", guest, message, options->json);
    rf_autorunner rf_runner *runner = rf_runner_real();
    return rf_ha_publish(node.model, runner, guest, err);
}

static const struct rf_option rollback_known[] = {
    RF_OPTION_FLAG(struct rollback_options, discard_newer, RF_DISCARD_NEWER,
                   "go on if the present state cannot be saved"),
    RF_OPTION_FLAG(struct rollback_options, json, "json", "print the result as a JSON event"),
    {0}};

static int rollback(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rollback_options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count < 1 || count > 2)
        return rf_say_usage(self, "expected one guest");
    return bring_back(words[0], count == 2 ? words[1] : NULL, &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_rollback = {
    .name = "guest rollback",
    .usage = "GUEST [SNAPSHOT] [--discard-newer] [--json]",
    .summary = "roll a guest back to a snapshot (default: the newest)",
    .options = rollback_known,
    .help = "Undoes all changes in the guest since the snapshot. The present state is first saved as a snapshot "
            "named\n" RF_SNAPSHOT_PREFIX "TIME-rollback, which is kept for 30 days and is never the default.\n"
            "A running guest's clock is set from the node.\n"
            "'richtfest apply --node' then reconfigures the guest and, if it is a domain member, enrols it again.\n",
    .outlives_session = true,
    .run = rollback,
};
