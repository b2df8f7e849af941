/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/takeover.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/live/live_remote.h"
#include "installer/live/live_ssh.h"
#include "installer/remote/host_network.h"
#include "installer/remote/remote_live.h"
#include "installer/remote/toolkit.h"
#include "installer/run/cmdline.h"
#include "postinstall/harden/access.h"
#include "profiles/uplink_args.h"
#include "raid/inventory/inventory.h"

#include <errno.h>
#include <string.h>

#define HELPER RF_TOOLKIT_COMMAND(RF_TAKEOVER_DIR) " takeover"
#define UNSTAGE "umount -l " RF_TAKEOVER_DIR " 2>/dev/null; rmdir " RF_TAKEOVER_DIR " 2>/dev/null"
#define OUTPUT_MARK "richtfest-output" /* a login script may print text before it */

/* Prints NAME=VALUE words, using only what every Unix has. */
static const char survey_script[] =
    "echo " OUTPUT_MARK " platform=$(uname -s)/$(uname -m) uid=$(id -u)\n"
    "set -- $SSH_CONNECTION; echo client=$1 address=$3 port=$4\n"
    "[ ! -r /proc/meminfo ] || while read -r name kib _; do echo \"${name%:}=$kib\"; done </proc/meminfo\n"
    "[ ! -e " RF_STATE_PROFILE " ] || echo richtfest=node\n"
    "[ ! -e " RF_MEDIUM_MANIFEST " ] || echo richtfest=live\n";

struct takeover {
    struct rf_remote *remote;
    struct rf_ssh ssh;
    char *scratch; /* on the workstation */
    char *survey;
    char *command_line;
    bool staged;
};

void rf_takeover_predict(rf_machine *machine, bool cpu_virtualizes)
{
    machine->environment = RF_ENV_LIVE;
    for (size_t i = 0; i < machine->disks_count; i++) {
        const char *use = machine->disks[i].in_use;
        if (use && !rf_starts_with(use, RF_USE_UNREADABLE) && strcmp(use, RF_USE_MEDIUM) != 0)
            free(RF_STEAL(machine->disks[i].in_use));
    }
    rf_automachine rf_machine *stopped = rf_alloc(sizeof(*stopped));
    stopped->volumes = RF_STEAL(machine->volumes);
    stopped->volumes_count = machine->volumes_count;
    machine->volumes_count = 0;
    if (cpu_virtualizes) {
        machine->kvm = true;
        free(RF_STEAL(machine->kvm_reason));
    }
}

static void clear(struct takeover *self)
{
    rf_ssh_option(&self->ssh, "-o", "BatchMode=yes");
    if (self->staged)
        rf_ssh_script(&self->ssh, UNSTAGE, NULL, NULL);
    if (self->scratch) {
        rf_ssh_disconnect(&self->ssh);
        rf_remove_tree(self->scratch, NULL);
    }
    rf_ssh_clear(&self->ssh);
    free(self->scratch);
    free(self->survey);
    free(self->command_line);
}

/* One shared connection, so that a password is requested once. Its socket needs a short path, hence no TMPDIR. */
static int log_in(struct takeover *self, rf_error **err)
{
    char scratch[] = "/tmp/richtfest-install.XXXXXX";
    if (!mkdtemp(scratch))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a directory in /tmp");
    self->scratch = rf_strdup(scratch);
    rf_autofree char *socket = rf_format("%s/ssh", scratch);
    rf_ssh_path_option(&self->ssh, "ControlPath", socket);
    rf_ssh_option(&self->ssh, "-o", "ControlMaster=auto");
    rf_ssh_option(&self->ssh, "-o", "ControlPersist=15m");
    rf_ssh_option(&self->ssh, "-l", self->remote->user);
    rf_ssh_option(&self->ssh, "-i", self->remote->options->identity);
    rf_remote_ssh(self->remote, &self->ssh);
    if (rf_ssh_script(&self->ssh, survey_script, &self->survey, err) < 0)
        return rf_wrap(err, "cannot log in");
    return 0;
}

static const char *after_mark(const char *output)
{
    const char *mark = strstr(output, OUTPUT_MARK);
    return mark ? mark + strlen(OUTPUT_MARK) : "";
}

static char *surveyed(const struct takeover *self, const char *name)
{
    char *value = rf_cmdline_value(after_mark(self->survey), name);
    return value ? value : rf_strdup("");
}

static int check_system(struct takeover *self, rf_error **err)
{
    rf_autofree char *platform = surveyed(self, "platform"), *uid = surveyed(self, "uid");
    rf_autofree char *richtfest = surveyed(self, "richtfest");
    if (!*platform)
        return rf_fail(err, RF_BAD_MACHINE, "this login provides no shell; use another account");
    if (strcmp(platform, "Linux/x86_64") != 0)
        return rf_fail(err, RF_BAD_MACHINE, "the server runs %s, but Linux/x86_64 is required", platform);
    if (strcmp(richtfest, "node") == 0)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the server is already a Richtfest node; use `richtfest apply PROFILE` on "
                       "it, or boot a rescue system to reinstall");
    if (*richtfest)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the server runs a Richtfest installer that was started elsewhere; let it finish, or reboot");
    self->ssh.sudo = strcmp(uid, "0") != 0;
    if (self->ssh.sudo && rf_ssh_script(&self->ssh, "true", NULL, NULL) < 0)
        return rf_fail(err, RF_BAD_MACHINE, "root is required; log in as root or as a user with passwordless sudo");
    return 0;
}

static int check_memory(const struct takeover *self, rf_error **err)
{
    const struct {
        const char *field, *consumer, *kind;
        uint64_t needed;
    } needs[] = {
        {"MemAvailable", "kexec", "available", rf_netboot_kexec_memory(self->remote->boot)},
        {"MemTotal", "the live system", "total", rf_netboot_live_memory(self->remote->boot, false)},
    };
    for (size_t i = 0; i < RF_COUNT(needs); i++) {
        rf_autofree char *kib = surveyed(self, needs[i].field);
        const uintmax_t found = strtoull(kib, NULL, 10) / 1024, needed = (needs[i].needed + RF_MIB - 1) / RF_MIB;
        rf_autofree char *text = rf_format("%s needs %ju MiB of %s memory, the server has %ju MiB", needs[i].consumer,
                                           needed, needs[i].kind, found);
        if (found < needed)
            return rf_fail(err, RF_BAD_MACHINE, "%s; free or add memory, or boot the ISO, which needs 512 MiB", text);
        rf_emit_message(self->remote->session.events, RF_DONE, "%s", text);
    }
    return 0;
}

static int feed_toolkit(void *data, int fd, rf_error **err)
{
    const struct takeover *self = data;
    return rf_toolkit_write(self->remote->session.runner, self->scratch, fd, err);
}

static int stage(struct takeover *self, rf_error **err)
{
    static const char script[] = UNSTAGE "; set -e; dir=" RF_TAKEOVER_DIR "; mkdir -p $dir; "
                                         "mount -t tmpfs -o mode=0700 richtfest $dir; tar -xmf - -C $dir";
    const struct rf_upload kernel = {.path = RF_TAKEOVER_KERNEL, .file = &self->remote->boot->kernel};
    rf_emit_message(self->remote->session.events, RF_PROGRESS, "Inspecting disks, network and kexec support");
    self->staged = true;
    if (rf_ssh_run(&self->ssh, &(struct rf_ssh_command){.script = script, .feed = feed_toolkit, .data = self}, err) < 0)
        return rf_wrap(err, "cannot upload this program to " RF_TAKEOVER_DIR);
    return rf_remote_upload(self->remote, &self->ssh, &kernel, err);
}

static int network_arguments(const struct takeover *self, const json_t *network, char **ret_words, rf_error **err)
{
    if ((*ret_words = rf_strdup(self->remote->options->network)))
        return 0;
    rf_autofree char *address = surveyed(self, "address");
    rf_autouplinkargs struct rf_uplink_args parsed = {0};
    rf_autoerror rf_error *error = NULL;
    if (rf_host_network_arguments(network, address, ret_words, &error) == 0 &&
        rf_uplink_args_parse(*ret_words, &parsed, &error) == 0)
        return 0;
    rf_autofree char *why = rf_error_text(error);
    return rf_fail(err, RF_BAD_MACHINE, "cannot keep the network settings: %s; specify them with --network", why);
}

/* Network arguments stored in the ISO may describe another server and are dropped. */
static int make_command_line(struct takeover *self, const json_t *network, rf_error **err)
{
    const struct rf_remote *remote = self->remote;
    rf_autofree char *words = NULL, *port = surveyed(self, "port");
    if (network_arguments(self, network, &words, err) < 0)
        return -1;
    rf_autofree char *kept = rf_uplink_args_filter(remote->boot->custom_arguments, false);
    rf_autofree char *extra =
        rf_format(RF_REMOTE_ARGUMENT "=%u richtfest.ssh_port=%d %s", remote->timeout, *port ? atoi(port) : 22, words);
    self->command_line = rf_netboot_command_line(remote->boot, kept, extra);
    if (strlen(self->command_line) > RF_COMMAND_LINE_MAX)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the network settings do not fit the kernel command line; pass the main address with --network "
                       "and list the others in the profile");
    rf_emit_message(remote->session.events, RF_DONE, "Network: %s", words);
    return 0;
}

/* Only a warning: another host may be meant to administer the node. VPN-only SSH starts out open. */
static void warn_of_lockout(const struct takeover *self)
{
    const struct rf_sources *from = &self->remote->profile->access.ssh.from;
    rf_autofree char *client = surveyed(self, "client");
    client[strcspn(client, "%")] = '\0';
    if (*client && rf_sources_have_address(from) && !rf_access_lists(from, client))
        fprintf(stderr,
                "warning: access.ssh.from does not list %s, the address that you connect from, so the installed node "
                "will block this workstation\n",
                client);
}

static int plan(struct takeover *self, rf_error **err)
{
    rf_autofree char *output = NULL;
    if (rf_ssh_script(&self->ssh, "echo " OUTPUT_MARK "; " HELPER " probe", &output, err) < 0)
        return -1;
    rf_autojson json_t *facts = json_loads(after_mark(output), JSON_DISABLE_EOF_CHECK, NULL);
    if (!facts)
        return rf_fail(err, RF_FAILED, "the server's inventory is not valid JSON");
    if (make_command_line(self, json_object_get(facts, "network"), err) < 0)
        return -1;
    return rf_remote_confirm(self->remote, json_object_get(facts, "machine"), self->command_line, err);
}

static int boot(struct takeover *self, rf_error **err)
{
    rf_autosecret char *host_key = NULL;
    rf_autofree char *client_keys = NULL;
    if (rf_remote_live_keys(self->remote, &host_key, &client_keys, err) < 0)
        return -1;
    const struct rf_netboot_file keys[] = {rf_netboot_text(RF_LIVE_HOST_KEY, host_key),
                                           rf_netboot_text(RF_LIVE_CLIENT_KEYS, client_keys)};
    const struct rf_upload initrd = {"Upload the live system", RF_TAKEOVER_INITRD, keys, RF_COUNT(keys)};
    if (rf_remote_upload(self->remote, &self->ssh, &initrd, err) < 0 || rf_remote_check_interrupt(err) < 0)
        return -1;
    rf_autofree char *arguments = rf_shell_quote(self->command_line);
    rf_autofree char *script = rf_format(HELPER " boot %s", arguments);
    rf_autoerror rf_error *error = NULL;
    /* After a lost connection kexec may be under way, so the live system is awaited as usual. */
    if (rf_ssh_script(&self->ssh, script, NULL, &error) < 0 && self->ssh.status != RF_SSH_LOST) {
        *err = RF_STEAL(error);
        return -1;
    }
    self->staged = false;
    return 0;
}

int rf_takeover(struct rf_remote *remote, rf_error **err)
{
    RF_CLEANUP(clear) struct takeover self = {.remote = remote};
    if (log_in(&self, err) < 0)
        return rf_wrap(err, "%s was not changed", remote->host);
    warn_of_lockout(&self);
    if (check_system(&self, err) < 0 || check_memory(&self, err) < 0 || stage(&self, err) < 0 || plan(&self, err) < 0 ||
        (!remote->options->dry_run && boot(&self, err) < 0))
        return rf_wrap(err, "%s was not changed", remote->host);
    return 0;
}
