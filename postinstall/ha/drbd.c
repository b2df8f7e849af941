/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/drbd.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/ha/context.h"
#include "postinstall/ha/volume.h"
#include "postinstall/network/service.h"

#include <string.h>

#define PROC_DRBD "/proc/drbd"

enum { PROC_MAX = 1 << 20, DRBDADM_SECONDS = 180 };

static struct rf_drbd_state parse_volume(const char *text, unsigned minor)
{
    struct rf_drbd_state state = {.synced = -1, .volumes = 1};
    rf_autofree char *heading = rf_format("\n%2u: cs:", minor);
    const char *line = text ? strstr(text, heading) : NULL;
    if (!line || sscanf(line + strlen(heading), "%23s ro:%15[^/]/%15s ds:%15[^/]/%15s", state.connection, state.role,
                        state.peer_role, state.disk, state.peer_disk) != 5)
        return (struct rf_drbd_state){.synced = -1};
    const char *next = strstr(line + strlen(heading), " cs:"), *progress = strstr(line, "sync'ed:");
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

struct rf_drbd_state rf_drbd_replica_state(const struct rf_replica *replica)
{
    struct rf_drbd_state state = rf_drbd_state(replica->minor);
    if (state.volumes && state.volumes < replica->disks)
        snprintf(state.disk, sizeof(state.disk), "Diskless");
    return state;
}

bool rf_drbd_connected(const struct rf_drbd_state *state)
{
    return rf_ha_same(state->peer_role, "Primary") || rf_ha_same(state->peer_role, "Secondary");
}

bool rf_drbd_in_sync(const struct rf_drbd_state *state)
{
    return rf_drbd_connected(state) && rf_ha_same(state->disk, "UpToDate") && rf_ha_same(state->peer_disk, "UpToDate");
}

bool rf_drbd_primary(const struct rf_drbd_state *state)
{
    return rf_ha_same(state->role, "Primary");
}

bool rf_drbd_peer_primary(const struct rf_drbd_state *state)
{
    return rf_ha_same(state->peer_role, "Primary");
}

/* Hosts are matched by address, because host names may change or be equal. The default resync rates stall under
 * writes; the upper limit leaves a gigabit link room for Corosync. Two primaries are for live moves. With checksums, a
 * resync sends only blocks that differ, which after a crash or onto blank disks is a small part. */
static const char config_format[] = RF_GENERATED "resource %s {\n"
                                                 "    device minor %u;\n"
                                                 "    disk " RF_VOLUME_LINKS "/%s.data;\n"
                                                 "    meta-disk " RF_VOLUME_LINKS "/%s.meta;\n"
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
                                                 "        c-min-rate 20M;\n"
                                                 "        c-max-rate 80M;\n"
                                                 "    }\n"
                                                 "    handlers {\n"
                                                 "        fence-peer \"/usr/bin/richtfest ha fence %s\";\n"
                                                 "        unfence-peer \"/usr/bin/richtfest ha unfence %s\";\n"
                                                 "    }\n"
                                                 "}\n";

char *rf_drbd_config(const rf_cluster *cluster, const struct rf_replica *replica)
{
    const struct rf_cluster_member *peer = rf_cluster_member(cluster, rf_replica_peer(replica, cluster->self->id));
    if (!peer)
        return NULL;
    const unsigned port = RF_DRBD_PORT + replica->minor;
    rf_autofree char *arguments =
        rf_format("%s %s %u %s %s", replica->guest, replica->volume, replica->minor, cluster->self->id, peer->id);
    return rf_format(config_format, replica->volume, replica->minor, replica->volume, replica->volume,
                     cluster->self->address, port, peer->address, port, arguments, arguments);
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

int rf_drbd_down(rf_runner *runner, const char *volume, rf_error **err)
{
    return rf_exists(PROC_DRBD) ? rf_run_argv(runner, RF_ARGV("drbdsetup", "down", volume), err) : 0;
}
