# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates the shares' folders and mounts their data disks. Nothing that holds data is formatted or deleted."""
import glob
import os
import shutil
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import share_homes
import shares
import subvolumes

BLANK_BYTES = 4 << 20
FORMATTING = "/var/lib/richtfest/formatting-disk{}"


def format_disk(number: int, device: str, label: str) -> None:
    """The mark lets a run continue that was interrupted in mkfs."""
    mark = FORMATTING.format(number)
    with open(device, "rb") as disk:
        if disk.read(BLANK_BYTES).strip(b"\0") and not os.path.exists(mark):
            guest.never(f"disk {number} holds other data and was not formatted; choose a new data disk for the share")
    guest.put(mark, "")
    if shutil.which("mkfs.btrfs"):
        guest.run("mkfs.btrfs", "--quiet", "--force", "--label", label, device)
    else:  # an older image before its nightly update
        guest.run("mkfs.ext4", "-q", "-F", "-m", "0", "-L", label, device)
        guest.note(f"disk {number} has no previous versions or quotas, because btrfs-progs is not installed yet; for "
                   "those, run 'richtfest guest upgrade' and use a new disk")
    os.unlink(mark)
    os.sync()


def mount_disk(number: int) -> None:
    device, target, label = f"/dev/disk/by-id/virtio-disk{number}", f"/srv/disk{number}", f"shares{number}"
    if os.path.ismount(target):
        return
    if not os.path.exists(device):
        guest.never(f"disk {number} is not attached; shut this guest down, and run 'richtfest apply --node'")
    if guest.ask("blkid", "--probe", "--match-tag=LABEL", "--output=value", device)[1].strip() != label:
        format_disk(number, device, label)
    if f" {target} " not in (table := guest.get("/etc/fstab")):
        kind = guest.ask("blkid", "--probe", "--match-tag=TYPE", "--output=value", device)[1].strip()
        options = "nofail,nodev,nosuid,noatime,x-systemd.growfs,x-systemd.before=smbd.service"
        guest.put("/etc/fstab", f"{table}{device} {target} {kind} {options} 0 {0 if kind == 'btrfs' else 2}\n")
    guest.directory(target)
    guest.run("mount", target)


def prepare(path: str, disk: int, what: str, setting: str) -> None:
    if disk > 1:
        mount_disk(disk)
    guest.directory(os.path.dirname(path))
    for place in ["/srv", *glob.glob("/srv/disk*")]:
        other = place + path.removeprefix(shares.mount_point(disk))
        if other != path and os.path.isdir(other) and set(os.listdir(other)) - {shares.BIN}:
            guest.never(f"the files of {what} are in {other}; move that folder to {path} in this guest, or restore "
                        f"the previous `{setting}`")


def make_subvolumes(paths: list[str]) -> None:
    """For folders that were moved here. guest.finish() starts Samba again."""
    for path in paths:
        if not subvolumes.is_one(path):
            guest.systemctl("stop", "smbd.service")
            subvolumes.convert(path)


def create(share: dict) -> None:
    path = shares.folder(share)
    prepare(path, share.get("disk", 1), f"the share {share['name']}", "disk")
    if shares.has_versions(path):
        subvolumes.resume(os.path.dirname(path))
        if not os.path.exists(path):
            subvolumes.create(path)
        make_subvolumes([path])
    os.makedirs(path, exist_ok=True)
    subvolumes.despite_quota(path, share.get("quota_gb"), os.chmod, path, 0o777)


def create_homes(settings: dict) -> None:
    path = shares.home(settings)
    if settings.get("home"):
        prepare(path, settings.get("home_disk") or 1, "the home folders", "home_disk")
        guest.directory(path)
    if settings.get("home") and shares.has_versions(path):
        subvolumes.resume(path)
        make_subvolumes(share_homes.in_use(settings))
