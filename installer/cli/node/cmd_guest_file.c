/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest export, resize, delete. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/command.h"
#include "installer/cli/frame.h"
#include "installer/engine/stored.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/guest/kept.h"
#include "postinstall/ha/release.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/trial.h"
#include "postinstall/restore/test_network.h"

#include <string.h>

/* Replicas are read in place, so the node's lock must keep the guest from being started and the node from rebooting. */
static int open_for_export(struct rf_on_node *node, const char *guest, rf_error **err)
{
    rf_autoonnode struct rf_on_node unlocked = {0};
    if (rf_on_node_open(&unlocked, err) < 0)
        return -1;
    if (rf_placement_of(unlocked.model, guest) == RF_GUEST_HA)
        return rf_on_node_claim(node, guest, RF_OP_EXPORT, err);
    return rf_on_node_claim_reading(node, guest, RF_OP_EXPORT, err);
}

struct options {
    const char *kept;
    bool with_tpm, meant;
    const char *disk;
    size_t index; /* of that disk */
    uint64_t bytes;
};

static int export_guest(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *guest = call->words[0], *directory = call->words[1];
    if (open_for_export(&call->node, guest, err) < 0)
        return -1;
    const int tpm_omitted =
        rf_guest_export(rf_call_runner(call), call->node.model, guest, directory, options->with_tpm, err);
    if (tpm_omitted < 0)
        return -1;
    for (size_t i = 0, count = rf_guest_attached_disks(call->node.model, guest); i < count; i++) {
        rf_autofree char *path = rf_guest_export_path(directory, guest, i);
        printf("%s\n", path);
    }
    printf("%s/%s.xml\n", directory, guest);
    if (tpm_omitted)
        fprintf(stderr,
                "richtfest: the export omits %s's TPM state, so a disk that is encrypted with the TPM requires its "
                "recovery key; --with-tpm includes it\n",
                guest);
    return 0;
}

const struct rf_subcommand rf_cmd_guest_export = {
    RF_COMMAND("guest export", "[--with-tpm] [--json] GUEST DIR", export_guest),
    .summary = "export a guest's disks and definition to a directory",
    .help = "A running guest is paused for about a second. Shut a highly available guest down first. The export\n"
            "includes the UEFI variables, and omits snapshots and the passwords stored on the node.\n",
    RF_OPTIONS(RF_FLAG(with_tpm, "with-tpm", "include the TPM, whose keys can unlock the disks",
                       .effects = RF_REVEALS_SECRETS),
               RF_OPTION_EVENTS),
    .words = {2, 2, "expected a guest and a directory"},
    .output = RF_OUTPUT_WRAPPED,
    .effects = RF_READS_GUEST | RF_USES_FILES,
    .outlives_session = true,
};

static int check_resize(struct rf_call *call)
{
    struct options *options = call->options;
    if (!rf_disk_index_parse(options->disk, &options->index))
        return rf_usage(call, "--disk expects a number from 1 to %d", RF_GUEST_DISKS_MAX);
    return rf_parse_size(call->words[1], &options->bytes, &call->error);
}

/* The disk has its size whatever becomes of this, so a failure is only a warning. */
static void record_size(struct rf_call *call, const char *name, const char *size)
{
    const struct options *options = call->options;
    const struct rf_node_guest *guest = rf_node_guest_named(call->node.model, name);
    rf_autoedits struct rf_edits edits = {0};
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *key = options->index ? rf_format("data_disks[%zu].size", options->index - 1) : rf_strdup("disk");
    rf_autofree char *path = rf_format("guests[%s].%s", name, key);
    if (!guest || options->index >= rf_guest_disk_count(guest) ||
        rf_guest_disk_bytes(guest, options->index) >= options->bytes)
        return;
    rf_edits_add(&edits, RF_EDIT_SET, path, &(rf_node){.text = (char *)size, .plain = true});
    rf_autofree char *why = rf_stored_edit(rf_call_env(call), &edits, &error) < 0 ? rf_error_text(error) : NULL;
    if (why)
        fprintf(stderr,
                "richtfest: warning: the profile still has the former size: %s\nrun: richtfest guest set %s '%s=%s'\n",
                why, name, key, size);
}

static int resize(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *guest = call->words[0], *size = call->words[1];
    rf_autofree char *note = NULL;
    if (options->index) {
        if (rf_guest_resize_data_disk(rf_call_runner(call), call->node.model, guest, options->index, options->bytes,
                                      err) < 0)
            return -1;
        printf("to use the new space, grow the partition and the file system inside the guest\n"
               "disk %zu of %s is now %s\n",
               options->index + 1, guest, size);
        record_size(call, guest, size);
        return 0;
    }
    if (rf_guest_resize(rf_call_runner(call), call->node.model, guest, options->bytes, &note, err) < 0)
        return -1;
    if (note)
        printf("%s\n", note);
    printf("the disk of %s is now %s\n", guest, size);
    record_size(call, guest, size);
    return 0;
}

const struct rf_subcommand rf_cmd_guest_resize = {
    RF_COMMAND("guest resize", "GUEST SIZE [--disk NUMBER]", resize),
    .summary = "enlarge a guest's disk, even while it is running",
    .help = "SIZE requires a unit, as in \"80 GB\". A running guest is asked to use the new space at once; the command "
            "reports\n"
            "if it does not. The size is written to the profile. 'richtfest guest set' changes memory and cores.\n",
    RF_OPTIONS(RF_TEXT(disk, "disk", "NUMBER", "enlarge this disk; data disks start at 2")),
    .words = {2, 2, "expected a guest and a size"},
    .check = check_resize,
    RF_CLAIM(RF_OP_RESIZE),
    .effects = RF_CHANGES_GUEST,
    .outlives_session = true,
};

/* A guest whose node has never joined exists only as an entry in the bundle. */
static int delete_everywhere(rf_runner *runner, const rf_node_model *model, const char *guest, rf_error **err)
{
    const char *host = rf_cluster_placement(model->cluster, guest);
    if (host && !rf_cluster_member(model->cluster, host))
        return rf_cluster_forget_guest(model->cluster, runner, guest, err);
    if (rf_guest_delete(model, guest, err) < 0)
        return -1;
    return rf_cluster_forget_guest(model->cluster, runner, guest, err);
}

/* Changes the bundle, so the caller reads the node afterwards. */
static int release_replicas(const char *guest, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_claim(&node, guest, RF_OP_DELETE, err) < 0 || rf_require(node.model, guest, RF_DO_RELEASE, err) < 0)
        return -1;
    return rf_ha_release(node.model, guest, NULL, err);
}

/* The deletion ends a placement that a move or failover has made. */
static void print_next_host(const char *name)
{
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest =
        rf_on_node_open(&node, NULL) == 0 ? rf_node_guest_named(node.model, name) : NULL;
    if (guest && !rf_guest_is_local(guest))
        printf("%s now belongs on node %s; restore or import it there, or set its `node` in the profile first\n", name,
               guest->host);
}

static int delete_guest(struct rf_call *call, rf_error **err)
{
    const char *guest = call->words[0];
    if (release_replicas(guest, err) < 0 || rf_on_node_claim(&call->node, guest, RF_OP_DELETE, err) < 0)
        return -1;
    const rf_node_model *model = call->node.model;
    rf_autofree char *attached = rf_location_shared("", guest);
    const char *pool = attached || !model->cluster ? NULL : rf_cluster_entry(model->cluster, guest).pool;
    if (delete_everywhere(rf_call_runner(call), model, guest, err) < 0)
        return -1;
    if (pool)
        printf("the disks of %s stay in pool %s, because this node had not taken them over; see 'richtfest pool prune "
               "%s'\n",
               guest, pool, pool);
    printf("deleted %s%s%s\n", guest, pool ? "" : " and its disk",
           rf_node_guest_named(model, guest) ? "; it is still in the profile, so the next apply recreates it" : "");
    print_next_host(guest);
    rf_autofree char *trial = rf_format("%s" RF_TRIAL_SUFFIX, guest);
    if (rf_test_network_exists(trial))
        printf("its trial copy still exists; discard it with 'richtfest guest delete %s --with-its-disk'\n", trial);
    rf_autofree char *kept = rf_guest_kept_disks(model, guest);
    if (kept)
        printf("the disks that a restore, import or failover has kept still exist; 'richtfest guest delete %s --kept "
               "before-TIME' deletes them:\n%s\n",
               guest, kept);
    return 0;
}

/* The claim keeps a recovery from adopting them meanwhile. */
static int delete_kept(struct rf_call *call, const char *given, rf_error **err)
{
    const char *name = call->words[0], *node = strchrnul(given, '@');
    rf_autofree char *id = rf_format("%.*s", (int)(node - given), given);
    if (rf_on_node_claim(&call->node, name, RF_OP_DELETE, err) < 0)
        return -1;
    if (*node && !rf_same(node + 1, call->node.profile->node.id))
        return rf_fail(err, RF_FAILED, "those disks are on node %s; run the command there", node + 1);
    rf_autojson json_t *paths = rf_kept_delete("", name, id, err);
    for (size_t i = 0; i < json_array_size(paths); i++)
        printf("deleted %s\n", json_string_value(json_array_get(paths, i)));
    return paths ? 0 : -1;
}

static int delete_trial(struct rf_call *call, rf_error **err)
{
    if (rf_on_node_open_alone(&call->node, "richtfest guest delete", err) < 0 ||
        rf_trial_delete(rf_call_runner(call), call->node.model, call->words[0], err) < 0)
        return -1;
    printf("deleted %s and its network\n", call->words[0]);
    return 0;
}

static int delete (struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (options->kept)
        return options->meant ? rf_usage(call, "--kept excludes --with-its-disk")
                              : delete_kept(call, options->kept, err);
    if (!options->meant)
        return rf_usage(call, "this permanently deletes the disk of %s and all its data; confirm with --with-its-disk",
                        call->words[0]);
    const bool trial = strcmp(strrchr(call->words[0], '.') ?: "", RF_TRIAL_SUFFIX) == 0;
    return (trial ? delete_trial : delete_guest)(call, err);
}

const struct rf_subcommand rf_cmd_guest_delete = {
    RF_COMMAND("guest delete", "GUEST (--with-its-disk | --kept ID)", delete),
    .summary = "permanently delete a guest with its disks, snapshots and passwords",
    .help = "The guest must be shut down. Removing a guest from the profile does not delete it.\n",
    RF_OPTIONS(RF_FLAG(meant, "with-its-disk", "confirm permanent deletion of the guest's disk"),
               RF_TEXT(kept, "kept", "ID", "delete only these kept disks, as 'guest recover --dry-run' lists them")),
    RF_ONE_GUEST,
    .effects = RF_CHANGES_GUEST | RF_DESTROYS_DATA,
    .outlives_session = true,
};
