# SPDX-License-Identifier: GPL-3.0-or-later
"""The sample customer with native guests, on a node in a container that runs from its own units and timers."""

import contextlib
import json
import pathlib
import shutil
from collections.abc import Iterable, Iterator
from typing import Any

from richtfest_lab.benches.container import TOP, wait_for
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.guests.data_disk import has_btrfs
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.network import mailbox
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, HOST_SPACE, STATE, ContainerNode

APPS = ("calendar", "contacts", "tasks", "groupfolders")
WITHOUT_NEXTCLOUD = Copies().lacks("nextcloud", *(f"nextcloud-{app}" for app in APPS))
RECIPES = {"dc1": "active-directory", "crm": "tryton", "ts1": "terminal-server", "cloud": "nextcloud",
           "files": "file-server", "password": "password-portal"}  # in the order of the sample profile
APPLY_SECONDS = 1800
# A container has no disks, and always says so.
NO_DISKS = {"disk/1", "disk/2"}
REPOSITORY = "/srv/backup"
TIMER = f"[Unit]\nConditionPathExists={REPOSITORY}\n[Timer]\nOnCalendar=*:*:0/5\nAccuracySec=1s\n"
MAIL_LOGIN = f"""[Service]
ExecStartPre=sh -c "[ -e {STATE}/ca/mail.json ] || richtfest mail login </etc/bench/mail-password"
"""


def sample_profile(public_key: str, guests: Iterable[str]) -> Profile:
    """With these guests, small disks, the node's own CA, and no mail server."""
    profile = Profile.load(TOP / "profiles/musterkunde.yaml").set("node.admins.0.ssh_keys", [public_key])
    profile.remove("requires").remove("network.uplink").remove("mail").set("access.vpn.endpoint", ADDRESS)
    for number, name in reversed(list(enumerate(RECIPES))):
        profile.set(f"guests.{number}.cores", 1).set(f"guests.{number}.disk", "12 GB" if name == "cloud" else "10 GB")
        if name == "files":
            profile.set(f"guests.{number}.data_disks", [{"size": "2 GB"}])
        if name in ("ts1", "cloud"):
            profile.set(f"guests.{number}.memory", "2 GB")
        if "crm" not in guests:
            profile.remove(f"guests.{number}.reach")
        if name not in guests:
            profile.remove(f"guests.{number}")
    if not {"ts1", "files"} & set(guests):
        profile.remove("access.vpn")
    return profile.set("access.tls", "own").set("updates", {"automatic": False})


class CustomerNode(ContainerNode):
    """It provisions its `guests`, which are keys of RECIPES, at its first boot."""

    def __init__(self, folder: pathlib.Path, program: str, guests: Iterable[str]) -> None:
        self.guests = {name: recipe for name, recipe in RECIPES.items() if name in guests}
        super().__init__(str(folder), program)
        self.make_automatic()
        use_wireguard_go(self)

    def add_guests(self, program: str) -> None:
        """Call it before the node starts."""
        if "files" in self.guests and not has_btrfs():
            raise LabMissing("the file server's data disk needs Btrfs in the host's kernel")
        run_natively(self, self.guests)
        add_images(self, program, self.guests.values())

    def profile(self, more: str) -> str:
        return f"{sample_profile(self.key.public, self.guests).text.rstrip()}\n{more}"

    def unit(self, name: str, what: str) -> str:
        return str(self.run("systemctl", "show", "--value", "--property", what, name).stdout.strip())

    def wait_applied(self) -> None:
        """Waits for the run that the boot has started."""
        unit = "richtfest-apply.service"
        wait_for(lambda: self.unit(unit, "ExecMainExitTimestampMonotonic") != "0", unit, APPLY_SECONDS, 1)
        if self.unit(unit, "ExecMainStatus") != "0":
            raise LabError(f"{unit} failed:\n{self.journal('--boot', '--lines=60', '--unit', unit)}")

    def save_journal(self) -> None:
        if self.pid:
            self.folder.parent.with_suffix(".log").write_text(self.run("journalctl", "--no-pager", check=False).stdout)

    def succeed(self, *words: str) -> str:
        code, output = self.finish(*words)
        assert code == 0, output
        return output

    def check_now(self) -> None:
        """What the timer starts every three minutes: the guests' check, and then alerts and metrics."""
        self.wait_idle("richtfest-watch.service", "richtfest-monitor.service")
        self.reset_start_limit("richtfest-watch.service", "richtfest-monitor.service")
        self.run("systemctl", "start", "richtfest-watch.service")
        self.wait_idle("richtfest-monitor.service")
        assert self.unit("richtfest-monitor.service", "Result") == "success"

    def reset_start_limit(self, *units: str) -> None:
        """systemd allows five starts in ten seconds. A pattern would not match inactive units."""
        self.run("systemctl", "reset-failed", *units)

    def wait_idle(self, *units: str) -> None:
        wait_for(lambda: not any(self.unit(name, "Job") for name in units), " and ".join(units), APPLY_SECONDS, 0.3)

    def status(self) -> Any:
        return json.loads(self.run("sh", "-c", "richtfest status --json --recorded 2>/dev/null", check=False).stdout)

    def problems(self) -> dict[str, str]:
        return {entry["key"]: entry["message"] for entry in self.status()["problems"]
                if entry["key"] not in NO_DISKS | HOST_SPACE}

    def guest(self, name: str) -> Any:
        return next(guest for guest in self.status()["guests"]["guests"] if guest["name"] == name)


@contextlib.contextmanager
def customer_node(folder: pathlib.Path, program: str, guests: Iterable[str], more: str) -> Iterator[CustomerNode]:
    """Yields a new node while it boots, with a mail server and `more` in its profile. Its journal stays in
    `folder`.log."""
    shutil.rmtree(folder, ignore_errors=True)
    mail = {"server": f"smtp://{CLIENTS[0]}:587", "user": mailbox.USER, "from": mailbox.USER}
    with contextlib.closing(CustomerNode(folder, program, guests)) as node:
        node.add_guests(program)
        node.stored(f"{STATE}/profile.yaml").write_text(node.profile(f"mail: {json.dumps(mail)}\n{more}"))
        node.stored("/etc/bench/mail-password").write_text(mailbox.PASSWORD)
        node.stored("/etc/systemd/system/richtfest-apply.service.d/mail.conf").write_text(MAIL_LOGIN)
        node.stored("/etc/systemd/system/richtfest-backup.timer.d/often.conf").write_text(TIMER)
        # Every `apply` tests the logins. Their repetition would fail whenever a chapter has stopped the controller.
        node.at_boot("logins", "systemctl --quiet mask richtfest-logins.timer")
        # On a Sunday morning, the weekly run would reconfigure a guest in the middle of a chapter.
        node.at_boot("weekly", "systemctl --quiet mask richtfest-apply.timer")
        node.start()
        try:
            yield node
        finally:
            node.save_journal()
