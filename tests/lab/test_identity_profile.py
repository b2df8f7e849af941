# SPDX-License-Identifier: GPL-3.0-or-later
"""The profile and the `user` commands share a domain's users, over years of renames, retirements and reused names."""

import json
import os

import pytest
from identity_office import rename_group, smb, wait_listening

from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain
from richtfest_lab.guests.managed import Manager
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
MADE = "/var/lib/samba/richtfest/made.json"
AGAIN = " (removed earlier by a command)"


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "identity-profile")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def node(domain, program):
    return Manager(domain, program, vpn=True)


@pytest.fixture(scope="module")
def files(domain, node):
    guest = domain.add("files", "file-server", group=None, shares=[{"name": "Office", "write": ["office"]}], home=True,
                       home_disk=2, home_quota_gb=0.03)
    attach_disk(domain, guest, 2, 1 << 30)
    guest.provision()
    return node.adopt(guest)


def apply(node, *users, groups=()):
    named = {"office", *groups, *(name for user in users for name in user.get("groups", []))}
    return node.apply(users=list(users), groups=sorted(named))


def details(node, name):
    user = node.users()[name]
    return user["groups"], user["surname"], user["mail"]


def test_renaming_a_user_of_the_profile_returns_nothing(node):
    clara = {"name": "clara", "surname": "Alt", "mail": "alt@test.example", "groups": ["office", "hr"]}
    assert apply(node, clara) == ["create the group hr", "create the user clara", "add clara to office",
                                  "add clara to hr"]
    node.run("user", "set", "clara", "--surname=Neu", "--mail=neu@test.example", "--remove-groups=hr")
    node.run("user", "rename", "clara", "clara.neu")
    node.run("user", "add", "clara")
    clara["groups"].append("party")
    assert apply(node, clara) == ["create the group party", "add clara.neu to party"]
    assert "clara is now called clara.neu" in node.said
    assert apply(node, clara := clara | {"name": "clara.neu"}) == [] and "note: " not in node.said
    assert details(node, "clara.neu") == (["office", "party"], "Neu", "neu@test.example")
    assert details(node, "clara") == ([], "", "")
    assert apply(node, clara | {"groups": ["office"]}) == [] and "group remove party clara.neu" in node.said
    assert apply(node, clara) == [f"add clara.neu to hr{AGAIN}"] and "overrides an earlier command" in node.said
    assert "hr" in node.users()["clara.neu"]["groups"]


def test_renaming_a_group_returns_no_member(domain, node):
    apply(node, {"name": "bea", "groups": ["payroll"]})
    node.run("group", "remove", "payroll", "bea")
    rename_group(domain, "payroll", "wages")
    node.run("group", "add", "payroll")
    assert apply(node, {"name": "bea", "groups": ["payroll"]}, {"name": "bob", "groups": ["payroll"]}) == [
        "create the user bob", "add bob to wages"]
    assert apply(node, {"name": "bea", "groups": ["wages"]}, {"name": "bob", "groups": ["wages"]}) == []
    assert [node.users()[name]["groups"] for name in ("bea", "bob")] == [[], ["wages"]]


def test_plan_names_a_deleted_group_that_a_new_membership_creates_again(domain, node):
    apply(node, groups=["choir"])
    domain.dc.run("samba-tool", "group", "delete", "choir")
    assert apply(node, groups=["choir"]) == []
    assert apply(node, {"name": "cora", "groups": ["choir"]}) == ["create the group choir", "create the user cora",
                                                                  "add cora to choir"]


def test_the_record_of_an_earlier_release_is_bound_to_the_renamed_users(domain, node):
    users = [{"name": name, "surname": "Alt", "groups": ["legal", "audit"]} for name in ("Olga", "otto", "oda")]
    apply(node, *users)
    domain.dc.path(MADE).write_text(json.dumps({
        "groups": ["audit", "legal", "office"], "kept": [], "rules": {}, "units": [],
        "members": {user["name"]: user["groups"] for user in users},
        "users": {user["name"]: {"displayName": "Alt", "sn": "Alt"} for user in users}}))
    for name in ("olga", "otto", "oda"):
        node.run("user", "set", name, "--surname=Neu", "--clear=groups")
    node.run("user", "rename", "olga", "olga.neu")
    node.run("user", "rename", "otto", "otto.neu")
    node.run("user", "add", "otto")
    rename_group(domain, "audit", "review")
    assert apply(node, *users) == [] and "otto is now called otto.neu" in node.said
    names = ("olga.neu", "otto.neu", "oda")
    assert apply(node, *({"name": name, "surname": "Alt", "groups": ["legal", "review"]} for name in names)) == []
    assert [details(node, name) for name in (*names, "otto")] == [([], "Neu", "")] * 3 + [([], "", "")]


def test_the_entry_of_a_retired_user_gives_nobody_access(node):
    apply(node, {"name": "rudi"})
    retired = node.json("user", "retire", "rudi")["name"]
    node.run("user", "add", "rudi")
    assert apply(node, {"name": "rudi", "groups": ["office"]}) == [] and f"rudi is retired as {retired}" in node.said
    assert [node.users()[name]["groups"] for name in ("rudi", retired)] == [[], []]
    apply(node)
    assert apply(node, {"name": "rudi", "surname": "Neu", "groups": ["office"]}) == [
        "set the surname of rudi to Neu", "add rudi to office"]


@pytest.mark.slow
def test_a_restored_controller_does_not_apply_what_a_command_has_overruled(domain, node):
    apply(node, {"name": "rosa"})
    rosa = {"name": "rosa", "surname": "Alt", "groups": ["office"]}
    with node.undone(domain.dc):
        apply(node, rosa)
        node.run("user", "set", "rosa", "--surname=Neu", "--remove-groups=office")
    wait_listening(domain.dc)
    assert apply(node, rosa) == [] and details(node, "rosa") == ([], "Neu", "")


@pytest.mark.slow
def test_what_another_tool_has_removed_stays_so(domain, node):
    alma, bernd = {"name": "alma", "given": "Alma", "groups": ["office"]}, {"name": "bernd"}
    node.apply(units=["Werk"])
    apply(node, alma, bernd, groups=["old"])
    for words in ("user delete bernd", "group delete old", "group removemembers office alma", "ou delete OU=Werk",
                  "user rename alma --given-name=Maria", "domain passwordsettings set --min-pwd-length=13"):
        domain.dc.run("samba-tool", *words.split())
    assert node.apply(lockout=5) == [] and "bernd has no account" in node.said
    listed = node.json("user", "list")
    assert "old" not in listed["groups"] and "bernd" not in node.users()
    assert (node.users()["alma"]["given"], node.users()["alma"]["groups"]) == ("Maria", [])
    policy = domain.dc.run("samba-tool", "domain", "passwordsettings", "show").stdout
    assert "length: 13" in policy and "(attempts): 5" in policy
    assert "Werk" not in domain.dc.run("samba-tool", "ou", "list").stdout
    for _ in range(2):
        assert apply(node) == [] and "user disable alma" in node.said
    node.run("user", "disable", "alma")
    assert apply(node, bernd) == ["create the user bernd"] and "user disable alma" not in node.said


@pytest.mark.slow
@pytest.mark.parametrize("settings, status, message", [
    ({"users": [{"name": "nopass"}]}, 1, "no password was provided for nopass"),
    ({"groups": ["Support"], "users": [{"name": "support"}]}, 2, "both a user and a group"),
    ({"groups": [], "users": [{"name": "office", "groups": ["Domain Admins"]}]}, 2, "which is not a user"),
    ({"users": [{"name": "nopass", "groups": ["Administrator"]}]}, 2, "which is not a group")])
def test_a_user_who_cannot_be_created_is_reported(domain, node, settings, status, message):
    before, description = node.users(), domain.dc.description
    done = domain.dc.program("ad-provision", "-", check=False,
                             given=description | {"settings": description["settings"] | settings})
    assert done.returncode == status and message in done.stdout and node.users() == before


def test_leaving_the_profile_disables_the_renamed_user_and_not_the_namesake(node):
    generated = node.node.path(f"{STATE}/guests/dc1/generated.json")
    apply(node, {"name": "lisa"}, {"name": "lutz"})
    generated.write_text('["user.lisa", "user.lutz"]')
    for name in ("lisa", "lutz"):
        node.run("user", "rename", name, f"{name}.neu")
        node.run("user", "add", name)
    assert "keep lisa.neu (was lisa in the profile), disable lutz.neu (was lutz" in node.plan(
        users=[{"name": "lisa.neu"}])["users/dc1"]
    node.apply_through("users/dc1")
    assert [node.users()[name]["disabled"] for name in ("lisa", "lisa.neu", "lutz", "lutz.neu")] == [False] * 3 + [True]
    assert json.loads(generated.read_text()) == ["user.lisa.neu"]  # so she gets no password
    generated.unlink()


@pytest.mark.slow
def test_a_newcomer_keeps_the_vpn_device(node):
    def set_peers(**users):
        node.profile["access"] = {"vpn": {"endpoint": "192.0.2.1", "peers": [
            {"name": name, "user": user, "public_key": key(name)} for name, user in users.items()]}}
        node.configure()

    def key(name):
        return f"{name:A<42}A="

    def admitted():
        keys = node.node.run("wg", "show", "rf-vpn", "peers").stdout
        return {name for name in ("old", "late", "new") if key(name) in keys}

    node.hire("vera")
    set_peers(old="vera")
    node.run("user", "rename", "vera", "vera.b")
    node.run("user", "rename", "vera.b", "vera.c")
    node.hire("vera")
    set_peers(old="vera", late="vera.b", new="vera")
    node.apply_through("vpn")
    assert admitted() == {"old", "late", "new"}
    assert "peer old is left alone" in node.run("user", "disable", "vera") and admitted() == {"old", "late"}
    node.run("user", "enable", "vera")
    with node.missing(node.domain.dc):
        node.run("user", "disable", "vera.c", status=3)
    assert not admitted()
    assert "the VPN peer new is left alone" in node.run("user", "disable", "vera.c") and admitted() == {"new"}
    retired = node.json("user", "retire", "vera.c")
    assert retired["peers"] == ["old", "late"] and "peer new is left alone" in retired["note"] and admitted() == {"new"}
    del node.profile["access"]
    node.configure()


@pytest.mark.slow
def test_an_import_does_not_recreate_retired_and_renamed_users(node):
    node.node.path("/run/staff.csv").write_text("name,groups\nida,office\nivo,office\nines,office\n")
    node.run("user", "import", "/run/staff.csv")
    retired = node.json("user", "retire", "ida")["name"]
    node.run("user", "rename", "ivo", "ivo.neu")
    for options in (["--dry-run"], []):
        result = node.json("user", "import", *options, "/run/staff.csv")
        assert (result["created"], result["existing"]) == ([], ["ines"])
        assert [(row["line"], row["message"].partition(";")[0]) for row in result["skipped"]] == [
            (2, f"ida is retired as {retired}"), (3, "ivo is now called ivo.neu")]
    node.hire("ida")


@pytest.mark.slow
def test_a_new_guest_has_no_old_handover_to_do(domain, node):
    node.hire("lena"), node.hire("dora"), node.hire("gisa")
    for name in (node.json("user", "retire", "lena", "--to=dora")["name"], node.json("user", "retire", "dora")["name"]):
        domain.dc.run("samba-tool", "user", "delete", name)
    added = domain.add("second", "file-server", group=None, shares=[], home=True)
    added.provision()
    node.adopt(added)
    assert node.json("user", "disable", "gisa")["pending"] == {} and not added.condition()["warning"]


@pytest.mark.slow
def test_a_refused_handover_fails_no_other_command_and_can_be_cancelled(domain, node, files):
    domain.dc.run("sh", "-c", "head -c 16000000 /dev/urandom >/run/big")
    for name in ("quin", "ben"):
        assert smb(domain, name, node.hire(name), "Home", f"put /run/big {name}/big") is not None
    node.hire("gerd")
    said = node.run("user", "retire", "quin", "--to=ben", status=3)
    assert "quota of ben" in said and "handover is not finished" in said and "not reached" not in said
    assert node.json("user", "disable", "gerd")["pending"] == {} and "accounts/files" not in node.plan()
    assert "not handed over" in files.condition()["warning"]
    retired = node.json("user", "retire", "quin", status=3)
    assert list(retired["handovers"]) == list(retired["pending"]) == ["files"]
    assert "no unfinished handover" in node.run("user", "retire", "gerd", "--cancel-handover", status=64)
    domain.dc.run("samba-tool", "user", "delete", name := retired["name"])
    node.run("user", "retire", name, status=3)
    node.run("user", "retire", name, "--cancel-handover")
    assert "not handed over" not in (files.condition()["warning"] or "")
    heir = node.hire("hilde")
    node.run("user", "retire", name, "--to=hilde")
    assert smb(domain, "hilde", heir, "Home", f"ls hilde/from-{name}/big")


@pytest.mark.slow
def test_the_namesake_of_a_renamed_group_is_neither_used_nor_left(domain, node, files):
    def used_by():
        return {group["name"]: group["used_by"] for group in node.json("group", "list")["groups"]}

    apply(node)
    node.hire("nils")
    rename_group(domain, "office", "crew")
    node.run("group", "add", "office")
    assert (used_by()["crew"], used_by()["office"]) == (["dc1", "files"], [])
    with node.missing(files):
        assert (used_by()["crew"], used_by()["office"]) == (["dc1", "files"], [])
    said = node.run("group", "remove", "office", "nils")
    assert "nils is not a member of office" in said and "is unchanged" in said and "next login" not in said
    assert "not a member" in node.json("user", "set", "nils", "--remove-groups=office")["note"]
    assert "next login" in node.run("group", "remove", "crew", "nils")
    assert "the settings of dc1 use the group crew" in node.run("group", "remove", "crew", status=64)
    assert node.json("group", "remove", "office")["deleted"]
    rename_group(domain, "crew", "office")


@pytest.mark.slow
def test_removing_a_deleted_users_entry_spares_the_newcomer(domain, node):
    apply(node, {"name": "rita"})
    domain.dc.run("samba-tool", "user", "delete", node.json("user", "retire", "rita")["name"])
    node.hire("rita")
    apply(node)
    assert not node.users()["rita"]["disabled"]
