/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/encryption.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "installer/engine/engine.h"
#include "installer/system/fstab.h"
#include "installer/system/private.h"
#include "raid/disk/present.h"
#include "raid/volume/encryption.h"
#include "raid/volume/key.h"
#include "raid/volume/luks.h"
#include "raid/volume/steps.h"

#include <string.h>

#define WHY RF_RUN_DIR "/locked"
#define MOUNT "var-lib-libvirt-images.mount"
#define RUN "richtfest-apply.service"

enum { WHY_MAX = 64 << 10, MOUNT_SECONDS = 90 };

/* A profile that lost the line must not keep the data locked at the next boot. */
int rf_encryption_layout(const rf_profile *profile, const rf_machine *machine, rf_layout **ret_layout, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoluks struct rf_luks_state state = {0};
    rf_profile view = *profile; /* borrowed */
    if (view.storage.encryption.unlock == RF_UNLOCK_NONE)
        view.storage.encryption.unlock = RF_UNLOCK_PASSPHRASE;
    rf_autolayout rf_layout *layout = rf_layout_present(&view, machine, &problems);
    if (problems.count)
        return rf_fail_problems(err, RF_BAD_MACHINE, &problems);
    if (!layout)
        return rf_fail(err, RF_BAD_MACHINE, "no disk of node %s was found", profile->node.id);
    if (rf_luks_look(&layout->encryption, &state, err) < 0)
        return -1;
    layout->encryption.unlock = profile->storage.encryption.unlock;
    if (state.content == RF_LUKS_COMPLETE)
        *ret_layout = RF_STEAL(layout);
    return 0;
}

static int open_array(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err)
{
    const struct rf_layout_encryption *encryption = &layout->encryption;
    if (rf_encryption_open(env, encryption, key, err) < 0)
        return -1;
    /* before a guest can write */
    return rf_encryption_use(env, encryption, err);
}

/* `what`: a unit, or a place of fstab. */
static int start_mount(struct rf_step_env *env, const char *what, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("systemctl", "start", what), .seconds = MOUNT_SECONDS};
    return rf_run(env->runner, &command, &result, err);
}

static int mount_private(struct rf_step_env *env, const rf_layout *layout, rf_error **err)
{
    if (rf_exists(RF_STATE_PRIVATE) && rf_volume_activate(env, &layout->private, err) < 0)
        return -1;
    for (const char *missing, *tried = NULL; (missing = rf_private_missing("")); tried = missing) {
        if (missing == tried)
            return rf_fail(err, RF_FAILED,
                           "%s is mounted but incomplete because an installation was interrupted; restart the "
                           "installation to resume it",
                           missing);
        if (start_mount(env, missing, err) < 0)
            return rf_wrap(err, "cannot mount %s", missing);
    }
    return 0;
}

/* fstab lets the guests' volume wait for those places, unless a person has changed it. Libvirt starts guests by itself, so they lose their disks again; those that run
 * keep the volume from being unmounted. */
static int hold_guests(struct rf_step_env *env, const rf_layout *layout, const rf_error *why, rf_error **err)
{
    rf_autofree char *text = rf_error_text(why), *lines = rf_private_mounts(layout->private.device);
    rf_run_service(env->runner, RF_ARGV("systemctl", "stop", MOUNT), NULL);
    return rf_fail(
        err, RF_FAILED,
        "%s is unlocked, but the node's secrets are not all mounted, so no guest is started: %s. If " RF_FSTAB_FILE
        " lacks one of these lines, add it, run `systemctl daemon-reload` and unlock again\n%s",
        layout->encryption.array, text, lines);
}

/* The run was begun while the guests' volume was not there: anew, or guests would wait for the next one. It stands behind this service at boot, so it
 * is not waited for. */
static int bring_up(struct rf_step_env *env, const rf_layout *layout, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    if (mount_private(env, layout, &why) < 0)
        return hold_guests(env, layout, why, err);
    if (rf_volume_activate(env, &layout->images, err) < 0 || start_mount(env, MOUNT, err) < 0)
        return -1;
    return rf_run_argv(env->runner, RF_ARGV("systemctl", "restart", "--no-block", RUN), err);
}

/* The service asks again after a person has unlocked it: a run that is at work since then is not to be cut off. */
static bool is_up(struct rf_step_env *env, const rf_layout *layout)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("systemctl", "is-active", "--quiet", MOUNT)};
    return rf_luks_is_open("", &layout->encryption) && !rf_private_missing("") &&
           rf_run_status(env->runner, &command, &result, NULL) == 0 && result.status == 0;
}

static void keep_why(const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    if (rf_make_dirs(RF_RUN_DIR, 0700, NULL) == 0)
        rf_write_file(WHY, text, strlen(text), 0600, NULL);
}

bool rf_encryption_locked(const char *sysroot)
{
    rf_autofree char *why = rf_format("%s" WHY, sysroot);
    return rf_exists(why);
}

int rf_encryption_unlock(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err)
{
    rf_error *error = NULL;
    if (is_up(env, layout)) {
        unlink(WHY); /* a person may have opened it with cryptsetup */
        /* perhaps without its label: a kill behind the opening, and systemd mounts what it sees */
        return rf_encryption_use(env, &layout->encryption, err);
    }
    if (open_array(env, layout, key, &error) < 0) {
        keep_why(error);
        const enum rf_code code = rf_error_code(error);
        rf_autofree char *text = rf_error_text(error);
        rf_error_free(error);
        return rf_fail(err, code, "cannot unlock %s: %s", layout->encryption.array, text);
    }
    unlink(WHY);
    return bring_up(env, layout, err);
}

static const char *unlock_name(enum rf_unlock unlock)
{
    static const char *const names[] = {"none", "tpm2", "tang", "passphrase"};
    return names[unlock];
}

/* The names of the keys in the header; an empty list where it can't be read. */
static json_t *keys_json(rf_runner *runner, const char *array)
{
    rf_autojson json_t *header = NULL;
    json_t *names = json_array(), *token;
    const char *number;
    if (rf_luks_header(runner, array, &header, NULL) < 0)
        return names;
    json_object_foreach(json_object_get(header, "tokens"), number, token)
    {
        const struct rf_key_ops *ops = rf_key_of(token);
        if (ops)
            json_array_append_new(names, json_string(ops->name));
    }
    return names;
}

json_t *rf_encryption_json(rf_runner *runner, const rf_layout *layout)
{
    rf_autofree char *why = NULL;
    if (!layout)
        return NULL;
    const bool open = rf_luks_is_open("", &layout->encryption);
    if (!open)
        rf_read_file(WHY, WHY_MAX, &why, NULL, NULL);
    const char *private = !rf_exists(RF_STATE_PRIVATE) ? "none" : rf_private_locked("") ? "missing" : "mounted";
    return json_pack("{s:s,s:b,s:s,s:s?,s:o,s:s?}", "unlock", unlock_name(layout->encryption.unlock), "open", open,
                     "private", private, "missing", rf_private_missing(""), "keys",
                     keys_json(runner, layout->encryption.array), "why", why);
}

static bool is_private(const json_t *encryption, const char *wanted)
{
    const char *private = rf_json_string(encryption, "private");
    return private && strcmp(private, wanted) == 0;
}

bool rf_encryption_well(const json_t *encryption)
{
    if (!json_is_object(encryption))
        return true;
    return rf_json_true(encryption, "open") && !is_private(encryption, "missing") &&
           !rf_json_string(encryption, "missing");
}

char *rf_encryption_text(const json_t *encryption)
{
    char *text = rf_strdup("");
    const json_t *keys = json_object_get(encryption, "keys");
    const char *why = rf_json_string(encryption, "why"), *missing = rf_json_string(encryption, "missing");
    const char *who = is_private(encryption, "missing") ? "The guests, public hostnames and the VPN are waiting"
                                                        : "The guests are waiting";
    if (!json_is_object(encryption))
        return text;
    rf_append(&text, "Encryption of array data: %s; keys:", rf_json_true(encryption, "open") ? "open" : "LOCKED");
    for (size_t i = 0; i < json_array_size(keys); i++)
        rf_append(&text, "%s %s", i ? "," : "", json_string_value(json_array_get(keys, i)));
    rf_append(&text, "%s\n", json_array_size(keys) ? "" : " none could be read");
    if (!rf_json_true(encryption, "open"))
        rf_append(&text,
                  "  %s for it to be unlocked%s%s\n"
                  "  Run `richtfest unlock` with the recovery key (`richtfest secrets show storage/data`).\n",
                  who, why ? ": " : "", why ? why : "");
    else if (missing)
        rf_append(&text, "  %s for %s, which is not mounted; run `richtfest unlock` to mount it or see the cause.\n",
                  who, missing);
    return text;
}
