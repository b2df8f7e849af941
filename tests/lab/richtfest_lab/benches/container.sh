#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# container.sh NODE-ROOT FOLDER HOSTNAME: PID 1 of a container, in new mount, PID and UTS namespaces. Changes to the
# root are kept in FOLDER/upper.
set -eu
root=$2/root
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$root"
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
for disks in block class/block firmware; do
    [ ! -d "$root/sys/$disks" ] || mount -t tmpfs tmpfs "$root/sys/$disks"
done
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
mkdir "$root/dev/net" "$root/dev/pts" "$root/dev/shm" "$root/run/sshd" "$root/run/host"
cp -a /dev/null /dev/zero /dev/random /dev/urandom "$root/dev"
cp -a /dev/net/tun "$root/dev/net"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"
ln -s fd/0 "$root/dev/stdin"
hostname "$3"
cd "$root"
pivot_root . run/host
umount -l /run/host
touch /run/booted
# A shell reaps orphans while it waits.
sleep infinity &
wait
