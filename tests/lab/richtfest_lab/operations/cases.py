# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tests of known cases share. They run on the model's cluster."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import struct
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.network import rest_server
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.container_site import REPOSITORY
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations import walk
from richtfest_lab.operations.commands import Command
from richtfest_lab.operations.data import BLOCKS
from richtfest_lab.operations.model import Background, Model
from richtfest_lab.operations.site import ChangingSite


def running(logs, program, kind=ChangingSite):
    folder = os.path.join(logs, f"operations-{os.getpid()}")
    os.makedirs(folder)
    try:
        with kind() as site:
            site.open(folder)
            site.found(program)
            yield Model(site)
    except LabMissing as missing:
        pytest.skip(str(missing))
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def version(model, number):
    model.put(dict.fromkeys(BLOCKS, number))
    return model.disks


def do(model, *names):
    for name in names:
        assert walk.take(model, f"{name}:1")


def refused(node, line):
    done = node.run(*line.split(), check=False)
    assert done.returncode, done.stdout
    return done.stdout


def problems(node):
    return {one["key"] for one in json.loads(richtfest(node, "status --recorded --json", check=False))["problems"]}


@contextlib.contextmanager
def node_locked(node):
    """A restore cannot get past its download meanwhile."""
    with node.path("/run/richtfest/lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def held(model, operation, line, sign, name="box"):
    """Starts the command and stops it once the file `sign` exists. Returns it with its pid."""
    job = Background(model.host, Command(operation, line), name)
    wait_for(sign.exists, str(sign), pause=0.002)
    return job, job.signal("STOP", 0)


def backup_and_newer_copy(model):
    backed_up = version(model, 1)
    do(model, "backup")
    time.sleep(1)  # backups and copies are dated in whole seconds
    newest = version(model, 2)
    do(model, "replicate")
    return backed_up, newest


def assert_copy_is_kept(model, restored, newest):
    model.disks = restored
    model.define()
    do(model, "replicate")
    assert "replication/box/kept" in problems(model.standby)
    model.take_kept(model.standby, "copy-", newest)


def damage_tables(image):
    """Points the second L2 table past the end of the file. The image still opens, and reads as zeroes there."""
    with image.open("r+b") as file:
        l1_table = int.from_bytes(file.read(48)[40:], "big")
        os.pwrite(file.fileno(), (1 << 63 | 1 << 36).to_bytes(8, "big"), l1_table + 8)


def damage_repairably(image):
    """Drops the second L2 table, and the refcount of the header."""
    with image.open("r+b") as file:
        l1_table, refcount_table = struct.unpack(">40xQQ", file.read(56))
        os.pwrite(file.fileno(), bytes(8), l1_table + 8)
        os.pwrite(file.fileno(), bytes(2), int.from_bytes(os.pread(file.fileno(), 8, refcount_table), "big"))


def kill_restore(model, line="richtfest backup restore box", operation="restore", name="box"):
    with node_locked(model.host):
        job, pid = held(model, operation, line, model.host.path(f"{POOL}/backup/{name}.partial"), name)
    model.host.run("kill", "-KILL", pid)
    job.finish()


def move_home(model):
    """To the node on which the profile places the guest once it is deleted."""
    home = model.site.members[0]
    if model.host is not home:
        richtfest(model.host, f"guest move box {home.name} --offline")
        model.reset()


def change_standby(model):
    """Returns the former standby and the next one."""
    (successor,) = set(model.others) - {model.standby}
    profile = model.host.path(f"{STATE}/profile.yaml").read_text()
    model.host.path("/root/new.yaml").write_text(re.sub(r"to: n\d+", f"to: {successor.name}", profile))
    richtfest(model.host, "apply /root/new.yaml")
    model.sync()
    return model.standby, successor


def add_off_site_copy(node):
    profile = node.path(f"{STATE}/profile.yaml").read_text()
    backup = f"backup: {{repository: '{REPOSITORY}', test: never, copy: {{repository: '{REPOSITORY}2'}}}}\n"
    node.path("/root/new.yaml").write_text(re.sub(r"^backup:.*\n( .*\n)*", backup, profile, flags=re.M))
    richtfest(node, "apply /root/new.yaml")
    richtfest(node, "backup login", input=rest_server.CREDENTIALS)


def fail_over(model, node, flags=""):
    richtfest(node, f"guest failover box {flags}")
    model.sync()
    model.sync()
    model.disks = model.copies[node]
