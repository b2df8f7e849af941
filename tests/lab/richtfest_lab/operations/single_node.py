# SPDX-License-Identifier: GPL-3.0-or-later
"""The model test on the node of pool_bench.py, whose pool is real. Steps that need a second node do not apply."""

from richtfest_lab.benches.container import MANUAL
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.model import Model
from richtfest_lab.operations.remote_node import RemoteNode

# The timer also backs up the node's identity.
HOST_KEYS = """install -d -m 700 /var/lib/richtfest/ssh; cd /var/lib/richtfest/ssh
for type in ed25519 ecdsa; do
    test -e ssh_host_${type}_key || ssh-keygen -q -t $type -N '' -f ssh_host_${type}_key
done"""
# After a change, the cluster sync starts an apply, which would start a guest that the model has just stopped.
NO_AUTOMATIC_APPLY = f"""mkdir -p /run/systemd/system/richtfest-apply.service.d
printf %s '{MANUAL}' >/run/systemd/system/richtfest-apply.service.d/model.conf
systemctl daemon-reload
while systemctl show -P SubState richtfest-apply.service | grep -q ^start; do sleep 1; done"""


class SingleNode:
    pools = ""

    def __init__(self, site):
        self.members, self.clustered = [RemoteNode(site)], site.clustered

    def named(self, name):
        return self.members[0]

    def bundle(self):
        return {"guests": {"box": {"node": "n1"}}}

    def sync(self):
        if self.clustered:
            richtfest(self.members[0], "cluster sync")


class SingleNodeModel(Model):
    first_pool = "bulk"

    def __init__(self, site):
        super().__init__(SingleNode(site))
        self.shared = site.sharing
        self.jobs = ("watch-guests", *["cluster sync"] * site.clustered)
        site.node.sh(HOST_KEYS)
        if site.clustered:
            site.node.sh(NO_AUTOMATIC_APPLY)
        if self.size(1) < 1 << 30:  # an earlier test on this node may have grown it further
            richtfest(self.host, "guest resize box 1GiB --disk 2")

    def keep_export(self):
        self.host.run("cp", "-rT", "/srv/export", "/srv/kept")

    def fetch_export(self):
        self.host.run("cp", "-rT", "/srv/kept", "/srv/import")
