#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Replaces the start and stop actions of ocf:richtfest:guest. Its process counts boots and writes behind the image on
# the DRBD device, and acknowledges each synced write in the guest's console log.
pid=/run/libvirt/qemu/${OCF_RESKEY_name-}.pid
counter='
import mmap, os, struct, sys, time
disk, block = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT | os.O_DSYNC), mmap.mmap(-1, 4096)
os.preadv(disk, [block], 1 << 30)
boots, writes = struct.unpack_from("II", block)
while True:
    writes += 1
    struct.pack_into("II", block, 0, boots + 1, writes)
    os.pwrite(disk, block, 1 << 30)
    print(f"{boots + 1:04X} {writes:04X}", flush=True)
    time.sleep(0.5)
'
case $1 in
start)
    setsid python3 -S -c "$counter" "/dev/drbd${OCF_RESKEY_minor-}" "guest=$OCF_RESKEY_name," \
        >>"/var/log/libvirt/qemu/$OCF_RESKEY_name-console.log" 2>&1 </dev/null &
    echo $! >"$pid"
    systemd-run --quiet --collect --no-block richtfest ha follow
    ;;
stop) [ ! -e "$pid" ] || { kill "$(cat "$pid")"; rm "$pid"; } ;;
*) exec "$0.real" "$@" ;;
esac
