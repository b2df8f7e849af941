# SPDX-License-Identifier: GPL-3.0-or-later
"""The directory's database, opened where it lies: no password is needed, and none travels in a command line."""
import sys
sys.path.insert(0, "/usr/lib/richtfest")
import guest

SAMBA = "/var/lib/samba"
STATE = SAMBA + "/richtfest"  # the domain's own directory: wiped together with it
UNIT = "Richtfest"  # service and probe accounts live here, apart from people
PROBE = "richtfest-probe"  # logs in everywhere, as a user would
STRANGER = "richtfest-stranger"  # is in no group, and must be refused where a group is asked for
INTERNAL_RULES = {  # of their passwords; all must be there ([MS-ADSC], msDS-PasswordSettings). Times as in ad-provision's rules()
    "msDS-PasswordSettingsPrecedence": "1", "msDS-PasswordReversibleEncryptionEnabled": "FALSE", "msDS-PasswordComplexityEnabled": "FALSE",
    "msDS-PasswordHistoryLength": "0", "msDS-MinimumPasswordLength": "0", "msDS-MinimumPasswordAge": "0",
    "msDS-MaximumPasswordAge": str(-(1 << 63)), "msDS-LockoutThreshold": "0", "msDS-LockoutDuration": "0", "msDS-LockoutObservationWindow": "0"}


def open_directory():
    from samba.auth import system_session
    from samba.param import LoadParm
    from samba.samdb import SamDB
    lp = LoadParm()
    lp.load_default()
    # With the process-wide schema, Samba would load the schema a second time at the first search.
    return SamDB(session_info=system_session(), lp=lp, global_schema=False)


def quoted(text):
    import ldb
    return ldb.binary_encode(text)


class OtherKind(Exception):
    """People, groups and machines share their account names: what is to be a user is a group in this directory, or the other way."""


def find(db, name, attrs=(), kind="user"):
    """The entry with this account name, or None. `kind`, "user" (people and machines) or "group", is what it must be."""
    found = db.search(db.domain_dn(), expression=f"(sAMAccountName={quoted(name)})", attrs=[*attrs, "objectClass"])
    if not len(found):
        return None
    if kind not in [str(c).lower() for c in found[0]["objectClass"]]:
        raise OtherKind(f"cannot create {kind} {name}: the account name is used by {found[0].dn}, which is not a {kind}. Give one of "
                        "the two another name in the profile")
    return found[0]


def administrator(db):
    """The filter that finds the account whatever it is called by now; its name where it may log in, else None."""
    from samba import dsdb
    who = f"(objectSid={db.get_domain_sid()}-500)"  # [MS-ADTS] 6.1.1.6.1
    found = db.search(db.domain_dn(), expression=who, attrs=["sAMAccountName", "userAccountControl"])
    if not len(found) or int(str(found[0]["userAccountControl"][0])) & dsdb.UF_ACCOUNTDISABLE:
        return who, None
    return who, str(found[0]["sAMAccountName"][0])


def service_names(db, computer):
    """Its account's servicePrincipalName, in small letters."""
    found = find(db, computer + "$", ["servicePrincipalName"])
    return {str(name).lower() for name in found.get("servicePrincipalName", [])} if found else set()


def escaped(value):
    import ldb
    dn = ldb.Dn(ldb.Ldb(), "CN=x")
    dn.set_component(0, "CN", value)
    return str(dn)[3:]


def unit(db, path):
    """OU=B,OU=A,<domain> for "A/B"; made where it is missing."""
    import ldb
    dn = db.domain_dn()
    for name in path.split("/"):
        dn = f"OU={escaped(name)},{dn}"
        try:
            db.search(dn, scope=ldb.SCOPE_BASE, attrs=["dn"])
        except ldb.LdbError as why:
            if why.args[0] != ldb.ERR_NO_SUCH_OBJECT:
                raise
            db.create_ou(dn)
            guest.say(f"created OU {path}")
    return dn


def change(db, dn, **values):
    """Sets attributes that differ."""
    import ldb
    have = db.search(dn, scope=ldb.SCOPE_BASE, attrs=list(values))[0]
    message = ldb.Message(ldb.Dn(db, str(dn)))
    for name, value in values.items():
        wanted = [v if isinstance(v, bytes) else str(v).encode() for v in (value if isinstance(value, list) else [value])]
        if sorted(bytes(v) for v in have.get(name, [])) != sorted(wanted):
            message[name] = ldb.MessageElement(wanted, ldb.FLAG_MOD_REPLACE, name)
    if len(message):
        db.modify(message)
    return bool(len(message))


def group(db, name):
    if find(db, name, kind="group") is None:
        db.newgroup(name)
        guest.say(f"created group {name}")


def is_member(db, account, name):
    try:
        me, them = find(db, account), find(db, name, ["member"], "group")
    except OtherKind:
        return False
    return None not in (me, them) and str(me.dn).lower() in [str(m).lower() for m in them.get("member", [])]


def join_groups(db, account, groups):
    """Adds; never removes: what the admins did by hand stays."""
    for name in groups:
        if name.lower() == "domain users":  # every user's primary group: Samba refuses to list a member of it
            continue
        group(db, name)
        if not is_member(db, account, name):
            db.add_remove_group_members(name, [account], add_members_operation=True)


def never_locks(db, account):
    """A password policy of its own, by which no number of wrong ones locks it. Anybody can type its name into a login page, and ten times would
    do: the node would take healthy guests for broken, or a guest could not ask the directory who may in. Nobody guesses such a password."""
    import ldb
    rules = f"CN={UNIT},CN=Password Settings Container,CN=System,{db.domain_dn()}"
    try:
        applied = db.search(rules, scope=ldb.SCOPE_BASE, attrs=["msDS-PSOAppliesTo"])[0].get("msDS-PSOAppliesTo", [])
    except ldb.LdbError as why:
        if why.args[0] != ldb.ERR_NO_SUCH_OBJECT:
            raise
        db.add({"dn": rules, "objectClass": "msDS-PasswordSettings", **INTERNAL_RULES})
        applied = []
    if account not in [ldb.Dn(db, str(dn)) for dn in applied]:
        message = ldb.Message(ldb.Dn(db, rules))
        message["to"] = ldb.MessageElement(str(account), ldb.FLAG_MOD_ADD, "msDS-PSOAppliesTo")
        db.modify(message)


def members_never_lock(db):
    """The service accounts of members that were enrolled when there was no such policy: a member is enrolled once."""
    for entry in db.search(unit(db, UNIT), expression="(sAMAccountName=svc-*)", attrs=["sAMAccountName"]):
        never_locks(db, entry.dn)
        db.unlock_account(f"(sAMAccountName={quoted(str(entry['sAMAccountName'][0]))})")


def internal_account(db, name, password, description):
    """An account for programs, in OU=Richtfest: its password is given and never expires, and wrong ones don't lock it."""
    from samba import dsdb
    where = unit(db, UNIT)
    short = name[:20]  # sAMAccountName's limit; the full name is the CN
    who = f"(sAMAccountName={quoted(short)})"
    if find(db, short) is None:
        db.newuser(short, password or guest.random_password(), userou="OU=" + UNIT, description=description)
        if short != name:
            db.rename(find(db, short).dn, f"CN={escaped(name)},{where}")
    elif password:
        db.setpassword(who, password, force_change_at_next_login=False)
    db.toggle_userAccountFlags(who, dsdb.UF_DONT_EXPIRE_PASSWD, on=True)
    account = find(db, short).dn
    never_locks(db, account)
    db.unlock_account(who)  # it may have been before, and for good: a new password alone opens nothing
    return account
