# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster of QEMU servers, installed from the ISO with the shipped profiles and joined by tickets."""

import contextlib
import json
import logging
import os
import pathlib
import shutil
import time

from richtfest_lab import host
from richtfest_lab.errors import LabError
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.internet import Internet, gateway_of
from richtfest_lab.nodes.node import COCKPIT, SSH, Node
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.disks import GB, Disk
from richtfest_lab.vm.machine import Machine, Spec, free_port

EXAMPLES = pathlib.Path(__file__).resolve().parents[4] / "profiles/examples"
N1, N2, WITNESS, GUEST = "musterkunde-n1", "musterkunde-n2", "musterkunde-witness", "box"
ADDRESSES = {N1: "192.0.2.1", N2: "198.51.100.2", WITNESS: "203.0.113.3"}
PAGE, BUNDLE = "/profile.yaml", "/var/lib/richtfest/cluster/bundle.json"
LONG = 2400  # seconds for anything that includes a guest's boot on emulated processors
LOG = logging.getLogger(__name__)  # pytest shows it with --log-cli-level=INFO


def wait_until(condition, what, seconds=LONG, pause=5):
    """Returns the first true result. A node that does not answer counts as "not yet"."""
    deadline, last = time.monotonic() + seconds, "the condition was false"
    LOG.info("waiting for %s", what)
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except LabError as error:
            last = error
        time.sleep(pause)
    raise LabError(f"waited {seconds} s for {what}: {last}")


class Member(Node):
    """One server, with a web server of its own for its profile and reports."""

    def __init__(self, node_id, machine, key, site):
        super().__init__(machine, key)
        self.id, self.address, self.site = node_id, ADDRESSES[node_id], site
        self.share_connection()

    def trouble(self):
        return None if self.machine.alive() else f"QEMU of {self.id} has ended\n{self.machine.qemu_log()}"

    def wait_login(self):
        """From power-on until the admin can use sudo. The node's first run may still be setting up guests."""
        reports = self.site.reports
        reports.wait(lambda: reports.handed_over("admin", self.user), LONG, f"the login on {self.id}", self.trouble)
        return self.learn(reports).wait_ssh(LONG)

    def wait_first_run(self):
        self.site.reports.wait_run_end(2, LONG, self.trouble)

    def richtfest(self, arguments, **options):
        LOG.info("%s: richtfest %s", self.id, arguments)
        return self.sudo(f"richtfest {arguments}", **{"timeout": LONG, **options})

    def apply(self, text):
        return self.sudo("sh -c 'umask 077; cat >/root/profile.yaml && richtfest apply /root/profile.yaml'",
                         input=text, timeout=LONG)

    def cluster_status(self):
        done = self.richtfest("status --cluster --json", check=False)
        try:
            return json.loads(done.stdout)
        except ValueError:
            raise LabError(f"status --cluster on {self.id}: exit {done.returncode}\n{done.stderr}") from None

    def guest_address(self, name):
        return json.loads(self.sudo(f"cat {BUNDLE}").stdout)["guests"][name]["address"]

    def domains(self, *options):
        """The names of the running guests; with "--all", of all defined ones."""
        return self.sudo(f"virsh -c qemu:///system list --name {' '.join(options)}").stdout.split()

    def protection(self, name):
        """The guest's "ha" in `richtfest status`."""
        guests = self.status()["guests"]
        return next(guest.get("ha", {}) for guest in guests["guests"] + guests["elsewhere"] if guest["name"] == name)

    def wait_guest(self, name):
        """Until the guest runs on this node and its agent answers."""
        wait_until(lambda: self.guest_exec(name, "/bin/true"), f"{name} to boot on {self.id}", pause=15)

    def wait_healthy(self):
        return wait_until(lambda: self.richtfest("status").stdout, f"{self.id} to be healthy", pause=15)


class Cluster:
    """A context manager that owns the router, the servers and their web servers."""

    def __init__(self, folder, iso, program, new_reports=lambda node_id, path: Reports(path), signed=False):
        self.folder, self.iso, self.program = pathlib.Path(folder), iso, program
        self.key = Key(self.folder)
        self.members = {}
        self._new_reports = new_reports
        self._signed = signed  # optional, because the ISOs of older releases cannot verify signatures
        self._stack = contextlib.ExitStack()

    def __enter__(self):
        with self._stack as stack:
            self.internet = stack.enter_context(Internet())
            for number, address in enumerate(ADDRESSES.values()):
                self.internet.add_tap(f"tap{number}", address)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def profile(self, node_id):
        """The shipped profile of a node, with the lab's key. The witness is a standalone node without guests."""
        if node_id == WITNESS:
            text = self.profile(N2).remove("cluster").remove("requires")
            return text.set("node.id", WITNESS).set("node.hostname", "witness.musterkunde.example")
        return profile.for_lab(EXAMPLES / f"cluster-{node_id.rpartition('-')[2]}.yaml", self.key)

    def install(self, node_id, text=None, ticket=None):
        """Powers on a blank server with a customised ISO. An earlier server with this id is destroyed."""
        folder, address = self.folder / node_id, ADDRESSES[node_id]
        if node_id in self.members:
            self.members[node_id].machine.stop()
            shutil.rmtree(folder)
        folder.mkdir()
        reports = self._new_reports(node_id, folder / "events.jsonl")
        reports.tolerates_alerts = True  # a member that is still being set up is reported as unreachable
        site = self._stack.enter_context(Server(free_port(), reports=reports))
        text = (text or self.profile(node_id)).set("report", {"url": site.url("/report")})
        profile.shrink(text, cores=host.nesting_cores())
        site.pages[PAGE] = text.text
        self.internet.expose(site.port)
        options = ["--ip", f"{address}/24,{gateway_of(address)}", "--nameserver", gateway_of(address)]
        if self._signed:
            site.pages[f"{PAGE}.sig"] = self.key.sign(text.text)
            options += ["--allowed-signers", f"{self.key.path}.pub"]
        if ticket:
            (folder / "ticket").write_text(ticket)
            options += ["--ticket", str(folder / "ticket")]
        iso = Iso(self.iso, folder / "node.iso", self.program).profile_url(site.url(PAGE), *options)
        machine = Machine(self._spec(node_id, iso.path), folder)
        self._stack.callback(machine.stop)
        self.members[node_id] = Member(node_id, machine.start(), self.key, site)
        return self.members[node_id]

    def ticket(self, member, node_id, *options):
        """Waits until the member has founded the cluster, then issues a ticket."""
        wait_until(lambda: member.sudo(f"test -e {BUNDLE}"), "the cluster to be founded")
        return member.richtfest(" ".join(["cluster ticket", node_id, *options])).stdout

    def build(self, first=None, second=None):
        """Installs both nodes and returns them once they are healthy."""
        n1 = self.install(N1, first).wait_login()
        n2 = self.install(N2, second, self.ticket(n1, N2)).wait_login()
        for member in (n1, n2):
            member.wait_first_run()
            member.wait_healthy()
        return n1, n2

    def build_highly_available(self):
        """The same from cluster-ha.yaml, with a witness. Returns (active, standby) once the guest is protected."""
        witness = self.install(WITNESS)
        n1, _ = self.build(profile.for_lab(EXAMPLES / "cluster-ha.yaml", self.key))
        witness.wait_login().wait_first_run()
        self.set_up_witness(n1)
        return self.wait_protected(n1)

    def set_up_witness(self, member):
        script = member.richtfest("cluster witness --script").stdout
        key = self.members[WITNESS].sudo("sh", input=script, timeout=LONG).stdout.split()[-1]
        member.richtfest(f"cluster witness --key {key}")

    def wait_protected(self, member):
        """(active, standby) once that member reports the guest as protected, and the guest has booted."""
        def protected():
            verdict = member.protection(GUEST)
            if not verdict.get("protected"):
                raise LabError(str(verdict))
            return self.members[verdict["active"]], self.members[verdict["standby"]]

        active, standby = wait_until(protected, f"{GUEST} to be protected", pause=30)
        self.wait_guest(active)
        return active, standby

    def wait_guest(self, member):
        member.wait_guest(GUEST)

    def delete_disks(self):
        """Frees the servers' space and keeps their logs."""
        for pattern in ("*/*.img", "*/*.iso"):
            for path in self.folder.glob(pattern):
                os.unlink(path)

    def _spec(self, node_id, iso):
        number = list(ADDRESSES).index(node_id)
        ports = {port: self.internet.forward(ADDRESSES[node_id], port) for port in (SSH, COCKPIT)}
        cores, memory = (1, 1024) if node_id == WITNESS else (host.nesting_cores(), 3072)
        disks = [Disk("d0", 200 * GB), Disk("d1", 200 * GB)]
        return Spec(name=node_id, cores=cores, memory=memory, disks=disks, iso=iso,
                    forwards=ports, namespace=self.internet.namespace, tap=f"tap{number}", nic_first=number,
                    serial=f"RF-LAB-{number + 1}", balloon=True, slow_clock=True, extra=["-device", "i6300esb"])
