# SPDX-License-Identifier: GPL-3.0-or-later
"""What the scripts of the members of a directory do (terminal server, Nextcloud, both CRMs), without a guest."""
import configparser
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import types
import urllib.parse
from unittest import mock

import pytest
import yaml

from guest_scripts import RECIPES, SHARED, TRYTON, guest, load, tryton_module  # noqa: F401 (guest is a fixture)

PHP = os.environ.get("RF_PHP") or shutil.which("php")


MEMBER = {"name": "crm", "settings": {"group": "g", "host": "crm.x"}, "secrets": {"directory_service": "pw"}, "directory": {
    "uri": "ldaps://dc1.x:636", "fqdn": "dc1.x", "zone": "x", "realm": "X", "base_dn": "DC=x", "service_dn": "CN=svc-crm,DC=x"}}


NUMBER = "8d6f4d0a-9f3e-4b0c-a1c2-0123456789ab"


def sssd_of(provision, g, monkeypatch):
    """What a terminal server's sssd is told of the directory."""
    written = configparser.ConfigParser(interpolation=None)
    monkeypatch.setattr(provision, "put", lambda path, text, *_, **__: written.read_string(text))
    provision.sssd(g | {"fqdn": "ts1.x"})
    return written["domain/" + written["sssd"]["domains"]]


def filters_of(recipe, monkeypatch, guid):
    """By which the members of a directory are told who may in, as their programs read them."""
    where, g = RECIPES / f"{recipe}/files/usr/lib/richtfest", json.loads(json.dumps(MEMBER))
    only = load(SHARED / "guest.py", "guest").members_filter(guid) if guid else ""
    if recipe == "tryton":
        text = load(where / "tryton.py", "tryton").config_text({**g, "service_password": "pw", "group_filter": only})
        return urllib.parse.unquote(re.search(r"^uri = (ldaps.*)$", text, re.M).group(1).split("?")[3])
    script = {"terminal-server": "ts-provision"}.get(recipe, recipe + "-provision")
    provision = load(where / script, "provision")
    monkeypatch.setattr(provision.guest, "wait_for_directory", lambda g: None)
    monkeypatch.setattr(provision.guest, "group_filter", lambda g, password: only)
    g["service_password"] = "pw"
    if recipe == "dolibarr":
        return provision.directory_config(g)["dolibarr_main_auth_ldap_filter"]
    if recipe == "nextcloud":
        return provision.ldap_values(g)["s01ldap_userlist_filter"]
    return sssd_of(provision, g, monkeypatch)["ad_access_filter"].removeprefix("DOM:x:")


def test_a_busy_directory_is_waited_for(monkeypatch):
    """One login that took more than sssd's six seconds, and for a minute or two nobody got in, whoever it was."""
    provision = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "provision")
    monkeypatch.setattr(provision.guest, "group_filter", lambda g, password: "")
    told = sssd_of(provision, MEMBER | {"service_password": "pw"}, monkeypatch)
    assert min(int(told[key]) for key in ("krb5_auth_timeout", "ldap_opt_timeout", "ldap_search_timeout")) >= 30
    assert int(told["offline_timeout"]) <= 10


@pytest.mark.parametrize("recipe", ["tryton", "dolibarr", "nextcloud", "terminal-server"])
def test_the_login_filter_names_the_group_by_its_guid(recipe, monkeypatch):
    found = filters_of(recipe, monkeypatch, NUMBER)
    assert f"(memberOf:1.2.840.113556.1.4.1941:=<GUID={NUMBER}>)" in found
    assert found.count("(") == found.count(")") and f"(memberOf=<GUID={NUMBER}>)" in found


@pytest.mark.parametrize("recipe", ["tryton", "dolibarr"])
def test_nobody_of_the_directory_is_the_crms_superuser(recipe, monkeypatch):
    """Who logs in by a name gets the CRM's user of that name: a directory's user admin was the one who may all."""
    for guid in (None, NUMBER):
        assert "(!(sAMAccountName=admin))" in filters_of(recipe, monkeypatch, guid)


def test_an_admins_account_does_not_open_by_a_password_of_the_directory(monkeypatch):
    """It has none of its own, so PAM asked the directory for somebody of that name; a user who was called so later was root."""
    ts, written = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts"), []
    monkeypatch.setattr(ts, "put", lambda path, text, *_, **__: written.append(text))
    monkeypatch.setattr(ts.guest, "group_filter", lambda g, password: "")
    monkeypatch.setattr(ts.guest, "homes", lambda: {"root": "/root", "jiku": "/home/jiku", "bernd": "/home/bernd"})
    ts.sssd({**MEMBER, "fqdn": "ts1.x", "service_password": "pw", "admins": [{"name": "jiku"}, {"name": "taken"}]})
    conf = configparser.ConfigParser(interpolation=None)
    conf.read_string(written[0])
    assert conf["nss"]["filter_users"] == "root, jiku"  # sssd.conf(5); its PAM part asks nobody of these names either


@pytest.mark.parametrize("recipe", ["tryton", "dolibarr"])
def test_a_company_keeps_the_name_that_people_gave_it(recipe, guest, monkeypatch):
    """A new admin in the profile, or a renewed certificate, and the CRM's offers went out under the profile's name again."""
    provision, told = load(RECIPES / f"{recipe}/files/usr/lib/richtfest/{recipe}-provision", "provision"), []
    g = {"name": "crm", "secrets": {}, "settings": {"host": "crm.x", "company": "Muster"}}
    crm = getattr(provision, recipe)
    monkeypatch.setattr(provision, "guest", guest)
    for name, value in {"load": lambda: g, "basics": lambda g: None, "wait_for": lambda *_: None, "systemctl": lambda *_: None}.items():
        monkeypatch.setattr(guest, name, value)
    monkeypatch.setattr(provision.member_accounts, "configure", lambda *_: None)
    if recipe == "tryton":
        monkeypatch.setattr(provision.tryton_identity, "install", lambda: None)
        monkeypatch.setattr(crm, "write_config", lambda g: None)
        monkeypatch.setattr(crm, "as_tryton", lambda *_, input: told.append(json.loads(input)))
    else:
        monkeypatch.setattr(provision, "installed", lambda: None)
        monkeypatch.setattr(crm, "change_config", lambda values: None)
        monkeypatch.setattr(crm, "php", lambda word, input=None: told.append(json.loads(input)) if input else None)
    for name in ("Muster", "Muster", "Muster GmbH"):
        g["settings"]["company"] = name
        provision.main()
    assert [one["company"] for one in told if "company" in one] == ["Muster", "Muster GmbH"]


SETUP = """<?php
define('DOL_DOCUMENT_ROOT', __DIR__);
$db = $conf = (object) ['entity' => 1];
function getDolGlobalString($name) { return 'theirs'; }
function dolibarr_set_const($db, $name, $value) { echo "$name=$value\n"; }
function dolibarr_del_const($db, $name) { echo "$name-\n"; }
"""


@pytest.mark.skipif(not PHP, reason="there is no PHP (RF_PHP names one)")
@pytest.mark.parametrize("wanted, done", [
    ({"company": "M", "dial_url": None}, ["MAIN_INFO_SOCIETE_NOM=M", "CLICKTODIAL_URL-", "CLICKTODIAL_USE_TEL_LINK_ON_PHONE_NUMBERS=1"]),
    ({"language": "de_AT", "dial_url": "https://x"}, ["MAIN_LANG_DEFAULT=de_AT", "CLICKTODIAL_URL=https://x",
                                                      "CLICKTODIAL_USE_TEL_LINK_ON_PHONE_NUMBERS-"]), ({}, [])])
def test_dolibarr_changes_what_it_is_told(tmp_path, wanted, done):
    where = RECIPES / "dolibarr/files/usr/lib/richtfest"
    for path in ("master.inc.php", "core/lib/admin.lib.php", "user/class/usergroup.class.php", "dolibarr-people.php"):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(SETUP if path == "master.inc.php" else "<?php")
    (tmp_path / "x.php").write_text((where / "dolibarr.php").read_text().replace("/var/www/dolibarr/htdocs/", f"{tmp_path}/"))
    out = subprocess.run([PHP, tmp_path / "x.php", "settings"], input=json.dumps(wanted), capture_output=True, text=True, check=True).stdout
    assert [line for line in out.splitlines() if not line.startswith(("LDAP_", "MAIN_ONLY_LOGIN"))] == [
        "API_ENABLE_LOGIN_API=1", *done]


def test_strangers_do_not_keep_the_probe_out_of_the_crm(monkeypatch):
    """Tryton itself lets nobody in for five minutes after six wrong passwords: on a public login page anybody could make the node report it."""
    for name in ("ldap3.utils.conv", "trytond.model", "trytond.model.exceptions", "trytond.modules.ldap_authentication.res", "trytond.transaction"):
        monkeypatch.setitem(sys.modules, name, mock.MagicMock(ValidationError=ValueError))
    monkeypatch.setitem(sys.modules, "trytond.pool", types.SimpleNamespace(Pool=None, PoolMeta=type))
    attempts = tryton_module("res").LoginAttempt
    counted = type("Counted", (attempts, type("Trytons", (), {"count": classmethod(lambda cls, login, device_cookie=None: 9)})), {})
    assert (counted.count("anna"), counted.count("anna", "cookie"), counted.count("richtfest-probe")) == (9, 9, 0)
    assert "res.LoginAttempt" in (TRYTON / "__init__.py").read_text()  # what is not registered does nothing


def test_tryton_keeps_the_key_of_who_asks_for_callers(monkeypatch, tmp_path):
    """It is given once, as the service account's password is; a change of settings writes the file anew."""
    provision = load(RECIPES / "tryton/files/usr/lib/richtfest/tryton-provision", "provision")
    monkeypatch.setattr(provision.tryton, "CONFIG", str(tmp_path / "trytond.conf"))
    assert provision.kept("callerid") is None
    g = {**MEMBER, "service_password": "p%w", "callerid": "K7", "settings": {"dial_url": "https://pbx.x/%2B?to=__PHONETO__", "country_code": 43}}
    (tmp_path / "trytond.conf").write_text(provision.tryton.config_text(g))
    assert (provision.kept("callerid"), provision.kept("bind_pass")) == ("K7", "p%w")
    written = configparser.RawConfigParser()
    written.read(tmp_path / "trytond.conf")
    assert dict(written["richtfest"]) == {"country_code": "43", "dial_url": "https://pbx.x/%2B?to=__PHONETO__", "callerid": "K7"}


def test_ini_lines_are_changed_in_their_section(tmp_path):
    ts = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts")
    path = tmp_path / "xrdp.ini"
    path.write_text("[Globals]\nport=3389\n; certificate=x\ncertificate=\nkeep=1\n[Xorg]\nport=-1\n")
    ts.put.__globals__["os"].fchown = lambda *_: None
    ts.change_lines(str(path), {("Globals", "certificate"): "/c.pem", ("Globals", "new"): "2", ("Xorg", "port"): "7"})
    text = path.read_text()
    assert text == "[Globals]\nport=3389\ncertificate=/c.pem\nkeep=1\nnew=2\n[Xorg]\nport=7\n"


# Both files of the package as a careful administrator elsewhere might have them: nothing of the laptop gets in.
XRDP = "[Globals]\nallow_channels=false\n[Channels]\nrdpdr=false\nrdpsnd=true\ncliprdr=false\n[Xorg]\nname=Xorg\n"
SESMAN = ("[Security]\nRestrictOutboundClipboard=all\nRestrictInboundClipboard=all\n[Sessions]\nPolicy=Default\n[Chansrv]\n"
          "FuseMountName=/mnt\n#EnableFuseMount=false\n")


@pytest.mark.parametrize("settings,let_in", [({}, "true"), ({"redirection": True}, "true"), ({"redirection": False}, "false")])
def test_drives_and_clipboard_of_the_laptop(monkeypatch, tmp_path, settings, let_in):
    """By our own settings, not by the package's: another release may have others."""
    ts = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts")
    change, found = ts.change_lines, {}
    monkeypatch.setattr(ts, "change_lines", lambda path, values: change(str(tmp_path / os.path.basename(path)), values))
    monkeypatch.setattr(ts.guest, "run", lambda *_, **__: None)
    monkeypatch.setattr(ts, "put", lambda path, text, *_, **__: found.update({os.path.basename(path): text}))
    (tmp_path / "xrdp.ini").write_text(XRDP)
    (tmp_path / "sesman.ini").write_text(SESMAN)
    ts.xrdp({"fqdn": "ts1.x", "settings": settings})
    xrdp, sesman = (configparser.RawConfigParser(strict=False) for _ in range(2))
    xrdp.read_string(found["xrdp.ini"])
    sesman.read_string(found["sesman.ini"])
    assert xrdp["Globals"]["allow_channels"] == "true"
    assert dict(xrdp["Channels"]) == {"rdpdr": let_in, "rdpsnd": "true", "cliprdr": let_in}
    assert sesman["Security"]["RestrictOutboundClipboard"] == sesman["Security"]["RestrictInboundClipboard"] == "none"
    assert dict(sesman["Chansrv"]) == {"enablefusemount": let_in, "fusemountname": "thinclient_drives", "fileumask": "077"}


def test_firefox_is_told_every_ca(monkeypatch, tmp_path):
    """A company's own authority may be the second one in the file that came with the medium."""
    where = RECIPES / "terminal-server/files"
    ts = load(where / "usr/lib/richtfest/ts-provision", "ts")
    monkeypatch.setattr(ts, "POLICIES", str(tmp_path / "policies.json"))
    monkeypatch.setattr(ts, "put", lambda path, text: pathlib.Path(path).write_text(text))
    shutil.copy(where / "etc/firefox/policies/policies.json", tmp_path)
    for further in (["a", "b"], []):
        ts.browser({"further_ca": further})
        policies = json.loads((tmp_path / "policies.json").read_text())["policies"]
        assert policies["Certificates"]["Install"] == [ts.guest.CA_SOURCE, *(ts.guest.FURTHER_CA.format(i + 1) for i in range(len(further)))]
        assert policies["Handlers"]["schemes"]["tel"]


@pytest.fixture
def desktops(monkeypatch, tmp_path):
    """A terminal server's accounts: who has one, who is locked, whose password was set; and a run with the settings' users."""
    ts = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts")
    have, locked, told = {"hand"}, set(), []
    monkeypatch.setattr(ts, "ACCOUNTS", str(tmp_path / "accounts.json"))
    monkeypatch.setattr(ts.guest, "PUBLIC", str(tmp_path / "public.json"))
    monkeypatch.setattr(os, "fchown", lambda *_: None)
    monkeypatch.setattr(ts.guest, "homes", lambda: {name: f"/home/{name}" for name in have})
    monkeypatch.setattr(ts.guest, "ask", lambda *argv, **_: (0 if argv[-1] in have else 1, "", ""))

    def run(program, *words, **more):
        told.append(program)
        if program == "useradd":
            have.add(words[-1])
        elif program == "usermod":
            for word, change, what in (("--expiredate=1", locked.add, ""), ("--expiredate=", locked.discard, ""),
                                       ("--lock", locked.add, "'s password"), ("--unlock", locked.discard, "'s password")):
                if word in words:
                    change(words[-1] + what)

    monkeypatch.setattr(ts.guest, "run", run)

    def configure(*names, secrets={}, admins=(), directory=None):
        told.clear()
        g = {"settings": {"users": [{"name": name} for name in names]}, "secrets": secrets, "admins": [{"name": n} for n in admins]}
        ts.note_former()
        pathlib.Path(ts.guest.PUBLIC).write_text(json.dumps(g))  # as guest.basics does
        if directory:
            ts.hand_accounts_over(g)
        else:
            ts.local_accounts(g)
            ts.lock_former(g)
        return told

    return configure, have, locked


def test_who_leaves_a_terminal_servers_users_is_locked(desktops, tmp_path):
    """They went on logging in from home, whatever the profile said."""
    configure, have, locked = desktops
    configure("anna", "bernd")
    assert have == {"hand", "anna", "bernd"} and locked == set()
    configure("anna")
    assert have == {"hand", "anna", "bernd"} and locked == {"bernd"}
    assert configure("anna") == []
    locked.clear()
    assert configure("anna") == []  # what somebody unlocks here stays so
    assert configure("anna", "bernd", secrets={"user.bernd": "new"}) == ["usermod", "chpasswd"]
    locked.add("bernd")
    assert configure("anna", "bernd") == [] and locked == {"bernd"}  # and what somebody locks here
    configure("anna", admins=["bernd"])
    assert locked == {"bernd"} and configure() and "anna" in locked and "hand" not in locked
    (tmp_path / "accounts.json").unlink()
    (tmp_path / "public.json").write_text(json.dumps({"settings": {"users": [{"name": "hand"}]}}))
    configure(directory=True)  # of a machine whose script wrote nothing down yet
    assert "hand's password" in locked


def test_people_keep_their_desktops_when_a_directory_comes(desktops):
    """The accounts were locked, so nobody of these names got in by the directory either; where they stayed in the settings, the former password
    went on opening them, whatever the directory said."""
    configure, _, locked = desktops
    configure("anna", "bernd")
    configure("anna")
    assert locked == {"bernd"}
    for users in ([], ["anna"]):
        configure(*users, directory=True)
        assert locked == {"anna's password", "bernd's password"}
    assert configure("anna", directory=True) == []
    configure("anna")  # without it again
    assert locked == {"bernd", "bernd's password"}


def test_people_of_a_directory_that_left_the_profile_get_no_desktop(monkeypatch, tmp_path):
    """sssd went on asking it, with a password that the machine kept."""
    ts = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts")
    told = []
    for name in ("SSSD", "SERVICE_PASSWORD"):
        monkeypatch.setattr(ts, name, str(tmp_path / name))
    monkeypatch.setattr(ts.guest, "systemctl", lambda *words: (told.append(words), assert_gone()))

    def assert_gone():
        assert not os.path.exists(ts.SSSD) and os.path.exists(ts.SERVICE_PASSWORD)  # killed here, it is stopped the next time

    ts.leave()
    assert told == []  # there never was one
    (tmp_path / "SSSD").write_text("[sssd]")
    (tmp_path / "SERVICE_PASSWORD").write_text("pw")
    ts.leave()
    ts.leave()
    assert told == [("stop", "sssd.service")] and os.listdir(tmp_path) == []


@pytest.mark.parametrize("keytab, answers, asked, status, words", [
    (True, [1, 1, 0], 3, None, ""), (True, [1] * 9, 4, 1, "did not confirm"), (False, [], 0, 2, "is not joined to X")])
def test_a_terminal_server_is_not_given_up_for_a_kdc_that_starts(monkeypatch, tmp_path, capsys, keytab, answers, asked, status, words):
    """It said `never` to a directory that was restarting, and told nobody what to do."""
    ts = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-provision", "ts")
    told = []
    monkeypatch.setattr(ts, "KEYTAB", str(tmp_path / "keytab"))
    monkeypatch.setattr(ts.membership, "configure_kerberos", lambda *_: None)
    monkeypatch.setattr(ts.time, "sleep", lambda seconds: None)
    monkeypatch.setattr(ts.guest, "ask", lambda *argv, **_: (told.append(argv[1]), (answers.pop(0), "", ""))[1])
    if keytab:
        (tmp_path / "keytab").write_text("key")
    g = {"directory": MEMBER["directory"] | {"computer": "ts1"}, "secrets": {}}
    if status is None:
        ts.join(g)
    else:
        with pytest.raises(SystemExit) as end:
            ts.join(g)
        said = capsys.readouterr().out
        assert end.value.code == status and words in said and "remove this guest's `directory` from the profile" in said
    assert told == ["testjoin"] * asked


@pytest.fixture
def nextcloud_build(tmp_path, monkeypatch):
    """The build's script with its own places; what occ and MariaDB are told is noted."""
    build = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-build", "build")
    told = []
    monkeypatch.setattr(build.nextcloud, "INTEGRITY", str(tmp_path / "integrity"))
    for name in ("CONFIG", "DATA", "TREE"):
        monkeypatch.setattr(build, name, str(tmp_path / name))
    monkeypatch.setattr(build.nextcloud, "CONFIG", str(tmp_path / "CONFIG"))
    monkeypatch.setattr(build, "sql", lambda text: told.append("sql"))

    def occ(*words, **_):
        if words[0] == "maintenance:install":
            assert not os.listdir(build.DATA), "Login is invalid because files already exist for this user"
        told.append(words[0])
        return 0, "", ""

    monkeypatch.setattr(build, "occ", occ)
    return build, told


def test_an_installation_of_nextcloud_that_was_cut_off_is_made_again(nextcloud_build, tmp_path):
    """Killed after maintenance:install had made the administrator's files: Nextcloud refused every later attempt."""
    build, told = nextcloud_build
    (tmp_path / "DATA/ncadmin/files").mkdir(parents=True)
    (tmp_path / "DATA/ncadmin/files/Readme.md").write_text("x")
    (tmp_path / "DATA/.ncdata").write_text("")
    (tmp_path / "DATA/link").symlink_to(tmp_path / "elsewhere")
    (tmp_path / "CONFIG").write_text("half")
    build.install()
    assert told[:2] == ["sql", "maintenance:install"] and os.listdir(tmp_path / "DATA") == []


def test_nextcloud_is_not_installed_over_what_people_have(nextcloud_build, tmp_path, monkeypatch):
    """Only config.php gone: the database must not be dropped for it."""
    build, told = nextcloud_build
    (tmp_path / "DATA/anna").mkdir(parents=True)
    (tmp_path / "integrity").write_text("clean\n")
    with pytest.raises(SystemExit) as end:
        build.install()
    assert end.value.code == 2 and told == [] and os.listdir(tmp_path / "DATA") == ["anna"]
    provision = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-provision", "provision")
    monkeypatch.setattr(provision.guest, "run", lambda *argv, **_: pytest.fail(f"{argv} is run"))
    with pytest.raises(SystemExit) as end:
        provision.installed()
    assert end.value.code == 2  # the unit does not try again, and the node says why
    (tmp_path / "CONFIG").write_text("<?php")
    provision.installed()


@pytest.mark.parametrize("recipe,names,lacks", [
    ("nextcloud", {"ARTEFACTS": "", "TREE": "www"}, "nextcloud/occ"),
    ("dolibarr", {"ARTEFACT": "dolibarr", "TREE": "www"}, "dolibarr/htdocs/install/step1.php")])
def test_an_artefact_that_is_something_else_is_not_waited_for(recipe, names, lacks, monkeypatch, capsys, tmp_path):
    """One whose leading directory was cut off twice, say: the image was built without a word, and its guest waited for ever."""
    where = RECIPES / f"{recipe}/files/usr/lib/richtfest"
    module = load(where / f"{recipe}.py", recipe)
    for name, path in names.items():
        monkeypatch.setattr(module, name, str(tmp_path / path).rstrip("/"))
    assert not module.brought()
    (tmp_path / recipe / "lib").mkdir(parents=True)
    with pytest.raises(SystemExit) as end:
        module.brought()
    assert end.value.code == 2 and f"{tmp_path}/{lacks} is missing" in capsys.readouterr().out
    (tmp_path / recipe).rename(tmp_path / "www")
    assert not module.brought()
    for tree in (tmp_path / "www", tmp_path / recipe):
        (tree / lacks.partition("/")[2]).parent.mkdir(parents=True, exist_ok=True)
        (tree / lacks.partition("/")[2]).write_text("<?php")
        assert module.brought()


@pytest.mark.parametrize("enabled", [{"groupfolders": "22.0.3"}, {"files": "2.0"}, []])
def test_a_group_folder_is_made_where_its_app_is_enabled(monkeypatch, capsys, tmp_path, enabled):
    """The app's files alone are no app: one that can't be enabled has no commands, and the configuration was tried again for ever."""
    provision = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-provision", "provision")
    told = []
    (tmp_path / "apps/groupfolders").mkdir(parents=True)
    monkeypatch.setattr(provision.nextcloud, "TREE", str(tmp_path))

    def occ(*words, **_):
        told.append(words[0])
        if words[0] == "app:list":
            return 0, json.dumps({"enabled": enabled, "disabled": {"groupfolders": "22.0.3"}}), ""
        assert "groupfolders" in enabled, 'There are no commands defined in the "groupfolders" namespace.'
        return 0, "[]" if words[0] == "groupfolders:list" else "1\n", ""

    monkeypatch.setattr(provision, "occ", occ)
    monkeypatch.setattr(provision.nextcloud, "occ", occ)
    monkeypatch.setattr(provision, "FOLDER", str(tmp_path / "folder"))
    monkeypatch.setattr(os, "fchown", lambda *_: None)
    provision.folder({"settings": {"folder": "Firma"}}, {})
    made = told[1:] == ["groupfolders:list", "groupfolders:create", "groupfolders:group"]
    assert made == ("groupfolders" in enabled) and ("cannot create the group folder Firma" in capsys.readouterr().out) != made
    told.clear()
    provision.folder({"settings": {"folder": "Firma"}}, {})
    assert (told == []) == made  # who has renamed or removed it got another one with each change of the profile
    provision.folder({"settings": {"folder": "Büro"}}, {})
    assert ("groupfolders:create" in told) == made


def backup_of(recipe, tmp_path, word="make", **broken):
    """A recipe's backup script with tools that work, or end as `broken` says, and what they were asked; (status, files, what occ was told)."""
    tools, where, told = tmp_path / "bin", tmp_path / "backups", tmp_path / "told"
    for path in (tools, tmp_path / "tree"):
        path.mkdir(exist_ok=True)
    works = {"mariadb-dump": "echo half", "zstd": 'cat "$4" >"$3"', "setpriv": f'echo "$@" >>{told}'}
    for name, does in {**works, **{name.replace("_", "-"): "echo half; exit 3" for name in broken if broken[name]}}.items():
        (tools / name).write_text(f"#!/bin/sh\n{does}\n")
        (tools / name).chmod(0o755)
    text = (RECIPES / f"{recipe}/files/usr/lib/richtfest/{recipe}-backup").read_text()
    text = text.replace("/var/backups/richtfest", str(where)).replace("/var/www/nextcloud", str(tmp_path / "tree"))
    done = subprocess.run(["sh", "-c", text, "backup", word], env={"PATH": f"{tools}:/usr/bin:/bin"}, capture_output=True, text=True)
    files = sorted(os.listdir(where)) if where.exists() else []
    return done.returncode, files, re.findall(r"maintenance:mode (\S+)", told.read_text() if told.exists() else "")


@pytest.mark.parametrize("recipe", ["nextcloud", "dolibarr"])
@pytest.mark.parametrize("broken", ["mariadb_dump", "zstd"])
def test_half_a_dump_is_no_backup(recipe, broken, tmp_path):
    """The status of a pipe is its last command's: a dump that ended half-way was compressed, and the backup called good."""
    status, files, mode = backup_of(recipe, tmp_path, **{broken: True})
    assert status == 3 and files == []
    assert mode == (["--on", "--off"] if recipe == "nextcloud" else [])  # people work on
    status, files, mode = backup_of(recipe, tmp_path)
    assert status == 0 and files == [f"{recipe}.sql.zst"] and (tmp_path / f"backups/{files[0]}").read_text() == "half\n"
    assert mode[2:] == (["--on"] if recipe == "nextcloud" else [])
    status, files, mode = backup_of(recipe, tmp_path, "remove")
    assert status == 0 and files == [] and mode[3:] == (["--off"] if recipe == "nextcloud" else [])


def test_nextcloud_forgets_a_directory_that_left_the_profile(monkeypatch, tmp_path):
    """It went on asking it, with a password that it kept; people of the directory still logged in."""
    provision = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-provision", "provision")
    kept = tmp_path / "service"
    monkeypatch.setattr(provision, "SERVICE_PASSWORD", str(kept))
    monkeypatch.setattr(provision, "directory", lambda g: {"s01ldap_configuration_active": "1"})
    assert provision.apps({}) == {}  # there never was one
    kept.write_text("pw")
    provision.forget_directory(MEMBER)
    assert provision.apps(MEMBER) == {"user_ldap": {"s01ldap_configuration_active": "1"}} and kept.exists()
    assert provision.apps({}) == {"user_ldap": {"s01ldap_configuration_active": "0", "s01ldap_agent_password": ""}}
    provision.forget_directory({})
    assert not kept.exists() and provision.apps({}) == {}
    provision.forget_directory({})


def test_an_edited_nextcloud_filter_loses_only_the_groups_dn(monkeypatch):
    provision = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-provision", "provision")
    name, new = "s01ldap_login_filter", provision.guest.members_filter(NUMBER)
    old = new.replace(f"<GUID={NUMBER}>", "CN=g,DC=x", 1)
    monkeypatch.setattr(provision, "occ", lambda *_, **__: (0, f"(&{old}(l=Bonn))", ""))
    provision.keep_edited_filters({}, news := {name: new}, {name: old})
    assert news == {name: f"(&{new}(l=Bonn))"}


def test_nextcloud_keeps_what_people_configured(monkeypatch, tmp_path):
    """A new admin in the profile, and the second name under which a Nextcloud was reached was no trusted domain any more."""
    provision, told = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-provision", "provision"), []
    there = [""]
    monkeypatch.setattr(provision, "WRITTEN", str(tmp_path / "written"))
    monkeypatch.setattr(provision, "SERVICE_PASSWORD", str(tmp_path / "service"))
    monkeypatch.setattr(os, "fchown", lambda *_: None)
    monkeypatch.setattr(provision.guest, "wait_for_directory", lambda g: None)
    monkeypatch.setattr(provision.guest, "group_filter", lambda g, password: "")
    domains = ["localhost"]
    monkeypatch.setattr(provision, "occ", lambda *words, **_: there.append("s01") if "ldap:create-empty-config" in words else (
        0, json.dumps(domains) if "trusted_domains" in words else there[-1], ""))
    monkeypatch.setattr(provision.nextcloud, "import_config", lambda system, apps: told.append((system, apps.get("user_ldap"))))
    g = {**MEMBER, "fqdn": "cloud.x", "address": "10.20.0.5", "gateway": "10.20.0.1"}
    provision.configuration(g)
    assert "crm.x" in told[0][0]["trusted_domains"] and told[0][1]["s01ldap_host"] == "ldaps://dc1.x"
    provision.configuration({**g, "secrets": {}})
    assert len(told) == 1  # it knows all of it
    provision.configuration({**g, "settings": {**g["settings"], "phone_region": "AT"}})
    assert told[1:] == [({"default_phone_region": "AT"}, {})]
    there.append("")  # somebody has removed the directory there: a new one is no use with half of its values
    provision.configuration(g)
    assert told[2][1] == told[0][1]
    provision.configuration({**g, "directory": None})
    assert told[3] == ({}, {"s01ldap_configuration_active": "0", "s01ldap_agent_password": ""})
    provision.configuration(g)
    assert set(told[4][1]) == {"s01ldap_configuration_active", "s01ldap_agent_password"}
    domains = {"0": "crm.x", "7": "files.firma.example"}  # set by hand; and the profile gives it another name
    provision.configuration({**g, "settings": {**g["settings"], "host": "new.x"}})
    assert told[5][0]["trusted_domains"][0] == "new.x" and told[5][0]["trusted_domains"][-1] == "files.firma.example"
    assert "crm.x" not in told[5][0]["trusted_domains"]


# What nextcloud-lists.php asks of Nextcloud: three people, of whom one has a calendar called tasks and another one can't have a list.
CALENDARS = """<?php
namespace Sabre\\CalDAV\\Xml\\Property {
    class SupportedCalendarComponentSet { function __construct(public array $of) {} }
}
namespace {
    class Rows { function __construct(private array $of) {} function fetchOne() { return array_shift($this->of) ?? false; } }
    class Nextcloud {
        function executeQuery($sql, $with = []) {
            if (!$with) {
                return new Rows(['principals/users/anna', 'principals/users/bernd', 'principals/users/clara']);
            }
            return new Rows($with[0] === 'principals/users/anna' ? ['personal', 'Tasks', 'tasks-2'] : ['personal']);
        }
        function createCalendar($principal, $uri, $with) {
            if ($principal === 'principals/users/bernd' || ($principal === 'principals/users/anna' && $uri === 'tasks')) {
                throw new \\Exception('Duplicate entry');
            }
            echo "made $principal $uri\\n";
        }
    }
}
namespace OCP {
    class Server { static function get($name) { return new \\Nextcloud(); } }
}
"""


def test_one_persons_calendars_keep_nobody_from_a_task_list(tmp_path):
    """A calendar that somebody had called tasks ended the lists of all who came after him."""
    if not PHP:
        pytest.skip("there is no PHP (RF_PHP names one)")
    (tmp_path / "base.php").write_text(CALENDARS)
    script = (RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-lists.php").read_text()
    (tmp_path / "lists.php").write_text(script.replace("/var/www/nextcloud/lib/base.php", str(tmp_path / "base.php")))
    done = subprocess.run([PHP, tmp_path / "lists.php"], capture_output=True, text=True)
    assert re.findall(r"^made (.*)$", done.stdout, re.M) == ["principals/users/anna tasks-3", "principals/users/clara tasks"]
    assert done.returncode == 1 and "task list for principals/users/bernd: Duplicate entry" in done.stderr


def test_the_probe_asks_nextcloud_to_skip_the_trash_bin(monkeypatch):
    """Nextcloud empties the bin for files only when it lacks space. Calendar items go to their bin regardless."""
    health, asked = load(RECIPES / "nextcloud/files/usr/lib/richtfest/nextcloud-health", "health"), []

    def answer(request, timeout):
        asked.append(request)
        raise health.urllib.error.HTTPError(request.full_url, 405, "", {}, None)

    monkeypatch.setattr(health.urllib.request, "urlopen", answer)
    dav = health.Client("http://x", "localhost", "pw")
    for method in ("PUT", "DELETE"):
        dav(method, "files/x", fine=(405,))
    bins = [{name for name, _ in request.header_items() if "trashbin" in name.lower()} for request in asked]
    assert [len(names) for names in bins] == [0, 2]


HEALTH = sorted(RECIPES.glob("*/files/usr/lib/richtfest/*-health"))


@pytest.mark.parametrize("path", HEALTH, ids=lambda path: path.name)
def test_no_probe_gives_up_before_its_node(path):
    """A first login makes a home and a calendar. On an emulated node a healthy guest was called sick, because its script gave up after a minute."""
    script = load(path, "health")
    recipe = yaml.safe_load((path.parents[4] / "recipe.yaml").read_text())
    asked = [probe.get("seconds", 30) for probe in recipe["health"]["probes"] if path.name in probe.get("argv", [""])[0]]
    assert asked and 4 * max(asked) <= script.guest.PATIENCE
    source = path.with_name({"swarm-health": "swarm.py", "kubernetes-health": "kube.py"}.get(path.name, path.name))
    limits = re.findall(r"timeout[=(]([^,)]+)|create_connection\(\(.*?\), ([^,)]+)", source.read_text())
    assert limits and {one or other for one, other in limits} == {"guest.PATIENCE"}


def test_a_setting_encrypted_with_the_builds_secret_fails_the_build(nextcloud_build, monkeypatch, capsys):
    build, _ = nextcloud_build
    monkeypatch.setattr(build.guest, "run", lambda *argv, **_: subprocess.CompletedProcess(argv, 0, "mail/token\n"))
    with pytest.raises(SystemExit) as end:
        build.forget_identity()
    assert end.value.code == 2 and "mail/token" in capsys.readouterr().out
