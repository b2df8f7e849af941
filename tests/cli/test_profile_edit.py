# SPDX-License-Identifier: GPL-3.0-or-later
"""`guest add|set|remove` and `profile set` on a workstation's file."""

import hashlib
import json
import re
import ssl
import subprocess

import pytest
import yaml
from sandbox import PROGRAM, TOP

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops@example"
HEAD = f"""richtfest: 1
node:
  id: n1
  hostname: n1.firma.example   # Grüße
  admins: [{{name: anna, ssh_keys: ["{KEY}"]}}]
storage: {{level: raid1}}
"""
GUESTS = """
# The machines
guests:
  - name: dc1   # first
    recipe: active-directory
    memory: "2 GB"
    settings:
      realm: AD.FIRMA.EXAMPLE
    # disk: 20 GB

  # The old server
  - {name: box, recipe: custom, data_disks: [10 GB, {size: 20 GB}], open: tcp/1433}
backup:
  repository: /srv/backup
  keep: {daily: 30}
"""
EXAMPLES = sorted([*TOP.glob("profiles/*.yaml"), *TOP.glob("profiles/examples/*.yaml")])
GUEST_KEYS = re.findall(r"^\| `guests\[\]\.([\w.]+)` \|.*\| `(.*)` \|$",
                        (TOP / "docs/reference/profile.md").read_text(), re.M)


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "customer.yaml"
    path.write_text(HEAD + GUESTS)
    return path


def run(file, *words, answer=""):
    return subprocess.run([PROGRAM, *words, "--file", file], input=answer, capture_output=True, text=True, check=False,
                          env={"RICHTFEST_RECIPES": str(TOP / "postinstall/recipes")})


def edit(file, *words):
    done = run(file, *words, "--yes", "--accept-risks")
    assert done.returncode == 0, done.stderr
    return file.read_bytes().decode()


def changes(file, *words):
    done = run(file, *words, "--json")
    assert done.returncode == 0, done.stderr
    return {change["key"]: change for step in json.loads(done.stdout)["steps"] for change in step["changes"]}


def risks(file, *words):
    return {key: change["risk"] for key, change in changes(file, *words).items() if "risk" in change}


@pytest.mark.parametrize(("words", "old", "new"), [
    ("guest set dc1 memory=4GiB", '"2 GB"', '"4GiB"'),
    ("guest set dc1 cores=4", "# disk: 20 GB\n", "cores: 4\n    # disk: 20 GB\n"),
    ("guest set dc1 memory=", '    memory: "2 GB"\n', ""),
    ("guest set dc1 backup.keep.daily=3", "# disk", "backup:\n      keep:\n        daily: 3\n    # disk"),
    ("guest set box state=stopped", "1433}", "1433, state: stopped}"),
    ("guest set box open+=udp/53", "tcp/1433", "[tcp/1433, udp/53]"),
    ("guest set box open-=tcp/1433", ", open: tcp/1433", ""),
    ("guest set box data_disks+=10GB data_disks+=10GB", "20 GB}]", "20 GB}, 10GB, 10GB]"),
    ("guest set box data_disks[0].size=11GB data_disks[1].size=21GB", "10 GB, {size: 20 GB", "11GB, {size: 21GB"),
    ("guest set box data_disks[0].pool=main", "[10 GB", "[{size: 10 GB, pool: main}"),
    ("guest remove box", "  - {name: box, recipe: custom, data_disks: [10 GB, {size: 20 GB}], open: tcp/1433}\n", ""),
    ("guest add vm --recipe custom --cores 3", "backup:", "  - {name: vm, recipe: custom, cores: 3}\nbackup:"),
    ("profile set node.hostname=n2.firma.example", "n1.firma", "n2.firma"),
    ("profile set backup.keep.daily=", "  keep: {daily: 30}\n", ""),
    ("profile set access.vpn.peers+=laptop", "30}\n", "30}\naccess:\n  vpn:\n    peers: [laptop]\n"),
])
@pytest.mark.parametrize("ending", ["\n", "\r\n"])
def test_only_the_named_value_changes(file, words, old, new, ending):
    file.write_bytes((HEAD + GUESTS).replace("\n", ending).encode())
    assert (HEAD + GUESTS).count(old) == 1
    assert edit(file, *words.split()) == (HEAD + GUESTS).replace(old, new).replace("\n", ending)


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.name)
def test_setting_every_guest_key_and_setting_it_back_gives_the_same_bytes(file, example):
    """The words of one command are all applied before the text changes, so each direction needs a command."""
    text, tried = example.read_text(), 0
    guests = yaml.load(text, yaml.BaseLoader).get("guests", [])
    for guest in guests[-1:]:
        for key, value in GUEST_KEYS:
            present = guest
            for part in key.split("."):
                present = present.get(part) if isinstance(present, dict) else None
            file.write_text(text)
            changed = run(file, "guest", "set", guest["name"], f"{key}={value}", "--print")
            if changed.returncode:
                assert changed.returncode == 1 and "cannot change line" not in changed.stderr, changed.stderr
                continue
            file.write_text(changed.stdout)
            former = present if isinstance(present, str) else json.dumps(present) if present else ""
            former = yaml.safe_dump(present, default_flow_style=True) if former.startswith(("[", "{")) else former
            assert run(file, "guest", "set", guest["name"], f"{key}={former}", "--print").stdout == text, key
            tried += 1
    assert tried > 10 or not guests


def test_a_new_guest_gets_the_defaults_of_new(file):
    edit(file, "guest", "add", "erp", "--recipe", "windows", "--memory", "16GiB", "settings.port=1433")
    edit(file, "guest", "add", "cloud", "--recipe", "nextcloud")
    erp, cloud = yaml.safe_load(file.read_text())["guests"][-2:]
    assert (erp["recipe"], erp["memory"], erp["directory"]) == ("custom", "16GiB", "dc1")
    assert erp["settings"] == {"firmware": "uefi", "tpm": True, "clock": "local", "hyperv": True, "port": 1433}
    assert (cloud["directory"], cloud["settings"]["host"]) == ("dc1", "cloud.firma.example")
    edit(file, "guest", "remove", "erp")
    assert edit(file, "guest", "remove", "cloud") == HEAD + GUESTS


def test_only_a_guest_that_can_join_it_gets_an_existing_domain(file):
    domain = {"name": "office", "realm": "corp.example", "domain": "CORP", "server": "dc01.corp.example",
              "address": "192.168.10.5", "ou": "Hosted", "user": "richtfest",
              "ca": ssl.DER_cert_to_PEM_cert(ssl.create_default_context().get_ca_certs(binary_form=True)[0])}
    file.write_text(HEAD + yaml.safe_dump({"directories": [domain]}))
    edit(file, "guest", "add", "erp", "--recipe", "windows")
    edit(file, "guest", "add", "cloud", "--recipe", "nextcloud")
    assert [guest.get("directory") for guest in yaml.safe_load(file.read_text())["guests"]] == [None, "office"]


def test_text_stays_text(file, tmp_path):
    compose = "services:\n  web:\n    image: nginx:1.27  # pinned\n\n    command: ['a: b', '#']\n"
    (tmp_path / "compose.yaml").write_text(compose)
    file.write_text(HEAD.rstrip())
    text = edit(file, "guest", "add", "web", "--recipe", "containers", f"settings.compose=@{tmp_path}/compose.yaml")
    assert "compose: |\n" in text and yaml.safe_load(text)["guests"][0]["settings"]["compose"] == compose
    odd = "a, b: {c} # d ü"
    done = run(file, "guest", "set", "web", "-", "--print", answer=json.dumps([f"settings.variables.GREETING={odd}"]))
    assert yaml.safe_load(done.stdout)["guests"][0]["settings"]["variables"] == {"GREETING": odd}


@pytest.mark.parametrize(("words", "status", "message"), [
    ("guest set dc1 memroy=4GB", 1, "did you mean `memory`?"),
    ("guest set dc1 memory=4096", 1, "guests[0].memory"),
    ("guest set dc2 memory=4GB", 1, "no guest 'dc2'"),
    ("guest set dc1 name=dc2", 1, "cannot be renamed"),
    ("guest set dc1 4GB", 64, "expected KEY=VALUE"),
    ("guest set box open=[tcp/1", 64, "not valid YAML"),
    ("guest set box open-=tcp/1", 1, "no such entry"),
    ("guest set box data_disks[0]=", 1, "only the last can be removed"),
    ("guest set box backup=false backup.at=03:00", 1, "`backup` has a single value"),
    ("guest add box --recipe debian", 1, "already has a guest 'box'"),
    ("guest add vm --recipe debain", 1, "debian"),
    ("guest add vm", 64, "--recipe is required"),
    ("profile set guests.memory=1GB", 1, "name one of its entries"),
    ("profile set guests[box].directory=dc1 guests[dc1].state=stopped", 1, "stop box first"),
    ("guest set dc1 cores=2 --replaces 0123", 2, "has changed meanwhile"),
    ("profile set backup.keep.daily=1", 2, "add --accept-risks"),
])
def test_a_refusal_changes_nothing(file, words, status, message):
    done = run(file, *words.split(), "--yes")
    assert (done.returncode, file.read_text()) == (status, HEAD + GUESTS) and message in done.stderr


def test_it_shows_the_diff_and_asks(file):
    for words, answer, status in (("cores=4", "", 2), ("backup=false", "y\n", 2), ("cores=4", "y\n", 0)):
        assert file.read_text() == HEAD + GUESTS
        done = run(file, "guest", "set", "dc1", words, answer=answer)
        assert done.returncode == status
    assert "+    cores: 4\n" in done.stdout and "guests[dc1].cores: (not set) -> 4 [at the guest's next" in done.stdout
    base = hashlib.sha256(file.read_bytes()).hexdigest()
    done = run(file, "guest", "set", "dc1", "backup=false", "--replaces", base, answer="yes\n")
    assert done.returncode == 0 and "WARNING: backups end" in done.stdout and "backup: false" in file.read_text()


def test_a_link_and_the_mode_stay(file, tmp_path):
    (tmp_path / "link.yaml").symlink_to(file)
    file.chmod(0o640)
    edit(tmp_path / "link.yaml", "guest", "set", "dc1", "cores=4")
    assert "cores: 4" in file.read_text() and file.stat().st_mode & 0o777 == 0o640


def test_an_anchor_is_never_changed_for_its_aliases(file):
    file.write_text(HEAD + "guests:\n  - &vm {name: a, recipe: debian, cores: 2}\n  - <<: *vm\n    name: b\n")
    refused = run(file, "guest", "set", "a", "cores=4", "--yes")
    assert refused.returncode == 1 and "line 8" in refused.stderr
    assert edit(file, "guest", "set", "b", "cores=4").endswith("    name: b\n    cores: 4\n")


def test_an_included_value_is_overridden(file, tmp_path):
    shared = "updates: {at: '04:00', window: 'Sun 03:00-05:00'}\naccess: {ssh: {from: [192.0.2.0/24]}}\n" \
             "guests: [{name: vm, recipe: debian, cores: 2}]\n"
    (tmp_path / "shared.yaml").write_text(shared)
    file.write_text(HEAD + "include: shared.yaml\n")
    own = yaml.safe_load(edit(file, "profile", "set", "updates.window=", "access.ssh.from+=198.51.100.7",
                              "guests[vm].memory=2GB"))
    assert own["updates"] == {"window": None} and own["access"] == {"ssh": {"from": ["192.0.2.0/24", "198.51.100.7"]}}
    assert own["guests"] == [{"name": "vm", "recipe": "debian", "cores": 2, "memory": "2GB"}]
    assert "included file" in run(file, "guest", "remove", "vm", "--yes").stderr
    assert (tmp_path / "shared.yaml").read_text() == shared


def test_a_cluster_learns_that_the_last_guest_is_gone(file):
    cluster = "cluster: {id: n1, nodes: [{id: n1, endpoint: 192.0.2.1}, {id: n2, endpoint: 192.0.2.2}]}\n"
    file.write_text(f"{HEAD}{cluster}guests:\n  - name: vm\n    recipe: debian\n")
    assert edit(file, "guest", "remove", "vm") == f"{HEAD}{cluster}guests: []\n"


@pytest.mark.parametrize(("words", "found"), [
    ("backup.keep.daily=1", {"backup.keep.daily": "deletes-backups"}),
    ("backup.keep=", {"backup.keep.daily": "deletes-backups"}),
    ("backup.keep.daily=60 backup.keep.yearly=5 backup.at=03:00", {}),
    ("backup.keep.monthly=1 backup.prune=elsewhere", {}),
    ("guests[box].backup.keep.weekly=0", {"guests[box].backup.keep.weekly": "deletes-backups"}),
    ("guests[box].backup.every=1h guests[box].backup.keep.daily=30", {}),
    ("guests[box].backup=false", {"guests[box].backup": "ends-backups"}),
    ("guests[box]=", {"guests[box].name": "ends-backups"}),
    ("guests[box].data_disks[1]=", {"guests[box].data_disks[1].size": "ends-backups"}),
    ("backup=", {"backup.repository": "ends-backups"}),
    ("backup.read_only=true", {"backup.read_only": "ends-backups"}),
    ("guests[box].open=all", {"guests[box].open": "widens-access"}),
    ("guests[box].open=", {}),
    ("guests[box].settings.host=old.firma.example", {"guests[box].settings.host": "widens-access"}),
    ("access.vpn.peers+=laptop", {"access.vpn.peers[]": "widens-access"}),
    ("access.fleet=true", {"access.fleet": "widens-access"}),
    ("access.ssh.from=192.0.2.7 access.cockpit.totp=true", {}),
])
def test_risks(file, words, found):
    assert risks(file, "profile", "set", *words.split()) == found


def test_lifting_a_restriction_is_a_risk(file):
    edit(file, "profile", "set", "access.ssh.from=[192.0.2.7, 192.0.2.8]", "access.cockpit.totp=true")
    assert risks(file, "profile", "set", "access.ssh.from-=192.0.2.7") == {}
    for word in ("access.ssh.from=", "access.ssh.from+=192.0.2.9", "access.cockpit=",
                 f"node.admins+={{name: ben, ssh_keys: '{KEY}'}}"):
        assert set(risks(file, "profile", "set", word).values()) == {"widens-access"}, word


def test_each_value_has_its_effect(file):
    found = changes(file, "profile", "set", "guests[box].memory=8GB", "guests[box].weight=200", "guests[box].pool=main",
                    "guests[box].settings.clock=local", "guests[box].settings.port=80", "backup.at=03:00",
                    "guests[dc1].settings.groups=[staff]", "guests[box].data_disks[0]=1GB")
    assert {key.rpartition(".")[2]: change["effect"] for key, change in found.items()} == {
        "memory": "restart", "weight": "now", "pool": "creation", "clock": "restart", "port": "now", "at": "backup",
        "groups[]": "reconfigure", "size": "creation"}


def test_a_disk_like_an_existing_one_is_a_change(file):
    edit(file, "guest", "set", "box", "data_disks=[10 GB]")
    assert changes(file, "guest", "set", "box", "data_disks+=10 GB") == {"guests[box].data_disks[1].size": {
        "key": "guests[box].data_disks[1].size", "old": None, "new": "10 GB", "effect": "new-disk"}}


def test_a_removed_guest_leaves_no_reference(file):
    before = edit(file, "guest", "set", "dc1", "cores=2")
    edit(file, "guest", "add", "db", "--recipe", "custom")
    edit(file, "guest", "set", "box", "start_after=db", "reach+=db")
    assert edit(file, "guest", "remove", "db") == before


@pytest.mark.parametrize(("words", "message"), [
    ("box start_after=bx", "no guest is named"),
    ("box start_after=box", "circular dependency"),
    ("dc1 start_after=crm", "circular dependency"),
])
def test_an_impossible_start_order_is_refused(file, words, message):
    before = edit(file, "guest", "add", "crm", "--recipe", "tryton")
    done = run(file, "guest", "set", *words.split(), "--yes")
    assert done.returncode == 1 and message in done.stderr and file.read_text() == before


def test_a_new_guest_takes_the_hardware_of_a_vzdump_backup(file):
    text = edit(file, "guest", "add", "erp", "--recipe", "custom", "--like", TOP / "tests/cli/vzdump/two-disks.vma.zst")
    guest = yaml.safe_load(text)["guests"][-1]
    assert (guest["cores"], guest["memory"], guest["data_disks"], guest["mac"]) == (
        4, "4 GiB", ["4 MiB"], "52:54:00:12:34:56")
    assert (guest["settings"]["firmware"], guest["settings"]["drivers"]) == ("uefi", "virtio-scsi")


def test_a_new_guest_without_backups_ends_none(file):
    assert risks(file, "guest", "add", "db", "--recipe", "custom", "backup=false") == {}
