# SPDX-License-Identifier: GPL-3.0-or-later
"""A domain in containers whose users a real node manages with `richtfest user`.

The node's libvirt runs an empty VM for each guest. agent_socket.c leads its agent commands to the guest container's own
qemu-ga, so the guests work at native speed."""

import contextlib
import json
import pathlib
import shutil
import socket
import socketserver
import subprocess
import threading

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests.domain import SHARED
from richtfest_lab.network.relay import copy_both_ways
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import STATE, ContainerNode

LIBRARY = "/run/agent_socket.so"
VM = ("<domain type='qemu'><name>{}</name><memory unit='MiB'>16</memory><os><type arch='x86_64'>hvm</type></os>"
      "</domain>")
SETTINGS = ("host", "group", "shares")  # of a member, as far as the commands read them
CONTROLLER = {"name": "dc1", "recipe": "active-directory",
              "settings": {"realm": "AD.TEST.EXAMPLE", "groups": ["office"]}}


class Manager:
    """`more` is added to the node's profile. `vpn` prepares the node for one."""

    def __init__(self, domain, program, existing=None, vpn=False, **more):
        self.domain, self.guests, self.unreachable = domain, {}, set()
        self.profile = {"guests": [] if existing else [dict(CONTROLLER)], **more} | (
            {"directories": [existing]} if existing else {})
        try:
            self.node = domain.enter_context(contextlib.closing(ContainerNode(f"{domain.folder}/node", program)))
            if vpn:
                use_wireguard_go(self.node)
        except LabMissing as missing:
            pytest.skip(str(missing))
        self.node.start()
        self.node.path("/run/agents").mkdir()
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", self.node.path(LIBRARY),
                        pathlib.Path(__file__).with_name("agent_socket.c")], check=True)
        self.configure()
        if not existing:
            self._connect(domain.dc)

    def configure(self):
        self.node.configure("".join(f"{key}: {json.dumps(value)}\n" for key, value in self.profile.items()))

    def _connect(self, guest):
        manager = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as far:
                    if guest.name not in manager.unreachable:
                        far.connect(str(guest.path("/run/qga")))
                        copy_both_ways(self.request, far)

        self.guests[guest.name] = guest
        self._start_agent(guest)
        server = self.domain.enter_context(
            socketserver.ThreadingUnixStreamServer(str(self.node.path(f"/run/agents/{guest.name}")), Handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.domain.callback(server.shutdown)
        self.node.virsh("create", "/dev/stdin", input=VM.format(guest.name))
        self.node.path(f"{STATE}/guests/{guest.name}").mkdir(parents=True)
        self.node.path(f"{STATE}/guests/{guest.name}/settled.json").write_text("{}")

    @staticmethod
    def _start_agent(guest):
        guest.run("systemd-run", "--quiet", "--property=DefaultDependencies=no", "qemu-ga", "--method=unix-listen",
                  "--path=/run/qga")
        wait_for(guest.path("/run/qga").exists, "the guest agent")

    def adopt(self, guest):
        """A provisioned member."""
        settings = {key: value for key, value in guest.description["settings"].items() if key in SETTINGS}
        self.profile["guests"].append({"name": guest.name, "recipe": guest.recipe, "directory": "dc1",
                                       "settings": {key: value for key, value in settings.items() if value}})
        if any(share.get("disk", 1) > 1 for share in settings.get("shares", [])):
            self.profile["guests"][-1]["data_disks"] = [{"size": "10 GB"}]
        self.configure()
        self._connect(guest)
        return guest

    def spawn(self, *words):
        return self.node.spawn("env", f"LD_PRELOAD={LIBRARY}", "richtfest", *words)

    def run(self, *words, status=0, input=None):
        done = self.node.run("env", f"LD_PRELOAD={LIBRARY}", "richtfest", *words, check=False, input=input)
        assert done.returncode == status, done.stdout
        return done.stdout

    def json(self, *words, **options):
        output = self.run(*words, "--json", **options)
        assert "{\n" in output, output
        return json.JSONDecoder().raw_decode(output, output.index("{\n"))[0]

    def hire(self, name, *options):
        """Returns the password of a new member of the group office."""
        return self.json("user", "add", name, "--given", "Eva", "--surname", name, "--groups", "office",
                         *options)["password"]

    def users(self):
        return {user["name"]: user for user in self.json("user", "list")["users"]}

    def plan(self, **settings):
        """Changes the controller's settings in the stored profile. Returns the titles of the open steps by id."""
        controller = self.profile["guests"][0]
        controller["settings"] = controller["settings"] | settings
        self.configure()
        output = self.run("plan", f"{STATE}/profile.yaml", "--json")
        return {step["id"]: step["title"] for step in json.loads(output[output.index("[\n"):]) if not step["done"]}

    def apply(self, **settings):
        """Plans, and does what the step `configure` does. Returns the changes in users and groups that were planned,
        and keeps the controller's output in `said`. New users get the password SHARED."""
        changes = self.plan(**settings)["configure/dc1"].partition(": ")[2]
        description = self.domain.dc.description
        description["settings"] |= settings
        description["security-credentials"] |= {f"user.{user['name']}": SHARED for user in settings.get("users", [])}
        self.said = self.domain.dc.program("ad-provision", "-", given=description).stdout
        return changes.split(", ") if changes else []

    def apply_through(self, step):
        """The real `apply`, ended after that step, because the guests' steps need real VMs."""
        done = self.node.run("env", f"LD_PRELOAD={LIBRARY}", f"RICHTFEST_KILL_AT={step}:after", "richtfest", "apply",
                             "--node", check=False)
        assert done.returncode in (-9, 137), done.stdout

    def follow(self):
        """What the members' timers do."""
        for guest in self.guests.values():
            if guest is not self.domain.dc:
                guest.program(f"{guest.prefix}-account", "follow")

    def catch_up(self):
        """As the node's monitoring does for guests that are pending. The command itself changes nothing."""
        return self.json("user", "unlock", "Administrator")["pending"]

    @contextlib.contextmanager
    def missing(self, *guests):
        self.unreachable = {guest.name for guest in guests}
        try:
            yield
        finally:
            self.unreachable = set()

    @contextlib.contextmanager
    def undone(self, guest):
        """The guest loses what the block does, as by a restore. Its hook then runs without a network."""
        saved = guest.folder / "saved"
        saved.mkdir()
        (guest.cgroup / "cgroup.freeze").write_text("1")
        wait_for(lambda: "frozen 1" in (guest.cgroup / "cgroup.events").read_text(), "the frozen guest")
        subprocess.run(["cp", "--archive", guest.folder / "upper", guest.folder / "srv", saved], check=True)
        (guest.cgroup / "cgroup.freeze").write_text("0")
        yield
        guest.power_off()
        for part in ("upper", "srv"):
            shutil.rmtree(guest.folder / part)
            (saved / part).rename(guest.folder / part)
        saved.rmdir()
        self.node.path(f"{STATE}/guests/{guest.name}/revocations.json").unlink(missing_ok=True)
        member = guest is not self.domain.dc
        with self.domain.disconnected(guest) if member else self.missing(*self.guests.values()):
            self.unreachable.discard(guest.name)
            guest.start()
            self._start_agent(guest)
            self.catch_up()
            if not member:
                guest.program("ad-restored", given={})
        guest.run("systemctl", "start", "multi-user.target")
