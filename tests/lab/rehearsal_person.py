# SPDX-License-Identifier: GPL-3.0-or-later
"""One employee of the rehearsal, with her clients."""

import contextlib
import re

import pytest

from rehearsal_office import TEXT
from richtfest_lab.clients.tryton import Refused
from richtfest_lab.nodes.customer import WITHOUT_NEXTCLOUD


class Person:
    def __init__(self, office, name, folder):
        self.office, self.node, self.name, self.folder = office, office.node, name, folder

    def hire(self, refused=None):
        """`refused` is her first choice of a password."""
        added = self.node.json("user", "add", self.name, "--given", "Mia", "--groups", "cloud-users,crm-users,ts-users")
        self.office.choose_password(self.name, added["password"], self.folder, refused)

    def rename(self, name):
        self.node.succeed("user", "rename", self.name, name)
        self.office.passwords[name], self.name = self.office.passwords.pop(self.name), name

    @contextlib.contextmanager
    def at_desktop(self):
        with self.office.desktop(self.folder, self.name):
            self.office.drives(self.name)
            yield

    def write(self, path, text):
        done = self.office.as_user(self.name, "sh", "-c", 'printf %s "$1" >"$2"', "-", text,
                                   f"/home/{self.name}/{path}")
        assert done.returncode == 0, done.stdout

    def read(self, path):
        done = self.office.as_user(self.name, "cat", f"/home/{self.name}/{path}")
        return None if done.returncode else done.stdout

    def smbclient(self, commands):
        return self.office.share(self.name, "Home", commands)

    def previous_version(self, name):
        """The text of the oldest, or None."""
        stamps = re.findall(r"(?m)^@GMT-\S+", self.smbclient(f"allinfo {self.name}/{name}"))
        output = self.smbclient("; ".join(f"get {stamp}/{self.name}/{name} -" for stamp in sorted(stamps)) or "pwd")
        return (found := re.search("first|second", output)) and found[0]

    def crm_employee(self):
        return self.office.crm(self.name).context["employee"]

    def cloud(self):
        return self.office.cloud(self.name).own()


def follow_one_person(node, office, folder):
    person = Person(office, "mia", folder)
    person.hire(refused="only lower case letters")
    with person.at_desktop():
        person.write("Drives/Home/offer.txt", "first")
        person.write("notes.txt", "notes")
        node.in_guest("files", "systemctl", "start", "richtfest-shares.service")
        person.write("Drives/Home/offer.txt", "second")
    assert person.previous_version("offer.txt") == "first"
    if not WITHOUT_NEXTCLOUD:
        person.cloud().upload("plan.txt", TEXT)
    employee = person.crm_employee()
    person.rename("mia.neu")
    with person.at_desktop():
        assert (person.read("Drives/Home/offer.txt"), person.read("notes.txt")) == ("second", "notes")
    assert person.previous_version("offer.txt") == "first" and person.crm_employee() == employee
    assert WITHOUT_NEXTCLOUD or person.cloud().download("plan.txt").decode() == TEXT
    retired = node.json("user", "retire", "mia.neu", "--to", "anna")
    assert retired["pending"] == {}
    assert office.as_anna("cat", f"/home/anna/from-{retired['name']}/notes.txt").stdout == "notes"
    assert node.in_guest("files", "cat", f"/srv/disk2/home/anna/from-{retired['name']}/offer.txt").stdout == "second"
    assert WITHOUT_NEXTCLOUD or "plan.txt" in office.cloud("anna").listing()
    newcomer = Person(office, "mia", folder)
    newcomer.hire()
    with newcomer.at_desktop():
        newcomer.write("Drives/Home/own.txt", "own")
        assert (newcomer.read("Drives/Home/offer.txt"), newcomer.read("notes.txt")) == (None, None)
    assert newcomer.crm_employee() != employee and newcomer.previous_version("offer.txt") is None
    assert WITHOUT_NEXTCLOUD or "plan.txt" not in newcomer.cloud().listing()


def import_a_spreadsheet(node, office, tmp_path):
    node.path("/run/staff.csv").write_text("Benutzername;Vorname;Gruppen\r\njoerg;Jörg;crm-users,Büro\r\nanna;;\r\n"
                                           "ts-users;;\r\n", "cp1252")
    code, output = node.finish("user", "import", "/run/staff.csv")
    assert code == 1 and "staff.csv:4: invalid" in output
    result = node.json("user", "import", "--skip-invalid", "/run/staff.csv")
    assert (result["existing"], result["groups"]) == (["anna"], ["Büro"])
    office.choose_password("joerg", result["created"][0]["password"], tmp_path)
    session = office.crm("joerg")
    office.choose_password("joerg", node.json("user", "reset", "joerg")["password"], tmp_path)
    with pytest.raises(Refused):
        session.call("model.res.user.get_preferences", True, {})
    office.crm("joerg")
