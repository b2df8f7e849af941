# SPDX-License-Identifier: GPL-3.0-or-later
"""Samba's configuration. Access is decided per share, so a change of the groups rewrites no file's ACL."""
import contextlib
import hashlib
import os
import re
import sys
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import profile_groups

PROBE = {"name": "richtfest-probe$"}
BIN = "Recycle Bin"
DISABLED = "/etc/samba/disabled.conf"
LOCAL = "/etc/samba/local.conf"
DOMAIN_SID = "/var/lib/richtfest/domain-sid"
LOWEST_UID = 10000  # plus the RID
DOMAIN_ADMINS, DOMAIN_USERS = 512, 513
ADMIT = "/usr/lib/richtfest/smb-admit"
CONVERTED = "trusted.richtfest.inherits"  # on a share's folder; see share_acl.py
# The bins are private by their Unix mode.
BY_SHARE = {"acl_xattr:ignore system acls": "yes", "recycle:repository": f"{BIN}/%H",
            "recycle:directory_mode": "1777", "recycle:subdir_mode": "0700",  # the first is for BIN itself
            "acl flag inherited canonicalization": "no"}  # or smbcacls would clear the auto-inherited flag


def mount_point(disk: int) -> str:
    return f"/srv{f'/disk{disk}' * (disk > 1)}"


def folder(share: dict) -> str:
    """Below the mount point, so that a missing data disk is an error and not an empty share."""
    return f"{mount_point(share.get('disk', 1))}/shares/{share['name'].lower()}"


def is_converted(path: str) -> bool:
    return os.path.isdir(path) and CONVERTED in os.listxattr(path)


def acl_options(path: str) -> dict:
    """Once all files have ACLs, one that was copied here without is closed until it inherits its folder's."""
    return BY_SHARE | {"acl_xattr:default acl style": "windows" if is_converted(path) else "everyone"}


def home(settings: dict) -> str:
    return f"{mount_point(settings.get('home_disk') or 1)}/home"


def versions(path: str) -> str:
    """Where the snapshots of a share's folder, or of the folder with the homes, are."""
    _, _, disk, rest = path.split("/", 3)
    return f"/srv/{disk}/versions/{rest}"


def has_versions(path: str) -> bool:
    """Whether the folder is on a data disk with Btrfs."""
    mounts = (line.split() for line in guest.get("/proc/self/mounts").splitlines())
    return path.startswith("/srv/disk") and any(kind == "btrfs" and point == "/".join(path.split("/")[:3])
                                                for _, point, kind, *_ in mounts)


def unix_id(sid: str) -> int:
    """0 for a SID of another domain."""
    domain, _, rid = sid.rpartition("-")
    return LOWEST_UID + int(rid) if rid and domain == (guest.get(DOMAIN_SID) or domain) else 0


def unix_ids(sids: Iterable[str]) -> frozenset[int]:
    """Of those that belong to the domain."""
    return frozenset(unix_id(sid) for sid in sids if sid.startswith("S-1-5-21-")) - {0}


def groups(share: dict) -> list[str]:
    return [*share.get("write", []), *share.get("read", [])]


def principals(g: dict, names: list[str], prefix: str = "") -> str:
    return " ".join(f'"{prefix}{g["directory"]["domain"]}\\{name}"' for name in names)


def members(g: dict, names: list[str]) -> str:
    return " ".join(profile_groups.sid(name) or principals(g, [name], "+") for name in names)


def admins(g: dict) -> str:
    """Domain Admins by SID, because an existing domain may have a translated name."""
    if (names := g["settings"].get("admins")) is not None:
        return members(g, names)
    return f"{guest.get(DOMAIN_SID)}-{DOMAIN_ADMINS}" if os.path.exists(DOMAIN_SID) else ""


def local_conf() -> str:
    with contextlib.suppress(FileNotFoundError), open(LOCAL, errors="replace") as file:
        return file.read().replace("\\\n", "")
    return ""


def has_local_access_rules() -> bool:
    """Those can name any group."""
    return bool(re.search(r"(?im)^\s*(valid *users|write *list|admin *users)\s*=", local_conf()))


def named_groups_file(path: str) -> str:
    """See share_groups.py. Samba passes it through a shell, so it does not have the share's name."""
    return f"/var/lib/samba/richtfest-groups/{hashlib.sha256(path.encode()).hexdigest()[:16]}"


def deciding_gids(g: dict, share: dict) -> frozenset[int] | None:
    """Of the groups that the configuration names for a share, or None if they are not all known."""
    names = g["settings"].get("admins")
    sids = [profile_groups.sid(name) for name in [*groups(share), *(names or [])]] + [admins(g)] * (names is None)
    return unix_ids(sids) if all(sids) and not has_local_access_rules() else None


def admission(g: dict, share: dict | None) -> str:
    """The command that checks a client's ticket; `share` is None for the homes."""
    if share is None:
        return ADMIT if has_local_access_rules() else f"{ADMIT} none"
    if (gids := deciding_gids(g, share)) is None:
        return ADMIT
    return " ".join([ADMIT, named_groups_file(folder(share)), *map(str, sorted(gids))])


def log_level() -> str:
    """Adds the recycle module's reports of purged files, for smb_journal.py, to the level in local.conf."""
    levels = re.findall(r"(?im)^[ \t]*(?:log|debug) *level[ \t]*=[ \t]*(.*)", local_conf())
    return f"{levels[-1].strip() if levels else 0} recycle:3"


def global_options(g: dict) -> dict:
    domain = g["directory"]
    return {
        "security": "ads", "workgroup": domain["domain"], "realm": domain["realm"],
        "netbios name": domain["computer"], "password server": domain["fqdn"], "create krb5 conf": "no",
        "idmap config * : range": "3000-7999",
        f"idmap config {domain['domain']} : backend": "rid",
        f"idmap config {domain['domain']} : range": f"{LOWEST_UID}-1999999999",  # a restored controller skips RIDs
        "machine password timeout": "0",  # or a backup's restore test would find another password in the domain
        "winbind cache time": "0",  # Samba finds a session's UID by name, which a newcomer may have taken
        # This makes %H the account's name. In a share, %U is the name as typed, and %u has a backslash.
        "template homedir": "%U",
        "obey pam restrictions": "yes" if g["settings"].get("home") else "no",
        "disable netbios": "yes", "smb ports": "445", "load printers": "no", "disable spoolss": "yes",
        "restrict anonymous": "2", "access based share enum": "yes", "logging": "systemd",
        "honor change notify privilege": "yes",  # or a watch on a share would name the files in closed folders
        "recycle:keeptree": "yes", "recycle:versions": "yes", "recycle:exclude": "~$* .~lock.* *.tmp ._*",
        "recycle:directory_mode": "0700",
        "full_audit:prefix": "%u|%I|%S", "full_audit:success": "unlinkat renameat fset_nt_acl",
        "full_audit:failure": "none",
        "fruit:veto_appledouble": "no", "fruit:nfs_aces": "no", "fruit:metadata": "stream",
        "include": DISABLED,
    }


def modules(g: dict, path: str, *more: str) -> dict:
    """The audit comes first, so that it logs a deletion and not the move into the bin."""
    shadow = {"shadow:mountpoint": path, "shadow:snapdir": versions(path), "shadow:sort": "desc"} if has_versions(
        path) else {}
    names = ["full_audit", *["shadow_copy2"] * bool(shadow), *["recycle"] * bool(g["settings"].get("recycle_days")),
             *more, "fruit", "streams_xattr"]
    return {"path": path, "vfs objects": " ".join(names), **shadow, "preexec close": "yes"}


def sections(g: dict) -> dict[str, dict]:
    prober, managers = principals(g, guest.probe_accounts(g)[:1]), admins(g)
    found = {"global": global_options(g),
             PROBE["name"]: {"path": folder(PROBE), "valid users": prober, "write list": prober, "invalid users": "",
                             "vfs objects": "acl_xattr fruit streams_xattr", **acl_options(folder(PROBE))}}
    for share in g["settings"].get("shares", []):
        found[share["name"]] = {**modules(g, folder(share), "acl_xattr"), "admin users": managers,
                                "valid users": f"{members(g, groups(share))} {managers}",
                                "write list": f"{members(g, share.get('write', []))} {managers}",
                                "preexec": admission(g, share), **acl_options(folder(share))}
    if g["settings"].get("home"):
        found["Home"] = {**modules(g, home(g["settings"])), "read only": "no", "hide unreadable": "yes",
                         "create mask": "0600", "directory mask": "0700", "preexec": admission(g, None),
                         "recycle:repository": f"{home(g['settings'])}/%H/{BIN}",
                         # Samba's own test for a file in the bin needs a relative path, and compares only a prefix.
                         "recycle:exclude_dir": f'"{BIN}"'}
    return found


def local_module_options() -> dict[str, dict]:
    """By section, in lower case."""
    found: dict[str, dict] = {}
    options: dict = {}
    for line in local_conf().splitlines():
        if header := re.match(r"\s*\[(.*?)\]", line):
            options = found.setdefault(header[1].strip().lower(), {})
        elif option := re.match(r"\s*(\w[^=:]*:[^=]*?)\s*=\s*(.*)", line):
            options[option[1]] = option[2]
    return found


def section_text(name: str, options: dict) -> str:
    return f"\n[{name}]\n" + "".join(f"\t{key} = {value}\n" for key, value in options.items())


def smb_conf(g: dict) -> str:
    """Samba forgets a share's MODULE:OPTION lines when local.conf has its section again, so they are repeated."""
    own, local = sections(g), local_module_options()
    repeated = [(name, {key: value for key, value in options.items() if ":" in key} | local.get(name.lower(), {}))
                for name, options in own.items() if name != "global"]
    return "# Written by richtfest; changes are overwritten. Add your own options to local.conf.\n" + "".join(
        section_text(*section) for section in [*own.items(), ("global", {"include": LOCAL}), *repeated,
                                               ("global", {"log level": log_level()})])
