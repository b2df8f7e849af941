# SPDX-License-Identifier: GPL-3.0-or-later
"""The guest's `guest-upgrade` with the real apt, in a container instead of a guest."""

import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import STATE, publish_command, running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def guest(program):
    yield from running_node(os.path.join(LOGS, "guest-upgrade-script"), program)


def call(guest, *words, release="null"):
    return guest.run("/usr/lib/richtfest/guest-upgrade", *words, input=release, check=False)


def install(guest, run, stage="install"):
    return wait_for(lambda: (done := call(guest, stage, run)).returncode != 1 and done, "the upgrade")


def test_packages_are_upgraded_and_failures_are_named(guest):
    guest.run(*publish_command("demo", "1"))
    guest.run("sh", "-ec", f"rm {STATE}/profile.yaml; "
              "cp -a /usr/share/richtfest/guest/. /usr/lib/richtfest; dpkg -i /srv/security/demo.deb; "
              "echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list")
    assert call(guest, "check").returncode == 0
    assert "no application" in call(guest, "check", release='{"url": "x"}').stdout
    assert install(guest, "idle", "prepare").stdout.endswith("nothing to install\n")

    guest.run(*publish_command("demo", "2", "touch /run/reboot-required"))
    assert install(guest, "download", "prepare").stdout.endswith("done\n")
    done = install(guest, "first")
    assert done.returncode == 0 and "note: packages: 1 upgraded" in done.stdout, done.stdout
    call(guest, "reboot", "first")
    assert guest.follow_reboot()
    done = call(guest, "reboot", "first")
    assert done.returncode == 0 and "rebooted for the kernel" in done.stdout

    guest.run("touch", "/run/reboot-required")
    guest.run("apt-mark", "hold", "demo")
    guest.run(*publish_command("demo", "3", "exit 7"))
    said = install(guest, "held", "prepare").stdout
    assert "apt keeps back demo" in said and said.endswith("only a reboot is due\n"), said
    guest.run("apt-mark", "unhold", "demo")
    done = install(guest, "second")
    assert done.returncode == 2 and "error processing package demo" in done.stdout, done.stdout
