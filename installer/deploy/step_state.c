/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What must outlive a reinstalled root, in the subvolume `state`: the profile, the machine as it was, the SSH host keys and
 * the machine-id. Nothing that is there already is made again: a node keeps its identity. One that lost its disks gets it from a backup.
 */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/deploy/cluster_ticket.h"
#include "installer/deploy/deploy.h"
#include "installer/deploy/restore_guests.h"
#include "installer/system/host_keys.h"
#include "installer/system/identity.h"
#include "installer/system/private.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static const char *const key_types[] = {RF_HOST_KEY_TYPES};

static char *host_key(const rf_deploy *deploy, const char *type)
{
    rf_autofree char *name = rf_format("/ssh/ssh_host_%s_key", type);
    return rf_deploy_state(deploy, name);
}

/* A node that gets another root while it runs: `richtfest apply` may have kept a newer profile since this one was read. */
static bool keeps_its_own(const rf_deploy *deploy)
{
    return deploy->beside && deploy->machine->environment == RF_ENV_NODE;
}

/* The profile as it was given, byte for byte. */
static int save_profile(const rf_deploy *deploy, rf_error **err)
{
    if (keeps_its_own(deploy))
        return 0;
    rf_autofree char *path = rf_deploy_state(deploy, "/profile.yaml");
    return rf_write_file(path, deploy->profile->text, strlen(deploy->profile->text), 0600, err);
}

static bool profile_is_there(const rf_deploy *deploy)
{
    rf_autofree char *path = rf_deploy_state(deploy, "/profile.yaml");
    rf_autofree char *found = NULL;
    if (keeps_its_own(deploy))
        return true;
    return rf_read_file(path, RF_PROFILE_MAX, &found, NULL, NULL) == 0 && strcmp(found, deploy->profile->text) == 0;
}

static bool machine_id_is_there(const rf_deploy *deploy)
{
    rf_autofree char *kept_path = rf_deploy_state(deploy, "/machine-id");
    rf_autofree char *root_path = rf_deploy_root(deploy, "/etc/machine-id");
    rf_autofree char *kept = rf_read_line(kept_path), *root = rf_read_line(root_path);
    return kept && root && strlen(kept) == 32 && strcmp(kept, root) == 0;
}

static enum rf_probe state_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    if (rf_deploy_open(env, deploy, err) < 0)
        return RF_PROBE_ERROR;
    rf_autofree char *state = rf_deploy_state(deploy, ""), *root = rf_deploy_root(deploy, "");
    bool done = profile_is_there(deploy) && machine_id_is_there(deploy) &&
                (!*deploy->identity || rf_identity_written(*deploy->identity, state)) &&
                (!rf_deploy_makes_private(deploy) || rf_private_furnished(state, root));
    for (size_t i = 0; i < RF_COUNT(key_types); i++) {
        rf_autofree char *key = host_key(deploy, key_types[i]);
        rf_autofree char *public = rf_format("%s.pub", key), *fresh = rf_format("%s.new", key);
        done = done && rf_exists(key) && rf_exists(public) && !rf_exists(fresh);
    }
    json_decref(*deploy->host_keys);
    *deploy->host_keys = rf_host_keys_read(state);
    return done ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int save_machine(const rf_deploy *deploy, rf_error **err)
{
    rf_autojson json_t *json = rf_machine_to_json(deploy->machine);
    rf_autofree char *path = rf_deploy_state(deploy, "/machine.json");
    return rf_json_save(path, json, err);
}

/* Kept from an earlier root where there was one, else random, and put into the new root (machine-id(5)). */
static int give_machine_id(const rf_deploy *deploy, rf_error **err)
{
    rf_autofree char *kept = rf_deploy_state(deploy, "/machine-id");
    rf_autofree char *id = rf_read_line(kept);
    if (!id || strlen(id) != 32) {
        char uuid[RF_UUID_TEXT];
        rf_uuid_random(uuid);
        free(id);
        id = rf_format("%.8s%.4s%.4s%.4s%.12s", uuid, uuid + 9, uuid + 14, uuid + 19, uuid + 24);
    }
    rf_autofree char *line = rf_format("%s\n", id);
    rf_autofree char *root = rf_deploy_root(deploy, "/etc/machine-id");
    if (rf_write_file(kept, line, strlen(line), 0644, err) < 0)
        return -1;
    return rf_write_file(root, line, strlen(line), 0444, err);
}

/* ssh-keygen does not: after a power cut a key with its name might be empty. */
static int flush_file(const char *path)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -1 : fsync(fd);
}

/* Made under another name first: an interrupted ssh-keygen(1) must not leave half a key pair behind. */
static int make_host_key(struct rf_step_env *env, const rf_deploy *deploy, const char *type, rf_error **err)
{
    rf_autofree char *key = host_key(deploy, type);
    rf_autofree char *public = rf_format("%s.pub", key);
    rf_autofree char *fresh = rf_format("%s.new", key);
    rf_autofree char *fresh_public = rf_format("%s.new.pub", key);
    unlink(fresh);
    unlink(fresh_public);
    if (rf_exists(key) && rf_exists(public)) /* a power cut may leave a key under both names */
        return 0;
    if (rf_run_argv(
            env->runner,
            RF_ARGV("ssh-keygen", "-q", "-t", type, "-N", "", "-C", deploy->profile->node.hostname, "-f", fresh),
            err) < 0)
        return -1;
    if (flush_file(fresh_public) < 0 || flush_file(fresh) < 0 || rename(fresh_public, public) < 0 ||
        rename(fresh, key) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", key);
    return 0;
}

/* Above each console's `login:` (agetty(8), ISSUE FILES), below the address, which Cockpit's own file says there. Whoever logs in the first time
 * compares. */
static int show_host_keys(const rf_deploy *deploy, rf_error **err)
{
    rf_autofree char *state = rf_deploy_state(deploy, ""),
                     *path = rf_deploy_root(deploy, "/etc/issue.d/richtfest.issue");
    rf_autofree char *directory = rf_deploy_root(deploy, "/etc/issue.d");
    rf_autojson json_t *keys = rf_host_keys_read(state);
    rf_autofree char *lines = rf_host_keys_text(keys), *text = rf_format("%s\n\n", lines ? lines : "");
    if (!lines) /* a former identity may have keys that only sshd can read */
        return 0;
    return rf_make_dirs(directory, 0755, err) < 0 ? -1 : rf_write_file(path, text, strlen(text), 0644, err);
}

static int state_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    rf_autofree char *top = rf_deploy_state(deploy, "");
    rf_autofree char *ssh = rf_deploy_state(deploy, "/ssh");
    rf_autofree char *guests = rf_deploy_state(deploy, "/guests");
    rf_autofree char *handover = rf_deploy_state(deploy, "/handover");
    rf_autofree char *root = rf_deploy_root(deploy, "");
    if (rf_deploy_makes_private(deploy) && rf_private_furnish(env, &deploy->layout->encryption, top, root, err) < 0)
        return -1;
    chmod(top, 0755); /* sshd's host keys are looked at by name; what is secret below is 0700 or 0600 itself */
    if (rf_make_dirs(ssh, 0755, err) < 0 || rf_make_dirs(guests, 0700, err) < 0 ||
        rf_make_dirs(handover, 0700, err) < 0)
        return -1;
    if (*deploy->identity && rf_identity_write(*deploy->identity, top, err) < 0)
        return rf_wrap(err, "cannot restore the node's identity");
    if (rf_restore_guests_mark(deploy, top, err) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(key_types); i++)
        if (make_host_key(env, deploy, key_types[i], err) < 0)
            return rf_wrap(err, "cannot create the SSH host key (%s)", key_types[i]);
    if (save_machine(deploy, err) < 0 || show_host_keys(deploy, err) < 0 || give_machine_id(deploy, err) < 0)
        return -1;
    if (rf_deploy_ticket_store(deploy, err) < 0) /* before the profile, which completes this step */
        return -1;
    return save_profile(deploy, err);
}

const struct rf_step_ops rf_step_state = {.name = "state", .probe = state_probe, .apply = state_apply};
