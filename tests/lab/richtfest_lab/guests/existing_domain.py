# SPDX-License-Identifier: GPL-3.0-or-later
"""A domain that samba-tool made with its defaults, with its own CA and an account that controls one OU."""

import json
import pathlib
import subprocess

from richtfest_lab.benches.container import TOP, wait_for
from richtfest_lab.guests.domain import BASE, DC, SHARED, Domain
from richtfest_lab.network.pki import Authority

SERVER, PASSWORD = "dc1.ad.test.example", "Aa1 the delegate's pässword"
PROVISION = f"""
echo '{DC} {SERVER} dc1' >>/etc/hosts; rm -f /etc/resolv.conf; echo 'nameserver {DC}' >/etc/resolv.conf
chmod 600 /root/key.pem; rm -r /etc/systemd/system/samba-ad-dc.service.d; systemctl daemon-reload
TDB_NO_FSYNC=1 samba-tool domain provision --quiet --realm=AD.TEST.EXAMPLE --domain=KANZLEI --host-ip={DC} \
    --option='tls keyfile=/root/key.pem' --option='tls certfile=/root/cert.pem' --option='tls cafile='
sed -i '/dns forwarder/d' /etc/samba/smb.conf; cp /var/lib/samba/private/krb5.conf /etc
samba_spnupdate; systemctl start samba-ad-dc
"""


class ExistingDomain(Domain):
    short_name, unit = "KANZLEI", f"OU=Hosted,OU=Büro,{BASE}"

    def tool(self, *words):
        return self.dc.run("samba-tool", *words).stdout

    def found(self):
        self.start_controller()
        authority = Authority(self.folder, "customer")
        self.ca = pathlib.Path(authority.certificate).read_text()
        for name, path in zip(("cert", "key"), authority.issue(SERVER), strict=True):
            self.dc.path(f"/root/{name}.pem").write_text(pathlib.Path(path).read_text())
        self.dc.run("sh", "-ec", PROVISION)
        for unit in (self.unit.partition(",")[2], self.unit):
            self.tool("ou", "add", unit)
        self.tool("user", "add", "richtfest", PASSWORD)
        sid = self.tool("user", "show", "richtfest", "--attributes=objectSid").split()[-1]
        self.tool("dsacl", "set", f"--objectdn={self.unit}", f"--sddl=(A;CI;GA;;;{sid})")
        self.tool("group", "add", "office", "--groupou=OU=Hosted,OU=Büro")
        wait_for(lambda: self.dc.run("ss", "-Hltn", "sport = :636").stdout, "LDAPS")
        return self

    def call(self, request, **changes):
        """Runs the node's program."""
        directory = {"server": SERVER, "address": DC, "ca": self.ca, "user": "richtfest", "password": PASSWORD,
                     "zone": "ad.test.example", "base_dn": BASE, "unit_dn": self.unit, **changes}
        argv = ["ip", "netns", "exec", self.dc.network, TOP / "image/data/root/usr/lib/richtfest/directory-enrol"]
        return subprocess.run(argv, input=json.dumps({"node": "n1", "probe": SHARED, "directory": directory} | request),
                              capture_output=True, text=True, check=False)

    def enrol(self, guest, request):
        done = self.call(request)
        assert (done.returncode, done.stdout) == (0, ""), done.stderr
        guest.description["further_ca"] = [self.ca]
        guest.description["security-credentials"]["directory_probe"] = SHARED

    def hire(self, name):
        self.tool("user", "add", name, SHARED, f"--given-name={name}", "--surname=Test")
        self.tool("group", "addmembers", "office", name)
        return SHARED
