# SPDX-License-Identifier: GPL-3.0-or-later
"""What the directory's scripts do, without a Samba."""
import sys
import types

import pytest
import yaml

from guest_scripts import RECIPES, guest, load  # noqa: F401 (guest is a fixture)


@pytest.mark.parametrize("first, second, runs, ends", [
    ({"host/dc1.ad.x", "ldap/dc1.ad.x"}, set(), 0, None),
    ({"host/dc1.ad.x"}, {"ldap/dc1.ad.x"}, 1, None),
    (set(), {"host/dc1.ad.x"}, 1, "did not add ldap/dc1.ad.x"),
])
def test_the_directory_adds_its_service_names_itself(monkeypatch, first, second, runs, ends):
    """Samba's own attempt may run out of its twenty seconds, and no member could join then."""
    provision = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-provision", "provision")
    seen, ran = [first, second], []
    monkeypatch.setattr(provision.ad, "service_names", lambda db, name: seen.pop(0))
    monkeypatch.setattr(provision.ad, "open_directory", lambda: None)
    monkeypatch.setattr(provision.guest, "run", lambda *argv: ran.append(argv))
    monkeypatch.setattr(provision.guest, "later", lambda why: (_ for _ in ()).throw(RuntimeError(why)))
    if ends:
        with pytest.raises(RuntimeError, match=ends):
            provision.service_names(None, {"name": "dc1", "fqdn": "dc1.ad.x"})
    else:
        provision.service_names(None, {"name": "dc1", "fqdn": "dc1.ad.x"})
    assert ran == [("samba_spnupdate",)] * runs


def health_of(monkeypatch, password, name):
    """Whom ad-health asks the KDC for, and how."""
    health = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-health", "ad_health")
    asked = []
    monkeypatch.setattr(health, "parameters", lambda: {"realm": "AD.X"})
    monkeypatch.setattr(health, "keytab", lambda path, who, lp: asked.append(("key of", who)))
    monkeypatch.setattr(health.guest, "public", lambda: {"realm": "AD.X"})
    monkeypatch.setattr(health, "ticket", lambda who, cache, password, key=None:
                        asked.append((who, password)) if key or who == f"{name}@AD.X" else "client not found")
    monkeypatch.setattr(health.guest, "password_from_stdin", lambda: password)
    monkeypatch.setattr(health.ad, "open_directory", lambda: None)
    monkeypatch.setattr(health.ad, "administrator", lambda db: ("(objectSid=S-1-500)", name))
    assert health.kerberos()[0] == 0
    return asked


def test_the_directory_is_well_without_its_administrator(monkeypatch):
    """Renaming or disabling that account is what hardening guides ask for first: the directory was not healthy any more."""
    assert health_of(monkeypatch, "pw", "Administrator") == [("Administrator@AD.X", "pw")]
    assert health_of(monkeypatch, "pw", "chef") == [("chef@AD.X", "pw")]
    probe = [("key of", "richtfest-probe@AD.X"), ("richtfest-probe@AD.X", "")]
    assert health_of(monkeypatch, "pw", None) == probe  # disabled
    assert health_of(monkeypatch, "", "Administrator") == probe  # handed over


@pytest.mark.parametrize("secrets, name, done", [
    ({}, "Administrator", []), ({"administrator": "pw"}, None, []), ({"administrator": "pw"}, "chef", ["flags", "pw"])])
def test_the_administrator_is_touched_once(monkeypatch, secrets, name, done):
    provision = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-provision", "provision")
    told = []
    monkeypatch.setitem(sys.modules, "samba", types.SimpleNamespace(dsdb=types.SimpleNamespace(UF_DONT_EXPIRE_PASSWD=1)))
    monkeypatch.setattr(provision.ad, "administrator", lambda db: ("WHO", name))
    db = types.SimpleNamespace(toggle_userAccountFlags=lambda who, flags, on: told.append("flags"),
                               setpassword=lambda who, password, **_: told.append(password))
    provision.administrator(db, secrets)
    assert told == done


def test_an_account_name_is_of_one_kind(monkeypatch):
    """What was looked for as a user was found as the group of that name, and got that user's memberships."""
    ad = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad.py", "ad")
    classes = {"support": [b"top", b"group"], "anna": [b"top", b"person", b"organizationalPerson", b"user"]}

    class Entry(dict):
        dn = "CN=x"

    db = types.SimpleNamespace(domain_dn=lambda: "DC=x", search=lambda dn, expression, attrs: [
        Entry(objectClass=[c.decode() for c in classes[name]]) for name in classes if expression == f"(sAMAccountName={name})"])
    monkeypatch.setattr(ad, "quoted", lambda text: text)
    assert not ad.is_member(db, "support", "anna") and not ad.is_member(db, "anna", "crm")  # of those who left: no reason to end
    assert ad.find(db, "anna") and ad.find(db, "support", kind="group") and ad.find(db, "bernd") is ad.find(db, "crm", kind="group") is None
    for name, kind in (("support", "user"), ("anna", "group")):
        with pytest.raises(ad.OtherKind, match=f"{kind} {name}.*another name in the profile"):
            ad.find(db, name, kind=kind)


@pytest.mark.parametrize("names, before, present, bound", [
    ("a", "a1", "b1 a2", "a1"),  # renamed, and a namesake has come
    ("b", "a1", "b1 a2", "b1"),
    ("a b", "a1", "b1 a2", "a2 b1"),
    ("a b", "a1 b2", "b1 c2", "a1 b2"),  # a chain of renames
    ("b c", "a1 b2", "b1 c2", "b1 c2"),
    ("a b", "a1 b2", "b1 a2", "a2 b1"),
    ("b", "a1 b2", "b1 x2", "b1"),  # a colleague has taken the name of a retired user
    ("a b", "a1 b2", "b1 x2", "a1 b2"),
    ("a b", "a1 b2", "a3", "a3"),  # deleted
])
def test_a_name_in_the_profile_stays_with_its_account_until_the_new_one_is_listed(names, before, present, bound):
    made = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad_made.py", "ad_made")
    assert made.bind(names.upper().split(), dict(before.split()), dict(present.split())) == dict(bound.split())


@pytest.mark.parametrize("was, basics, ends", [("AD.X", 1, None), (None, 1, None), ("OLD.X", 0, "serves the domain OLD.X, not AD.X")])
def test_another_realm_changes_nothing(monkeypatch, tmp_path, capsys, was, basics, ends):
    """It was refused when names, resolver and certificate had become the other realm's."""
    provision = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-provision", "provision")
    told = []
    monkeypatch.setattr(provision, "PROVISIONED", str(tmp_path / "provisioned"))
    monkeypatch.setattr(provision.guest, "basics", lambda g: told.append(g["fqdn"]))
    if was:
        (tmp_path / "provisioned").write_text(was + "\n")
    g = {"name": "dc1", "address": "10.0.0.2", "certificate": "C", "settings": {"realm": "ad.x"}}
    if ends:
        with pytest.raises(SystemExit) as end:
            provision.prepare(g)
        assert end.value.code == 2 and ends in capsys.readouterr().out
    else:
        provision.prepare(g)
    assert told == ["dc1.ad.x"] * basics


def test_a_laptop_of_the_domain_finds_it_by_the_vpn(monkeypatch):
    """Windows asks by CLDAP where a domain controller is before it asks anything else, and Kerberos refuses clocks that are five minutes off."""
    recipe = yaml.safe_load((RECIPES / "active-directory/recipe.yaml").read_text())
    by_vpn = {(one["protocol"], one["port"]) for one in recipe["ports"] if "vpn" in one.get("to", [])}
    assert {("udp", 389), ("udp", 123), ("tcp", 389), ("udp", 88), ("udp", 53), ("tcp", 445)} <= by_vpn
    assert {("udp", 464), ("tcp", 464)} <= by_vpn  # a new password: Kerberos' clients try one of the two first, whichever they like
    assert all("members" in one.get("to", ["members"]) for one in recipe["ports"])
    provision = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-provision", "provision")
    written = {}
    monkeypatch.setattr(provision, "put", lambda path, text, *_: written.update({path: text}))
    provision.system_files({"fqdn": "dc1.x", "base_dn": "DC=x", "subnet": "10.20.0.0/24"})
    assert "\nallow 0/0\n" in written["/etc/chrony/conf.d/richtfest.conf"]  # its peers are not of the guests' network


class Samba:
    """As much of a directory as internal_account sees of it: accounts that lock, and password policies."""

    class Error(Exception):
        pass

    def __init__(self, monkeypatch, ad):
        monkeypatch.setattr(ad, "unit", lambda db, path: f"OU={path},DC=x")
        self.accounts, self.policy, self.locked = {}, None, set()
        element = lambda value, flags, name: {"value": value, "flags": flags, "name": name}
        monkeypatch.setitem(sys.modules, "samba", types.SimpleNamespace(dsdb=types.SimpleNamespace(UF_DONT_EXPIRE_PASSWD=1)))
        monkeypatch.setitem(sys.modules, "ldb", types.SimpleNamespace(
            LdbError=self.Error, ERR_NO_SUCH_OBJECT=32, SCOPE_BASE=0, FLAG_MOD_ADD=1, Dn=lambda db, text: text.lower(), Message=lambda dn: {"dn": dn},
            MessageElement=element, binary_encode=lambda text: text))

    def domain_dn(self):
        return "DC=x"

    def search(self, base, expression=None, scope=None, attrs=None):
        if expression == "(sAMAccountName=svc-*)":
            return [type("Entry", (dict,), {"dn": dn})(sAMAccountName=[name]) for name, dn in self.accounts.items() if name.startswith("svc-")]
        if expression:
            name = expression.split("=")[1].rstrip(")")
            entry = type("Entry", (dict,), {"dn": self.accounts.get(name)})(objectClass=["user"])
            return [entry] if name in self.accounts else []
        if "Password Settings" in base and self.policy is None:
            raise self.Error(32, "no such object")
        return [self.policy if "Password Settings" in base else {}]

    def newuser(self, name, password, **_):
        self.accounts[name] = f"cn={name},ou=richtfest,dc=x"

    def setpassword(self, who, password, **_):
        pass  # who is locked stays so

    def toggle_userAccountFlags(self, *_, **__):
        pass

    def unlock_account(self, who):
        self.locked.discard(who.split("=")[1].rstrip(")"))

    def add(self, entry):
        assert self.policy is None
        self.policy = {**entry, "msDS-PSOAppliesTo": []}

    def modify(self, message):
        assert message["to"]["name"] == "msDS-PSOAppliesTo" and message["to"]["value"] not in self.policy["msDS-PSOAppliesTo"]
        self.policy["msDS-PSOAppliesTo"].append(message["to"]["value"])


def test_strangers_lock_no_account_of_a_program(monkeypatch):
    """Ten wrong passwords for richtfest-probe on a public login page made the node report healthy guests as broken; ten for svc-crm let
    nobody into the CRM."""
    ad = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad.py", "ad")
    db = Samba(monkeypatch, ad)
    for _ in range(2):
        for name in (ad.PROBE, "svc-crm"):
            ad.internal_account(db, name, "pw", "")
    assert db.policy["msDS-PSOAppliesTo"] == list(db.accounts.values()) and len(db.accounts) == 2
    assert db.policy["msDS-LockoutThreshold"] == "0" and db.policy["objectClass"] == "msDS-PasswordSettings"


def test_who_was_locked_for_good_is_let_in_again(monkeypatch):
    """With `samba-tool domain passwordsettings set --account-lockout-duration=0` an account stays locked, whatever password it gets."""
    ad = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad.py", "ad")
    db = Samba(monkeypatch, ad)
    ad.internal_account(db, ad.PROBE, "pw", "")
    db.locked.add(ad.PROBE)
    ad.internal_account(db, ad.PROBE, "pw", "")
    assert not db.locked


def test_accounts_of_before_the_policy_get_it(monkeypatch):
    """A member is enrolled once, so its directory never asked for that account again."""
    ad = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad.py", "ad")
    db = Samba(monkeypatch, ad)
    db.accounts = {"svc-crm": "cn=svc-crm,ou=richtfest,dc=x", "anna": "cn=anna,ou=richtfest,dc=x"}
    db.locked.add("svc-crm")
    for _ in range(2):
        ad.members_never_lock(db)
    assert db.policy["msDS-PSOAppliesTo"] == ["cn=svc-crm,ou=richtfest,dc=x"] and not db.locked


def test_samba_options_reach_an_existing_controller_and_match_the_firewall(guest, tmp_path):
    provision = load(RECIPES / "active-directory/files/usr/lib/richtfest/ad-provision", "provision")
    conf, restart = tmp_path / "smb.conf", tmp_path / "OWED"
    provision.SMB_CONF, provision.put = str(conf), guest.put
    rest = "\trealm = AD.X\n\n[sysvol]\n\tread only = No\n"
    conf.write_text("[global]\n" + rest)
    provision.samba_options({})
    ports = conf.read_text().split("rpc server dynamic port range = ")[1].split()[0]
    assert f"port: {ports}," in (RECIPES / "active-directory/recipe.yaml").read_text()
    assert restart.exists() and "dns update" not in conf.read_text()
    for description, announced in (({"lan": {"announce": ["lan"]}}, "lan"), ({}, "private")):
        provision.samba_options(description)
        text = conf.read_text()
        assert f"ad-dns-update {announced}\n" in text and text.endswith(rest)
        assert text.count("dns update") == text.count("port range") == 1
