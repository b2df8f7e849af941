# SPDX-License-Identifier: GPL-3.0-or-later
"""How Nextcloud follows `richtfest user` and `richtfest group`."""

import json

import pytest
import test_identity
from identity_office import cloud_client, cloud_marks
from test_office import occ

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.dav import login_page_admits

pytestmark = [pytest.mark.long, test_identity.needs_nextcloud]
domain, node, cloud = test_identity.domain, test_identity.node, test_identity.cloud


def test_an_old_app_password_does_not_lock_the_account(node, cloud):
    phone = cloud_client(cloud, "gina", node.hire("gina")).device()
    password = node.json("user", "reset", "gina")["password"]
    wait_for(lambda: not phone.may(), "the end of Nextcloud's token cache", 30, 1)
    assert not any(phone.may() for _ in range(12))
    assert not node.users()["gina"]["locked"] and cloud_client(cloud, "gina", password)


def test_public_links_end_with_the_membership_and_stay_closed_after_a_handover(node, cloud):
    def link():
        return cloud.site.ask("GET", f"/public.php/dav/files/{token}").body == b"an offer"

    client, heir = cloud_client(cloud, "hana", node.hire("hana")), node.hire("hugo")
    client.upload("mark-hana", b"an offer")
    token = client.ocs("apps/files_sharing/api/v1/shares", path="/mark-hana", shareType=3)["token"]
    node.run("group", "remove", "office", "hana")
    assert not link()
    node.run("group", "add", "office", "hana")
    assert link()
    assert cloud_client(cloud, "heidi", node.hire("heidi"))
    node.run("group", "remove", "office", "heidi")
    node.run("user", "add", "outsider")
    retired = node.json("user", "retire", "hana", "--to=outsider", status=3)
    assert "may not use Nextcloud" in retired["pending"]["cloud"]
    assert "heidi may not use" in node.run("user", "retire", retired["name"], "--to=heidi", status=3)
    assert "not handed over" in cloud.condition()["warning"]
    node.run("user", "retire", retired["name"], "--to=hugo")
    assert cloud_marks(cloud, "hugo", heir) == {"mark-hana"} and not link() and not cloud.condition()["warning"]


def test_links_to_calendars_and_albums_close_with_the_account(node, cloud):
    def open_links():
        return [cloud.site.ask("PROPFIND", f"/remote.php/dav/{path}/").status == 207 for path in paths]

    def token(query):
        return cloud.run("mariadb", "-Ne", f"SELECT {query}", "nextcloud").stdout.split()[-1]

    client, xml = cloud_client(cloud, "kira", node.hire("kira")), {"Content-Type": "application/xml"}
    client.make_calendar("duty")
    client.status("POST", "duty", '<publish-calendar xmlns="http://calendarserver.org/ns/"/>', area="calendars", **xml)
    client.status("MKCOL", "albums/trip", area="photos")
    client.status("PROPPATCH", "albums/trip", '<propertyupdate xmlns="DAV:"><set><prop><collaborators '
                  'xmlns="http://nextcloud.org/ns">[{"id": "", "type": 3}]</collaborators></prop></set>'
                  "</propertyupdate>", area="photos", **xml)
    paths = ("public-calendars/" + token("publicuri FROM oc_dav_shares"),
             "photospublic/" + token("collaborator_id FROM oc_photos_albums_collabs"))
    for verb, wanted in (("unlock", True), ("disable", False), ("reset", False), ("enable", True)):
        node.run("user", verb, "kira")
        assert open_links() == [wanted] * 2, verb
    node.hire("kurt")
    retired = node.json("user", "retire", "kira", "--to=kurt")["name"]
    assert not any(open_links())
    node.run("user", "enable", retired)
    node.run("group", "add", "office", retired)
    assert not any(open_links())


def test_a_new_groups_first_share_appears_at_once(node, cloud):
    owner, password = cloud_client(cloud, "nora", node.hire("nora")), node.hire("nils")
    node.run("group", "add", "Finanz", "nils")
    assert cloud_marks(cloud, "nils", password) == set()
    occ(cloud, "ldap:search", "--group", "Finanz")
    owner.upload("mark-budget", b"figures")
    owner.ocs("apps/files_sharing/api/v1/shares", path="/mark-budget", shareType=1, shareWith="Finanz")
    assert cloud_marks(cloud, "nils", password) == {"mark-budget"}


def test_the_login_page_admits_a_leavers_namesake(node, cloud):
    assert login_page_admits(cloud.site, "moritz", former := node.hire("moritz"))
    node.run("user", "retire", "moritz")
    assert login_page_admits(cloud.site, "moritz", password := node.hire("moritz"))
    assert not login_page_admits(cloud.site, "moritz", former)
    node.run("user", "disable", "moritz")
    assert not login_page_admits(cloud.site, "moritz", password)


def test_the_next_background_run_tells_teams_of_a_left_group(node, cloud):
    def recorded():
        occ(cloud, "background-job:worker", "--once", "OCA\\User_LDAP\\Jobs\\UpdateGroups")
        query = "SELECT groupid FROM oc_ldap_group_membership WHERE userid = 'tom'"
        return "wages" in cloud.run("mariadb", "-Ne", query, "nextcloud").stdout

    assert cloud_client(cloud, "tom", node.hire("tom"))
    node.run("group", "add", "wages", "tom")
    assert recorded()
    node.run("group", "remove", "wages", "tom")
    assert not recorded()


def test_nextcloud_follows_a_new_name_and_a_removed_address(node, cloud):
    client = cloud_client(cloud, "wanda", node.hire("wanda"))
    node.run("user", "set", "wanda", "--surname=Neu", "--mail=w.neu@test.example")
    cloud.program("nextcloud-account", "follow")
    assert [client.ocs("cloud/user")[key] for key in ("displayname", "email")] == ["Eva Neu", "w.neu@test.example"]
    node.run("user", "set", "wanda", "--clear=mail")
    cloud.program("nextcloud-account", "follow")
    assert not client.ocs("cloud/user")["email"]
    node.run("user", "set", "wanda", "--mail=w@test.example")
    cloud.program("nextcloud-account", "follow")
    node.run("user", "retire", "wanda")
    assert not json.loads(occ(cloud, "user:info", "wanda", "--output=json"))["email"]


def test_an_heir_does_not_get_what_colleagues_shared_with_the_leaver(node, cloud):
    owner, leaver = (cloud_client(cloud, name, node.hire(name)) for name in ("olga", "otto"))
    owner.upload("mark-private", b"for Otto")
    owner.share("mark-private", "otto")
    leaver.upload("mark-otto", b"his own")
    heir = node.hire("oskar")
    node.run("user", "retire", "otto", "--to=oskar")
    assert cloud_marks(cloud, "oskar", heir) == {"mark-otto"}


def test_a_new_group_does_not_get_the_shares_of_a_deleted_namesake(node, cloud):
    owner, other = cloud_client(cloud, "paul", node.hire("paul")), node.hire("pia")
    node.run("group", "add", "project", "paul")
    occ(cloud, "ldap:search", "--group", "project")
    owner.upload("mark-project", b"a plan")
    owner.ocs("apps/files_sharing/api/v1/shares", path="/mark-project", shareType=1, shareWith="project")
    node.run("group", "remove", "project", "paul")
    node.run("group", "remove", "project")
    node.run("group", "add", "project", "pia")
    occ(cloud, "ldap:search", "--group", "project")
    assert cloud_marks(cloud, "pia", other) == set()
    groups = json.loads(occ(cloud, "user:info", "pia", "--output=json"))["groups"]
    assert "office" in groups and any(group.startswith("project_") for group in groups)


def test_a_rename_with_another_tool_ends_the_devices_with_the_former_name(domain, node, cloud):
    former = cloud_client(cloud, "zora", password := node.hire("zora")).device()
    test_identity.rename_outside(domain, "zora", "zoe")
    cloud.program("nextcloud-account", "follow")
    wait_for(lambda: not former.may(), "the end of Nextcloud's token cache", 30, 1)
    assert cloud_client(cloud, "zoe", password)


def test_a_namesake_waits_until_nextcloud_has_followed(node, cloud):
    cloud_client(cloud, "lea", node.hire("lea")).upload("mark-lea", b"private")
    cloud.run("systemctl", "stop", "richtfest-accounts.timer", "richtfest-accounts.service")
    with node.missing(cloud):
        node.run("user", "rename", "lea", "lea.neu", status=3)
        assert not cloud_client(cloud, "lea", password := node.hire("lea"))
        assert not login_page_admits(cloud.site, "lea", password)
    assert not node.catch_up() and cloud_marks(cloud, "lea", password) == set()
