# SPDX-License-Identifier: GPL-3.0-or-later
"""SSSD's UIDs and cached accounts."""
import base64
import ctypes
import functools
import glob
import json
import os
import re
import shutil
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

LOWEST_UID = SLICE = 200000  # sssd-ad(5), "ID mapping"
SLICES = "/var/lib/richtfest/uid-slices.json"
CACHES = "/var/lib/sss/db/cache_*.ldb"


@functools.cache
def slices() -> dict[str, int]:
    return dict(json.loads(guest.get(SLICES) or "{}"))


def uid_of(sid: str) -> int | None:
    """The first UID of each slice is stored, so this also works offline and for a deleted account."""
    if not sid:
        return None
    domain, _, rid = sid.rpartition("-")
    number, offset = divmod(int(rid), SLICE)
    if (key := f"{domain}/{number}") not in slices():
        uid, kind = ctypes.c_uint32(), ctypes.c_int()
        if ctypes.CDLL("libsss_nss_idmap.so.0").sss_nss_getidbysid(sid.encode(), ctypes.byref(uid), ctypes.byref(kind)):
            return None
        slices()[key] = uid.value - offset
        guest.put(SLICES, json.dumps(slices()))
    return slices()[key] + offset


def cached_users(path: str) -> list[dict[str, str]]:
    """The values are LDIF lines."""
    found = guest.run("ldbsearch", "-H", path, "(objectCategory=user)", "objectSIDString", "ccacheFile", "uidNumber",
                      "name", capture_output=True, text=True).stdout.replace("\n ", "")
    entries = [{line.partition(":")[0]: line for line in block.splitlines()} for block in found.split("\n\n")]
    return [entry for entry in entries if "uidNumber" in entry]


def value(entry: dict[str, str], attribute: str) -> str:
    text = entry.get(attribute, "").partition(":")[2]
    return base64.b64decode(text[1:]).decode() if text.startswith(":") else text.strip()


def is_stale(entry: dict[str, str], names: dict[str, str]) -> bool:
    name, uid = value(entry, "name").rpartition("@")[0].lower(), value(entry, "uidNumber")
    other_tickets = re.fullmatch(rf"KEYRING:persistent:(?!{uid}$)\d+", value(entry, "ccacheFile"))
    return bool(other_tickets) or names.get(value(entry, "objectSIDString"), name) != name


def forget_old_names(names: dict[str, str]) -> None:
    """`names` is by SID. SSSD would reuse the entry for a namesake, with its ticket cache and password."""
    for path in glob.glob(CACHES) if shutil.which("ldbsearch") else []:
        if changes := "".join(f"{entry['dn']}\nchangetype: delete\n\n" for entry in cached_users(path)
                              if is_stale(entry, names)):
            guest.run("ldbmodify", "-H", path, input=changes, text=True)
    guest.ask("sss_cache", "--users")  # offline, SSSD still uses expired entries


def forget_passwords(uids: set[int]) -> None:
    """Without ldb-tools, which an older image gets with the nightly update, all users' entries go."""
    if not uids or not (caches := glob.glob(CACHES)):
        return
    if not shutil.which("ldbsearch"):
        guest.systemctl("stop", "sssd.service")
        for path in caches:
            os.unlink(path)
        guest.systemctl("start", "sssd.service")
        return
    for path in caches:
        if changes := "".join(f"{entry['dn']}\nchangetype: modify\nreplace: cachedPassword\n-\n\n"
                              for entry in cached_users(path) if int(value(entry, "uidNumber")) in uids):
            guest.run("ldbmodify", "-H", path, input=changes, text=True)
