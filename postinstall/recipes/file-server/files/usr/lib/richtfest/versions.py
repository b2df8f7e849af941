# SPDX-License-Identifier: GPL-3.0-or-later
"""Previous versions: a read-only snapshot of each share and home folder that has changed, named for shadow_copy2."""
import calendar
import glob
import os
import shutil
import sys
import time
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import homes
import share_acl
import share_homes
import shares
import subvolumes

STAMP = "@GMT-%Y.%m.%d-%H.%M.%S"
DAY = 86400
HOURLY_SECONDS = 2 * DAY  # after that, the last version of each day stays
RESERVE_PART, RESERVE_MAX = 0.1, 50 * subvolumes.GB
EXHAUSTED = 0.1  # of the reserve
SHORTAGE = "/var/lib/richtfest/versions-shortage"  # names the disk; its time is that of the last shortage


class Version(NamedTuple):
    at: int
    path: str


def stored(disk: str) -> dict[str, list[Version]]:
    """Oldest first, by share folder, or by UID for a home, whose name may change."""
    found: dict[str, list[Version]] = {}
    for pattern in ("shares/*/@GMT-*", "home/@GMT-*/*", "home/@GMT-*/.*"):
        for path in glob.glob(f"{disk}/versions/{pattern}"):
            kind, second, third = path.removeprefix(f"{disk}/versions/").split("/")[:3]
            key, stamp = (f"{disk}/shares/{second}", third) if kind == "shares" else (str(homes.owner(path)), second)
            found.setdefault(key, []).append(Version(calendar.timegm(time.strptime(stamp, STAMP)), path))
    return {key: sorted(versions) for key, versions in found.items()}


def sources(disk: str, settings: dict) -> dict[str, str]:
    """A version would keep the open ACLs of a share that is not converted."""
    found = {path: path for path in map(shares.folder, settings.get("shares", [])) if shares.is_converted(path)}
    found |= {str(homes.owner(path)): path for path in share_homes.in_use(settings) if settings.get("home")}
    return {key: path for key, path in found.items() if path.startswith(f"{disk}/") and subvolumes.is_one(path)}


def take(source: str, is_share: bool, last: list[Version], now: int) -> None:
    if last and subvolumes.generation(source) <= subvolumes.generation(last[-1].path, "Gen at creation"):
        return
    stamp, (parent, name) = time.strftime(STAMP, time.gmtime(now)), os.path.split(source)
    target = f"{shares.versions(source)}/{stamp}" if is_share else f"{shares.versions(parent)}/{stamp}/{name}"
    if not os.path.exists(target):
        guest.directory(os.path.dirname(target))
        if is_share:  # clients need the right to list it
            share_acl.make_read_only(os.path.dirname(target))
        subvolumes.btrfs("subvolume", "snapshot", "-r", source, target)


def expired(versions: list[Version], days: int, now: int, live: bool) -> list[Version]:
    """A version counts from when the next one replaced it, however old the files were by then."""
    if not days:
        return versions
    successors = [version.at for version in versions[1:]] + [now if live else versions[-1].at]
    return [version for version, until in zip(versions, successors, strict=True)
            if until < now - days * DAY or
            (version.at < until < now - HOURLY_SECONDS and until // DAY == version.at // DAY)]


def delete(versions: list[Version]) -> None:
    for version in versions:
        subvolumes.btrfs("subvolume", "delete", version.path)
        if "/@GMT-" in (parent := os.path.dirname(version.path)) and not os.listdir(parent):  # that hour's last home
            os.rmdir(parent)


def is_short(disk: str, part: float = 1) -> bool:
    usage = shutil.disk_usage(disk)
    return usage.free < part * min(usage.total * RESERVE_PART, RESERVE_MAX)


def make_space(disk: str) -> None:
    """Live files may be the cause, so each folder's newest version stays while users can still write."""
    known = stored(disk).values()
    delete_oldest(disk, sorted(version for versions in known for version in versions[:-1]), 1)
    delete_oldest(disk, sorted(versions[-1] for versions in known), EXHAUSTED)


def delete_oldest(disk: str, left: list[Version], part: float) -> None:
    """An hour's at a time, until that part of the reserve is free."""
    while is_short(disk, part):
        guest.put(SHORTAGE, disk)
        os.utime(SHORTAGE)
        if not left:
            return
        oldest = [version for version in left if version.at == left[0].at]
        with homes.locked():  # a home's versions are renamed with it
            delete([version for version in oldest if os.path.exists(version.path)])
        left = left[len(oldest):]
        subvolumes.btrfs("subvolume", "sync", disk)
        subvolumes.btrfs("filesystem", "sync", disk)


def update(disk: str, settings: dict, now: int) -> None:
    days = settings.get("versions_days", 0)
    subvolumes.btrfs("filesystem", "sync", disk)
    with homes.locked():
        known, live = stored(disk), sources(disk, settings)
        for key, source in live.items() if days and not is_short(disk, EXHAUSTED) else []:
            take(source, key == source, known.get(key, []), now)
        for key, versions in stored(disk).items():
            delete(expired(versions, days, now, key in live))
    if days:
        make_space(disk)


def problem() -> str | None:
    if os.path.exists(SHORTAGE) and time.time() < os.path.getmtime(SHORTAGE) + DAY:
        return (f"{guest.get(SHORTAGE)} ran short of space in the last day, so previous versions were deleted early or "
                "not taken; enlarge the disk, or lower versions_days")
    return None
