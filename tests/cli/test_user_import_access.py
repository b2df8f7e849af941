# SPDX-License-Identifier: GPL-3.0-or-later
"""`user import --print` gives no account or group to someone whose file leaves that in doubt."""
import re

import pytest
from test_user_import_exports import group, groups, messages, person, read, refusal


def imported(result):
    return [user["name"] for user in result["users"]]


@pytest.mark.parametrize("more", ["", ",DeletedDateTime"])
def test_a_state_column_without_values_is_pointed_out(more):
    result = read(f"UserPrincipalName,AccountEnabled{more}\nbob@x.example,{more[:1]}\n")
    assert "column 'AccountEnabled' is empty" in messages(result, "notes")


def test_member_uid_means_the_uid_whichever_column_names_the_account():
    text = (person("max", "mail: chef@x.example") + person("azubi", "mail: max@x.example") +
            person("root", "mail: it@x.example") + group("cn=personal", "memberUid: max"))
    result = read(text, "--columns", "name=mail")
    assert groups(result) == {"chef": ["personal"], "max": []} and "it is a built-in" in messages(result, "skipped")
    assert "some members" not in messages(result, "notes")


@pytest.mark.parametrize("rows", ["max,active\nmax,disabled\n", "Max,disabled\nmax,active\n"])
def test_rows_that_disagree_about_an_account_are_invalid(rows):
    result = read(f"Username,Status\n{rows}anna,active\n")
    assert imported(result) == ["anna"] and "is skipped in line" in messages(result, "problems")


@pytest.mark.parametrize("cell", ["Personal, Azubis;Sales", "Personal, Azubis"])
def test_a_comma_beside_other_separators_is_pointed_out(cell):
    result = read(f'Username,Groups\nanna,"{cell}"\nbob,Personal|Sales\n')
    assert re.findall(r"of (\w+) are also split at commas", messages(result, "notes")) == ["anna"]


@pytest.mark.parametrize("text", ["sAMAccountName,userAccountControl\nanna,512\nbob,\n",
                                  person("anna", "userAccountControl: 512") + person("bob")])
def test_a_missing_account_control_is_pointed_out(text):
    assert re.findall(r"(\w+) is imported, but may be disabled", messages(read(text), "notes")) == ["bob"]


def test_a_year_that_may_be_in_either_century_is_invalid():
    result = read("Username,Austritt\nanna,\nbob,31.12.99\n")
    assert imported(result) == ["anna"] and "whether bob may log in" in messages(result, "problems")


@pytest.mark.parametrize("place, expected", [("OU=Wiki", []), ("CN=Builtin", ["Administrators"])])
def test_administrators_elsewhere_is_another_group(place, expected):
    assert groups(read(f'Username,MemberOf\nanna,"CN=Administrators,{place},DC=old"\n')) == {"anna": expected}


@pytest.mark.parametrize("name", ["Key Admins", "Enterprise Key Admins", "Domain Controllers", "Cert Publishers"])
def test_every_privileged_group_is_pointed_out(name):
    assert f"{name} get administrative rights" in messages(read(f"Username,Groups\nanna,{name}\n"), "notes")


def test_a_built_in_group_inside_another_is_pointed_out():
    text = person("anna", "memberOf: cn=Domain Users,dc=old") + group("cn=Domain Users") + group(
        "cn=Remote Desktop Users,cn=Builtin", "member: cn=Domain Users,dc=old")
    assert "Remote Desktop Users contained Domain Users" in messages(read(text), "notes")


@pytest.mark.parametrize("prefix", ["", "# "])
def test_an_export_that_ends_between_two_pages_is_refused(prefix):
    first = person("anna") + f"{prefix}pagedresults: cookie=BAAAAAAAAAA=\n\n"
    assert "announces another page" in refusal(first)
    assert imported(read(first + person("bob") + f"{prefix}pagedresults: estimate=0 cookie=\n")) == ["anna", "bob"]


def test_exchanges_rooms_and_shared_mailboxes_are_skipped():
    text = "".join(person(f"u{kind}", f"msExchRecipientTypeDetails: {kind}") for kind in (1, 4, 16, 34359738368))
    assert imported(read(text)) == ["u1"]


@pytest.mark.parametrize("cell", ["{Sales, HR, Ops...}", "Vertrieb (außer Personal, Lohn)"])
def test_fragments_of_a_list_become_no_groups(cell):
    result = read(f'Username,Groups\nanna,"{cell}"\nbob,Sales (Nord)\n')
    assert imported(result) == ["bob"] and "part of a group" in messages(result, "problems")


def test_a_change_record_that_expires_a_user_is_invalid():
    change = person("anna").partition("\n")[0] + "\nchangetype: modify\nreplace: shadowExpire\nshadowExpire: 1\n"
    result = read(person("anna") + change)
    assert result["problems"] and not result["skipped"]
