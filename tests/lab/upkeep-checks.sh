#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# upkeep-checks.sh CHECK...: run as root on a disposable node with a healthy guest of the recipe `debian`.
# Checks: apparmor smart metrics update guest reboot rebooted. `reboot` restarts the node; run `rebooted` afterwards.
# `pending` only offers an update that requires a reboot.
set -Eeuo pipefail
trap 'echo "FAILED in ${FUNCNAME[0]:-main}, line $LINENO: $BASH_COMMAND" >&2' ERR
profile=/var/lib/richtfest/profile.yaml
pool=/var/lib/libvirt/images

# holds EXPRESSION: about the JSON document `it` on standard input
holds() {
    python3 -c 'import json, sys; it = json.load(sys.stdin); sys.exit(0 if eval(sys.argv[1]) else repr(it))' "$1"
}

confined() {
    grep -q '^libvirt-.* (enforce)$' "/proc/$(cat "/run/libvirt/qemu/$1.pid")/attr/apparmor/current"
}

# can_read PROFILE FILE...
can_read() {
    python3 - "$@" <<'END'
import os, sys
os.write(os.open("/proc/self/attr/apparmor/current", os.O_WRONLY), b"changeprofile " + sys.argv[1].encode())
def opens(path):
    try:
        return os.open(path, os.O_RDONLY) > 0
    except PermissionError:
        return False
print([opens(path) for path in sys.argv[2:]])
END
}

check_apparmor() {
    local guest label
    guest=$(virsh list --name | sed -n 1p)
    confined "$guest"
    richtfest guest snapshot "$guest" confined
    richtfest guest rollback "$guest" confined
    richtfest guest snapshot --delete "$guest" confined
    mkdir $pool/exported
    richtfest guest export "$guest" $pool/exported
    rm -r $pool/exported
    confined "$guest"
    # Covers the seed too: the guest was provisioned under its profile.
    if journalctl --quiet --dmesg --grep 'apparmor="DENIED"'; then false; fi
    label=$(cut -d' ' -f1 "/proc/$(cat "/run/libvirt/qemu/$guest.pid")/attr/apparmor/current")
    touch $pool/neighbour.qcow2
    [ "$(can_read "$label" "$pool/$guest.qcow2" $pool/neighbour.qcow2)" = "[True, False]" ]
    rm $pool/neighbour.qcow2
}

# Debian's unit does not start in a VM.
check_smart() {
    mkdir -p /run/systemd/system/smartmontools.service.d
    printf '[Unit]\nConditionVirtualization=\n' >/run/systemd/system/smartmontools.service.d/vm.conf
    systemctl daemon-reload
    systemctl start smartmontools.service || [ "$(systemctl show -P ExecMainStatus smartmontools.service)" = 0 ]
    journalctl --quiet -t smartd --grep 'Configuration file /usr/lib/richtfest/smartd.conf (was )?parsed'
    /usr/lib/richtfest/smart-event
    systemctl start richtfest-monitor.service
    cat /run/richtfest/smart.json
    richtfest alerts list --json | holds 'not it'
}

check_metrics() {
    [ -z "$(ss -Hltn 'sport = :9100')" ]
    { cat $profile; echo 'monitoring: {metrics: {from: [localhost]}}'; } >/run/metrics.yaml
    cp $profile /run/before.yaml
    richtfest apply /run/metrics.yaml
    systemctl start richtfest-monitor.service
    curl -sg --retry 20 --retry-connrefused 'localhost:9100/metrics?collect[]=textfile' >/run/metrics
    grep -x 'richtfest_problems 0' /run/metrics
    grep -x 'richtfest_guest_healthy{.*} 1' /run/metrics
    ss -Hltn 'sport = :9100' | grep 127.0.0.1:9100
    richtfest apply /run/before.yaml
    [ -z "$(ss -Hltn 'sport = :9100')" ]
}

# publish VERSION POSTINST: makes the package `demo` the content of the only archive. Version 1 is also installed.
publish() {
    umask 022
    mkdir -p /run/demo/DEBIAN /srv/security
    cd /srv/security
    printf 'Package: demo\nVersion: %s\nArchitecture: all\nMaintainer: lab <lab@test.example>\nDescription: test\n' \
        "$1" | tee /run/demo/DEBIAN/control >Packages
    printf '#!/bin/sh\n%s\n' "$2" >/run/demo/DEBIAN/postinst
    chmod 755 /run/demo/DEBIAN/postinst
    dpkg-deb -Znone --build /run/demo demo.deb
    printf 'Filename: ./demo.deb\nSize: %s\nSHA256: %.64s\n' "$(stat -c %s demo.deb)" "$(sha256sum demo.deb)" >>Packages
    printf 'Origin: Debian\nLabel: Debian-Security\nSuite: security\nDate: %s\nSHA256:\n %.64s %s Packages\n' \
        "$(date -Ru)" "$(sha256sum Packages)" "$(stat -c %s Packages)" >Release
    echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list
    [ "$1" != 1 ] || dpkg -i demo.deb
}

# in_guest GUEST SCRIPT
in_guest() {
    python3 - "$@" <<'END'
import json, subprocess, sys, time
def agent(command, **arguments):
    request = json.dumps({"execute": command, "arguments": arguments})
    return json.loads(subprocess.check_output(["virsh", "qemu-agent-command", "--timeout=120", sys.argv[1], request]))["return"]
pid = agent("guest-exec", path="/bin/bash", arg=["-ec", sys.argv[2]])["pid"]
while not (status := agent("guest-exec-status", pid=pid))["exited"]:
    time.sleep(5)
sys.exit(status["exitcode"])
END
}

# apt succeeds, so only the probes can notice that this upgrade is broken.
check_guest() {
    local guest
    guest=$(virsh list --name | sed -n 1p)
    in_guest "$guest" "$(declare -f publish); publish 1 ''; echo precious >/srv/data
        publish 2 'echo ruined >/srv/data; systemctl mask --now ssh.socket ssh.service'"
    { richtfest guest upgrade "$guest" --timeout 120 || true; } | tee /run/upgrade.log
    grep -q 'was rolled back to .* and is healthy: probe "SSH" fails' /run/upgrade.log
    in_guest "$guest" 'grep -x precious /srv/data; dpkg -s demo | grep -x "Version: 1"'
}

check_update() {
    publish 1 ''
    publish 2 ''
    local roots
    roots=$(richtfest root list --json | grep -c '"number"')
    systemctl start richtfest-update.service
    richtfest update
    [ "$(dpkg-query -Wf '${Version}' demo)" = 2 ]
    richtfest root list --json | holds "len(it['roots']) == $roots + 1"
}

check_pending() {
    publish 1 ''
    publish 2 'touch /run/reboot-required'
}

check_reboot() {
    touch /run/reboot-required
    richtfest update --reboot
}

check_rebooted() {
    grep -o 'richtfest.trial=[0-9]*' /proc/cmdline
    until [ -e /run/richtfest/trial-good ]; do sleep 5; done
    richtfest root list --json | holds "not it['on_trial'] and it['running'] == it['default'] < it['before']"
}

for check in "$@"; do
    "check_$check"
    echo "passed: $check"
done
