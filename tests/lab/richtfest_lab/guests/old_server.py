# SPDX-License-Identifier: GPL-3.0-or-later
"""The file server that a customer leaves: Samba in a container, as the controller of another domain or as a NAS."""

import contextlib
import json
import os
import pathlib
import random
import re
from collections.abc import Iterable, Iterator

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.guests.container import GuestContainer
from richtfest_lab.guests.domain import Guest

PASSWORD = "Ältere-Passw0rt 7"
NAS = """[global]
netbios name = NAS
smb ports = 445
disable netbios = yes
load printers = no
"""
SHARE = "[{name}]\npath = /srv/{name}\nread only = no\nvfs objects = {modules}\n"
# With Samba's client library, because smbclient cannot ask for the right to write without using it.
INSPECT = """
import hashlib, json, os, sys, samba
from samba import credentials, param
from samba.samba3 import libsmb_samba_internal as libsmb, param as client_param
server, share, user, paths, details = json.load(sys.stdin)
client_param.get_context().load("/dev/null")
lp, login = param.LoadParm(), credentials.Credentials()
lp.load("/dev/null")
login.guess(lp)
login.parse_string(user)
login.set_password(os.environ["PASSWD"])
login.set_kerberos_state(credentials.DONT_USE_KERBEROS)
connection, found = libsmb.Conn(server, share, lp, login), {}
for path in paths:
    found[path] = []
    for right, mask in [("read", 0x81)] if details else [("read", 1), ("write", 2)]:
        try:
            handle, about, _ = connection.create_ex(path.replace("/", "\\\\"), DesiredAccess=mask, ShareAccess=7)
        except samba.NTSTATUSError:
            continue
        found[path].append(right)
        if details:
            size = 0 if about["file_attributes"] & 0x10 else about["end_of_file"]
            data = b"".join(connection.read(handle, at, 1 << 20) for at in range(0, size, 1 << 20))
            found[path] = [hashlib.sha256(data).hexdigest(), about["last_write_time"], about["creation_time"],
                           about["file_attributes"]]
        connection.close(handle)
print(json.dumps(found))
"""


class OldServer(GuestContainer):
    def __init__(self, name: str, folder: str, address: str) -> None:
        super().__init__(name, "active-directory", folder)
        self.address, self.admin, self.modules = address, "", ""

    def plug_in(self, network: str, bridge: str) -> None:
        ip("-n", network, "link", "add", self.name, "up", "master", bridge, "type", "veth", "peer", "lan", "netns",
           self.network)
        ip("-n", self.network, "address", "add", f"{self.address}/24", "dev", "lan")
        ip("-n", self.network, "link", "set", "lan", "up")

    def found_domain(self, members: dict[str, list[str]]) -> None:
        """`members` has each user's groups. Its shares have Windows ACLs."""
        self.admin, self.modules = "OLD\\Administrator", "dfs_samba4 acl_xattr streams_xattr"
        self.run("samba-tool", "domain", "provision", "--realm=OLD.EXAMPLE", "--domain=OLD", f"--adminpass={PASSWORD}",
                 f"--host-name={self.name}", f"--host-ip={self.address}", "--option=dns forwarder=192.0.2.53",
                 TDB_NO_FSYNC="1")
        self.run("python3", "-c", "import ad, json, sys\ndb = ad.open_directory()\n"
                 "for name, groups in json.load(sys.stdin).items():\n"
                 "    db.newuser(name, sys.argv[1]); ad.join_groups(db, name, groups)", PASSWORD,
                 input=json.dumps(members), PYTHONPATH="/usr/lib/richtfest")
        self._serve("samba")

    def become_nas(self, members: dict[str, list[str]]) -> None:
        """With local accounts and Unix modes."""
        self.admin, self.modules = "NAS\\root", "streams_xattr"
        self.path("/etc/samba/smb.conf").write_text(NAS)
        for name, groups in members.items():
            for group in groups:
                self.run("groupadd", "--force", group)
            self.run("useradd", "--no-user-group", "--groups", ",".join(groups), name)
        for name in ("root", *members):
            self.run("smbpasswd", "-s", "-a", name, input=f"{PASSWORD}\n" * 2)
        self._serve("smbd")

    def _serve(self, program: str) -> None:
        self.run("systemd-run", "--quiet", "--unit=old", "--property=DefaultDependencies=no", program, "--foreground",
                 "--no-process-group")
        wait_for(lambda: not self.run("smbclient", "//127.0.0.1/IPC$", "-U", self.admin, "-c", "exit", check=False,
                                      PASSWD=PASSWORD).returncode, "the old server", pause=0.5)

    def add_share(self, name: str) -> pathlib.Path:
        (folder := self.path(f"/srv/{name}")).mkdir()
        with self.path("/etc/samba/smb.conf").open("a") as file:
            file.write(SHARE.format(name=name, modules=self.modules))
        self.run("smbcontrol", "smbd", "reload-config")
        return folder

    def smbclient(self, share: str, commands: str, user: str = "") -> str:
        done = self.run("smbclient", f"//{self.address}/{share}", "-U", user or self.admin, "-c", commands,
                        PASSWD=PASSWORD)
        assert "NT_STATUS" not in done.stdout, done.stdout
        return str(done.stdout)

    @contextlib.contextmanager
    def opened(self, share: str, path: str, server: Guest | None = None, user: str = "",
               password: str = PASSWORD) -> Iterator[None]:
        """For writing, as by a program on a PC. By default on this server."""
        address = server.description["address"] if server else self.address
        client = self.spawn("smbclient", f"//{address}/{share}", "-U", user or self.admin, PASSWD=password)
        client.stdin.write(f"open {path}\n")
        client.stdin.flush()
        wait_for(lambda: path in (server or self).run("smbstatus", "--locks").stdout, "the open file", 30)
        yield
        client.communicate("exit\n")

    def set_acl(self, share: str, path: str, *entries: str, verb: str = "--set") -> None:
        """As Windows does it, with the contents. An entry is NAME:ALLOWED/FLAGS/RIGHTS."""
        self.run("smbcacls", f"//{self.address}/{share}", path, "-U", self.admin, "--propagate-inheritance", verb,
                 ",".join(f"ACL:{entry}" for entry in entries), PASSWD=PASSWORD)

    def restrict(self, share: str, path: str, *entries: str) -> None:
        self.run("smbcacls", f"//{self.address}/{share}", path, "-U", self.admin, "-I", "remove", PASSWD=PASSWORD,
                 check=False)  # it fails if the folder inherits nothing
        self.set_acl(share, path, "OLD\\Domain Admins:ALLOWED/OI|CI/FULL", *entries)

    def upload(self, share: str, folder: str, count: int, seed: int = 1) -> None:
        """Files of 100 bytes to 60 KB, 50 in a folder. They are written over SMB, so that they inherit."""
        numbers, local = random.Random(seed), self.path("/var/tmp/upload")
        for number in range(count):
            (place := local / f"Jahr {number // 2500}/Kunde {number // 50}").mkdir(parents=True, exist_ok=True)
            (place / f"Prüfung {number}.txt").write_bytes(numbers.randbytes(int(100 * 600 ** numbers.random())))
        self.smbclient(share, f'lcd /var/tmp/upload; cd "{folder}"; recurse; prompt; mput *')
        self.run("rm", "-r", "/var/tmp/upload")
        self.run("find", f"/srv/{share}/{folder}", "-exec", "touch", "-d", "2019-05-04 12:00:00.1234567", "{}", "+")

    def paths(self, share: str) -> list[str]:
        top = self.path(f"/srv/{share}")
        return sorted(os.path.relpath(f"{folder}/{name}", top) for folder, folders, files in os.walk(top)
                      for name in folders + files)

    def inspect(self, place: str, user: str, password: str, paths: Iterable[str], details: bool = False) -> dict:
        """As a client of //SERVER/SHARE: whether the user may "read" and "write" each path; or its contents' digest,
        times and attributes."""
        server, share = re.findall(r"[^/]+", place)
        request = json.dumps([server, share, user, list(paths), details])
        return dict(json.loads(self.run("python3", "-c", INSPECT, input=request, PASSWD=password).stdout))


def old_server(stack: contextlib.ExitStack, name: str, folder: str, address: str) -> OldServer:
    server = stack.enter_context(contextlib.closing(OldServer(name, folder, address)))
    server.start()
    return server
