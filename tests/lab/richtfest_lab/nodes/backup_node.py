# SPDX-License-Identifier: GPL-3.0-or-later
"""A standalone node in a container, with a REST server on its loopback and a guest that is a boot sector."""

import json
import os
import pathlib
import signal
import subprocess
from typing import Any

from richtfest_lab.benches.container import Container, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network import rest_server

STATE, POOL, SERVED = "/var/lib/richtfest", "/var/lib/libvirt/images", "/srv/restic"
DISK, PORT = f"{POOL}/box.qcow2", 8000
REST = f"rest:http://127.0.0.1:{PORT}/customer"
PROFILE = """richtfest: 1
node:
  id: n1
  hostname: n1.test.example
  admins: [{{name: admin, ssh_keys: ["{key}"]}}]
storage: {{disks: {{match: {{size: ">= 100 GB"}}, count: 2}}, level: raid1}}
backup: {{repository: "{repository}", {settings}}}
guests:
  - {{name: box, recipe: {recipe}, memory: 512 MB, disk: 4 GB, address: 10.20.0.10}}
"""
DOMAIN = """<domain type='qemu'><name>box</name><memory unit='MiB'>{memory}</memory>
<metadata><r:guest xmlns:r='urn:richtfest:guest:1' recipe='debian' digest='0'/></metadata>
<os><type machine='q35'>hvm</type></os><features><acpi/></features><devices>
<disk type='file'><driver type='qcow2' cache='none' discard='unmap'/><source file='{disk}'/><target dev='vda'/></disk>
<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>{devices}
</devices></domain>"""
HALT = b"\xfa\xf4\xeb\xfd".ljust(510, b"\0") + b"\x55\xaa"  # cli; hlt; jmp to hlt
Done = subprocess.CompletedProcess[str]


class BackupNode(Container):
    def __init__(self, folder: str, program: str) -> None:
        if not os.path.exists("/dev/fuse"):
            raise LabMissing("backups need /dev/fuse")
        server = rest_server.program()
        super().__init__("n1", folder, program)
        self.key = Key(folder)
        self.server: subprocess.Popen[str] | None = None
        self.install(server, "/usr/bin/restic-rest-server")
        self.install(self.key.path, f"{STATE}/ssh/ssh_host_ed25519_key")
        self.stored(f"{SERVED}/.htpasswd").write_text(rest_server.HTPASSWD)

    def start(self) -> None:
        super().start()
        self.serve()

    def serve(self, *options: str) -> None:
        """Starts the REST server, or starts it again."""
        self.stop_server()
        self.server = self.spawn("restic-rest-server", *rest_server.arguments(SERVED, PORT), *options)
        wait_for(lambda: self.run("ss", "-Hltn", f"sport = :{PORT}").stdout, "the REST server")

    def stop_server(self) -> None:
        if self.server and self.server.poll() is None:
            send(self.server, signal.SIGKILL)
            self.server.communicate()

    def configure(self, repository: str = REST, settings: str = "prune: elsewhere", recipe: str = "debian") -> None:
        text = PROFILE.format(key=self.key.public, repository=repository, settings=settings, recipe=recipe)
        self.path(f"{STATE}/profile.yaml").write_text(text)

    def backup(self, *words: str, **options: Any) -> Done:
        done: Done = self.run("richtfest", "backup", *words, **options)
        return done

    def record(self, job: str = "backup.box") -> Any:
        return json.loads(self.path(f"{STATE}/backup/jobs/{job}.json").read_text())

    def events(self, step: str) -> list[dict[str, Any]]:
        lines = self.path(f"{STATE}/events.jsonl").read_text().splitlines()
        return [event for event in map(json.loads, lines) if event.get("step") == step]

    def define(self, memory: int = 32, devices: str = "") -> None:
        self.virsh("define", "/dev/stdin", input=DOMAIN.format(disk=DISK, memory=memory, devices=devices))
        self.path(f"{STATE}/guests/box").mkdir(parents=True, exist_ok=True)
        self.path(f"{STATE}/guests/box/settled.json").write_text("{}\n")

    def create(self, size: str) -> None:
        """Replaces the guest with one that is off and only halts."""
        self.virsh("destroy box; undefine --snapshots-metadata box", check=False)
        self.run("sh", "-c", f"rm -rf {POOL}/box.* {STATE}/guests/box")
        self.path("/tmp/sector").write_bytes(HALT)
        self.run("qemu-img", "create", "-f", "qcow2", DISK, size)
        self.run("qemu-io", "-c", "write -s /tmp/sector 0 512", DISK)
        self.define()

    def write(self, *commands: str) -> None:
        """qemu-io commands on the guest's disk, through its QEMU if it runs."""
        if self.virsh("domstate", "box") != "running":
            self.run("qemu-io", "-d", "unmap", *(word for command in commands for word in ("-c", command)), DISK)
            return
        device = "/machine/peripheral/virtio-disk0/virtio-backend"
        for command in (*commands, "flush"):
            self.virsh("qemu-monitor-command", "--hmp", "box", f'qemu-io -d {device} "{command}"')


def send(process: "subprocess.Popen[str]", number: int) -> None:
    """Signals a command in the container, which is the child of nsenter."""
    os.kill(int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()), number)
    if number != signal.SIGSTOP:
        process.send_signal(signal.SIGCONT)  # nsenter stops along with its child
