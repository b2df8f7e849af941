# SPDX-License-Identifier: GPL-3.0-or-later
"""Writing, copying, moving and deleting on a network drive through Nextcloud loses no file and no ACL."""

import os
import re
import socket

import pytest
from identity_office import WITHOUT_NEXTCLOUD, cloud_client
from test_drives import SERVER, User
from test_office import application
from test_shares import cacls

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.web import basic
from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain
from richtfest_lab.suite import LOGS

pytestmark = [pytest.mark.long, pytest.mark.skipif(bool(WITHOUT_NEXTCLOUD), reason=WITHOUT_NEXTCLOUD or "")]
SHARES = [{"name": "Office", "write": ["office"], "disk": 2},
          {"name": "Small", "write": ["office"], "disk": 2, "quota_gb": 0.02}]
DRIVE, SMALL, MB = "Office%20(files)", "Small%20(files)", 1 << 20


class Office:
    def __init__(self, domain, files, cloud):
        self.cloud, self.folder = cloud, files.path("/srv/disk2/shares/office")
        self.anna, self.bert = User(domain, "anna", "office"), User(domain, "bert", "office")
        self.dav = cloud_client(cloud, "anna", self.anna.password)

    def upload_in_chunks(self, path, content):
        name = os.urandom(4).hex()
        assert self.dav.status("MKCOL", name, to=path, area="uploads") == 201
        assert self.dav.status("PUT", f"{name}/00001", content, to=path, area="uploads") == 201
        return self.dav.status("MOVE", f"{name}/.file", to=path, area="uploads")

    def abort_upload(self, path):
        login = basic("anna", self.anna.password)["Authorization"]
        with socket.create_connection(("127.0.0.1", self.cloud.site.port)) as client:
            client.sendall(f"PUT /remote.php/dav/files/anna/{path} HTTP/1.1\r\nHost: cloud.test.example\r\n"
                           f"Authorization: {login}\r\nContent-Length: {3 * MB}\r\n\r\n".encode() + b"n" * MB)
        log = self.cloud.path("/srv/nextcloud/data/nextcloud.log")
        wait_for(lambda: path in log.read_text(), "the request's failure")


@pytest.fixture(scope="module")
def office():
    with Domain(os.path.join(LOGS, "cloud-drives")) as domain:
        files = domain.found().add("files", "file-server", group=None, shares=SHARES, recycle_days=30)
        attach_disk(domain, files, 2, 1 << 30)
        files.provision()
        cloud = application(domain, "cloud", "nextcloud")
        cloud.description["drives"] = [{"server": SERVER, "share": one["name"], "groups": ["office"]} for one in SHARES]
        cloud.description["settings"]["drives"] = True
        cloud.provision()
        yield Office(domain, files, cloud)


def test_an_overwritten_file_keeps_its_acl(office):
    office.dav.upload(f"{DRIVE}/pay", b"first")
    assert cacls(office.anna, "pay", "--set", r"ACL:AD\anna:ALLOWED/0/FULL")
    for content in (os.urandom(3 * MB + 1), b"short", b""):
        office.dav.upload(f"{DRIVE}/pay", content)
        assert (office.folder / "pay").read_bytes() == content
    assert office.upload_in_chunks(f"{DRIVE}/pay", b"chunk") == 204
    office.dav.upload("other", b"other")
    assert [office.dav.status(method, "other", to=f"{DRIVE}/pay") for method in ("COPY", "MOVE")] == [409, 409]
    assert cloud_client(office.cloud, "bert", office.bert.password).status("PUT", f"{DRIVE}/pay", b"x") == 403
    assert office.dav.download(f"{DRIVE}/pay") == b"chunk" and not office.bert.may("get pay -", "Office")


def test_an_aborted_upload_changes_nothing(office):
    office.dav.upload(f"{DRIVE}/contract", b"precious")
    office.abort_upload(f"{DRIVE}/contract")
    office.abort_upload(f"{DRIVE}/fresh")
    assert (office.folder / "contract").read_bytes() == b"precious"
    assert not (office.folder / "fresh").exists() and not list(office.folder.rglob("*.tmp"))


def test_a_full_quota_leaves_the_old_content(office):
    old, large, stored = os.urandom(12 * MB + 1), os.urandom(30 * MB), office.folder.parent / "small/doc"
    office.dav.upload(f"{SMALL}/doc", old)
    assert office.dav.status("PUT", f"{SMALL}/doc", large) == 507 and stored.read_bytes() == old
    assert office.upload_in_chunks(f"{SMALL}/doc", large) == 507 and stored.read_bytes() == old
    status = office.dav.status("PUT", f"{SMALL}/doc", old[::-1])  # Btrfs may need the space twice
    assert stored.read_bytes() == {204: old[::-1], 507: old}[status]
    office.dav.upload("large", large)
    assert office.dav.status("MOVE", "large", to=f"{SMALL}/large") == 507 and office.dav.download("large") == large
    assert [path for path in stored.parent.rglob("*") if path.is_file()] == [stored]
    assert not list(office.cloud.path("/srv/nextcloud/data/.richtfest-rescue").iterdir())


def test_a_name_in_another_case_is_a_conflict(office):
    dav = office.dav
    assert dav.status("MKCOL", "Twins") == 201
    for path in (f"{DRIVE}/Report", f"{DRIVE}/two", "Twins/ok", "Twins/OK"):
        dav.upload(path, path.encode())
    assert dav.status("PUT", f"{DRIVE}/report", b"x", **{"If-None-Match": "*"}) == 409
    assert dav.status("MKCOL", f"{DRIVE}/report") == office.upload_in_chunks(f"{DRIVE}/report", b"x") == 409
    for source in (f"{DRIVE}/two", f"{DRIVE}/Report", "Twins/ok"):
        assert {dav.status(method, source, to=f"{DRIVE}/report", Overwrite="F") for method in ("COPY", "MOVE")} == {409}
    assert [dav.status(method, "Twins", to=f"{DRIVE}/Twins") for method in ("MOVE", "COPY")] == [403, 409]
    assert (office.folder / "Report").read_text() == f"{DRIVE}/Report"
    assert dav.status("MOVE", "Twins/ok", to=f"{DRIVE}/nul.txt") == 400
    assert dav.status("MOVE", "Twins/ok", to=f"{DRIVE}/ok") == dav.status("MOVE", f"{DRIVE}/ok", to="ok") == 201
    assert dav.download("ok") == b"Twins/ok"


def test_a_drive_hides_no_folder_of_its_name(office):
    assert office.dav.status("MKCOL", "Office") == 201
    office.dav.upload("Office/own", b"own")
    assert not (office.folder / "own").exists()


def test_changes_over_smb_are_listed_and_copied(office):
    def etags():
        return set(re.findall("getetag>([^<]+)<", office.dav.listing(f"{DRIVE}/V/sub")))

    assert office.bert.may("mkdir V; mkdir V/sub; put /etc/hosts V/sub/old", "Office")
    assert (before := etags()) == etags()
    assert office.bert.may("put /etc/passwd V/sub/old", "Office") and not before & etags()
    assert office.bert.may("put /etc/hosts V/sub/new", "Office")
    assert office.dav.status("COPY", f"{DRIVE}/V", to="V") == 201 and "V/sub/new" in office.dav.listing("V/sub")


def test_dot_files_are_written_and_copied(office):
    assert office.dav.status("MKCOL", f"{DRIVE}/Code") == 201
    for content in (b"first", b"second"):
        office.dav.upload(f"{DRIVE}/Code/.gitignore", content)
    assert office.dav.status("COPY", f"{DRIVE}/Code", to=f"{DRIVE}/Copy") == 201
    assert office.dav.status("MOVE", f"{DRIVE}/Copy", to=f"{DRIVE}/Code/Moved") == 201
    assert [office.dav.status(method, f"{DRIVE}/Code", to="Code") for method in ("MOVE", "COPY")] == [403, 201]
    assert office.dav.status("DELETE", f"{DRIVE}/Code") == 204
    assert office.dav.download("Code/Moved/.gitignore") == b"second"


def test_a_folder_with_invisible_entries_is_neither_copied_nor_deleted(office):
    assert office.bert.may("mkdir A; put /etc/hosts A/a; put /etc/hosts A/.htaccess; "
                           "mkdir B; put /etc/hosts B/a; mkdir B/closed", "Office")
    assert cacls(office.bert, "B/closed", "--set", r"ACL:AD\bert:ALLOWED/OI|CI/FULL")
    for name in "AB":
        assert {office.dav.status(method, f"{DRIVE}/{name}", to=name) for method in ("COPY", "DELETE")} == {403}
        assert (office.folder / name / "a").exists()


def test_an_old_content_that_was_left_behind_is_reported(office):
    folder = "/srv/nextcloud/data/.richtfest-rescue/left"
    office.cloud.run("runuser", "-u", "www-data", "--", "mkdir", "-p", folder)
    for age, reported in (("now", False), ("2 hours ago", True)):
        office.cloud.run("touch", "-d", age, f"{folder}/content")
        assert (folder in (office.cloud.condition()["warning"] or "")) == reported
    office.cloud.run("rm", "-r", folder)


def test_a_shared_file_is_not_moved_to_a_drive(office):
    assert cloud_client(office.cloud, "bert", office.bert.password)
    office.dav.upload("draft", b"draft")
    office.dav.share("draft", "bert")
    assert [office.dav.status(method, "draft", to=f"{DRIVE}/draft") for method in ("MOVE", "COPY")] == [403, 201]


def test_an_album_publishes_no_file_of_a_drive(office):
    def ask(method, path, body=None, user=office.anna, **headers):
        login = basic("anna" if user is office.anna else "bert", user.password) if user else {}
        return office.cloud.site.ask(method, f"/remote.php/dav/{path}", body, login | headers)

    album, spaces = "photos/anna/albums/A", 'xmlns="DAV:" xmlns:nc="http://nextcloud.org/ns"'
    assert cloud_client(office.cloud, "bert", office.bert.password) and ask("MKCOL", album).status == 201
    for path in ("own.jpg", f"{DRIVE}/scan.jpg"):
        office.dav.upload(path, b"picture")
        ask("COPY", f"files/anna/{path}", Destination=f"/remote.php/dav/{album}/{os.path.basename(path)}")
    readers = '[{"id": "bert", "label": "", "type": 0}, {"id": "", "label": "", "type": 3}]'
    ask("PROPPATCH", album, f"<propertyupdate {spaces}><set><prop><nc:collaborators>{readers}</nc:collaborators>"
                            "</prop></set></propertyupdate>")
    text = ask("PROPFIND", album, f"<propfind {spaces}><prop><nc:collaborators/></prop></propfind>", Depth="1").text
    token = re.search(r"id>(\w{20,})<", text)[1]
    for name, status in (("own", 200), ("scan", 403)):
        file = re.search(rf"\d+-{name}.jpg", text)[0]
        assert ask("GET", f"photospublic/{token}/{file}", user=None).status == status
        assert ask("GET", f"photos/bert/sharedalbums/A%20(anna)/{file}", user=office.bert).status == status
        assert ask("GET", f"{album}/{file}").body == b"picture"


def test_a_folder_with_a_read_only_one_is_not_deleted_halfway(office):
    assert office.anna.may("mkdir W; mkdir W/ro; put /etc/hosts W/ro/a; setmode W/ro +r", "Office")
    office.dav.listing(DRIVE)
    assert office.dav.status("DELETE", f"{DRIVE}/W") == 403 and (office.folder / "W/ro/a").exists()
