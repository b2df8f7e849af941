# SPDX-License-Identifier: GPL-3.0-or-later
"""`user import --print` on tables and directory exports, and the profile keys of the office."""
import csv
import io
import json
import os
import subprocess
import textwrap

import pytest

from sandbox import PROGRAM, TOP

JOERG = {"name": "joerg", "given": "Jörg", "surname": "O'Groß, Dr.", "mail": "jg@kunde.example",
         "groups": ["Büro", "ts-users"]}
ROW = ["Joerg", "Jörg", "O'Groß, Dr.", "jg@kunde.example", "Büro, ts-users;Domänen-Benutzer"]
HEADERS = [["SamAccountName", "GivenName", "Surname", "EmailAddress", "Groups"],
           ["BENUTZERNAME", "Vorname", "Name", "E-Mail", "Gruppen"],
           ["User name", "first_name", "Last Name", " email ", "Member of"]]
LDIF = """version: 1
# a comment that is
 folded

dn: CN=Gross\\, Joerg,OU=Staff,DC=old,DC=example
changetype: add
objectClass: user
SAMACCOUNTNAME: joerg
givenName:: SsO2
 cmc=
sn;lang-ja: x
sn: O'Groß, Dr.
mail: jg@kunde.example
objectGUID:: //79AA==
jpegPhoto:< file:///nonexistent
memberOf: CN=B\\C3\\BCro,DC=old,DC=example

dn: cn=ts-users,dc=old,dc=example
objectClass: groupOfNames
cn: ts-users
member: cn=gross\\, joerg, ou=staff, dc=old, dc=example

dn: CN=PC1,DC=old,DC=example
objectClass: user
objectClass: computer
sAMAccountName: PC1$

dn: CN=Left,DC=old,DC=example
objectClass: user
sAMAccountName: left
userAccountControl: 514
"""


def run(*words, data):
    return subprocess.run([PROGRAM, *words, "-"], input=data, capture_output=True, check=False,
                          env={**os.environ, "RICHTFEST_RECIPES": str(TOP / "postinstall/recipes")})


def read(data):
    return json.loads(run("user", "import", "--print", "--json", data=data).stdout)


def table(rows, **dialect):
    csv.writer(text := io.StringIO(), **dialect).writerows(rows)
    return text.getvalue()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252", "cp850", "mac-roman"])
@pytest.mark.parametrize("separator", ",;\t|")
def test_separators_and_encodings(separator, encoding):
    for header, end in zip(HEADERS, ("\r\n", "\n", "\r"), strict=True):
        text = table([header, [""] * 5, ROW], delimiter=separator, lineterminator=end)
        assert read(text.encode(encoding))["users"] == [JOERG]


@pytest.mark.parametrize("name", ["François", "Søren", "Özil", "Núñez", "D’Arcy", "Šimek", "Zoë", "MÜLLER"])
def test_windows_text_is_not_taken_for_another_code_page(name):
    assert read(f"user,surname\nx,{name}\n".encode("cp1252"))["users"][0]["surname"] == name


@pytest.mark.parametrize("first", ["sep=;\r\n", "#TYPE Selected.Microsoft.ActiveDirectory.Management.ADUser\r\n"])
def test_first_lines_of_excel_and_powershell(first):
    assert read((first + table([HEADERS[0], ROW], delimiter=";")).encode())["users"] == [JOERG]


def test_ldif():
    result = read(LDIF.encode())
    assert (result["users"], result["problems"]) == ([JOERG], [])
    assert result["skipped"] == [{"line": 28, "message": "left is disabled"}]


def test_every_bad_row_is_named_and_nothing_is_printed():
    data = 'user,mail,note\ngood,,"two\nlines"\nüser\nGOOD\nx,no address\n,a@b.example\ny,,,surplus\nsvc-x\n'.encode()
    assert [problem["line"] for problem in read(data)["problems"]] == [4, 5, 6, 7, 8, 9]
    done = run("user", "import", "--print", data=data)
    assert (done.returncode, done.stdout) == (1, b"") and b"'ueser'" in done.stderr
    assert b'"good"' in run("user", "import", "--print", "--skip-invalid", data=data).stdout


@pytest.mark.parametrize("data,message", [
    (b"", "no users found"), (b"Vorname;Name\nA;B\n", "a column for the account name"),
    (b"PK\3\4\0\0", "CSV UTF-8"), (b'user\na\n"b\nc\n', "line 3 has a quotation mark"),
    (b"dn: x\nrubbish\n", "line 2 is not LDIF"), (b"user\n" + b"a\n" * 5001, "more than 5000")], ids=range(6))
def test_unusable_files(data, message):
    done = run("user", "import", "--print", data=data)
    assert done.returncode == 1 and message in done.stderr.decode()


def check(more):
    return run("check", data=((TOP / "profiles/examples/single.yaml").read_text().partition("\nguests:")[0]
                              + "\n" + more).encode())


def test_check_accepts_the_printed_settings():
    settings = run("user", "import", "--print", data=LDIF.encode()).stdout.decode()
    guest = "guests:\n- name: dc1\n  recipe: active-directory\n  settings:\n    realm: AD.TEST.EXAMPLE\n"
    assert "Jörg" in settings and check(guest + textwrap.indent(settings, "    ")).returncode == 0


@pytest.mark.parametrize("text,message", [
    ("mail: {server: 'smtp://m.example:465', from: a@b.example}", "write `smtps://`"),
    ("mail: {server: 'smtp://m.example', from: a@b.example, user: a, tls: false}", "unencrypted"),
    ("mail: {server: 'smtp://m.example'}", "needs both"),
    ("access: {vpn: {peers: [{name: r, networks: [10.0.0.0/8]}]}}", "overlaps network.guests.subnet"),
    ("access: {vpn: {peers: [{name: r, networks: [0.0.0.0/0]}]}}", "networks[0]"),
    ("access: {vpn: {peers: [{name: r, networks: [192.168.0.0/16]}, {name: s, networks: [192.168.1.0/24]}]}}",
     "overlaps access.vpn.peers[0].networks[0]"),
    ("access: {vpn: {peers: [{name: r, user: a, networks: [192.168.0.0/24]}]}}", "whole site"),
    ("access: {ssh: {from: [vpn]}, vpn: {peers: [{name: r, user: a}]}}", "lock the admins out")])
def test_refused_profiles(text, message):
    done = check(text)
    assert done.returncode == 1 and message in done.stderr.decode()
