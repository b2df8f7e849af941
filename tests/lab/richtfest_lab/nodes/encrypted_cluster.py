# SPDX-License-Identifier: GPL-3.0-or-later
"""Two servers that unlock their disks by TPM, a witness, and an HA guest with a data disk, Secure Boot and a TPM.

The guest is guests/uefi_counter.c. The servers offer no nested virtualization, because UEFI firmware in a nested guest
can crash the outer emulator. They emulate the guest instead."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import gzip
import pathlib
import socket
import ssl
import subprocess
from collections.abc import Iterator
from typing import Any

from richtfest_lab.guests import uefi_counter
from richtfest_lab.inputs import profile
from richtfest_lab.nodes.cluster import ADDRESSES, EXAMPLES, GUEST, LONG, N1, N2, WITNESS, Cluster, Member, wait_until
from richtfest_lab.nodes.node import SSH
from richtfest_lab.vm.tpm import Tpm

HOSTNAME = "box.musterkunde.example"
CONSOLE = f"/var/log/libvirt/qemu/{GUEST}-console.log"
SETTINGS = {"firmware": "uefi", "tpm": True, "drivers": "virtio", "health": "running", "host": HOSTNAME}
ENTRY = {"name": GUEST, "recipe": "custom", "cores": 1, "memory": "256 MiB", "disk": "1 GiB",
         "data_disks": [{"size": "1 GiB"}], "ha": True, "settings": SETTINGS}


def upload(member: Member, path: str, data: bytes) -> None:
    member.sudo(f"sh -c 'base64 -d | gunzip >{path}'", input=base64.encodebytes(gzip.compress(data)).decode())


class EncryptedCluster(Cluster):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.tpms: dict[str, Tpm] = {}

    def _spec(self, node_id: str, iso: str) -> Any:
        spec = dataclasses.replace(super()._spec(node_id, iso), virtualization=False)
        if node_id != WITNESS:
            self.tpms[node_id] = self._stack.enter_context(Tpm(self.folder / node_id))
            spec.extra += self.tpms[node_id].arguments()
        return spec

    def build_highly_available(self) -> tuple[Member, Member]:
        """Returns (n1, n2) once the imported guest is protected. DNS names n1, and nothing switches it."""
        first = profile.for_lab(EXAMPLES / "cluster-ha.yaml", self.key).set("guests", [ENTRY])
        texts = [text.set("storage.encryption", {"unlock": "tpm2"}) for text in (first, self.profile(N2))]
        witness, n1 = self.install(WITNESS), self.install(N1, texts[0].set("access", {"tls": "own"})).wait_login()
        n2 = self.install(N2, texts[1], self.ticket(n1, N2))
        n1.wait_first_run()
        self.import_guest(n1)
        for member in (witness, n2):
            member.wait_login().wait_first_run()
        self.set_up_witness(n1)
        self.authority = n1.sudo("cat /var/lib/richtfest/ca/ca.pem").stdout
        self.https_port = self.internet.forward(ADDRESSES[N1], 443)
        self.wait_protected(n1)
        return n1, n2

    def import_guest(self, member: Member) -> None:
        for disk in uefi_counter.disks(self.folder):
            upload(member, f"/root/{disk.name}", disk.read_bytes())
        upload(member, "/root/variables", pathlib.Path(uefi_counter.VARIABLES).read_bytes())
        member.richtfest(f"guest import {GUEST} /root/boot.raw /root/data.raw")
        member.sudo(f"qemu-img convert -f raw -O qcow2 /root/variables /var/lib/libvirt/qemu/nvram/{GUEST}_VARS.qcow2")
        member.richtfest("apply --node")
        self.wait_guest(member)

    def wait_guest(self, member: Member) -> None:
        """Until the guest acknowledges a write on that node."""
        def writes() -> int:
            return len(uefi_counter.acknowledged(self.console(member)))

        seen = writes()
        wait_until(lambda: writes() > seen, f"{GUEST} to write on {member.id}", pause=15)

    def console(self, member: Member) -> str:
        return str(member.sudo(f"sh -c '! test -e {CONSOLE} || tr -d \"\\r\" <{CONSOLE}'").stdout)

    @contextlib.contextmanager
    def recording(self, member: Member) -> Iterator[pathlib.Path]:
        """Copies the guest's console to a file on this host as it is written, which a power cut does not affect."""
        path = self.folder / f"{member.id}-guest.log"
        argv = ["ssh", *self.key.options(BatchMode="yes"), "-p", str(member.machine.port(SSH)),
                f"{member.user}@127.0.0.1", f"sudo -S -p '' tail -n 1 -f {CONSOLE}"]
        with path.open("wb") as log, subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=log, text=True) as ssh:
            try:
                print(member.password, file=ssh.stdin, flush=True)
                wait_until(lambda: len(uefi_counter.acknowledged(path.read_text())) > 3, "the guest's writes", pause=1)
                yield path
            finally:
                ssh.kill()

    def power_on(self, member: Member) -> None:
        member.machine.start()
        member.wait_ssh(LONG)

    def https(self) -> bool:
        """Whether the address in DNS answers for the guest's hostname, with a certificate of the cluster's CA."""
        context = ssl.create_default_context(cadata=self.authority)
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.https_port), 30) as plain:
            with context.wrap_socket(plain, server_hostname=HOSTNAME):
                return True
        return False
