/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/live_ssh.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/run/cmdline.h"
#include "profiles/values/sshkey.h"

#include <spawn.h>
#include <string.h>
#include <sys/wait.h>

#define GENERATED_KEY RF_RUN_DIR "/ssh_host_key"
#define ADMIN_KEYS RF_RUN_DIR "/authorized_keys"
#define CONFIG RF_RUN_DIR "/sshd_config"

char *rf_live_ssh_admin_keys(const rf_profile *profile)
{
    char *text = rf_strdup("");
    for (size_t i = 0; profile && i < profile->node.admins_count; i++)
        for (size_t j = 0; j < profile->node.admins[i].ssh_keys_count; j++)
            rf_append(&text, "%s\n", profile->node.admins[i].ssh_keys[j]);
    return text;
}

static char *host_key(struct rf_session *session, const char *medium, rf_error **err)
{
    rf_autofree char *pinned = rf_format("%s" RF_LIVE_HOST_KEY, medium);
    if (rf_exists(pinned))
        return RF_STEAL(pinned);
    const char *const *keygen = RF_ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", GENERATED_KEY);
    if (!rf_exists(GENERATED_KEY) && rf_run_argv(session->runner, keygen, err) < 0)
        return NULL;
    return rf_strdup(GENERATED_KEY);
}

void rf_live_ssh_prepare(struct rf_session *session, const char *medium)
{
    free(host_key(session, medium, NULL));
}

/* The live system runs no logind, so PAM is off. */
static int write_config(const char *medium, const char *key, rf_error **err)
{
    rf_autofree char *port = rf_cmdline("richtfest.ssh_port");
    rf_autofree char *text = rf_format("HostKey %s\n"
                                       "AuthorizedKeysFile " ADMIN_KEYS " %s" RF_LIVE_CLIENT_KEYS "\n"
                                       "AllowUsers root\n"
                                       "AuthenticationMethods publickey\n"
                                       "UsePAM no\n"
                                       "PrintMotd no\n"
                                       "Subsystem sftp internal-sftp\n"
                                       "Port 22\n",
                                       key, medium);
    if (port && strcmp(port, "22") != 0)
        rf_append(&text, "Port %s\n", port);
    return rf_write_file(CONFIG, text, strlen(text), 0600, err);
}

/* Spawned without waiting, so that sshd's startup does not delay the installation. */
static int start(struct rf_session *session, const char *medium, rf_error **err)
{
    static pid_t sshd;
    if (sshd > 0 && waitpid(sshd, NULL, WNOHANG) == 0)
        return 0;
    rf_autofree char *key = host_key(session, medium, err);
    if (!key || write_config(medium, key, err) < 0 || rf_make_dirs("/run/sshd", 0755, err) < 0)
        return -1;
    const char *const *argv = RF_ARGV("/usr/sbin/sshd", "-D", "-f", CONFIG, "-E", "/run/sshd.log");
    const int failure = posix_spawn(&sshd, argv[0], NULL, NULL, (char *const *)argv, environ);
    if (failure)
        return rf_fail_errno(err, RF_FAILED, failure, "cannot start %s", argv[0]);
    rf_autofree char *line = rf_read_line(GENERATED_KEY ".pub");
    rf_autofree char *fingerprint = line ? rf_ssh_key_fingerprint(line) : NULL;
    if (fingerprint)
        rf_emit_message(session->events, RF_PROGRESS,
                        "admins can log in to the live system as root by SSH; temporary host key %s", fingerprint);
    return 0;
}

void rf_live_ssh_offer(struct rf_session *session, const char *medium, const rf_profile *profile)
{
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *keys = rf_live_ssh_admin_keys(profile);
    if (rf_write_file(ADMIN_KEYS, keys, strlen(keys), 0600, &error) == 0 && start(session, medium, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    rf_emit_message(session->events, RF_PROGRESS, "%s; continuing without SSH", why);
}
