# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates the shares' folders and mounts their data disks. Nothing that holds data is formatted, moved or deleted."""
import glob
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares

BLANK_BYTES = 4 << 20
FORMATTING = "/var/lib/richtfest/formatting-disk{}"


def format_disk(number: int, device: str, label: str) -> None:
    """The mark lets a run continue that was interrupted in mkfs."""
    mark = FORMATTING.format(number)
    with open(device, "rb") as disk:
        if disk.read(BLANK_BYTES).strip(b"\0") and not os.path.exists(mark):
            guest.never(f"disk {number} holds other data and was not formatted; choose a new data disk for the share")
    guest.put(mark, "")
    guest.run("mkfs.ext4", "-q", "-F", "-m", "0", "-L", label, device)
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
        options = "nofail,nodev,nosuid,x-systemd.growfs,x-systemd.before=smbd.service"
        guest.put("/etc/fstab", f"{table}{device} {target} ext4 {options} 0 2\n")
    guest.directory(target)
    guest.run("mount", target)


def create(share: dict) -> None:
    path = shares.folder(share)
    if share.get("disk", 1) > 1:
        mount_disk(share["disk"])
    for place in ["/srv", *glob.glob("/srv/disk*")]:
        other = f"{place}/shares/{os.path.basename(path)}"
        if other != path and os.path.isdir(other) and os.listdir(other):
            guest.directory(os.path.dirname(path))
            guest.never(f"the files of the share {share['name']} are in {other}; move that folder to {path} in this "
                        "guest, or restore the share's previous `disk`")
    guest.directory(path)
    os.chmod(path, 0o777)


def expire_deleted_files(days: int) -> None:
    """By ctime, which the move into the bin sets."""
    places = ["/srv/shares", "/srv/disk*/shares", shares.HOME] if days else []
    guest.put("/etc/tmpfiles.d/richtfest-recycle.conf",
              "".join(f'e "{place}/*/{shares.BIN}" - - - cC:{days}d\n' for place in places))
