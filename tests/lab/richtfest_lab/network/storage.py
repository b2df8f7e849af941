# SPDX-License-Identifier: GPL-3.0-or-later
"""Real storage servers in a test's network namespace: nfs-ganesha, Samba, tgt and a Ceph cluster of one OSD."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import uuid

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for

PASSWORD = "Storage, pass=word"
TARGET, WWN = "iqn.2026-01.example.san:guests", "0x60000000000000000e00000000010001"
# The servers keep their sockets and state apart from the host's.
PRIVATE = 'for place in /run /var/lib /var/log /var/cache; do mount -t tmpfs tmpfs $place; done; mkdir /var/log/samba'


class Storage(contextlib.ExitStack):
    """`keys` are the pool's in a profile. `secret` is for `pool login`, or None."""

    address, port, program, package, secret = None, None, None, None, None

    def __init__(self, network):
        super().__init__()
        self.network = network

    def start(self):
        host.need(self.program, self.package)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="richtfest-storage-", dir="/var/tmp"))
        self.callback(shutil.rmtree, self.folder)
        self.data = self.folder / "data"
        self.data.mkdir()
        for place in self.folder, self.data:
            place.chmod(0o755)
        self.network.run("ip", "address", "replace", f"{self.address}/24", "dev", "lan")
        with (self.folder / "log").open("w") as log:
            server = self.enter_context(subprocess.Popen(
                ["nsenter", f"--net={self.network.namespace}", "unshare", "--mount-proc", "--pid", "--kill-child", "sh",
                 "-ec", f"{PRIVATE}\n{self.script()}\ntouch ready; wait"], cwd=self.folder, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log))
        self.callback(server.kill)
        wait_for(lambda: server.poll() is not None or ((self.folder / "ready").exists() and self.network.run(
            "ss", "-Hltn", f"sport = :{self.port}")), self.program, 900, 1)
        assert server.returncode is None, (self.folder / "log").read_text()
        return self

    def mount_data(self):
        """A file system of its own, so that the host's free space raises no alert."""
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4g,mode=755", "tmpfs", self.data], check=True)
        self.callback(subprocess.run, ["umount", "--lazy", self.data], check=True)

    @contextlib.contextmanager
    def silent(self):
        self.network.run("nft", "add table ip cut; add chain ip cut input { type filter hook input priority 0; }; "
                                f"add rule ip cut input ip daddr {self.address} ip saddr != {self.address} drop")
        try:
            yield
        finally:
            self.network.reconnect()


class Nfs(Storage):
    address, port, program, package = "192.0.2.50", 2049, "ganesha.nfsd", "nfs-ganesha-vfs"
    keys = {"server": address, "path": "/guests"}
    minors = "0, 1, 2"

    def script(self):
        self.mount_data()
        (self.folder / "conf").write_text(f"""
NFS_CORE_PARAM {{ Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; allow_set_io_flusher_fail = true; }}
NFSV4 {{ Graceless = true; Only_Numeric_Owners = true; RecoveryRoot = {self.folder}; Minor_Versions = {self.minors}; }}
EXPORT {{ Export_Id = 1; Path = {self.data}; Pseudo = /guests; Access_Type = RW; Squash = none; SecType = sys;
          Protocols = 4; Attr_Expiration_Time = 0; FSAL {{ Name = VFS; }} }}
""")
        return "ganesha.nfsd -F -f conf -L STDERR -p pid &"


class Smb(Storage):
    address, port, program, package, secret = "192.0.2.51", 445, "smbd", "samba", PASSWORD
    keys = {"server": address, "share": "guests", "user": "root"}

    def script(self):
        self.mount_data()
        (self.folder / "conf").write_text(f"""[global]
smb ports = 445
load printers = no
# Else the files of a node that has lost power stay open, and cannot be deleted.
socket options = SO_KEEPALIVE TCP_NODELAY TCP_KEEPIDLE=10 TCP_KEEPINTVL=10 TCP_KEEPCNT=99
[guests]
path = {self.data}
read only = no
""")
        return f"""mkdir -p /var/lib/samba/private /run/samba
printf '%s\\n' '{PASSWORD}' '{PASSWORD}' | smbpasswd -c conf -s -a root
smbd --foreground --no-process-group -s {self.folder}/conf &"""


class Iscsi(Storage):
    address, port, program, package, secret = "192.0.2.52", 3260, "tgtd", "tgt", "Chap-password1"
    keys = {"server": address, "target": TARGET, "wwn": WWN, "user": "n1"}

    def script(self):
        (self.data / "lun").touch()
        os.truncate(self.data / "lun", 128 << 30)
        return f"""tgtd --foreground &
until tgtadm --mode target --op new --tid 1 --targetname {TARGET}; do sleep 1; done
tgtadm --mode logicalunit --op new --tid 1 --lun 1 --backing-store {self.data}/lun
tgtadm --mode account --op new --user n1 --password {self.secret}
tgtadm --mode account --op bind --tid 1 --user n1
for node in n1 n2; do
    tgtadm --mode target --op bind --tid 1 --initiator-name iqn.1993-08.org.debian:richtfest:$node
done"""


class Ceph(Storage):
    address, port, program, package = "192.0.2.53", 3300, "ceph-osd", "ceph-mon ceph-mgr ceph-osd"
    keys = {"monitors": [address], "ceph_pool": "guests", "user": "n1"}

    @property
    def secret(self):
        return (self.folder / "key").read_text()

    def script(self):
        cluster, disk = uuid.uuid4(), uuid.uuid4()
        (self.folder / "conf").write_text(f"""[global]
fsid = {cluster}
mon_host = [v2:{self.address}:3300]
ms_bind_msgr1 = false
keyring = {self.folder}/keyring
mon_data = {self.data}/mon
mgr_data = {self.data}
osd_data = {self.data}/osd
mgr_initial_modules =
mon_data_avail_crit = 0
osd_pool_default_size = 1
osd_pool_default_pg_autoscale_mode = off
osd_mclock_skip_benchmark = true
bluestore_block_size = {8 << 30}
[osd]
public_addr = {self.address}
cluster_addr = {self.address}
[mgr]
public_addr = {self.address}
""")
        return f"""export CEPH_CONF={self.folder}/conf; mkdir /run/ceph /var/log/ceph data/osd
ceph-authtool -C keyring
for name in mon. client.admin mgr.a osd.0; do
    ceph-authtool keyring -g -n $name --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
done
monmaptool --create --addv a '[v2:{self.address}:3300]' --fsid {cluster} monmap
ceph-mon --mkfs -i a --monmap monmap; ceph-mon -f -i a &
ceph osd create {disk}; ceph-osd -i 0 --mkfs --osd-uuid {disk}; ceph-osd -f -i 0 & ceph-mgr -f -i a &
ceph osd pool create guests 4; rbd pool init guests
ceph auth get-or-create-key client.n1 mon 'profile rbd' osd 'profile rbd pool=guests' >key"""


SERVERS = {"nfs": Nfs, "smb": Smb, "iscsi": Iscsi, "ceph": Ceph}
