# SPDX-License-Identifier: GPL-3.0-or-later
"""A domain controller and its members in containers on one network, configured as a node would do it."""

import contextlib
import json
import os
import pathlib
import shutil

import pytest

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests.container import GuestContainer
from richtfest_lab.network.pki import Authority

DC, BASE, SHARED = "10.20.0.10", "DC=ad,DC=test,DC=example", "Aa1-shared-password"
BRIDGE_MAC = "02:00:00:00:00:10"  # otherwise a new port can change it, and the members keep the old one for a while
NO_ROUTE = "192.0.2.53"  # in the bench; a forwarder on loopback would be the controller itself
SECRETS = {"directory_service": "Aa1-service-password", "directory_join": "Aa1-join-password"}
PREFIXES = {"active-directory": "ad", "terminal-server": "ts", "file-server": "files", "password-portal": "portal"}


class Guest(GuestContainer):
    def __init__(self, name, recipe, folder, description):
        super().__init__(name, recipe, folder)
        self.recipe, self.prefix, self.description = recipe, PREFIXES.get(recipe, recipe), description

    def provision(self):
        """Repeats "not yet", and waits for the services that the program restarts."""
        def finished():
            done = self.program(f"{self.prefix}-provision", "-", given=self.description, check=False)
            print(done.stdout)
            assert done.returncode in (0, 1)
            return done.returncode == 0

        wait_for(finished, f"the configuration of {self.name}", 120, 3)
        wait_for(lambda: not self.run("systemctl", "list-jobs", "--no-legend").stdout.strip(), "its services")

    def account(self, action, **request):
        """The reply of its account hook."""
        output = self.program(f"{self.prefix}-account", given={"action": action, **request}).stdout
        return json.loads(output.splitlines()[-1])

    def condition(self):
        return json.loads(self.program("guest-health", "condition").stdout)


class Domain(contextlib.ExitStack):
    short_name, unit = "AD", f"OU=Richtfest,{BASE}"

    def __init__(self, folder):
        super().__init__()
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        self.callback(shutil.rmtree, folder)
        self.folder, self.authority, self.members = folder, Authority(folder, "node"), 0

    def describe(self, name, address, settings, secrets, **more):
        fqdn = f"{name}.ad.test.example"
        certificate, key = (pathlib.Path(path).read_text() for path in self.authority.issue(fqdn))
        return {"name": name, "fqdn": fqdn, "address": address, "gateway": DC, "admins": [], "settings": settings,
                "ca": pathlib.Path(self.authority.certificate).read_text(), "certificate": certificate,
                "security-credentials": {"tls_key": key, **secrets}, **more}

    def _start(self, recipe, description):
        try:
            guest = self.enter_context(contextlib.closing(Guest(description["name"], recipe, self.folder, description)))
        except LabMissing as missing:
            pytest.skip(str(missing))
        guest.start()
        return guest

    def start_controller(self):
        settings = {"realm": "AD.TEST.EXAMPLE", "groups": ["office"]}
        self.dc = self._start("active-directory",
                              self.describe("dc1", DC, settings, {"probe": SHARED}, gateway=NO_ROUTE))
        ip("-n", self.dc.network, "link", "add", "lan", "up", "address", BRIDGE_MAC, "type", "bridge")
        ip("-n", self.dc.network, "address", "add", f"{DC}/24", "dev", "lan")

    def found(self):
        self.start_controller()
        self.dc.provision()
        return self

    def enrol(self, guest, request):
        self.dc.program("enrol", given=request)

    def add(self, name, recipe, **settings):
        """An enrolled member without a probe account of its own. Continue with its provision()."""
        self.members += 1
        address = f"10.20.0.{10 + self.members}"
        directory = {"name": "dc1", "address": DC, "fqdn": "dc1.ad.test.example", "realm": "AD.TEST.EXAMPLE",
                     "zone": "ad.test.example", "domain": self.short_name, "base_dn": BASE,
                     "uri": "ldaps://dc1.ad.test.example:636", "service": f"svc-{name}",
                     "service_dn": f"CN=svc-{name},{self.unit}", "computer": name.upper()}
        guest = self._start(recipe, self.describe(name, address, {"group": "office", **settings}, SECRETS,
                                                  directory=directory))
        ip("-n", self.dc.network, "link", "add", name, "up", "master", "lan", "type", "veth", "peer", "lan", "netns",
           guest.network)
        ip("-n", guest.network, "address", "add", f"{address}/24", "dev", "lan")
        ip("-n", guest.network, "link", "set", "lan", "up")
        self.enrol(guest, {
            "member": name, "fqdn": guest.description["fqdn"], "address": address, "groups": ["office"],
            "service": {"name": f"svc-{name}", "password": SECRETS["directory_service"]},
            "computer": {"name": name.upper(), "password": SECRETS["directory_join"]}})
        return guest

    @contextlib.contextmanager
    def disconnected(self, guest):
        """As during the hooks after a restore."""
        ip("-n", self.dc.network, "link", "set", guest.name, "down")
        yield
        ip("-n", self.dc.network, "link", "set", guest.name, "up")
        # The bridge and the neighbour tables follow the link with a delay.
        wait_for(lambda: guest.run("bash", "-c", f"</dev/tcp/{DC}/636", check=False).returncode == 0, "the link")

    def hire(self, name):
        """Returns the password of a new user who may use the members."""
        user = {"name": name, "given": "Jürgen", "mail": f"{name}@test.example", "groups": ["office"]}
        return self.dc.account("add", users=[user], revocations={})["created"][0]["password"]
