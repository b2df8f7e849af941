/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest export, resize, delete. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/command.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/ha/release.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/trial.h"
#include "postinstall/restore/test_network.h"

#include <string.h>

/* NULL where there are others than two, which was said. */
static char **two_words(const struct rf_subcommand *self, int argc, char **argv, void *options, const char *wanted)
{
    char **words;
    const int count = rf_read_options(self, argc, argv, options, &words);
    if (count >= 0 && count != 2)
        rf_say_usage(self, "%s", wanted);
    return count == 2 ? words : NULL;
}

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

static int export_guest(const char *guest, const char *directory, bool with_tpm, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (open_for_export(&node, guest, err) < 0)
        return -1;
    const int tpm_omitted = rf_guest_export(runner, node.model, guest, directory, with_tpm, err);
    if (tpm_omitted < 0)
        return -1;
    for (size_t i = 0, count = rf_guest_attached_disks(node.model, guest); i < count; i++) {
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

struct export_options {
    bool with_tpm, json;
};

static const struct rf_option export_known[] = {
    RF_OPTION_FLAG(struct export_options, with_tpm, "with-tpm", "include the TPM, whose keys can unlock the disks"),
    RF_OPTION_FLAG(struct export_options, json, "json", "print events as JSON lines"),
    {0}};

static int export(const struct rf_subcommand *self, int argc, char **argv)
{
    struct export_options options = {0};
    rf_error *error = NULL;
    char **words = two_words(self, argc, argv, &options, "expected a guest and a directory");
    if (!words)
        return RF_USAGE;
    rf_events *events = options.json ? rf_guest_events_begin() : NULL;
    export_guest(words[0], words[1], options.with_tpm, &error);
    return rf_guest_events_end(events, error);
}

const struct rf_subcommand rf_cmd_guest_export = {
    .name = "guest export",
    .usage = "[--with-tpm] [--json] GUEST DIR",
    .summary = "export a guest's disks and definition to a directory",
    .options = export_known,
    .help = "A running guest is paused for about a second. Shut a highly available guest down first. The export\n"
            "includes the UEFI variables, and omits snapshots and the passwords stored on the node.\n",
    .outlives_session = true,
    .run = export,
};

static int resize_guest(const char *guest, const char *size, rf_error **err)
{
    uint64_t bytes = 0;
    rf_autofree char *words = NULL;
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_parse_size(size, &bytes, err) < 0 || rf_on_node_claim(&node, guest, RF_OP_RESIZE, err) < 0 ||
        rf_guest_resize(runner, node.model, guest, bytes, &words, err) < 0)
        return -1;
    if (words)
        printf("%s\n", words);
    printf("the disk of %s is now %s; set `disk: %s` in the profile to match\n", guest, size, size);
    return 0;
}

static int resize_data_disk(const char *guest, size_t index, const char *size, rf_error **err)
{
    uint64_t bytes = 0;
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_parse_size(size, &bytes, err) < 0 || rf_on_node_claim(&node, guest, RF_OP_RESIZE, err) < 0 ||
        rf_guest_resize_data_disk(runner, node.model, guest, index, bytes, err) < 0)
        return -1;
    printf("to use the new space, grow the partition and the file system inside the guest\n"
           "disk %zu of %s is now %s; set its size in `data_disks` to match\n",
           index + 1, guest, size);
    return 0;
}

struct resize_options {
    const char *disk;
};

static const struct rf_option resize_known[] = {
    RF_OPTION_TEXT(struct resize_options, disk, "disk", "NUMBER", "enlarge this disk; data disks start at 2"),
    {0}};

static int resize(const struct rf_subcommand *self, int argc, char **argv)
{
    struct resize_options options = {0};
    rf_error *error = NULL;
    size_t index;
    char **words = two_words(self, argc, argv, &options, "expected a guest and a size");
    if (!words)
        return RF_USAGE;
    if (!rf_disk_index_parse(options.disk, &index))
        return rf_say_usage(self, "--disk expects a number from 1 to %d", RF_GUEST_DISKS_MAX);
    if (index)
        return resize_data_disk(words[0], index, words[1], &error) < 0 ? rf_say_error(error) : RF_OK;
    return resize_guest(words[0], words[1], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_resize = {
    .name = "guest resize",
    .usage = "GUEST SIZE [--disk NUMBER]",
    .options = resize_known,
    .summary = "enlarge a guest's disk, even while it is running",
    .help = "SIZE requires a unit, as in \"80 GB\". A running guest is asked to use the new space at once; the command "
            "reports\n"
            "if it does not. Set memory and cores in the profile.\n",
    .outlives_session = true,
    .run = resize,
};

/* A guest whose node has never joined exists only as an entry in the bundle. */
static int delete_everywhere(const rf_node_model *model, const char *guest, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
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

static int delete_guest(const char *guest, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (release_replicas(guest, err) < 0 || rf_on_node_claim(&node, guest, RF_OP_DELETE, err) < 0)
        return -1;
    rf_autofree char *attached = rf_location_shared("", guest);
    const char *pool = attached || !node.model->cluster ? NULL : rf_cluster_entry(node.model->cluster, guest).pool;
    if (delete_everywhere(node.model, guest, err) < 0)
        return -1;
    if (pool)
        printf("the disks of %s stay in pool %s, because this node had not taken them over; see 'richtfest pool prune "
               "%s'\n",
               guest, pool, pool);
    printf("deleted %s%s%s\n", guest, pool ? "" : " and its disk",
           rf_node_guest_named(node.model, guest) ? "; it is still in the profile, so the next apply recreates it"
                                                  : "");
    print_next_host(guest);
    rf_autofree char *trial = rf_format("%s" RF_TRIAL_SUFFIX, guest);
    if (rf_test_network_exists(trial))
        printf("its trial copy still exists; discard it with 'richtfest guest delete %s --with-its-disk'\n", trial);
    rf_autofree char *kept = rf_guest_kept_disks(node.model, guest);
    if (kept)
        printf("the disks that a restore, import or failover has kept still exist; remove them manually:\n%s\n", kept);
    return 0;
}

static int delete_trial(const char *name, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_open_alone(&node, "richtfest guest delete", err) < 0 ||
        rf_trial_delete(runner, node.model, name, err) < 0)
        return -1;
    printf("deleted %s and its network\n", name);
    return 0;
}

struct delete_options {
    bool meant;
};

static const struct rf_option delete_known[] = {
    RF_OPTION_FLAG(struct delete_options, meant, "with-its-disk", "confirm permanent deletion of the guest's disk"),
    {0}};

static int delete (const struct rf_subcommand *self, int argc, char **argv)
{
    struct delete_options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one guest");
    if (!options.meant)
        return rf_say_usage(
            self, "this permanently deletes the disk of %s and all its data; confirm with --with-its-disk", words[0]);
    const bool trial = strcmp(strrchr(words[0], '.') ?: "", RF_TRIAL_SUFFIX) == 0;
    return (trial ? delete_trial : delete_guest)(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_delete = {
    .name = "guest delete",
    .usage = "GUEST --with-its-disk",
    .summary = "permanently delete a guest with its disks, snapshots and passwords",
    .options = delete_known,
    .help = "The guest must be shut down. Removing a guest from the profile does not delete it.\n",
    .outlives_session = true,
    .run = delete,
};
