/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/remote_live.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/live/live_remote.h"
#include "installer/live/live_ssh.h"
#include "installer/run/cmdline.h"
#include "profiles/values/sshkey.h"

#include <string.h>

#define LIVE_ALIAS "richtfest-live"
#define NODE_ALIAS "richtfest-node"
#define RESUME "repeat this command to continue"
#define WORKING_MEMORY (192 * RF_MIB) /* must remain available beside the images */

enum { RETRY_SECONDS = 3, KEY_MAX = 4096 };

struct live {
    struct rf_remote *remote;
    struct rf_ssh ssh;
    char *command_line;
    size_t lines; /* of the event stream, shown so far */
    bool pinged;  /* the installer has applied the network settings */
    int exit_code;
    json_t *host_keys; /* of the installed node */
};

static char *state_file(const struct rf_remote *remote, const char *name)
{
    return rf_format("%s/%s", remote->state, name);
}

static int generate_key(rf_runner *runner, const char *path, char **ret_public, rf_error **err)
{
    rf_autotemporary char *public = rf_format("%s.pub", path);
    if (rf_run_argv(runner, RF_ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", LIVE_ALIAS, "-f", path), err) <
        0)
        return -1;
    return rf_read_file(public, KEY_MAX, ret_public, NULL, err);
}

int rf_remote_live_keys(struct rf_remote *remote, char **ret_host_key, char **ret_client_keys, rf_error **err)
{
    rf_autotemporary char *host = state_file(remote, "host_key");
    rf_autofree char *client = state_file(remote, "client_key"), *known_hosts = state_file(remote, "known_hosts");
    rf_autofree char *public = NULL, *admins = rf_live_ssh_admin_keys(remote->profile);
    if (rf_remove_tree(remote->state, err) < 0 || rf_make_dirs(remote->state, 0700, err) < 0 ||
        generate_key(remote->session.runner, client, ret_client_keys, err) < 0 ||
        generate_key(remote->session.runner, host, &public, err) < 0 ||
        rf_read_file(host, KEY_MAX, ret_host_key, NULL, err) < 0)
        return -1;
    rf_append(ret_client_keys, "%s", admins);
    rf_autofree char *line = rf_format(LIVE_ALIAS " %s", public), *fingerprint = rf_ssh_key_fingerprint(public);
    rf_emit_message(remote->session.events, RF_DONE, "Pinned the live system's host key %s", fingerprint);
    return rf_write_file(known_hosts, line, strlen(line), 0600, err);
}

static void configure_ssh(const struct rf_remote *remote, struct rf_ssh *ssh)
{
    rf_autofree char *known_hosts = state_file(remote, "known_hosts"), *key = state_file(remote, "client_key");
    rf_ssh_pin(ssh, LIVE_ALIAS, known_hosts);
    rf_ssh_path_option(ssh, "IdentityFile", key);
    rf_ssh_option(ssh, "-o", "IdentitiesOnly=yes");
    rf_ssh_option(ssh, "-o", "PubkeyAuthentication=yes");
    rf_ssh_option(ssh, "-o", "PreferredAuthentications=publickey");
    rf_ssh_option(ssh, "-l", "root");
    rf_remote_ssh(remote, ssh);
}

bool rf_remote_live_running(struct rf_remote *remote)
{
    rf_autossh struct rf_ssh ssh = {0};
    configure_ssh(remote, &ssh);
    return rf_exists(remote->state) && rf_ssh_script(&ssh, "true", NULL, NULL) == 0;
}

/* Repeats `script` until it succeeds or, if `refusal` is set, until ssh's error contains that text. */
static int await(const struct rf_remote *remote, struct rf_ssh *ssh, const char *script, const char *refusal,
                 rf_error **err)
{
    for (const double deadline = rf_now() + remote->timeout; rf_remote_check_interrupt(err) == 0;
         sleep(RETRY_SECONDS)) {
        rf_autoerror rf_error *error = NULL;
        if (rf_ssh_script(ssh, script, NULL, &error) == 0)
            return 0;
        rf_autofree char *why = rf_error_text(error);
        if (refusal && strstr(why, refusal))
            return 0;
        const bool other = strstr(why, "Host key verification failed");
        if (rf_now() > deadline)
            return rf_fail(err, RF_FAILED, "timed out after %u s: %s", remote->timeout,
                           other ? "a system with another SSH host key answers" : why);
    }
    return -1;
}

/* Appends a line that tells the user the server's state and the next step. Returns -1. */
static int advise(rf_error **err, const char *advice)
{
    rf_autoerror rf_error *cause = RF_STEAL(*err);
    rf_autofree char *why = rf_error_text(cause);
    return rf_fail(err, rf_error_code(cause), "%s\n%s", why, advice);
}

static int make_contact(struct live *self, rf_error **err)
{
    rf_emit_message(self->remote->session.events, RF_WAITING, "for the live system on %s", self->remote->host);
    if (await(self->remote, &self->ssh, ": >" RF_REMOTE_CONTACT, NULL, err) == 0)
        return 0;
    rf_wrap(err, "cannot reach the live system");
    return advise(err, "No disk was written. An unreachable live system reboots automatically; if the server stays "
                       "down, reset it. Check the network settings above, or boot the ISO.");
}

static int upload_image(struct live *self, const struct rf_netboot_file *image, rf_error **err)
{
    rf_autofree char *path = rf_format(RF_MEDIUM_DIR "%s", image->place.path);
    rf_autofree char *title = rf_format("Upload %s", strrchr(path, '/') + 1);
    return rf_remote_upload(self->remote, &self->ssh, &(struct rf_upload){title, path, image, 0}, err);
}

/* A repeated run may bring a profile with other guests, so the images and their manifest are replaced. */
static int upload(struct live *self, rf_error **err)
{
    struct rf_remote *remote = self->remote;
    rf_autofree char *kib = NULL, *text = rf_netboot_manifest(remote->boot);
    static const char prepare[] =
        "rm -rf " RF_MEDIUM_DIR RF_MEDIUM_GUESTS_DIR " && sed -n 's/^MemAvailable://p' /proc/meminfo";
    if (rf_ssh_script(&self->ssh, prepare, &kib, err) < 0)
        return -1;
    if (strtoull(kib, NULL, 10) * RF_KIB < rf_netboot_images_size(remote->boot) + WORKING_MEMORY)
        return rf_fail(err, RF_BAD_MACHINE, "the guest images do not fit into the server's memory; boot the ISO");
    for (size_t i = 0; i < remote->boot->images_count; i++)
        if (upload_image(self, &remote->boot->images[i], err) < 0)
            return -1;
    const struct rf_netboot_file manifest = rf_netboot_text(NULL, text);
    const struct rf_netboot_file region = {.place.size = RF_REGION_SIZE, .bytes = remote->region};
    const struct rf_upload profile = {.path = RF_MEDIUM_DIR RF_REGION_FILE, .file = &region};
    if (rf_remote_upload(remote, &self->ssh, &(struct rf_upload){.path = RF_MEDIUM_MANIFEST, .file = &manifest}, err) <
        0)
        return -1;
    return rf_remote_upload(remote, &self->ssh, &profile, err);
}

static int confirm(struct live *self, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_ssh_script(&self->ssh, "udevadm settle --timeout=50; richtfest inventory", &text, err) < 0)
        return -1;
    rf_autojson json_t *inventory = json_loads(text, 0, NULL);
    /* The installer judges the connection after applying this profile; an earlier profile's failure must not count. */
    json_object_del(json_object_get(inventory, "network"), "managed");
    return rf_remote_confirm(self->remote, inventory, self->command_line, err);
}

static int start(struct live *self, rf_error **err)
{
    const struct rf_remote *remote = self->remote;
    static const char query[] = "echo $(cat /proc/cmdline) running=$(cat " RF_REMOTE_START " 2>/dev/null)";
    if (rf_ssh_script(&self->ssh, query, &self->command_line, err) < 0)
        return advise(err, "The server runs the live system; " RESUME ".");
    char digest[RF_SHA256_HEX];
    rf_sha256(remote->profile->text, strlen(remote->profile->text), digest);
    rf_autofree char *running = rf_cmdline_value(self->command_line, "running");
    if (running && *running) {
        if (strcmp(running, digest) != 0)
            return rf_fail(err, RF_BAD_MACHINE, "%s is installing a different profile; let it finish", remote->host);
        rf_emit_message(remote->session.events, RF_PROGRESS, "The installation is already running");
        return 0;
    }
    if (confirm(self, err) < 0 || (!remote->options->dry_run && upload(self, err) < 0) ||
        rf_remote_check_interrupt(err) < 0)
        return advise(err, "The installation was not started, and the server waits in the live system; " RESUME
                           ", or reboot the server.");
    rf_autofree char *script = rf_format(": >" RF_REMOTE_EVENTS " && echo %s >" RF_REMOTE_START, digest);
    if (!remote->options->dry_run && rf_ssh_script(&self->ssh, script, NULL, err) < 0)
        return advise(err, "The installation may have started; " RESUME ".");
    return 0;
}

static void show_event(rf_events *events, const json_t *json)
{
    const json_t *seconds = json_object_get(json, "seconds");
    const char *state = rf_json_string(json, "state");
    struct rf_event event = {.step = rf_json_string(json, "step"),
                             .title = rf_json_string(json, "title"),
                             .message = rf_json_string(json, "message"),
                             .seconds = seconds ? json_number_value(seconds) : -1,
                             .done = (uint64_t)rf_json_integer(json, "done", 0),
                             .total = (uint64_t)rf_json_integer(json, "total", 0),
                             .unit = rf_json_string(json, "unit"),
                             .code = (enum rf_code)rf_json_integer(json, "code", RF_OK)};
    for (event.state = RF_STARTED; state && event.state <= RF_WAITING; event.state++)
        if (strcmp(state, rf_state_name(event.state)) == 0)
            rf_emit(events, &event);
}

static bool take_line(void *data, const char *line)
{
    struct live *self = data;
    rf_autojson json_t *json = json_loads(line, 0, NULL);
    self->lines++;
    if (json_object_get(json, "ping")) {
        self->pinged = true;
        return false;
    }
    show_event(self->remote->session.events, json);
    if (json_object_get(json, "state"))
        self->remote->failure_shown = rf_json_is(json, "state", "failed") && !json_object_get(json, "step");
    if (!self->host_keys)
        self->host_keys = json_incref(json_object_get(json, "host_keys"));
    self->exit_code = (int)rf_json_integer(json, "exit", -1);
    return self->exit_code < 0 && rf_remote_check_interrupt(NULL) == 0;
}

static const char *state_without_contact(const struct live *self)
{
    if (self->pinged)
        return "The result is unknown: once begun, the installation continues unattended and then boots the node. "
               "Repeat this command to watch it, or log in to the node.";
    return "Contact ended while the server was applying network.uplink. Without contact it starts no installation and "
           "reboots after the timeout; check these settings and " RESUME ".";
}

/* Each reconnection renews the contact, which is also the answer to a ping. */
static int follow(struct live *self, rf_error **err)
{
    for (;;) {
        rf_autofree char *script = rf_format("exec tail -f -n +%zu " RF_REMOTE_EVENTS, self->lines + 1);
        const struct rf_ssh_command command = {.script = script, .line = take_line, .data = self};
        const bool lost = rf_ssh_run(&self->ssh, &command, NULL) < 0;
        if (self->exit_code >= 0)
            break;
        if (lost && rf_remote_check_interrupt(NULL) == 0)
            rf_emit_message(self->remote->session.events, RF_WAITING, "connection lost; reconnecting");
        if (await(self->remote, &self->ssh, "test -e " RF_REMOTE_EVENTS " && : >" RF_REMOTE_CONTACT, NULL, err) < 0)
            return advise(err, state_without_contact(self));
    }
    if (self->exit_code != RF_OK)
        return rf_fail(err, (enum rf_code)self->exit_code,
                       "the installation failed, and the server waits in the live system; fix the cause and " RESUME);
    rf_ssh_script(&self->ssh, ": >" RF_REMOTE_SEEN, NULL, NULL); /* the server reboots without it too, only later */
    return 0;
}

static char *known_hosts_text(const struct live *self)
{
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(self->host_keys); i++)
        rf_append(&text, NODE_ALIAS " %s\n", json_string_value(json_array_get(self->host_keys, i)));
    return text;
}

/* The workstation may hold no admin's key. ssh verifies the host key before it authenticates, so a refused login
 * proves that the new node is answering. */
static int await_node(const struct live *self, rf_error **err)
{
    const struct rf_remote *remote = self->remote;
    rf_autofree char *path = state_file(remote, "known_hosts"), *keys = known_hosts_text(self);
    rf_autofree char *port = rf_cmdline_value(self->command_line, "richtfest.ssh_port");
    rf_autossh struct rf_ssh ssh = {0};
    rf_ssh_pin(&ssh, NODE_ALIAS, path);
    rf_ssh_option(&ssh, "-o", "PreferredAuthentications=none");
    rf_ssh_option(&ssh, "-l", NODE_ALIAS); /* tells the node's refusal from a jump host's */
    if (port && strcmp(port, "22") != 0)
        rf_ssh_option(&ssh, "-p", "22");
    rf_remote_ssh(remote, &ssh);
    rf_emit_message(remote->session.events, RF_WAITING, "for the node to boot");
    if (rf_write_file(path, keys, strlen(keys), 0600, err) < 0 ||
        await(remote, &ssh, "true", NODE_ALIAS "@", err) < 0) {
        rf_wrap(err, "the node is installed but does not answer at %s", remote->host);
        return advise(err, "Check that the provider's panel boots the server from its disks, and that the profile sets "
                           "no other address.");
    }
    rf_emit_message(remote->session.events, RF_DONE, "The node is up. Log in as %s and run `sudo richtfest status`.",
                    remote->profile->node.admins[0].name);
    return 0;
}

static char *preferred_key(const json_t *keys)
{
    const char *chosen = NULL;
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        if (key && (!chosen || rf_starts_with(key, "ssh-ed25519 ")))
            chosen = key;
    }
    return chosen ? rf_printable(rf_strdup(chosen)) : NULL;
}

static void clear(struct live *self)
{
    rf_ssh_clear(&self->ssh);
    free(self->command_line);
    json_decref(self->host_keys);
}

int rf_remote_live_install(struct rf_remote *remote, rf_error **err)
{
    RF_CLEANUP(clear) struct live self = {.remote = remote, .exit_code = -1};
    configure_ssh(remote, &self.ssh);
    if (make_contact(&self, err) < 0 || start(&self, err) < 0)
        return -1;
    if (remote->options->dry_run)
        return 0;
    if (follow(&self, err) < 0)
        return -1;
    remote->host_key = preferred_key(self.host_keys);
    const int outcome = remote->options->no_wait ? 0 : await_node(&self, err);
    rf_remove_tree(remote->state, NULL);
    return outcome;
}
