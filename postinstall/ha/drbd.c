/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/drbd.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/ha/context.h"
#include "postinstall/ha/volume.h"
#include "postinstall/network/service.h"

#include <inttypes.h>
#include <string.h>

#define PROC_DRBD "/proc/drbd"
#define RATE_MIN (250 * RF_KIB) /* the range of c-max-rate */
#define RATE_MAX (4 * RF_GIB)

enum { PROC_MAX = 1 << 20, DRBDADM_SECONDS = 180, CONNECT_SECONDS = 90 };

/* What follows "cs:" in the volume's section, or NULL. */
static const char *find_volume(const char *text, unsigned minor)
{
    rf_autofree char *heading = rf_format("\n%2u: cs:", minor);
    const char *line = text ? strstr(text, heading) : NULL;
    return line ? line + strlen(heading) : NULL;
}

static struct rf_drbd_state parse_volume(const char *text, unsigned minor)
{
    struct rf_drbd_state state = {.synced = -1, .volumes = 1};
    const char *line = find_volume(text, minor);
    if (!line || sscanf(line, "%23s ro:%15[^/]/%15s ds:%15[^/]/%15s", state.connection, state.role, state.peer_role,
                        state.disk, state.peer_disk) != 5)
        return (struct rf_drbd_state){.synced = -1};
    const char *next = strstr(line, " cs:"), *progress = strstr(line, "sync'ed:");
    if (progress && (!next || progress < next))
        state.synced = atoi(progress + strlen("sync'ed:"));
    return state;
}

/* `order` lists the better values, best first; any other is worse than these. */
static void keep_worse(char *kept, const char *value, const char *const *order)
{
    for (; *order && strcmp(*order, value) != 0; order++)
        if (strcmp(*order, kept) == 0) {
            memcpy(kept, value, strlen(value) + 1);
            return;
        }
}

static void add_volume(struct rf_drbd_state *state, const struct rf_drbd_state *volume)
{
    static const char *const disks[] = {"UpToDate", "Consistent", "DUnknown", "Outdated", "Inconsistent", NULL};
    keep_worse(state->connection, volume->connection, RF_ARGV("Connected"));
    keep_worse(state->role, volume->role, RF_ARGV("Primary"));
    keep_worse(state->peer_role, volume->peer_role, RF_ARGV("Secondary", "Unknown"));
    keep_worse(state->disk, volume->disk, disks);
    keep_worse(state->peer_disk, volume->peer_disk, disks);
    if (volume->synced >= 0 && (state->synced < 0 || volume->synced < state->synced))
        state->synced = volume->synced;
    state->volumes++;
}

struct rf_drbd_state rf_drbd_parse(const char *text, unsigned minor)
{
    struct rf_drbd_state state = parse_volume(text, minor);
    for (unsigned i = 1; state.volumes && i < RF_GUEST_DISKS_MAX; i++) {
        const struct rf_drbd_state volume = parse_volume(text, minor + i * RF_DRBD_MINORS);
        if (volume.volumes)
            add_volume(&state, &volume);
    }
    return state;
}

struct rf_drbd_state rf_drbd_state(unsigned minor)
{
    rf_autofree char *text = NULL;
    rf_read_file(PROC_DRBD, PROC_MAX, &text, NULL, NULL);
    return rf_drbd_parse(text, minor);
}

struct rf_drbd_state rf_drbd_volume_state(const struct rf_replica *replica, size_t index)
{
    rf_autofree char *text = NULL;
    rf_read_file(PROC_DRBD, PROC_MAX, &text, NULL, NULL);
    return parse_volume(text, rf_replica_minor(replica, index));
}

struct rf_drbd_state rf_drbd_replica_state(const struct rf_replica *replica)
{
    struct rf_drbd_state state = rf_drbd_state(replica->minor);
    if (state.volumes && state.volumes < replica->disks)
        snprintf(state.disk, sizeof(state.disk), "Diskless");
    return state;
}

uint64_t rf_drbd_parse_written(const char *text, const struct rf_replica *replica)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < replica->disks; i++) {
        const char *volume = find_volume(text, rf_replica_minor(replica, i));
        const char *counter = volume ? strstr(volume, " dw:") : NULL;
        sum += counter ? strtoull(counter + strlen(" dw:"), NULL, 10) : 0;
    }
    return sum;
}

uint64_t rf_drbd_written(const struct rf_replica *replica)
{
    rf_autofree char *text = NULL;
    rf_read_file(PROC_DRBD, PROC_MAX, &text, NULL, NULL);
    return rf_drbd_parse_written(text, replica);
}

bool rf_drbd_connected(const struct rf_drbd_state *state)
{
    return rf_same(state->peer_role, "Primary") || rf_same(state->peer_role, "Secondary");
}

bool rf_drbd_in_sync(const struct rf_drbd_state *state)
{
    return rf_drbd_connected(state) && rf_same(state->disk, "UpToDate") && rf_same(state->peer_disk, "UpToDate");
}

bool rf_drbd_primary(const struct rf_drbd_state *state)
{
    return rf_same(state->role, "Primary");
}

bool rf_drbd_peer_primary(const struct rf_drbd_state *state)
{
    return rf_same(state->peer_role, "Primary");
}

/* Hosts are matched by address, because host names may change or be equal. Two primaries are for live moves. With
 * checksums, a resync sends only blocks that differ, which after a crash or onto blank disks is a small part. */
static const char config_format[] = RF_GENERATED "resource %s {\n"
                                                 "%s"
                                                 "    floating %s:%u;\n"
                                                 "    floating %s:%u;\n"
                                                 "    net {\n"
                                                 "        protocol C;\n"
                                                 "        allow-two-primaries yes;\n"
                                                 "        ping-timeout 40;\n"
                                                 "        max-buffers 8000;\n"
                                                 "        csums-alg sha256;\n"
                                                 "        after-sb-0pri discard-zero-changes;\n"
                                                 "        after-sb-1pri consensus;\n"
                                                 "    }\n"
                                                 "    disk {\n"
                                                 "        fencing resource-and-stonith;\n"
                                                 "        on-io-error detach;\n"
                                                 "        al-extents 3389;\n"
                                                 "        c-fill-target 2M;\n"
                                                 "        c-min-rate %s;\n"
                                                 "        c-max-rate %s;\n"
                                                 "    }\n"
                                                 "    handlers {\n"
                                                 "        fence-peer \"/usr/bin/richtfest ha fence %s\";\n"
                                                 "        unfence-peer \"/usr/bin/richtfest ha unfence %s\";\n"
                                                 "    }\n"
                                                 "}\n";

/* A single volume needs no section; DRBD gives it the number 0. */
static char *volumes_text(const struct rf_replica *replica)
{
    const bool sections = replica->disks > 1;
    const char *indent = sections ? "        " : "    ";
    char *text = NULL;
    for (size_t i = 0; i < replica->disks; i++) {
        rf_autofree char *name = rf_volume_name(replica->volume, i);
        if (sections)
            rf_append(&text, "    volume %zu {\n", i);
        rf_append(&text, "%sdevice minor %u;\n", indent, rf_replica_minor(replica, i));
        rf_append(&text, "%sdisk " RF_VOLUME_LINKS "/%s.data;\n", indent, name);
        rf_append(&text, "%smeta-disk " RF_VOLUME_LINKS "/%s.meta;\n%s", indent, name, sections ? "    }\n" : "");
    }
    return text;
}

static char *rate_text(uint64_t rate)
{
    return rate % RF_MIB ? rf_format("%" PRIu64 "k", rate / RF_KIB) : rf_format("%" PRIu64 "M", rate / RF_MIB);
}

uint64_t rf_drbd_rate(const rf_cluster *cluster, uint64_t bandwidth, size_t resyncs)
{
    struct rf_replica replica;
    size_t volumes = 0;
    for (size_t cursor = 0; rf_replica_next(cluster, &cursor, &replica);)
        volumes += rf_replica_peer(&replica, cluster->self->id) ? replica.disks : 0;
    const uint64_t share = (bandwidth ?: RF_DRBD_BANDWIDTH) / (resyncs ?: volumes ?: 1);
    return share < RATE_MIN ? RATE_MIN : share > RATE_MAX ? RATE_MAX : share;
}

size_t rf_drbd_resyncs(void)
{
    rf_autofree char *text = NULL;
    size_t count = 0;
    rf_read_file(PROC_DRBD, PROC_MAX, &text, NULL, NULL);
    for (const char *line = text; line && (line = strstr(line, " cs:Sync")); line++)
        count++;
    return count;
}

/* DRBD's default minimum stalls a resync under writes. Above a quarter of its rate, it yields to the guest. */
char *rf_drbd_config(const rf_cluster *cluster, const struct rf_replica *replica, uint64_t rate)
{
    const struct rf_cluster_member *peer = rf_cluster_member(cluster, rf_replica_peer(replica, cluster->self->id));
    if (!peer)
        return NULL;
    const unsigned port = RF_DRBD_PORT + replica->minor;
    rf_autofree char *volumes = volumes_text(replica), *minimum = rate_text(rate / 4), *maximum = rate_text(rate);
    rf_autofree char *arguments =
        rf_format("%s %s %u %s %s", replica->guest, replica->volume, replica->minor, cluster->self->id, peer->id);
    return rf_format(config_format, replica->volume, volumes, cluster->self->address, port, peer->address, port,
                     minimum, maximum, arguments, arguments);
}

char *rf_drbd_config_path(const char *volume)
{
    return rf_format("/etc/drbd.d/richtfest-%s.res", volume);
}

int rf_drbdadm(rf_runner *runner, const char *command, const char *option, const char *volume, rf_error **err)
{
    const struct rf_command call = {.argv = RF_ARGV("drbdadm", command, volume, option), .seconds = DRBDADM_SECONDS};
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &call, &result, err);
}

/* Waits until the volume is connected, and its peer's disk in that state. */
static int wait_volume(const struct rf_replica *replica, size_t index, const char *const *peer_disks, rf_error **err)
{
    const double deadline = rf_now() + CONNECT_SECONDS;
    do {
        const struct rf_drbd_state state = rf_drbd_volume_state(replica, index);
        for (size_t i = 0; peer_disks[i]; i++)
            if (rf_same(state.connection, "Connected") && rf_same(state.peer_disk, peer_disks[i]))
                return 0;
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "DRBD did not connect disk %zu to its peer; see `journalctl -k`", index + 1);
}

int rf_drbd_declare_equal(rf_runner *runner, const struct rf_replica *replica, size_t first, rf_error **err)
{
    for (size_t i = first; i < replica->disks; i++) {
        rf_autofree char *device = rf_replica_device(replica, i);
        if (wait_volume(replica, i, RF_ARGV("Inconsistent", "UpToDate"), err) < 0)
            return -1;
        if (rf_same(rf_drbd_volume_state(replica, i).disk, "Inconsistent") &&
            (rf_run_argv(runner, RF_ARGV("drbdsetup", "new-current-uuid", device, "--clear-bitmap"), err) < 0 ||
             wait_volume(replica, i, RF_ARGV("UpToDate"), err) < 0))
            return -1;
    }
    return 0;
}

int rf_drbd_down(rf_runner *runner, const char *volume, rf_error **err)
{
    return rf_exists(PROC_DRBD) ? rf_run_argv(runner, RF_ARGV("drbdsetup", "down", volume), err) : 0;
}
