# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest user` and `richtfest group` on a real node, against the real applications in containers."""

import fcntl
import os
import pathlib
import random
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from identity_office import (WITHOUT_NEXTCLOUD, add_cloud, add_crm, add_files, cloud_client, cloud_marks, crm_session,
                             crm_user, home_marks, rename_group, rename_outside, smb, wait_listening)
from identity_walk import Walk
from test_office import application, binds

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import dolibarr
from richtfest_lab.errors import LabError
from richtfest_lab.guests.domain import SHARED, Domain
from richtfest_lab.guests.managed import Manager
from richtfest_lab.inputs.staff import LARGE_IMPORT, LARGE_IMPORT_USERS
from richtfest_lab.suite import LOGS

DRIVE = "Office%20(files)"
needs_nextcloud = pytest.mark.skipif(bool(WITHOUT_NEXTCLOUD), reason=WITHOUT_NEXTCLOUD or "")


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "identity")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def node(domain, program):
    return Manager(domain, program)


@pytest.fixture(scope="module")
def files(node):
    return add_files(node)


@pytest.fixture(scope="module")
def crm(node):
    return add_crm(node)


@pytest.fixture(scope="module")
def cloud(node):
    return None if WITHOUT_NEXTCLOUD else add_cloud(node)


@pytest.mark.core
def test_details_are_set_together_or_not_at_all(domain, node):
    password = node.hire("anna")
    domain.dc.run("samba-tool", "ou", "add", "OU=Büro")
    assert node.json("group", "add", "hr")["created"]
    wanted = {"surname": "O'Neu, Dr.", "mail": "neu@test.example", "ou": "Büro", "expires": "2099-03-31"}
    node.run("user", "set", "ANNA", "--add-groups", "hr", *(f"--{key}={value}" for key, value in wanted.items()))
    before = node.users()["anna"]
    assert wanted.items() <= before.items() and before["groups"] == ["hr", "office"]
    for option, message in (("--ou=Lager", "no OU"), ("--ou=Richtfest", "reserved"), ("--expires=31.3.", "no date"),
                            ("--remove-groups=sales", "no group"), ("--remove-groups=Domain Users", "primary group"),
                            ("--mail=nobody", "not an e-mail"), ("--clear=name", "--clear takes"),
                            ("--given=Third", "given twice")):
        assert message in node.run("user", "set", "anna", "--given=Other", option, status=64)
    assert node.users()["anna"] == before
    node.run("user", "set", "anna", "--expires=2020-01-01", "--clear=mail,ou,groups")
    assert re.search(r"anna +ended", node.run("user", "list")) and not binds(domain.dc, "anna", password)
    after = node.json("user", "set", "anna", "--expires=never")
    assert (after["mail"], after["ou"], after["groups"], after["expires"]) == ("", "", [], None)
    assert binds(domain.dc, "anna", password)


@pytest.mark.core
@pytest.mark.slow
def test_a_group_is_deleted_only_when_nothing_needs_it(domain, node):
    node.hire("bea")
    node.run("group", "add", "Vertrieb Süd", "bea")
    assert {"name": "Vertrieb Süd", "members": ["bea"], "built_in": False, "used_by": []} in node.json("group",
                                                                                                      "list")["groups"]
    for words, message in ((["Vertrieb Süd"], "still has"), (["office"], "profile"), (["Domain Admins"], "built-in")):
        assert message in node.run("group", "remove", *words, status=64)
    assert "share their names" in node.run("group", "add", "bea", status=64)
    assert "no user" in node.run("group", "add", "never", "bea", "nobody", status=64)
    domain.dc.run("samba-tool", "group", "addmembers", "office", "Vertrieb Süd")
    assert "nested" in node.run("group", "remove", "office", "bea", status=64)
    node.run("group", "remove", "Vertrieb Süd", "bea")
    assert node.json("group", "remove", "Vertrieb Süd")["deleted"]
    assert not {"never", "Vertrieb Süd"} & set(node.json("user", "list")["groups"])


@pytest.mark.core
def test_a_service_accounts_password_works_at_once_and_for_good(domain, node):
    node.hire("scanner", "--service")
    password = domain.dc.account("reset", name="scanner", must_change=True)["password"]
    assert binds(domain.dc, "scanner", password) and node.users()["scanner"]["service"]
    assert "66048" in domain.dc.run("samba-tool", "user", "show", "scanner", "--attributes=userAccountControl").stdout


@pytest.mark.core
@pytest.mark.slow
def test_names_that_are_taken_or_reserved_are_refused(node):
    node.hire("carl")
    node.hire("cleo")
    node.hire("cyra")
    node.run("user", "disable", "cleo")
    node.run("user", "set", "cyra", "--expires=2020-01-01")
    for words, message in {"retire carl --to=cyra": "cannot take", "set Administrator --expires=2099-01-01": "built-in",
                           "rename carl office": "already has", "rename carl mail": "system account",
                           "rename carl cleo": "was disabled", "rename carl jörg": "a to z",
                           "rename carl con": "device name", "rename carl LPT1.x": "device name",
                           "rename Administrator boss": "built-in", "rename nobody x": "no user",
                           "retire carl --to=carl": "cannot take", "retire carl --to=cleo": "cannot take",
                           "retire carl --to=nobody": "no user", "retire richtfest-probe": "no user"}.items():
        assert message in node.run("user", *words.split(), status=64)
    node.run("user", "rename", "carl", "Carla")
    node.run("user", "rename", "carl", "Carla")
    assert "now called Carla" in node.run("user", "retire", "carl", status=64)
    assert not node.users()["Carla"]["disabled"]
    assert "device name" in node.run("user", "add", "aux")
    node.hire("cora")
    retired = node.json("user", "retire", "cleo", "--to=Carla")["name"]
    assert "already handed over" in node.run("user", "retire", retired, "--to=cora", status=64)


@pytest.mark.core
def test_a_primary_group_is_listed_and_left(domain, node):
    node.hire("prima")
    for words in (("user", "set", "prima", "--groups=office"), ("group", "remove", "first", "prima"),
                  ("user", "retire", "prima")):
        node.run("group", "add", "first", "prima")
        domain.dc.run("samba-tool", "user", "setprimarygroup", "prima", "first")
        assert "first" in node.users()["prima"]["groups"] and "prima" in node.run("group", "remove", "first", status=64)
        node.run(*words)
        assert "prima" not in domain.dc.run("samba-tool", "group", "listmembers", "first").stdout


@pytest.mark.core
def test_a_disabled_user_whom_another_tool_enables_is_reported(domain, node):
    node.hire("erik")
    node.run("user", "disable", "erik")
    domain.dc.run("samba-tool", "user", "enable", "erik")
    assert "conflict" in node.run("user", "list") and "has enabled erik" in domain.dc.condition()["warning"]
    node.run("user", "disable", "erik")
    assert "conflict" not in node.run("user", "list") and not domain.dc.condition()["warning"]
    node.run("user", "add", "--service", "copier")
    assert "cannot take over" in node.run("user", "retire", "erik", "--to=copier", status=64)


@pytest.mark.core
def test_a_reused_name_does_not_stand_for_its_retired_holder(domain, node, files):
    node.hire("tilde")
    node.hire("tom")
    with node.missing(files):
        retired = [node.json("user", "retire", "tom", status=3)["name"] for _ in ("first", "repeated")]
    assert retired[0] == retired[1] and not node.catch_up()
    for change in (("delete", "tom"), ("rename", "tom", "--samaccountname=thomas")):
        node.hire("tom")
        domain.dc.run("samba-tool", "user", *change)
        for options in ((), ("--to=tilde",)):
            assert f"already retired as {retired[0]}" in node.run("user", "retire", "tom", *options, status=64)
    for words in (("add", "tom"), ("rename", "tilde", "tom")):
        assert "thomas still has the login" in node.run("user", *words, status=64)
    assert "stays disabled" in node.run("user", "rename", retired[0], "tom.old")
    node.hire("theo")
    node.run("user", "disable", "theo")
    domain.dc.run("samba-tool", "user", "delete", "theo")
    node.run("user", "retire", "theo")
    refusal = node.run("user", "retire", "theo", "--to=tilde", status=64)
    node.run("user", "retire", refusal.split("retired as ")[1].split(". ")[0], "--to=tilde")


@pytest.mark.core
def test_a_rename_does_not_undo_a_simultaneous_disable(domain, node):
    def wait_for_waiters(count):
        pattern = rf"-> FLOCK .*:{os.fstat(lock.fileno()).st_ino} "
        wait_for(lambda: len(re.findall(pattern, pathlib.Path("/proc/locks").read_text())) == count, "the commands")

    password = node.hire("tara")
    with ThreadPoolExecutor() as pool, node.node.path("/run/richtfest/revocations.lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        disabled = pool.submit(node.run, "user", "disable", "tara")
        wait_for_waiters(1)
        renamed = pool.submit(node.run, "user", "rename", "tara", "tara.neu", status=3)
        wait_for_waiters(2)
    assert "is disabled" in disabled.result() and "another command" in renamed.result()
    node.run("user", "rename", "tara", "tara.neu")
    assert node.users()["tara.neu"]["disabled"] and not binds(domain.dc, "tara.neu", password)


@pytest.mark.core
def test_a_request_may_be_larger_than_a_command_of_the_guest_agent(domain, node):
    node.node.path("/run/many.csv").write_text(LARGE_IMPORT)
    assert len(node.json("user", "import", "--dry-run", "/run/many.csv")["created"]) == LARGE_IMPORT_USERS
    assert not list(domain.dc.path("/run").glob("richtfest-input-*"))


@pytest.mark.core
@pytest.mark.slow
def test_a_restored_controller_repeats_every_change(domain, node):
    def state():
        users = {name: user | {"password_expired": None} for name, user in node.users().items()}
        return users, node.json("group", "list")

    for name in ("dora", "dirk", "doris"):
        node.hire(name, f"--mail={name}@test.example")
    node.run("group", "add", "obsolete")
    with node.undone(domain.dc):
        node.run("group", "remove", "obsolete")
        node.run("group", "add", "team", "dora")
        for old, new in (("dora", "swap"), ("dirk", "dora"), ("swap", "dirk")):
            node.run("user", "rename", old, new)
        node.run("user", "retire", "doris", "--to", "dora")
        node.hire("doris", "--service")
        node.run("user", "set", "doris", "--surname=Neu", "--groups=team", "--expires=2099-01-01")
        before = state()
    wait_listening(domain.dc)
    assert state() == before
    assert "doris had been added" in domain.dc.condition()["warning"]
    assert binds(domain.dc, "doris", node.json("user", "reset", "doris")["password"])
    assert not domain.dc.condition()["warning"]


@pytest.mark.core
@pytest.mark.slow
def test_a_restored_controller_returns_no_groups_to_a_rehired_user(domain, node):
    node.hire("rena")
    node.run("group", "add", "Domain Admins", "rena")
    assert "never" in node.run("user", "set", "rena", "--expires=9999-12-30", status=64)
    with node.undone(domain.dc):
        node.run("user", "enable", retired := node.json("user", "retire", "rena")["name"])
        node.run("group", "add", "office", retired)
        node.run("user", "rename", retired, "rena")
        assert node.users()["rena"]["groups"] == ["office"]
    wait_listening(domain.dc)
    assert not node.catch_up() and node.users()["rena"]["groups"] == ["office"]


@pytest.mark.core
def test_a_rename_with_another_tool_counts_from_the_next_login(domain, node, files, crm):
    password = node.hire("emma")
    assert smb(domain, "emma", password, "Home", "put /etc/hosts emma/mark-emma") is not None
    number = crm_user(session := crm_session(crm, "emma", password))
    rename_outside(domain, "emma", "Emma.Neu")
    other = domain.hire("emma")
    assert crm_user(crm_session(crm, "emma", other)) not in (None, number)
    assert smb(domain, "emma", other, "Home", "put /etc/hosts emma/mark-other") is not None
    assert home_marks(domain, "emma", other) == {"mark-other"}
    assert crm_user(crm_session(crm, "emma.neu", password)) == number
    assert "emma.neu" in smb(domain, "Emma.Neu", password, "Home", "ls; ls emma.neu/mark-emma")
    node.run("user", "set", "emma.neu", "--surname=Köhler", "--mail=neu@test.example")
    assert session.call("model.res.user.get_preferences", False, {})["name"] == "Eva Köhler"
    node.run("user", "disable", "emma.neu")
    assert not crm_user(session) and crm_session(crm, "emma", other)


@pytest.mark.core
@pytest.mark.slow
def test_enable_frees_a_leavers_name_but_not_her_data(domain, node, files, crm):
    password = node.hire("lena")
    assert smb(domain, "lena", password, "Home", "put /etc/hosts lena/mark-lena") is not None
    number = crm_user(crm_session(crm, "lena", password))
    node.run("user", "disable", "lena")
    domain.dc.run("samba-tool", "user", "delete", "lena")
    assert "user retire lena" in node.run("user", "add", "lena", status=64)
    assert "was retired" in node.run("user", "enable", "lena")
    other = node.hire("lena")
    assert crm_user(crm_session(crm, "lena", other)) not in (None, number)
    assert home_marks(domain, "lena", other) == set()
    assert list(files.path("/srv/home").rglob("mark-lena"))


@pytest.mark.core
@pytest.mark.slow
def test_disabling_without_the_controller_reaches_the_names_present_holder(domain, node, files, crm):
    node.hire("nora")
    node.run("user", "reset", "nora")
    domain.dc.run("samba-tool", "user", "delete", "nora")
    password = domain.hire("nora")
    session = crm_session(crm, "nora", password)
    with node.missing(domain.dc):
        node.run("user", "disable", "nora", status=3)
    assert not crm_user(session) and home_marks(domain, "nora", password) is None
    assert not node.catch_up() and not binds(domain.dc, "nora", password)
    node.run("user", "enable", "nora")
    assert crm_session(crm, "nora", password) and home_marks(domain, "nora", password) == set()


@pytest.mark.core
@pytest.mark.slow
def test_an_expired_account_is_neither_enabled_nor_retired(node):
    node.hire("edda")
    node.run("user", "set", "edda", "--expires=2020-01-01")
    node.run("user", "disable", "edda")
    assert "user set edda --expires never" in node.run("user", "enable", "edda", status=3)
    assert all("has expired" in node.json("user", verb, "edda")["note"] for verb in ("reset", "unlock"))
    assert node.users()["edda"]["disabled"]


@pytest.mark.core
@pytest.mark.slow
def test_retiring_frees_a_principal_name_of_its_own(domain, node):
    node.hire("pm")
    domain.dc.run("samba-tool", "user", "rename", "pm", "--upn=paul.m@ad.test.example")
    node.run("user", "retire", "pm")
    assert binds(domain.dc, "paul.m", node.hire("paul.m"))


@pytest.mark.core
def test_a_ticket_does_not_outlive_a_membership(domain, node, files):
    def opens():
        return domain.dc.run("smbclient", "//files.ad.test.example/Office", "-N", "--use-krb5-ccache=/run/fay", "-c",
                             "ls", check=False).returncode == 0

    password = node.hire("fay")
    node.run("group", "add", "payroll", "fay")
    domain.dc.run("kinit", "-c", "/run/fay", "fay", input=password)
    node.run("group", "remove", "payroll", "fay")
    assert opens()  # no share names that group
    node.run("group", "remove", "office", "fay")
    assert not opens()
    password = node.json("user", "add", "finn")["password"]
    node.run("group", "add", "interns")
    domain.dc.run("samba-tool", "group", "addmembers", "office", "interns")
    files.program("files-account", "follow")
    with node.missing(files):  # it never sees this membership
        node.run("group", "add", "interns", "finn")
    domain.dc.run("kinit", "-c", "/run/fay", "finn", input=password)
    assert opens()
    node.run("group", "remove", "interns", "finn")
    assert not opens()


@pytest.mark.core
@pytest.mark.slow
def test_a_second_retirement_hands_over_again(domain, node, files):
    name, password, heir = "rita", node.hire("rita"), node.hire("rolf")
    for mark in ("mark-first", "mark-second"):
        node.run("user", "enable", name)
        assert smb(domain, name, password, "Home", f"put /etc/hosts {name}/{mark}") is not None
        name = node.json("user", "retire", name, "--to=rolf")["name"]
        assert mark in home_marks(domain, "rolf", heir)


@pytest.mark.core
@pytest.mark.slow
def test_a_renamed_group_keeps_its_access_and_a_namesake_gets_none(domain, node, files, crm, cloud):
    def access(name):
        password = passwords[name]
        found = {smb(domain, name, password, "Office", "ls") is not None, bool(crm_session(crm, name, password))}
        return found | {bool(cloud_client(cloud, name, password))} if cloud else found

    passwords = {name: node.json("user", "add", name)["password"] for name in ("gerda", "gustav")}
    node.run("group", "add", "nested", "gerda")
    domain.dc.run("samba-tool", "group", "addmembers", "office", "nested")
    rename_group(domain, "office", "board")
    try:
        node.run("group", "add", "office", "gustav")
        node.follow()
        assert (access("gerda"), access("gustav")) == ({True}, {False})
        for guest in files, crm:
            assert "the group office was renamed to board" in guest.condition()["warning"]
    finally:
        domain.dc.run("samba-tool", "group", "delete", "office")
        rename_group(domain, "board", "office")
    node.follow()
    assert not files.condition()["warning"]


@pytest.mark.core
def test_a_newcomer_does_not_get_the_recycle_bin_of_a_retired_admin(domain, node, files):
    password = node.hire("boss")
    node.run("group", "add", "Domain Admins", "boss")
    assert smb(domain, "boss", password, "Office", "put /etc/hosts mark-boss; del mark-boss") is not None
    name, other = node.json("user", "retire", "boss")["name"], node.hire("boss")
    assert smb(domain, "boss", other, "Office", 'get "Recycle Bin/boss/mark-boss" -') is None
    assert files.path(f"/srv/shares/office/Recycle Bin/{name}/mark-boss").exists()


@pytest.mark.core
def test_a_short_random_walk(node, files, crm, cloud):
    Walk(node, random.Random(1), "a").run(14)


@pytest.mark.long
@pytest.mark.parametrize("seed", os.environ.get("RF_MODEL_SEEDS", "2 3 4").split())
def test_a_long_random_walk(node, files, crm, cloud, seed):
    Walk(node, random.Random(int(seed)), f"s{seed}").run(40)


@pytest.mark.core
def test_the_crm_takes_a_password_as_it_is_typed(domain, node, crm):
    node.hire("yvonne")
    domain.dc.run("samba-tool", "user", "setpassword", "yvonne", "--newpassword", password := "Aa1-Fläche 20m² ½")
    assert crm_session(crm, "yvonne", password) and not crm_session(crm, "yvonne", "")


@pytest.mark.core
def test_an_address_that_is_anothers_login_or_address_gets_a_warning(node):
    node.hire("yara", "--mail=yves@ad.test.example")
    assert "yara also has the address" in node.run("user", "add", "yves")
    assert "yara also has the address yara@" in node.run("user", "set", "yves", "--mail=yara@ad.test.example")
    assert "note" not in node.json("user", "add", "desk1", "--mail=desk@test.example")
    assert "desk1" in node.json("user", "add", "desk2", "--mail=Desk@test.example")["note"]
    assert "desk2" in node.json("user", "set", "desk1", "--mail=desk@test.example")["note"]


@pytest.mark.long
@needs_nextcloud
def test_nextcloud_shows_a_share_with_the_users_own_rights(domain, node, files, cloud):
    def configure(drives):
        cloud.description["settings"]["drives"] = drives
        cloud.provision()

    owner, other = node.hire("ines"), node.hire("ivo")
    cloud.description["drives"] = [{"server": "files.ad.test.example", "share": "Office", "groups": ["office"]}]
    configure(True)
    assert smb(domain, "ines", owner, "Office", "mkdir HR; put /etc/hosts HR/mark-hr; put /etc/hosts mark-all")
    domain.dc.run("smbcacls", "//files.ad.test.example/Office", "HR/mark-hr", "-U", "ines", "--set",
                  r"ACL:AD\ines:ALLOWED/0/FULL", PASSWD=owner)
    assert b"localhost" in cloud_client(cloud, "ines", owner).download(f"{DRIVE}/HR/mark-hr")
    colleague = cloud_client(cloud, "ivo", other)
    assert b"localhost" in colleague.download(f"{DRIVE}/mark-all")
    with pytest.raises(LabError, match="status (40[34]|503)"):
        colleague.download(f"{DRIVE}/HR/mark-hr")
    colleague.upload(f"{DRIVE}/from-cloud", b"text")
    assert files.path("/srv/shares/office/from-cloud").stat().st_uid == int(files.run("id", "-u", r"AD\ivo").stdout)
    configure(False)
    assert cloud_marks(cloud, "ivo", other) == set()


@pytest.fixture
def drives(files, cloud):
    wanted = [{"server": "files.ad.test.example", "share": "Office", "groups": ["office"]}]
    if not cloud.description["settings"].get("drives") or cloud.description["drives"] != wanted:
        cloud.description["drives"], cloud.description["settings"]["drives"] = wanted, True
        cloud.provision()
    return cloud


@pytest.mark.long
@needs_nextcloud
def test_nextcloud_keeps_no_copies_of_a_drives_files(node, files, drives):
    client = cloud_client(drives, "tina", node.hire("tina"))
    for path in (f"{DRIVE}/copy-drive", "copy-own"):
        client.upload(path, b"first")
        client.upload(path, b"second")
        client.remove(path)
    assert {path.stem for path in drives.path("/srv/nextcloud/data/tina").rglob("copy-*")
            if "drive" in path.name or path.parent.name == "files"} == {"copy-own"}
    assert files.path("/srv/shares/office/Recycle Bin/tina/copy-drive").read_text() == "second"


@pytest.mark.long
@needs_nextcloud
def test_nextcloud_forgets_the_names_in_a_closed_folder(domain, node, drives):
    passwords = {name: node.hire(name) for name in ("max", "mia", "mona")}
    node.run("group", "add", "legal", "max", "mia")
    assert smb(domain, "max", passwords["max"], "Office", "mkdir Legal; put /etc/hosts Legal/lawsuit")
    _, member, colleague = clients = [cloud_client(drives, *login) for login in passwords.items()]
    assert all("lawsuit" in client.listing(f"{DRIVE}/Legal") and client.search("lawsuit") for client in clients)
    domain.dc.run("smbcacls", "//files.ad.test.example/Office", "Legal", "-U", "max", "--set",
                  r"ACL:AD\legal:ALLOWED/OI|CI/FULL", PASSWD=passwords["max"])
    node.run("user", "retire", "max")
    newcomer = cloud_client(drives, "max", node.hire("max"))
    assert newcomer.may() and not newcomer.search("lawsuit")
    assert "lawsuit" not in colleague.listing(f"{DRIVE}/Legal") and not colleague.search("lawsuit")
    node.run("group", "remove", "legal", "mia")
    assert not member.search("lawsuit") and "lawsuit" not in member.listing(f"{DRIVE}/Legal")
    node.run("group", "add", "legal", "mia")
    assert "lawsuit" in member.listing(f"{DRIVE}/Legal")


@pytest.mark.long
@needs_nextcloud
def test_a_drive_returns_at_the_first_login_with_a_new_password(domain, node, drives):
    phone = cloud_client(drives, "ute", node.hire("ute")).device()
    phone.upload(f"{DRIVE}/from-phone", b"text")
    domain.dc.run("samba-tool", "user", "setpassword", "ute", f"--newpassword={SHARED}")
    for _ in range(12):
        with pytest.raises(LabError):
            phone.download(f"{DRIVE}/from-phone")
    for client in cloud_client(drives, "ute", SHARED), phone:
        assert client.download(f"{DRIVE}/from-phone") == b"text"


@pytest.mark.long
@needs_nextcloud
def test_a_drive_opens_after_a_login_by_email_address_and_after_a_rename(node, drives):
    password = node.hire("vera", "--mail=v.m@test.example")
    cloud_client(drives, "v.m@test.example", password).upload(f"{DRIVE}/by-mail", b"text")
    node.run("user", "rename", "vera", "vera.neu")
    assert cloud_client(drives, "vera.neu", password).download(f"{DRIVE}/by-mail") == b"text"


@pytest.mark.long
@needs_nextcloud
def test_drives_and_team_folders_take_a_groups_new_name(domain, node, drives):
    password = node.hire("wilma")
    rename_group(domain, "office", "crew")
    try:
        drives.description["drives"][0]["groups"] = ["crew"]
        drives.description["settings"] |= {"group": "crew", "folder": "Crew"}
        drives.provision()
        client = cloud_client(drives, "wilma", password)
        assert client.listing(DRIVE) and client.listing("Crew")
    finally:
        rename_group(domain, "crew", "office")
        drives.description["settings"] |= {"group": "office", "drives": False}
        drives.provision()


@pytest.mark.long
def test_a_recreated_group_takes_the_place_of_the_deleted_one(domain, node, crm, cloud):
    def use(group):
        for guest in filter(None, (crm, cloud)):
            guest.description["settings"]["group"] = group
            guest.provision()

    password = node.hire("xenia")
    domain.dc.run("samba-tool", "group", "add", "again")
    try:
        use("again")
        domain.dc.run("samba-tool", "group", "delete", "again")
        wait_listening(crm)
        assert not crm_session(crm, "xenia", password)
        node.run("group", "add", "again", "xenia")
        node.follow()
        wait_listening(crm)
        assert crm_session(crm, "xenia", password) and (not cloud or cloud_client(cloud, "xenia", password))
    finally:
        use("office")


@pytest.mark.long
def test_the_desktop_follows_a_person(domain, node):
    def log_in(name, secret):
        return ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", name, input=secret, check=False).returncode == 0

    ts = domain.add("ts1", "terminal-server")
    ts.provision()
    node.adopt(ts)
    password, heir = node.hire("jana"), node.hire("jens")
    assert log_in("jana", password) and log_in("jens", heir)
    wait_for(ts.path("/home/jana").exists, "her home")
    ts.run("runuser", "-u", "jana", "--", "touch", "/home/jana/mark-jana")
    node.run("user", "rename", "jana", "jana.neu")
    assert log_in("jana.neu", password) and ts.path("/home/jana.neu/mark-jana").exists()
    second = node.json("user", "reset", "jana.neu")["password"]
    with domain.disconnected(ts):
        assert not log_in("jana.neu", password) and log_in("jens", heir)
    wait_for(lambda: log_in("jana.neu", second), "SSSD to be online", 120, 5)
    name = node.json("user", "retire", "jana.neu", "--to=jens")["name"]
    ts.run("runuser", "-u", "jens", "--", "touch", f"/home/jens/from-{name}/mark-jana")
    assert log_in("jana.neu", node.hire("jana.neu"))
    wait_for(ts.path("/home/jana.neu").exists, "the newcomer's home")
    assert not ts.path("/home/jana.neu/mark-jana").exists()
    domain.dc.run("samba-tool", "user", "rename", "jana.neu", "--samaccountname=jule", "--force-new-cn=jule",
                  "--upn=jule@ad.test.example")
    uid = ts.path("/home/jana.neu").stat().st_uid
    node.hire("jana.neu")
    ts.program("ts-account", "follow")
    assert not ts.run("pgrep", "--runstates", "D,R,S", "--uid", uid, check=False).stdout
    node.run("user", "add", "jonas")
    assert "may not use the terminal server" in node.run("user", "retire", "jule", "--to=jonas", status=3)
    node.run("group", "add", "office", "jonas")
    ts.run("systemctl", "start", "richtfest-accounts.service")  # the timer's next run
    assert ts.path("/home/jonas/.profile").exists() and list(ts.path("/home/jonas").glob("from-jule.*"))
    assert not log_in("mail", domain.hire("mail"))
    node.run("group", "remove", "office", "jens")
    assert not ts.run("pgrep", "--runstates", "D,R,S", "--uid", "jens", check=False).stdout
    ts.program("ts-health", "desktop", given=SHARED)


@pytest.mark.long
def test_dolibarr_follows_a_person(domain, node):
    def user(name):
        return erp.run("mariadb", "-N", "dolibarr", "-e",
                       f"SELECT rowid, lastname, email FROM llx_user WHERE login = '{name}'").stdout.split()

    erp = node.adopt(application(domain, "erp", "dolibarr"))
    password = node.hire("kim", "--mail=info@test.example")
    dolibarr.Dolibarr(erp.site).login("kai", node.hire("kai", "--mail=info@test.example"))
    assert "kai has no email address" in erp.condition()["warning"]
    node.run("user", "set", "kai", "--mail=kai@test.example", "--surname=Neu")
    assert user("kai")[1:] == ["Neu", "kai@test.example"] and not erp.condition()["warning"]
    before, session = user("kim"), dolibarr.Dolibarr(erp.site).login("kim", password)
    rename_outside(domain, "kim", "kim.neu")
    other = node.hire("kim")
    assert user("kim.neu") == before and user("kim")[0] != before[0]
    assert dolibarr.LOGOUT not in session.page(dolibarr.LOGIN).text
    dolibarr.Dolibarr(erp.site).login("kim", other)
    session = dolibarr.Dolibarr(erp.site).login("kim.neu", password)
    node.run("user", "retire", "kim.neu")
    assert dolibarr.LOGOUT not in session.page(dolibarr.LOGIN).text
