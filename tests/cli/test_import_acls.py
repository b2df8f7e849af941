# SPDX-License-Identifier: GPL-3.0-or-later
"""The accounts and ACLs of `drive import`, without Samba. Whole imports are in tests/lab/test_drive_import.py."""
import random
import subprocess

import pytest
from guest_scripts import RECIPES, load
from sandbox import PROGRAM

FOLDER = RECIPES / "file-server/files/usr/lib/richtfest"
acls, names = (load(FOLDER / f"{name}.py", name) for name in ("import_acl", "import_accounts"))
Acl, Entry = acls.Acl, acls.Entry
OLD, NEW = "S-1-5-21-1-1-1", "S-1-5-21-2-2-2"
USERS, GROUPS, UNKNOWN = range(1100, 1106), range(1200, 1204), range(1300, 1302)
READ, WRITE = 0x1200A9, 0x116


def directory(members=None):
    users = {rid: {"name": f"n{rid}", "sid": f"{NEW}-{rid + 5000}", "internal": False,
                   "groups": [f"{NEW}-{group + 5000}" for group in (members or {}).get(rid, []) if group in GROUPS]}
             for rid in USERS}
    groups = {f"n{rid}": f"{NEW}-{rid + 5000}" for rid in GROUPS}
    return names.Directory(NEW, users, groups | {"büro süd": f"{NEW}-7000"})


def look_up(sids):
    return {sid: (f"OLD\\N{(rid := int(sid.rpartition('-')[2]))}", rid in USERS) for sid in sids}


def random_acl(numbers, rids):
    sids = ["S-1-1-0", "S-1-5-32-545", f"{OLD}-513", *(f"{OLD}-{rid}" for rid in rids)]
    entries = [Entry(numbers.choice(sids), numbers.choice([READ, READ | WRITE, WRITE, acls.FULL]),
                     numbers.choice([0, 3, 0x10, 0x13, 0xB]), int(numbers.random() < 0.2))
               for _ in range(numbers.randrange(6))]
    return Acl(f"{OLD}-{numbers.choice(USERS)}", f"{OLD}-513", sorted(entries, key=lambda entry: -entry.kind),
               numbers.random() < 0.3, numbers.random() < 0.5)


@pytest.mark.parametrize("is_unix", [False, True])
@pytest.mark.parametrize("all_known", [False, True])
def test_nobody_gains_a_right_and_with_all_accounts_nobody_loses_one(is_unix, all_known):
    numbers, rids = random.Random(76), [*USERS, *GROUPS, *([] if all_known else UNKNOWN)]
    for _ in range(1500):
        members = {rid: numbers.sample([*GROUPS, *UNKNOWN], numbers.randrange(4)) for rid in USERS}
        accounts = names.Accounts(new := directory(members), [], {}, look_up)
        folder, file = random_acl(numbers, rids), random_acl(numbers, rids)
        gate, acl = acls.mapped(folder, accounts)[0].entries, acls.mapped(file, accounts)[0]
        if is_unix and not acls.is_open(gate, new):
            acl = acls.limited(acl, gate, False, new)[0]
        acl = acls.stable(acl, gate, False, new)[0]
        assert acls.acl_rules.repaired(acl, gate, False) == (acl, False), "the hourly run would change it"
        for rid in USERS:
            token = {"S-1-1-0", "S-1-5-32-545", *(f"{OLD}-{one}" for one in (513, rid, *members[rid]))}
            for right in (acls.READ_DATA, acls.WRITE_DATA):
                before = acls.grants(file.entries, token, right) and (
                    not is_unix or acls.grants(folder.entries, token, acls.TRAVERSE))
                after = acls.grants(acl.entries, new.users[f"n{rid}"].token, right)
                assert after == before if all_known else after <= before, (folder, file, members[rid], rid)


def test_a_group_stays_in_an_acl_if_one_member_cannot_enter_the_folder():
    new = directory({1100: [1200, 1201], 1101: [1200], 1102: [1201]})
    acl, findings = acls.limited(Acl(acls.ADMINISTRATORS, "", [Entry(f"{NEW}-6201", acls.FULL)], False),
                                 [Entry(f"{NEW}-6200", acls.FULL)], False, new)
    assert acl.entries == [Entry(f"{NEW}-6102", acls.FULL, 0, acls.DENY), Entry(f"{NEW}-6201", acls.FULL)]
    assert "the permission of n1201 is denied to n1102" in findings.pop().message


def test_a_later_map_replaces_only_the_names_that_it_has():
    tables = names.merged([{f"{OLD}-1100".lower(): "-", "old\\n1101": "-"}], {"n1100": f"{NEW}-6102"})
    (accounts := names.Accounts(directory(), tables, {}, look_up)).resolve([f"{OLD}-1100", f"{OLD}-1101"])
    assert [one.new for one in accounts.known.values()] == [f"{NEW}-6102", "-"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("line", ["OLD\\Büro = Büro Süd", '"OLD\\Büro","AD\\Büro Süd"', "old\\büro;BÜRO SÜD",
                                  " OLD\\Büro\tBüro Süd "])
def test_a_map_is_read_as_it_was_saved(encoding, line):
    data = f"# OLD = NEW\r\n\r\n{line}\r\n;\r\ngone = -".encode(encoding)
    assert names.read_map(data, directory()) == {"old\\büro": f"{NEW}-7000", "gone": "-"}


@pytest.mark.parametrize("text, message", [("a = n1100\nb", "line 2 .* is not"), ("a =", "is not OLD = NEW"),
                                           ("a = nobody", "no user or group 'nobody'"),
                                           ("a = n1100\nA = n1101", "a second time")])
def test_a_wrong_map_is_refused(text, message):
    with pytest.raises(names.Refused, match=message):
        names.read_map(text.encode(), directory())


def test_a_match_outlasts_the_old_controller_and_a_group_never_becomes_a_user():
    first = names.Accounts(directory(), [], {}, look_up)
    first.resolve([f"{OLD}-1100"])
    assert names.Accounts(directory(), [], first.known, lambda _: {}).known[f"{OLD}-1100"].new == f"{NEW}-6100"
    assert first.match(f"{OLD}-9", "OLD\\n1100", False).new == ""


@pytest.mark.parametrize("words, message", [
    (["//nas/a", "A"], "--user"), (["--user=a%secret", "//nas/a", "A"], "takes no password"),
    *((["--user=a", source, "A"], "write the source") for source in (
        "nas/a", "//nas", "smb://a:secret@nas/a", "//nas/a/../b", "\\nas\\a")),
    *((["--user=a", "\\\\nas\\a", target], "write the target") for target in ("/srv/x", "A/..", "S:"))])
def test_a_wrong_command_line_is_refused(words, message):
    done = subprocess.run([PROGRAM, "drive", "import", *words], capture_output=True, text=True, check=False)
    assert done.returncode == 64 and message in done.stderr and "secret" not in done.stderr
