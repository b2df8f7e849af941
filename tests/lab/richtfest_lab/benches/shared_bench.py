# SPDX-License-Identifier: GPL-3.0-or-later
"""The nodes of ha_bench.py with the shared pool `bulk` on a real server."""

import json

from richtfest_lab.benches.ha_bench import GUEST, Site, until
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.storage import SERVERS

KINDS = ("nfs", "iscsi", "ceph")


class SharedPair(Site):
    def serve(self, kind):
        self.network.run("ip", "link", "set", "lan", "gso_max_segs", "1")  # the nodes' NICs drop larger frames
        self.server = self.enter_context(SERVERS[kind](self.network)).start()
        self.pool = {"name": "bulk", "kind": kind, **self.server.keys}

    def profile(self, node):
        text = super().profile(node).replace("cluster:\n", f"cluster:\n  pools: [{json.dumps(self.pool)}]\n")
        return text.replace("ha: true", "ha: true, pool: bulk")

    def install(self, node):
        """Only the founder is given the key."""
        super().install(node)
        if self.server.secret and node is self.n1:
            if self.pool["kind"] == "ceph" and node.run("command -v rbd", check=False)[0]:
                raise LabMissing("the ISO has no Ceph client (make iso WITH=ceph)")
            node.put("/run/secret", self.server.secret)
            node.sh("systemctl mask --runtime richtfest-apply.service\n"  # found() must apply the profile itself
                    "RICHTFEST_KILL_AT=pool/bulk:before richtfest apply --node || :\n"
                    "richtfest pool login bulk </run/secret; systemctl stop richtfest-cluster-sync.service\n"
                    "systemctl unmask --runtime richtfest-apply.service")

    def form(self, kind):
        """Without the witness, so the guest is not highly available yet."""
        self.serve(kind)
        self.found()
        self.n1.sh(f"virsh destroy {GUEST}; virsh start {GUEST}")  # without its seed, which cannot move
        self.n1.sh(f"richtfest guest snapshot {GUEST} early")
        self.install(self.n2)
        self.join(self.n2, self.n1)

    def add_witness(self):
        self.witness.start()
        self.set_up_witness(self.n1)

    def roles(self):
        return (self.n1, self.n2) if self.n1.bundle()["guests"][GUEST]["node"] == "n1" else (self.n2, self.n1)

    def protected(self, asked):
        until("Pacemaker has the guest", lambda: "ha" in asked.bundle()["guests"][GUEST], 10)
        until("the guest is protected", lambda: asked.protection().get("protected"), 20)
        return self.roles()
