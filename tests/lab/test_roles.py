# SPDX-License-Identifier: GPL-3.0-or-later
"""Staff accounts on container nodes, through the real sudo."""

import json

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations import recovery_site

STAFF = "access.staff=[{name: vera, role: viewer}, {name: otto, role: operator, guests: [box]}]"
# The options of each permitted command. Every other command and option of the program must be refused.
VIEWER = {"status": {"json", "cluster", "recorded"}, "load": {"json", "history", "hours", "guest"},
          "events": {"json", "limit"}, "guest list": {"json"}, "backup list": {"json"}}
OPERATOR = {"guest screen": set(), "guest console": {"force"}, "guest snapshot": {"json", "list"},
            "guest rollback": {"json"}, "backup run": {"json"}, "guest reboot": {"json"},
            "guest shutdown": {"json", "force"}, "guest start": {"json"}}
WITH_VALUE = {"hours", "guest", "limit"}


def edit(node, *words):
    return node.run("richtfest", *words, "--yes", "--accept-risks").stdout


@pytest.fixture(scope="module")
def node(program, tmp_path_factory):
    guests = {"box": recovery_site.guest(), "other": recovery_site.guest()}
    with recovery_site.opened(tmp_path_factory.mktemp("roles"), program, guests, alone=True, with_pool=()) as site:
        edit(site.nodes[1], "profile", "set", STAFF)
        yield site.nodes[1]


def as_user(user, *words):
    return ["runuser", "-u", user, "--", *words]


def staff(node, user, *words):
    return node.run(*as_user(user, "sudo", "-n", "richtfest", "as", *words), input="", check=False)


def refused(done):
    return done.returncode == 2 and any(text in done.stdout for text in ("may not", "is not an operator", "must name"))


def audited(node, user):
    return [(entry["action"], entry["message"]) for entry in json.loads(richtfest(node, "audit --json --limit 2000"))
            if entry["admin"] == user]


@pytest.mark.core
@pytest.mark.parametrize(("user", "permitted"), [("vera", VIEWER), ("otto", VIEWER | OPERATOR)])
def test_each_command_and_option_is_refused_unless_it_is_listed(node, user, permitted):
    table = {row["name"]: set(row["options"]) for row in json.loads(richtfest(node, "manual commands"))}
    assert len(table) > 140 and {"batch", "as", "cluster serve"} < set(table)
    assert {name for name in table.keys() - permitted if not refused(staff(node, user, *name.split(), "box"))} == set()
    for name, options in permitted.items():
        for option in table[name]:
            words = [f"--{option}", *["1"] * (option in WITH_VALUE), "box", "x" if name != "backup run" else "box", "y"]
            if option not in options or name != "backup run":  # too many words keep the command from running
                assert refused(staff(node, user, *name.split(), *words)) == (option not in options), (name, option)
        done = staff(node, user, *name.split(), *["box"] * (name in OPERATOR))
        assert done.returncode == 0 or "NOT healthy" in done.stdout, (name, done.stdout)
    log = audited(node, user)
    assert ("command-refused", "richtfest backup key") in log
    assert all(any(message.startswith(f"richtfest {name}") and action in ("command", "query")
                   for action, message in log) for name in permitted)
    assert len([message for action, message in log if action == "query" and " status" in message]) == 1


@pytest.mark.core
def test_an_operator_stays_with_the_named_guests(node):
    for words in ("guest start other", "guest screen other", "guest console 1", "guest snapshot other box",
                  "guest snapshot --del box noon", "guest rollback box --discard", "backup run", "backup run box other",
                  "guest screen box.trial", "guest start -- other", "cluster run n1 guest start other",
                  "cluster run n1 cluster run n1 status", "cluster run n1 backup key", "nonsense"):
        assert refused(staff(node, "otto", *words.split())), words
    assert staff(node, "vera", "guest", "snapshot", "--list", "other").returncode == 0
    for words in ("richtfest status", "RICHTFEST_RECORD=/run/x richtfest as status",
                  "SUDO_USER=otto richtfest as load"):
        assert node.run(*as_user("vera", "sudo", "-n", *words.split()), check=False).returncode == 1
    assert "access.staff" in node.run("richtfest", "as", "status", check=False).stdout
    taken = len(node.virsh("snapshot-list", "--name", "box").split())
    node.virsh("; ".join(f"snapshot-create-as box s{number}" for number in range(20 - taken)))
    assert "ask an admin" in staff(node, "otto", "guest", "rollback", "box").stdout
    assert "ask an admin" in staff(node, "otto", "guest", "snapshot", "box", "more").stdout


@pytest.mark.core
def test_the_shell_has_no_network_and_no_disk(node):
    connect = ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/22"]
    node.run(*as_user("nobody", *connect))
    assert node.run(*as_user("otto", *connect), check=False).returncode
    writable = node.run(*as_user("otto", "find", "/", "/var/lib/richtfest", "/var/lib/libvirt/images", "-xdev", "-type",
                                 "d", "-writable", "-printf", "%F %p\n"), check=False).stdout.splitlines()
    assert [line for line in writable if not line.startswith(("find:", "tmpfs", "mqueue"))] == []
    assert "denygroups richtfest-staff" in node.run("sshd", "-T").stdout
    uid = node.run("id", "-u", "otto").stdout.strip()
    assert node.run("systemctl", "show", "-P", "TasksMax", f"user-{uid}.slice").stdout == "128\n"


@pytest.mark.core
def test_rights_end_with_their_entry_and_a_password_outlasts_the_account_database(node):
    def session():
        node.run("systemd-run", "--uid=otto", f"--slice=user-{node.run('id', '-u', 'otto').stdout.strip()}.slice",
                 "sleep", "1000")

    def logged_in():
        return "sleep" in node.run("ps", "-eo", "args").stdout

    def shadow():
        return node.run("getent", "shadow", "otto").stdout.split(":")[1]

    assert shadow() == "!"
    password = json.loads(richtfest(node, "staff password otto --json"))["password"]
    stored = shadow()
    assert node.run("perl", "-e", "print crypt($ARGV[0], $ARGV[1])", password, stored).stdout == stored
    assert password not in node.journal() + richtfest(node, "audit")
    node.run("userdel", "otto")  # as in a new boot environment
    richtfest(node, "apply --node")
    assert shadow() == stored
    session()
    edit(node, "profile", "set", "access.staff[otto].guests+=other", "access.cockpit.totp=true")
    wait_for(lambda: not logged_in(), "the end of the session", 10)
    assert "otpauth://totp/" in richtfest(node, "staff password otto")
    edit(node, "guest", "remove", "other")
    assert json.loads(staff(node, "otto", "whoami").stdout)["guests"] == ["box"]
    key = json.loads(richtfest(node, "profile show --json"))["values"]["node"]["admins"][0]["ssh_keys"][0]
    edit(node, "profile", "set", "access.staff[vera]=", f'node.admins+={{name: vera, ssh_keys: ["{key}"]}}')
    assert node.run("id", "-Gn", "vera").stdout.split() == ["vera", "sudo"]
    edit(node, "profile", "set", "node.admins[vera]=", "access.staff+={name: vera, role: viewer}")
    assert node.run("id", "-Gn", "vera").stdout.split() == ["richtfest-staff"]
    session()
    edit(node, "profile", "set", "access.staff=")
    wait_for(lambda: not logged_in(), "the end of the session", 10)
    assert "otto" not in node.path("/etc/passwd").read_text() + node.path(f"{STATE}/totp/users.oath").read_text()
    assert {json.loads(path.read_text())["hash"] for path in node.path(f"{STATE}/staff").iterdir()} == {"!"}
