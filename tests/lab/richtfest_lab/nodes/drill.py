# SPDX-License-Identifier: GPL-3.0-or-later
"""What all drills with replaced hardware begin and end with: a node on a mirror, with a guest that has a customer's data."""

import time

from richtfest_lab.inputs import profile
from richtfest_lab.nodes import kept
from richtfest_lab.vm.command_line import nic_mac
from richtfest_lab.vm.disks import GB

SIZE = 32 * GB  # 14 GiB for the system, as much for the data, which has room for a guest; all of it is copied
MEMORY = 3072  # MiB
PROFILE = "/var/lib/richtfest/profile.yaml"
GUEST, MARK = "box", "/var/lib/mark"
GUESTS = f"guests:\n  - {{name: {GUEST}, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB}}\n"
NEW = {"size": SIZE, "detect_zeroes": True}  # a blank disk
FILL_SECONDS = 3600
SLOW_NODE = "slow-clock"  # the cache name of this node with a slowed clock


def profile_text(shipped_profile, key, report):
    """It names its network card, and waits for a person where a disk could come in."""
    text = profile.for_lab(shipped_profile, key, report).remove("guests")
    profile.shrink(text, cores=kept.CORES, memory=MEMORY, storage=SIZE)
    text.set("network.uplink.match", {"mac": nic_mac(0)}).set("storage.replace", "ask")
    return text.text.rstrip() + "\n" + GUESTS


def in_guest(node, script):
    """What a script of sh(1) says there."""
    code, said = node.guest_exec(GUEST, "/bin/sh", "-c", script, timeout=600)
    assert code == 0, said
    return said


def put_mark(node):
    """The data, and its checksum."""
    in_guest(node, f"dd if=/dev/urandom of={MARK} bs=1M count=32 conv=fsync && sha256sum <{MARK} >{MARK}.sum && sync")


def check_mark(node):
    """It is as it was, read past the guest's cache; QEMU has none for it."""
    in_guest(node, f"dd if={MARK} bs=1M iflag=direct status=none | sha256sum | cmp - {MARK}.sum")


def wait_filled(node):
    """Until the arrays have all members; what `richtfest status` said of them meanwhile. md would give way to whatever else the disks do, and who asks is written
    down in a journal each time."""
    node.sudo("sh -c 'echo 1000000 | tee /proc/sys/dev/raid/speed_limit_max /proc/sys/dev/raid/speed_limit_min'")
    seen, deadline = [], time.monotonic() + FILL_SECONDS
    while any("_" in state for _, _, state in node.arrays().values()):
        assert time.monotonic() < deadline, node.ssh("cat /proc/mdstat").stdout
        seen = seen or node.status()["arrays"]
        time.sleep(10)
    return seen
