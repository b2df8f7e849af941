#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# PID 1 of a container, until it starts its arguments. It hides the host's hardware.
set -eu
for hardware in block class/block dev/block firmware; do
    [ ! -d "/sys/$hardware" ] || mount -t tmpfs -o mode=755 tmpfs "/sys/$hardware"
done
# libvirt isolates bridge ports through sysfs. Only the container's own interfaces become writable.
mount --bind /sys/devices/virtual/net /sys/devices/virtual/net
mount -o remount,rw /sys/devices/virtual/net
for script in /etc/bench/boot.d/*; do
    [ ! -e "$script" ] || sh -e "$script"
done
touch /run/booted
exec "$@"
