#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# LVM's commands for the thin pool `bulk`, on loop devices: a container has no device mapper of its own.
# test_pool_kinds.py runs the real LVM, on a single node.
set -eu
cd /var/lib/libvirt/pools/bulk/volumes
devices=/dev/rf_pool_bulk name='' size='' before=''
for word; do
    case $before in
    --name) name=$word ;;
    --size | --virtualsize) size=${word%m}M ;;
    esac
    case $word in rf_pool_bulk/*) name=${word#*/} ;; esac
    before=$word
done
case ${0##*/} in
lvs)
    printf '{"report": [{"lv": [{"lv_name": "thin", "lv_size": "8000000000", "data_percent": "1"}'
    find . -name '*.loop' -printf ', {"lv_name": "%f"}' | sed 's/.loop"/"/g'
    echo ']}]}'
    ;;
lvcreate)
    truncate -s "$size" "$name"
    loop=$(losetup --find --show "$name")
    echo "$loop" >"$name.loop"
    ln -s "$loop" "$devices/$name"
    ;;
lvextend)
    truncate -s "$size" "$name"
    losetup --set-capacity "$(cat "$name.loop")"
    ;;
lvremove)
    loop=$(cat "$name.loop")
    rm -f "$name.loop" "$devices/$name" "$name"
    losetup --detach "$loop"
    ;;
*) # at boot
    mkdir $devices
    for number in $(seq 0 127); do mknod "/dev/loop$number" b 7 "$number"; done
    for file in *.loop; do [ ! -e "$file" ] || ln -s "$(cat "$file")" "$devices/${file%.loop}"; done
    ;;
esac
