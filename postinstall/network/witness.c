/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/witness.h"

#include "base/core/memory.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/ruleset.h"

#define UNIT "richtfest-witness.service"
#define KEY RF_MESH_DIR "richtfest-witness.key"
#define OWNER RF_MESH_DIR "richtfest-witness.cluster"
#define RULES RF_RULESETS_DIR "/richtfest-witness.nft"

static const char functions[] =
    "fail() { echo \"richtfest witness: $*\" >&2; exit 2; }\n"
    "\n"
    "# put UNIT FILE TEXT: stops the unit only if its file changes.\n"
    "put() {\n"
    "    printf %s \"$3\" | cmp -s - \"$2\" && return\n"
    "    [ ! -e \"$2\" ] || systemctl stop \"$1\"\n"
    "    printf %s \"$3\" >\"$2.new\"\n"
    "    mv \"$2.new\" \"$2\"\n"
    "}\n"
    "\n"
    "prepare() {\n"
    "    [ \"$(id -u)\" = 0 ] || fail 'run this script as root'\n"
    "    [ ! -e " RF_CLUSTER_BUNDLE " ] || fail 'a cluster member cannot be the witness'\n"
    "    if [ -s " OWNER " ]; then\n"
    "        owner=$(cat " OWNER ")\n"
    "        [ \"$owner\" = \"$cluster\" ] || fail \"this host is already the witness of $owner\"\n"
    "    elif [ -n \"$(corosync-qnetd-tool -l 2>/dev/null)\" ]; then\n"
    "        fail 'corosync-qnetd on this host already serves another cluster'\n"
    "    fi\n"
    "    if ! { command -v ip && command -v wg-quick && command -v corosync-qnetd; } >/dev/null; then\n"
    "        apt-get update\n"
    "        apt-get install -y --no-install-recommends iproute2 wireguard-tools corosync-qnetd\n"
    "    fi\n"
    "    echo \"$cluster\" >" OWNER "\n"
    "    [ -s " KEY " ] || (umask 077 && wg genkey >" KEY ")\n"
    "    systemctl mask --quiet --now corosync-qnetd.service\n"
    "}\n"
    "\n"
    "remove_old_tunnels() {\n"
    "    for file in " RF_MESH_DIR RF_MESH_PREFIX "*.conf; do\n"
    "        [ -e \"$file\" ] || continue\n"
    "        unit=richtfest-mesh@$(basename \"$file\" .conf).service\n"
    "        case \" $* \" in *\" $unit \"*) continue ;; esac\n"
    "        systemctl disable --quiet --now \"$unit\"\n"
    "        rm \"$file\"\n"
    "    done\n"
    "}\n\n";

static void append_firewall(char **text)
{
    rf_append(text,
              "# Only on a standalone Richtfest node; other firewalls are left alone.\n"
              "open_firewall() {\n"
              "    nft list table inet richtfest >/dev/null 2>&1 && [ ! -s " RULES " ] || return 0\n"
              "    mkdir -p " RF_RULESETS_DIR "\n"
              "    printf 'add rule inet richtfest input %%s accept\\n' 'udp dport %u-%u' \\\n"
              "        'iifname \"" RF_MESH_PREFIX "*\" tcp dport 5403' >" RULES "\n"
              "    nft -f " RULES "\n"
              "}\n\n",
              RF_CLUSTER_MESH_PORT + 1, RF_CLUSTER_MESH_PORT + RF_CLUSTER_NODES_MAX);
}

/* Without TLS: WireGuard authenticates the members, and only their addresses are let in. */
static struct rf_service qnetd_service(const struct rf_mesh *mesh)
{
    struct rf_service service = {.unit = rf_strdup(UNIT)};
    char *text = rf_format(RF_GENERATED "[Unit]\n"
                                        "Description=Richtfest: cluster witness\n"
                                        "Wants=" RF_MESH_UNIT "\n"
                                        "After=" RF_MESH_UNIT "\n"
                                        "\n[Service]\n"
                                        "User=coroqnetd\n"
                                        "RuntimeDirectory=corosync-qnetd\n"
                                        "IPAddressDeny=any\n"
                                        "IPAddressAllow=%s\n"
                                        "ExecStart=corosync-qnetd -f -4 -s off -l %s\n"
                                        "Restart=always\n"
                                        "RestartSec=3\n"
                                        "\n[Install]\n"
                                        "WantedBy=multi-user.target\n",
                           mesh->profile->cluster.subnet, mesh->self->address);
    rf_service_add(&service, RF_UNIT_DIR UNIT, text);
    return service;
}

/* Consumes the service. The script collects the units in its positional parameters. */
static void append_service(char **text, struct rf_service service)
{
    for (size_t i = 0; i < service.count; i++) {
        rf_autofree char *quoted = rf_replace(service.files[i].text, "'", "'\\''");
        rf_append(text, "    put %s %s '%s'\n", service.unit, service.files[i].path, quoted);
    }
    rf_append(text, "    set -- \"$@\" %s\n", service.unit);
    rf_service_clear(&service);
}

/* Everything runs from one function, so a truncated script does nothing and no command reads the rest of it. */
char *rf_witness_script(const rf_profile *profile, const rf_cluster *cluster)
{
    const struct rf_mesh mesh = {profile, cluster, cluster->witness, KEY};
    char *text = rf_format("#!/bin/sh\n# Sets this host up as a Richtfest witness.\nset -eu\ncluster=%s\n\n%s",
                           cluster->id, functions);
    append_firewall(&text);
    rf_append(&text, "main() {\n    prepare\n    open_firewall\n");
    append_service(&text, rf_mesh_base(&mesh));
    append_service(&text, qnetd_service(&mesh));
    for (unsigned index = 1; index <= RF_CLUSTER_NODES_MAX; index++)
        if (rf_mesh_peer(&mesh, index))
            append_service(&text, rf_mesh_tunnel(&mesh, rf_mesh_peer(&mesh, index)));
    rf_append(&text, "    remove_old_tunnels \"$@\"\n"
                     "    systemctl enable --quiet --now \"$@\"\n"
                     "    sync\n"
                     "    echo 'The witness is running. Its public key, for richtfest cluster witness --key:'\n"
                     "}\n\n"
                     "main </dev/null >&2\n"
                     "wg pubkey <" KEY "\n");
    return text;
}
