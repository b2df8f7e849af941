# SPDX-License-Identifier: GPL-3.0-or-later
"""Samba's configuration. Access is decided per share, so a change of the groups rewrites no file's ACL."""
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

HOME = "/srv/home"
PROBE = {"name": "richtfest-probe$"}
BIN = "Recycle Bin"
DISABLED = "/etc/samba/disabled.conf"
# Every file allows everybody whom the share admits, until someone sets a Windows ACL on it.
BY_SHARE = {"acl_xattr:ignore system acls": "yes", "acl_xattr:default acl style": "everyone",
            "recycle:directory_mode": "0777", "recycle:repository": BIN}


def folder(share: dict) -> str:
    """Below the mount point, so that a missing data disk is an error and not an empty share."""
    disk = share.get("disk", 1)
    return f"/srv{f'/disk{disk}' * (disk > 1)}/shares/{share['name'].lower()}"


def groups(share: dict) -> list[str]:
    return [*share.get("write", []), *share.get("read", [])]


def principals(g: dict, names: list[str], prefix: str = "") -> str:
    return " ".join(f'"{prefix}{g["directory"]["domain"]}\\{name}"' for name in names)


def global_options(g: dict) -> dict:
    domain = g["directory"]
    return {
        "security": "ads", "workgroup": domain["domain"], "realm": domain["realm"],
        "netbios name": domain["computer"], "password server": domain["fqdn"], "create krb5 conf": "no",
        "idmap config * : range": "3000-7999",
        f"idmap config {domain['domain']} : backend": "rid",
        f"idmap config {domain['domain']} : range": "10000-1999999999",  # a restored controller skips RIDs
        "machine password timeout": "0",  # or a backup's restore test would find another password in the domain
        "template homedir": f"{HOME}/%U", "obey pam restrictions": "yes" if g["settings"].get("home") else "no",
        "disable netbios": "yes", "smb ports": "445", "load printers": "no", "disable spoolss": "yes",
        "restrict anonymous": "2", "access based share enum": "yes", "logging": "systemd",
        "recycle:keeptree": "yes", "recycle:versions": "yes", "recycle:exclude": "~$* .~lock.* *.tmp",
        "include": DISABLED,
    }


def sections(g: dict) -> dict[str, dict]:
    recycle = "recycle " * bool(g["settings"].get("recycle_days"))
    shared = {"vfs objects": f"{recycle}acl_xattr streams_xattr", **BY_SHARE}
    prober = principals(g, guest.probe_accounts(g)[:1])
    found = {"global": global_options(g),
             PROBE["name"]: {"path": folder(PROBE), "valid users": prober, "write list": prober, **shared}}
    for share in g["settings"].get("shares", []):
        found[share["name"]] = {"path": folder(share), "valid users": principals(g, groups(share), "+"),
                                "write list": principals(g, share.get("write", []), "+"), **shared}
    if g["settings"].get("home"):
        found["Home"] = {"path": HOME, "read only": "no", "hide unreadable": "yes", "create mask": "0600",
                         "directory mask": "0700", "vfs objects": f"{recycle}streams_xattr",
                         "recycle:repository": f"%U/{BIN}"}
    return found


def smb_conf(g: dict) -> str:
    text = "# Written by richtfest; changes are overwritten. Add your own options to local.conf.\n"
    for name, options in sections(g).items():
        text += f"\n[{name}]\n" + "".join(f"\t{key} = {value}\n" for key, value in options.items())
    return text + "\n[global]\n\tinclude = /etc/samba/local.conf\n"
