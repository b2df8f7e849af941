/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest secrets show: what was handed over, still encrypted; whoever holds a key reads it. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/status/go_live.h"
#include "postinstall/secrets/handed_over.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/key.h"
#include "raid/volume/luks.h"

#include <string.h>

enum { AGE_MAX = 1 << 20 };

/* What the header of the encrypted array keeps (raid/volume/key.h) has no file. */
#define STORAGE "storage/"
#define RECOVERY STORAGE "data"

/* The sealed recovery key "storage/ARRAY" or "storage/pool-NAME.N"; NULL if there is none. The caller frees it. */
static char *recovery_key(const char *name)
{
    const bool storage = rf_starts_with(name, STORAGE) && !strchr(name + strlen(STORAGE), '/');
    rf_autofree char *array =
        storage ? rf_format("%s/%s", strchr(name, '.') ? RF_POOL_DISKS : RF_ARRAY_DIR, name + strlen(STORAGE)) : NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *header = NULL;
    if (!array || !rf_exists(array) || rf_luks_header(runner, array, &header, NULL) < 0)
        return NULL;
    return rf_strdup(rf_key_sealed(header));
}

static void add_recovery_names(json_t *names, const char *directory, const char *wanted)
{
    rf_autonames char **arrays = rf_sys_names("", "%s", directory);
    for (char **array = arrays; array && *array; array++) {
        rf_autofree char *name = rf_format(STORAGE "%s", *array);
        rf_autofree char *key =
            (!wanted || strcmp(wanted, name) == 0) && strcmp(*array, "system") != 0 ? recovery_key(name) : NULL;
        if (key)
            json_array_append_new(names, json_string(name));
    }
}

/* The names of those that are wanted and exist, as an array. */
static json_t *recovery_names(const char *wanted)
{
    json_t *names = json_array();
    add_recovery_names(names, RF_ARRAY_DIR, wanted);
    add_recovery_names(names, RF_POOL_DISKS, wanted);
    return names;
}

/* One file under its name. */
static int print_one(const char *name, rf_error **err)
{
    rf_autofree char *recovery = recovery_key(name);
    if (recovery) {
        printf("%s\n%s", name, recovery);
        return 0;
    }
    rf_autofree char *path = rf_handed_over_path("", name), *text = NULL;
    if (rf_read_file(path, AGE_MAX, &text, NULL, err) < 0)
        return -1;
    printf("%s\n%s", path, text);
    return 0;
}

/* A name that was mistyped looks like one whose passwords are still to come: so those that are there are named. */
static int nothing_for(const char *wanted, rf_error **err)
{
    rf_autojson json_t *all = rf_handed_over("", NULL);
    rf_autofree char *names = NULL;
    for (size_t i = 0; i < json_array_size(all); i++)
        rf_append(&names, "%s%s", names ? ", " : "; available: ", json_string_value(json_array_get(all, i)));
    return rf_fail(err, RF_FAILED,
                   "no credentials are stored%s%s: an admin's password is available after the node's first run, and a "
                   "guest's passwords (if any) once it is healthy%s",
                   wanted ? " for " : "", wanted ? wanted : "", names ? names : "");
}

/* One where a guest is asked for: age takes no two after each other, and the pipe of the help is for one. */
static int print(const json_t *names, const char *wanted, rf_error **err)
{
    const size_t count = json_array_size(names), shown = wanted && count ? 1 : count;
    if (count == 0)
        return nothing_for(wanted, err);
    for (size_t i = 0; i < shown; i++) {
        printf("%s", i ? "\n" : "");
        if (print_one(json_string_value(json_array_get(names, i)), err) < 0)
            return -1;
    }
    for (size_t i = shown; i < count; i++)
        fprintf(stderr, "richtfest: more credentials were added later: richtfest secrets show %s\n",
                json_string_value(json_array_get(names, i)));
    return 0;
}

static int print_json(const json_t *names, rf_error **err)
{
    rf_autojson json_t *entries = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autofree char *text = recovery_key(name);
        rf_autofree char *path = text ? NULL : rf_handed_over_path("", name);
        if (!text && rf_read_file(path, AGE_MAX, &text, NULL, err) < 0)
            return -1;
        json_array_append_new(entries, json_pack("{s:s,s:o}", "name", name, "age", rf_json_lossy(text)));
    }
    rf_print_json(RF_STEAL(entries));
    return 0;
}

static int run(struct rf_call *call, rf_error **err)
{
    const char *wanted = call->words[0];
    /* in a live system, too: a node that does not start may need it to be repaired */
    rf_autojson json_t *recovery = recovery_names(wanted);
    if (!json_array_size(recovery) && rf_node_check(err) < 0)
        return -1;
    rf_autojson json_t *names = rf_handed_over("", wanted);
    json_array_extend(names, recovery);
    if (json_array_size(recovery) && wanted && strcmp(wanted, RECOVERY) == 0)
        rf_go_live_done(RF_GO_LIVE_RECOVERY_KEY);
    if (call->json && json_array_size(names))
        return print_json(names, err);
    return print(names, wanted, err);
}

const struct rf_subcommand rf_cmd_secrets_show = {
    RF_COMMAND("secrets show", "[--json] [GUEST | GUEST.LATER | admins/ADMIN | storage/ARRAY]", run),
    .summary = "print the node's generated passwords, encrypted to the admins' SSH keys",
    .help =
        "Decrypt one entry on the machine that has your private key:\n"
        "    ssh NODE sudo richtfest secrets show dc1 | sed 1d | age -d -i ~/.ssh/id_ed25519\n"
        "Passwords of accounts added later are separate entries, listed with the first one and by 'richtfest status'.\n"
        "Without a name, all entries are printed; age decrypts only one at a time.\n"
        "'storage/data' is the recovery key of the encrypted array (see 'richtfest unlock'), and\n"
        "'storage/pool-NAME' that of a pool.\n"
        "The node cannot decrypt the entries, because it holds no admin's private key.\n",
    RF_ONLY_JSON("print every matching entry as JSON, still encrypted"),
    .words = {0, 1, "expected at most one guest or admin"},
    .effects = RF_REVEALS_SECRETS,
};
