# SPDX-License-Identifier: GPL-3.0-or-later
"""The users' home folders. On Btrfs each is a subvolume, for its own quota."""
import glob
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import guest
import homes
import shares
import subvolumes


class Subvolumes(homes.Homes):
    def create(self, path: str, uid: int, gid: int) -> None:
        """Under another name first, because a folder of root would never be replaced."""
        if not os.path.exists(new := f"{self.base}/.new"):
            subvolumes.create(new)
        subvolumes.limit(new, guest.public()["settings"].get("home_quota_gb"))
        os.chmod(new, 0o700)
        os.chown(new, uid, gid)
        os.rename(new, path)

    def check_space(self, path: str, home: str) -> None:
        if subvolumes.is_one(path):  # its own quota may refuse the change of owner
            subvolumes.limit(path, None)
        if not (quota := guest.public()["settings"].get("home_quota_gb")):
            return
        subvolumes.btrfs("filesystem", "sync", home)
        size = int(guest.run("du", "--summarize", "--block-size=1", path, stdout=-1).stdout.split()[0])
        if size + subvolumes.used(home) > quota * subvolumes.GB:
            raise account_hook.Refused(f"they exceed the quota of {os.path.basename(home)}, unless you raise "
                                       "home_quota_gb")


class Snapshots(homes.Homes):
    def park(self, path: str) -> str:
        """A read-only subvolume cannot leave its directory."""
        os.rename(path, target := homes.unused(f"{self.base}/.{homes.owner(path)}"))
        return target


def of_guest() -> homes.Homes:
    base = shares.home(guest.public()["settings"])
    return (Subvolumes if shares.has_versions(base) else homes.Homes)(base, shares.LOWEST_UID)


def arrange(names: dict[int, str]) -> None:
    """Also in the previous versions, which Samba finds by the present path."""
    own, names = of_guest(), {uid: homes.samba_name(name) for uid, name in names.items()}
    own.arrange(names)
    for snapshots in glob.glob(f"{shares.versions(own.base)}/@GMT-*") if shares.has_versions(own.base) else []:
        Snapshots(snapshots, shares.LOWEST_UID).arrange(names)


def in_use(settings: dict) -> list[str]:
    """Without the parked ones."""
    return [path for path in sorted(glob.glob(f"{shares.home(settings)}/*"))
            if os.path.isdir(path) and not os.path.islink(path)]
