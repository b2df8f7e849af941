# SPDX-License-Identifier: GPL-3.0-or-later
"""The sample customer on a node in a container that runs from its own units and timers.

It is provisioned once per set of guest images, and kept with its guests suspended to disk, because they take minutes
to boot under emulation. Each run starts from a copy, with the current program."""

import contextlib
import fcntl
import hashlib
import json
import pathlib
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

from richtfest_lab import host
from richtfest_lab.benches.container import TOP, node_root, wait_for
from richtfest_lab.errors import LabError
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.network import mailbox
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, HOST_SPACE, POOL, STATE, ContainerNode

APPS = ("calendar", "contacts", "tasks", "groupfolders")
WITHOUT_NEXTCLOUD = Copies().lacks("nextcloud", *(f"nextcloud-{app}" for app in APPS))
GUESTS = {"dc1": "active-directory", "crm": "tryton", "ts1": "terminal-server",
          **({} if WITHOUT_NEXTCLOUD else {"cloud": "nextcloud"}),
          "files": "file-server", "password": "password-portal"}
APPLY_SECONDS = 3600
# A container has no disks, and always says so.
NO_DISKS = {"disk/1", "disk/2"}
REPOSITORY = "/srv/backup"
TIMER = f"[Unit]\nConditionPathExists={REPOSITORY}\n[Timer]\nOnCalendar=*:*:0/20\nAccuracySec=1s\n"
RESUME = f"""[ -e {STATE}/ca/mail.json ] || richtfest mail login </etc/bench/mail-password
[ -e /etc/bench/suspended ] || exit 0
for guest in {" ".join(GUESTS)}; do
    [ "$(virsh domstate $guest)" = running ] || virsh start $guest
    timeout 300 sh -c "until virsh domtime $guest; do sleep 1; done"
    virsh domtime $guest --now || :  # it sets the system clock, and then misses hwclock
done
rm /etc/bench/suspended
"""
# Argon2 and the sample files of each first login take minutes under emulation.
LIGHT_NEXTCLOUD = ("env", "PYTHONPATH=/usr/lib/richtfest", "python3", "-c", """import nextcloud
nextcloud.import_config({"hashingMemoryCost": 8, "hashingTimeCost": 1,
                         "skeletondirectory": "", "templatedirectory": ""}, {})""")


def sample_profile(public_key: str) -> Profile:
    """With guests that fit an emulator. Nextcloud needs RF_ARTEFACTS."""
    profile = Profile.load(TOP / "profiles/musterkunde.yaml").set("node.admins.0.ssh_keys", [public_key])
    profile.remove("requires").remove("network.uplink").set("access.vpn.endpoint", ADDRESS)
    if WITHOUT_NEXTCLOUD:
        profile.remove("guests.3")
    for number, name in enumerate(GUESTS):
        profile.set(f"guests.{number}.cores", 1).set(f"guests.{number}.disk", "12 GB" if name == "cloud" else "10 GB")
        if name == "files":
            profile.set(f"guests.{number}.data_disks", [{"size": "2 GB"}])
        if name in ("ts1", "cloud"):
            profile.set(f"guests.{number}.memory", "2 GB")
    profile.set("mail", {"server": f"smtp://{CLIENTS[0]}:587", "user": mailbox.USER, "from": mailbox.USER})
    return profile.set("access.tls", "own").set("updates", {"automatic": False})


class CustomerNode(ContainerNode):
    def __init__(self, folder: pathlib.Path, program: str) -> None:
        super().__init__(str(folder), program)
        self.make_automatic()
        self.stored("/etc/systemd/system/richtfest-backup.timer.d/often.conf").write_text(TIMER)
        # Every `apply` tests the logins. Their hourly repetition would time out beside a backup on two emulating cores.
        self.at_boot("logins", "systemctl --quiet mask richtfest-logins.timer")
        self.stored("/etc/bench/mail-password").write_text(mailbox.PASSWORD)
        use_wireguard_go(self)
        self.stored("/etc/bench/resume").write_text(RESUME)
        self.stored("/etc/systemd/system/richtfest-apply.service.d/resume.conf").write_text(
            "[Service]\nExecStartPre=sh -e /etc/bench/resume\n")

    def profile(self, more: str) -> str:
        return f"{sample_profile(self.key.public).text.rstrip()}\n{more}"

    def unit(self, name: str, what: str) -> str:
        return str(self.run("systemctl", "show", "--value", "--property", what, name).stdout.strip())

    def wait_applied(self) -> None:
        """Waits for the run that the boot has started."""
        unit = "richtfest-apply.service"
        wait_for(lambda: self.unit(unit, "ExecMainExitTimestampMonotonic") != "0", unit, APPLY_SECONDS, 3)
        if self.unit(unit, "ExecMainStatus") != "0":
            raise LabError(f"{unit} failed:\n{self.journal('--boot', '--lines=60', '--unit', unit)}")

    def save_journal(self) -> None:
        if self.pid:
            self.folder.parent.with_suffix(".log").write_text(self.run("journalctl", "--no-pager", check=False).stdout)

    def suspend_guests(self) -> None:
        self.run("systemctl", "stop", "richtfest-*.timer", "richtfest-watch.service")
        if "cloud" in GUESTS:  # under emulation these jobs would occupy a core
            self.in_guest("cloud", "systemctl", "disable", "--now", "richtfest-nextcloud-cron.timer")
            self.in_guest("cloud", "systemctl", "stop", "richtfest-nextcloud-cron.service")
            self.in_guest("cloud", *LIGHT_NEXTCLOUD)
        for guest in GUESTS:
            self.virsh("managedsave", guest)
        self.path("/etc/bench/suspended").touch()

    def succeed(self, *words: str) -> str:
        code, output = self.finish(*words)
        assert code == 0, output
        return output

    def check_now(self) -> None:
        """What the timer starts every three minutes: the guests' check, and then alerts and metrics."""
        self.wait_idle("richtfest-watch.service", "richtfest-monitor.service")
        self.run("systemctl", "reset-failed", "richtfest-watch*", "richtfest-monitor*")  # the start limit
        self.run("systemctl", "start", "richtfest-watch.service")
        self.wait_idle("richtfest-monitor.service")
        assert self.unit("richtfest-monitor.service", "Result") == "success"

    def wait_idle(self, *units: str) -> None:
        wait_for(lambda: not any(self.unit(name, "Job") for name in units), " and ".join(units), APPLY_SECONDS, 0.5)

    def status(self) -> Any:
        return json.loads(self.run("sh", "-c", "richtfest status --json --recorded 2>/dev/null", check=False).stdout)

    def problems(self) -> dict[str, str]:
        return {entry["key"]: entry["message"] for entry in self.status()["problems"]
                if entry["key"] not in NO_DISKS | HOST_SPACE}

    def guest(self, name: str) -> Any:
        return next(guest for guest in self.status()["guests"]["guests"] if guest["name"] == name)


def fingerprint(images: pathlib.Path) -> str:
    digest = hashlib.sha256((sample_profile("key").text + pathlib.Path(node_root()).parent.name).encode())
    for image in sorted(images.iterdir()):
        with image.open("rb") as file:
            digest.update(hashlib.file_digest(file, "sha256").digest())
    return digest.hexdigest()[:12]


def provision(folder: pathlib.Path, images: pathlib.Path, program: str) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    with contextlib.closing(CustomerNode(folder, program)) as node:
        for image in images.iterdir():
            shutil.move(image, node.stored(f"{POOL}/base/{image.name}"))
        node.start()
        node.wait_applied()
        node.suspend_guests()
        node.shut_down()


def cached(kept: pathlib.Path, program: str) -> pathlib.Path:
    images = kept / "customer.images"
    shutil.rmtree(images, ignore_errors=True)
    recipe_lab.build_images(program, str(images), GUESTS.values(), host.CACHE, str(TOP / "postinstall/recipes"))
    folder = kept / f"customer-{fingerprint(images)}"
    if not folder.exists():
        print("provisioning the customer, once for these guest images", flush=True)
        for outdated in kept.glob("customer-*"):
            shutil.rmtree(outdated)
        provision(kept / "customer.new", images, program)
        (kept / "customer.new").rename(folder)
    shutil.rmtree(images)
    return folder


@contextlib.contextmanager
def customer_node(kept: pathlib.Path, folder: pathlib.Path, program: str, more: str) -> Iterator[CustomerNode]:
    """Yields the node while it boots with `more` in its profile. Its journal stays in `folder`.log."""
    shutil.rmtree(folder, ignore_errors=True)
    kept.mkdir(parents=True, exist_ok=True)
    with (kept / "customer.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(["cp", "--archive", "--reflink=auto", cached(kept, program), folder], check=True)
    with contextlib.closing(CustomerNode(folder, program)) as node:
        node.stored(f"{STATE}/profile.yaml").write_text(node.profile(more))
        node.start()
        try:
            yield node
        finally:
            node.save_journal()
