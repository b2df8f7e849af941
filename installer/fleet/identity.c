/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/identity.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/command.h"
#include "image/medium/signers.h"
#include "installer/fleet/call.h"
#include "profiles/values/sshkey.h"

#include <glob.h>
#include <string.h>

enum { KEY_MAX = 16384 };

static bool row_has_key(const json_t *row, const char *fingerprint)
{
    const json_t *admins = json_object_get(row, "admins");
    return rf_json_find(admins, "key", fingerprint) != NULL;
}

/* Whether more nodes than *best know the key. */
static bool is_better(const struct rf_fleet *fleet, const char *key, size_t *best)
{
    rf_autofree char *fingerprint = rf_ssh_key_fingerprint(key);
    size_t nodes = 0;
    for (size_t i = 0; fingerprint && i < fleet->count; i++)
        nodes += row_has_key(fleet->nodes[i].row, fingerprint);
    if (nodes <= *best)
        return false;
    *best = nodes;
    return true;
}

static char *from_agent(const struct rf_fleet *fleet, size_t *best)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *keys = NULL;
    const char *chosen = NULL;
    rf_run_output(runner, RF_ARGV("ssh-add", "-L"), &keys, NULL);
    for (char *rest = keys, *line; (line = strsep(&rest, "\n"));)
        chosen = is_better(fleet, line, best) ? line : chosen;
    return rf_strdup(chosen);
}

static void from_files(const struct rf_fleet *fleet, const char *pattern, size_t *best, char **chosen)
{
    RF_CLEANUP(globfree) glob_t found = {0};
    glob(pattern, GLOB_TILDE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        rf_autofree char *key = NULL;
        if (rf_read_file(path, KEY_MAX, &key, NULL, NULL) < 0)
            continue;
        key[strcspn(key, "\r\n")] = '\0';
        if (!is_better(fleet, key, best))
            continue;
        free(*chosen);
        *chosen = rf_format("%.*s", (int)(strlen(path) - strlen(".pub")), path);
    }
}

static void from_config(const struct rf_fleet *fleet, const struct rf_fleet_node *node, size_t *best, char **chosen)
{
    rf_autossh struct rf_ssh ssh = {0};
    rf_autofree char *settings = NULL;
    rf_ssh_option(&ssh, "-G", "-q");
    rf_fleet_ssh(fleet, node, &ssh);
    rf_ssh_script(&ssh, "true", &settings, NULL);
    for (char *rest = settings, *line; (line = strsep(&rest, "\n"));) {
        if (strcmp(strsep(&line, " "), "identityfile") != 0 || !line)
            continue;
        rf_autofree char *file = rf_replace(line, "%d", "~"), *public = rf_format("%s.pub", file);
        from_files(fleet, public, best, chosen);
    }
}

static char *from_home(const struct rf_fleet *fleet, size_t *best)
{
    char *chosen = NULL;
    from_files(fleet, "~/.ssh/id_*.pub", best, &chosen);
    for (size_t i = 0; !*best && i < fleet->count; i++)
        if (json_array_size(json_object_get(fleet->nodes[i].row, "admins")))
            from_config(fleet, &fleet->nodes[i], best, &chosen);
    return chosen;
}

char *rf_fleet_sign(const struct rf_fleet *fleet, const char *list, rf_error **err)
{
    size_t best = 0;
    rf_autofree char *held = fleet->identity ? NULL : from_agent(fleet, &best);
    rf_autofree char *file = rf_strdup(fleet->identity) ?: from_home(fleet, &best);
    if (file)
        return rf_signers_sign(&rf_signed_request, file, list, err);
    if (!held) {
        rf_fail(err, RF_USAGE, "no admin's key is in the SSH agent, or beside its .pub file; name one with --identity");
        return NULL;
    }
    rf_autotemporary char *public = rf_format("%s/.identity.%d.pub", fleet->directory, (int)getpid());
    return rf_write_file(public, held, strlen(held), 0600, err) < 0
               ? NULL
               : rf_signers_sign(&rf_signed_request, public, list, err);
}
