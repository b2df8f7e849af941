# SPDX-License-Identifier: GPL-3.0-or-later
"""The group policy that makes Windows ask for the time in a form that chrony and Samba can sign.

Current Windows sends the extended MS-SNTP authenticator, gets no answer, and drifts until Kerberos refuses it.
"""
import os
import sys
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import guest

GUID = "{8E1F6C52-3A7D-4B90-9C44-52F0A1D7E6B3}"
NAME = "Richtfest time synchronization"
KEY = r"SYSTEM\CurrentControlSet\Services\W32Time\TimeProviders\NtpClient"
# The registry's client-side extension and its editor (MS-GPREG 1.9).
EXTENSIONS = "[{35378EAC-683F-11D2-A89A-00C04FBBCFA2}{D02B1F72-3407-48AE-BA88-E8213C6761F1}]"
USER_PART_DISABLED = "1"
CREATED = ad.STATE + "/time-policy"  # afterwards, administrators may change or delete it


def registry_file() -> bytes:
    from samba.dcerpc import misc, preg
    from samba.ndr import ndr_pack
    entry, policy = preg.entry(), preg.file()
    entry.keyname, entry.valuename, entry.type, entry.data = KEY, "SignatureAuthAllowed", misc.REG_DWORD, 0
    policy.num_entries, policy.entries = 1, [entry]
    return ndr_pack(policy)


def add_objects(db: Any, dn: str, zone: str) -> None:
    import ldb
    domain = db.search(db.domain_dn(), scope=ldb.SCOPE_BASE, attrs=["gPLink"])[0]
    links = str(domain.get("gPLink", "")).strip()
    db.transaction_start()
    try:
        if not db.search(dn.partition(",")[2], scope=ldb.SCOPE_ONELEVEL, expression=f"(cn={GUID})"):
            db.add({"dn": dn, "objectClass": "groupPolicyContainer", "displayName": NAME, "versionNumber": "1",
                    "gPCFileSysPath": rf"\\{zone}\SysVol\{zone}\Policies\{GUID}", "gPCFunctionalityVersion": "2",
                    "gPCMachineExtensionNames": EXTENSIONS, "flags": USER_PART_DISABLED})
            for part in ("Machine", "User"):
                db.add({"dn": f"CN={part},{dn}", "objectClass": "container"})
            ad.change(db, domain.dn, gPLink=f"[LDAP://{dn};0]{links}")  # the first link has the lowest precedence
    except BaseException:
        db.transaction_cancel()
        raise
    db.transaction_commit()


def set_permissions(db: Any, dn: str, folder: str) -> None:
    """Windows expects the files' ACL to follow from the object's."""
    import ldb
    from samba.dcerpc import security
    from samba.ndr import ndr_unpack
    from samba.ntacls import dsacl2fsacl
    entry = db.search(dn, scope=ldb.SCOPE_BASE, attrs=["nTSecurityDescriptor"])[0]
    acl = ndr_unpack(security.descriptor, entry["nTSecurityDescriptor"][0]).as_sddl()
    guest.run("samba-tool", "ntacl", "set", "--recursive", "--use-s3fs", "--service=sysvol",
              dsacl2fsacl(acl, security.dom_sid(db.get_domain_sid())), folder, capture_output=True)


def create(db: Any, zone: str) -> None:
    if os.path.exists(CREATED):
        return
    dn, folder = f"CN={GUID},CN=Policies,CN=System,{db.domain_dn()}", f"{ad.SAMBA}/sysvol/{zone}/Policies/{GUID}"
    guest.put(folder + "/GPT.INI", "[General]\r\nVersion=1\r\n")
    guest.put(folder + "/Machine/Registry.pol", registry_file())
    guest.directory(folder + "/User")
    add_objects(db, dn, zone)
    set_permissions(db, dn, folder)
    guest.put(CREATED, GUID + "\n")
