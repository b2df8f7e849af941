# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's CRM gets a trial, in which a domain user logs in and works."""

import contextlib

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import web
from richtfest_lab.clients.tryton import Tryton
from richtfest_lab.errors import LabError
from richtfest_lab.network.relay import relay

RELAY = ("systemd-socket-activate", "-l", "127.0.0.1:8001", "ip", "netns", "exec", "crm.trial",
         "/usr/lib/systemd/systemd-socket-proxyd")


def change_a_trial(node, office, existing, *command):
    def log_in():
        with contextlib.suppress(LabError, OSError):
            return Tryton(web.PlainSite("crm.musterkunde.example", port)).login("anna", office.passwords["anna"])
        return None

    address = node.guest("crm")["address"]
    node.succeed(*command, "crm", "--trial")
    try:
        assert node.guest("crm")["trial"]
        # As a unit: a shutdown can leave nsenter stopped, and its unreaped child then blocks the reboot.
        node.run("systemd-run", "--collect", "--unit=trial-relay", *RELAY, f"{address}:8000")
        # Refused logins would lock the account in the CRM, so its controller has to answer first.
        wait_for(lambda: not node.run("ip", "netns", "exec", "crm.trial", "bash", "-c",
                                      f":</dev/tcp/{node.guest('dc1')['address']}/636", check=False).returncode,
                 "the trial's domain controller", 300, 1)
        with relay(node.network, "127.0.0.1", 8001) as port:
            trial = wait_for(log_in, "the trial's CRM", 300, 2)
            (found,) = trial.call("model.party.party.search", [["name", "=", existing]], 0, None, None, trial.context)
            trial.delete("party.party", found)
            trial.create("party.party", name="Trial GmbH")
    finally:
        node.run("systemctl", "stop", "trial-relay", check=False)  # it would keep the namespace and the port
        node.succeed("guest", "delete", "crm.trial", "--with-its-disk")
    assert {existing, "Trial GmbH"} & set(office.parties("bernd")) == {existing}
