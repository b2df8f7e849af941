#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# container.sh ROOT FOLDER NAME CGROUP NSPAWN-ARGUMENT...: runs a container, in a mount namespace of its own, until it
# is powered off. NAME is also its network namespace. Changes to ROOT are kept in FOLDER/upper, and /srv, which stands
# for external storage, in FOLDER/srv.
set -eu
lower=$1 folder=$2 name=$3 cgroup=$4
shift 4
echo $$ >"$cgroup/cgroup.procs"
# The container's systemd needs the unified hierarchy, also on a host that uses both versions.
[ ! -d /sys/fs/cgroup/unified ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup
mount -t overlay overlay -o "lowerdir=$lower,upperdir=$folder/upper,workdir=$folder/work" "$folder/root"
mount -t overlay overlay -o "lowerdir=$lower/srv,upperdir=$folder/srv,workdir=$folder/srv-work" "$folder/root/srv"
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network SYSTEMD_NSPAWN_LOCK=0
exec systemd-nspawn --quiet --directory="$folder/root" --machine="$name" --register=no --keep-unit --console=pipe \
    --network-namespace-path="/run/netns/$name" --capability=CAP_NET_ADMIN --resolv-conf=off --timezone=off \
    --link-journal=no --kill-signal=SIGKILL "$@"
