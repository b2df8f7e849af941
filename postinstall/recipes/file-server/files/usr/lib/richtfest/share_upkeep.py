# SPDX-License-Identifier: GPL-3.0-or-later
"""The hourly care of the shares, and their warnings."""
import contextlib
import glob
import os
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import acl_changes
import bin_expiry
import bin_rescue
import guest
import homes
import member_accounts
import recycle_bins
import samba_config
import share_acl
import share_homes
import shares
import subvolumes
import timers
import versions

UNIT = "richtfest-shares"
FAILURE = "/var/lib/richtfest/shares-failure"
EXPOSED = "/var/lib/richtfest/exposed-files"  # not in the warning, because file names can be confidential
BINNED = "/var/lib/richtfest/restricted-in-bins"
WATCH_UNIT = "richtfest-share-watch"
WATCH_FAILURE = "/run/richtfest-share-watch.failed"  # until the next hourly run has made up for it
NEARLY_FULL = 0.9
NAMED_QUOTAS = 5


def configure(settings: dict) -> None:
    """Converting a share with many files takes long, so only empty ones are converted here."""
    timers.install(UNIT, "previous versions and permissions of the shares", "files-upkeep",
                   "OnActiveSec=2min\nOnCalendar=hourly")
    timers.install_service(WATCH_UNIT, "follow permissions and deletions in the shares", "files-watch")
    with contextlib.suppress(FileNotFoundError):
        os.unlink(bin_expiry.FORMER_RULES)
    tend(settings, only_empty=True)
    scan_acls(settings, only_empty=True)


def list_paths(file: str, paths: set[str]) -> None:
    guest.put(file, os.fsencode("".join(f"{path}\n" for path in sorted(paths))), 0o600)


def has_paths(file: str) -> bool:
    return os.path.exists(file) and os.path.getsize(file) > 0


def is_due(share: dict, only_empty: bool) -> bool:
    return share_acl.available() and not (only_empty and set(os.listdir(shares.folder(share))) - {shares.BIN})


def scan_acls(settings: dict, only_empty: bool) -> None:
    for share in settings.get("shares", []):
        if is_due(share, only_empty):
            acl_changes.scan(shares.folder(share))


def tend_share(share: dict, settings: dict, only_empty: bool, exposed: set[str]) -> None:
    if is_due(share, only_empty):
        share_acl.convert(shares.folder(share), exposed)
    if settings.get("recycle_days"):
        recycle_bins.create(share)


def tend(settings: dict, only_empty: bool) -> None:
    """Also restores a quota that an interrupted run or a handover has lifted."""
    with homes.locked():
        for path, gigabytes in quotas(settings).items():
            if shares.has_versions(path) and subvolumes.is_one(path):
                subvolumes.limit(path, gigabytes)
    exposed: set[str] = set()
    for share in settings.get("shares", []):
        subvolumes.despite_quota(shares.folder(share), share.get("quota_gb"), tend_share, share, settings, only_empty,
                                 exposed)
    if not only_empty:
        list_paths(EXPOSED, exposed)
    arrange_bins()


def quotas(settings: dict) -> dict[str, float | None]:
    return ({shares.folder(share): share.get("quota_gb") for share in settings.get("shares", [])} |
            dict.fromkeys(share_homes.in_use(settings), settings.get("home_quota_gb")))


def arrange_bins() -> None:
    recycle_bins.arrange({shares.unix_id(person.sid): person.name for person in member_accounts.known_people().values()
                          if person.holds_name() and shares.unix_id(person.sid)})


def expire_bins(settings: dict) -> None:
    days = settings.get("recycle_days")
    list_paths(BINNED, bin_expiry.expire(time.time() - days * 86400) if days else set())


def update_permissions(settings: dict) -> None:
    tend(settings, only_empty=False)
    samba_config.refresh()  # a conversion closes the default ACLs


def update_access(settings: dict) -> None:
    scan_acls(settings, only_empty=False)


def update_versions(settings: dict) -> None:
    for disk in filter(shares.has_versions, sorted(glob.glob("/srv/disk*"))):
        versions.update(disk, settings, int(time.time()))


def run(settings: dict) -> None:
    """A failure becomes the guest's warning. Versions come last, so that they have the repaired ACLs."""
    failed = []
    with contextlib.suppress(FileNotFoundError):
        os.unlink(WATCH_FAILURE)
    for what, work in (("permissions", update_permissions), ("permissions of previous versions", update_access),
                       ("recycle bins", expire_bins), ("previous versions", update_versions)):
        try:
            work(settings)
        except subvolumes.FAILURES as why:
            print(repr(why), file=sys.stderr)
            failed.append(what)
    warning = f"{' and '.join(failed)} are not updated; see 'journalctl -u {UNIT}' in the guest"
    guest.put(FAILURE, warning if failed else "")


def first_few(names: list[str]) -> str:
    return ", ".join(names[:NAMED_QUOTAS]) + f" and {len(names) - NAMED_QUOTAS} more" * (len(names) > NAMED_QUOTAS)


def quota_problems(settings: dict) -> list[str]:
    unenforced, usage = [], {}
    for path, gigabytes in quotas(settings).items():
        with contextlib.suppress(FileNotFoundError):  # a home was renamed
            if gigabytes and not (shares.has_versions(path) and subvolumes.is_one(path)):
                unenforced.append(path)
            elif gigabytes:
                usage[f"{path} ({gigabytes} GB)"] = subvolumes.used(path) / (gigabytes * subvolumes.GB)
    full = sorted((name for name in usage if usage[name] > NEARLY_FULL), key=lambda name: -usage[name])
    return [f"the quota of {first_few(unenforced)} is not enforced, because it is not on a data disk with Btrfs"
            * bool(unenforced),
            f"over {NEARLY_FULL:.0%} of the quota is used, including the recycle bin, in {first_few(full)}"
            * bool(full)]


def watch_problem() -> str | None:
    is_due_to_run = os.path.exists(guest.DONE) and os.path.exists(f"{timers.UNITS}/{WATCH_UNIT}.service")
    if os.path.exists(WATCH_FAILURE) or (is_due_to_run and guest.ask("systemctl", "is-active", WATCH_UNIT)[0]):
        return (f"{WATCH_UNIT}.service has failed, so previous versions may close late, and deletions at a full quota "
                f"may be permanent; see 'journalctl -u {WATCH_UNIT}' in the guest")
    return None


def acl_problem(g: dict) -> str | None:
    for share in g["settings"].get("shares", []):
        if os.path.isdir(shares.folder(share)) and not shares.is_converted(shares.folder(share)):
            return (f"files in restricted folders of the share {share['name']} may be readable by all its users until "
                    "its permissions are converted" + ("" if share_acl.available() else (
                        f"; that needs a package, so run 'richtfest guest upgrade {g['name']}'")))
    if has_paths(EXPOSED):
        return f"the ACLs of some files allow more than their folders'; {EXPOSED} in the guest lists them"
    return None


def problem() -> str | None:
    g = guest.public()
    binned = f"restricted files were moved into a recycle bin; {BINNED} in the guest lists them" * has_paths(BINNED)
    found = (acl_problem(g), binned, guest.get(FAILURE), watch_problem(), bin_rescue.problem(), versions.problem(),
             *quota_problems(g["settings"]))
    return "; ".join(filter(None, found)) or None
