# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that the real ISO has installed once, and that is started again and again on overlays: what a test does to it is forgotten. It is kept in a folder for
as long as the ISO is the same, so that a test can be run by itself, and an evening that was cut short goes on."""

import contextlib
import fcntl
import json
import os
import shutil

from richtfest_lab.benches.small_medium import stamp
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import small
from richtfest_lab.nodes.node import SSH, Node
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.disks import Disk, flatten, overlay
from richtfest_lab.vm.machine import Spec, forwards, free_port

PAGE = "/profile.yaml"
CORES = 1  # several of them work side by side
RUN_SECONDS = 2400  # from power-on to the end of the node's run, a guest's boot included, on an emulated core that others use too


class Kept:
    """Its folder holds the disks, its ISO, the admin's key, and what else is to be known."""

    def __init__(self, folder, count, size, memory=small.MEMORY, slow_clock=False):
        self.folder, self.count, self.size, self.memory = folder, count, size, memory
        self.slow_clock = slow_clock
        self.iso = self.path("node.iso")

    def path(self, name):
        """A file of it."""
        return os.path.join(self.folder, name)

    @property
    def known(self):
        """{"iso": which one, "port": of profile and reports, "password": the admin's, "profile": its text}, or None where it is not installed."""
        try:
            with open(self.path("installed.json"), encoding="utf-8") as file:
                return json.load(file)
        except FileNotFoundError:
            return None

    def keep(self, known):
        """Written last: what has it is whole."""
        descriptor = os.open(self.path("installed.json"), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with open(descriptor, "w", encoding="utf-8") as file:
            json.dump(known, file)

    def disks(self):
        """The installed ones."""
        return [Disk(f"d{place}", self.size, path=self.path(f"d{place}.img"), detect_zeroes=True) for place in range(self.count)]

    def overlays(self, folder):
        """Disks that begin as those are."""
        return [overlay(disk, folder) for disk in self.disks()]

    def spec(self, disks, name="node", **more):
        """Its server."""
        return Spec(name=name, cores=CORES, memory=self.memory, disks=disks, forwards=forwards(SSH), balloon=True,
                    slow_clock=self.slow_clock, **more)

    def _install(self, lab, built_iso, program, profile_text, furnish):
        """From the ISO to a node that is switched off in order."""
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder, mode=0o700)
        key = Key(self.folder)
        with Server(free_port(), reports=Reports(self.path("events.jsonl"))) as site:
            site.pages[PAGE] = profile_text(key, site.url("/report"))
            Iso(built_iso, self.iso, program).profile_url(site.url(PAGE))
            # An array with parity is zeroed, and for those zeros a raw file would take room: all of each disk.
            written = [overlay(disk.create(self.folder), self.folder) for disk in self.disks()]
            machine = lab.start(self.spec(written, "installed", iso=self.iso))
            node = small.up_to_the_node(lab, machine, site, key, seconds=RUN_SECONDS)
            furnish(node)
            node.sudo("systemctl poweroff", check=False)
            machine.wait_end(small.RUN_SECONDS)
            shutil.copyfile(os.path.join(machine.folder, "vars.fd"), self.path("vars.fd"))
            lab.drop(machine)
            for disk, raw in zip(written, self.disks()):
                flatten(disk, raw.path)
            self.keep({"iso": stamp(built_iso), "port": site.port, "password": node.password, "profile": site.pages[PAGE]})

    @contextlib.contextmanager
    def taken(self, lab, built_iso, program, profile_text, furnish=lambda node: None):
        """For one test at a time, because it reports to one port. Installed where it is not yet: by `profile_text(key, report's URL)`, and `furnish(node)`
        before it is switched off."""
        os.makedirs(os.path.dirname(self.folder), exist_ok=True)
        with open(f"{self.folder}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not self.known or self.known["iso"] != stamp(built_iso):
                self._install(lab, built_iso, program, profile_text, furnish)
            yield self

    def site(self, lab):
        """The web server that it asks and tells; not started yet."""
        server = Server(self.known["port"], reports=Reports(lab.path("events.jsonl")))
        server.pages[PAGE] = self.known["profile"]
        return server

    def admin_at(self, machine):
        """The node on that machine, whether it answers yet or not."""
        return Node(machine, Key(self.folder), password=self.known["password"])

    def node(self, machine):
        """When its admin can log in."""
        return self.admin_at(machine).wait_ssh(small.RUN_SECONDS)

    def start(self, lab, site, spec):
        """The node on that server, when its first run there has ended well."""
        run = len(site.reports.runs()) + 1
        machine = lab.start(spec)
        assert site.reports.wait_run_end(run, RUN_SECONDS, lab.trouble)["state"] == "done"
        return self.node(machine)
