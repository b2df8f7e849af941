# SPDX-License-Identifier: GPL-3.0-or-later
"""The off-site copy is repaired from the first repository, or reported, whatever has happened to it."""

import json
import os
import time

import pytest

from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.backup_node import REST, SERVED, STATE
from richtfest_lab.nodes.repository_node import LOCAL, running
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

COPY = f"{SERVED}/customer"


@pytest.fixture(scope="module")
def started(program):
    yield from running(os.path.join(LOGS, "backup-copy"), program)


@pytest.fixture
def node(started):
    started.reset()
    started.serve("--append-only=false")
    return started


def configure(node, first=LOCAL, copy=REST, prune="node"):
    node.configure(first, f"test: never, prune: elsewhere, copy: {{repository: '{copy}', prune: {prune}}}")


def copy_backups(node, *patterns, prune="node"):
    """Returns the ids of the backups in the first repository."""
    configure(node, prune=prune)
    node.backup("login", input=rest_server.CREDENTIALS)
    restic_key.weaken_for(node, node.path(COPY))
    saved = []
    for pattern in patterns:
        node.fill(pattern)
        saved.append(node.save())
        time.sleep(1 - time.time() % 1)  # of two backups in one second, each would count as the newest
    node.backup("copy")
    return saved


def on_copy(node, *words):
    return node.backup("restic", "--copy", "--", *words).stdout


def copied(node):
    return [(entry["original"], entry["id"]) for entry in json.loads(on_copy(node, "snapshots", "--json"))]


def packs(node):
    return [path for path in node.path(f"{COPY}/data").rglob("*") if path.is_file()]


def is_current(node):
    return "success" in next(job for job in node.state()["jobs"] if job["id"] == "backup-copy")


def assert_restores(node, saved, pattern):
    assert [original for original, _ in copied(node)] == saved
    on_copy(node, "check", "--read-data")
    node.configure(REST)
    node.fill(99)
    node.restore()
    node.assert_holds(pattern)


@pytest.mark.core
def test_vanished_backups_are_copied_again_or_reported(node):
    saved = copy_backups(node, 1, 2, 3)
    for _, name in copied(node)[:2]:
        node.path(f"{COPY}/snapshots/{name}").unlink()
    node.restic("forget", saved[0])
    node.refused("have vanished", "copy")
    assert [original for original, _ in copied(node)] == saved[1:]
    assert node.problems() == {"backup-copy/missing": True} and not is_current(node)
    saved.append(node.save())
    node.refused("have vanished", "copy")
    node.backup("copy", "--accept-loss")
    assert node.state()["healthy"] and is_current(node)
    assert_restores(node, saved[1:], 3)


def test_the_backups_of_a_deleted_guest_are_still_copied(node):
    saved = [*copy_backups(node, 1), node.save()]
    node.run("rm", "-r", f"{STATE}/guests/box", f"{COPY}/snapshots/{copied(node)[0][1]}")
    node.backup("copy")
    assert [original for original, _ in copied(node)] == saved


def test_lost_packs_are_replaced_or_reported(node):
    saved = copy_backups(node, 1, 2)
    for pack in packs(node):
        pack.unlink()
    assert "lacks data" in node.backup("copy").stdout
    on_copy(node, "check", "--read-data")

    node.restic("forget", saved[0])
    for pack in packs(node):
        pack.unlink()
    node.refused("cannot replace", "copy", "--accept-loss")
    assert node.problems() == {"backup-copy/damaged": True} and not is_current(node)
    damaged = copied(node)[0][1]
    assert "would delete" in on_copy(node, "repair", "snapshots", "--dry-run", damaged)
    on_copy(node, "forget", damaged)
    node.backup("copy", "--accept-loss")
    assert node.state()["healthy"]
    assert_restores(node, saved[1:], 2)


def test_a_corrupt_pack_is_reported_until_it_is_replaced(node):
    saved = copy_backups(node, 5)
    pack = max(packs(node), key=lambda pack: pack.stat().st_size)
    content = pack.read_bytes()
    pack.write_bytes(bytes([content[0] ^ 1]) + content[1:])
    findings = node.path(f"{STATE}/backup/survey-copy.json")
    due = f"{int(pack.name[:2], 16) % 12 + 1}/12"  # the subset that holds the pack, whichever week it is
    findings.write_text(json.dumps({**json.loads(findings.read_text()), "part": due}))
    node.refused("damaged packs", "copy")
    assert node.problems() == {"backup-copy/damaged": True}
    on_copy(node, "repair", "packs", pack.name)
    node.backup("copy")
    assert node.state()["healthy"]
    assert_restores(node, saved, 5)


def test_damage_stays_with_its_repository_when_the_two_are_swapped(node):
    copy_backups(node, 5)
    pack = max(node.path(f"{LOCAL}/data").glob("*/*"), key=lambda pack: pack.stat().st_size)
    content = pack.read_bytes()
    pack.write_bytes(bytes([content[0] ^ 1]) + content[1:])
    node.refused("damaged", "check", "--full")
    configure(node, first=REST, copy=LOCAL)
    node.refused("damaged packs", "copy")
    assert node.problems() == {"backup-copy/damaged": True}
    pack.write_bytes(content)
    node.backup("copy")
    assert node.problems() == {}


def test_a_copy_by_hand_finds_a_truncated_pack(node):
    saved = copy_backups(node, 6)
    pack = max(packs(node), key=lambda pack: pack.stat().st_size)
    pack.write_bytes(pack.read_bytes()[:1000])
    assert "lacks data" in node.backup("copy").stdout
    assert_restores(node, saved, 6)


def test_a_copy_by_hand_finds_a_corrupt_snapshot_file_that_the_node_has_cached(node):
    saved = copy_backups(node, 6)
    (corrupt := node.path(f"{COPY}/snapshots/{copied(node)[0][1]}")).write_bytes(b"")
    done = node.backup("copy", check=False)
    # The repair writes the snapshot again, and keeps the file with the lower of the two random ids.
    assert (done.returncode, is_current(node)) == ((3, False) if corrupt.exists() else (0, True)), done.stdout
    corrupt.unlink(missing_ok=True)
    node.backup("copy")
    assert node.state()["healthy"]
    assert_restores(node, saved, 6)


def test_an_append_only_copy_is_repaired_once_its_index_is(node):
    node.serve()
    saved = copy_backups(node, 4, prune="elsewhere")
    max(packs(node), key=lambda pack: pack.stat().st_size).unlink()
    node.refused("cannot replace", "copy")
    before = set(copied(node))
    node.refused("cannot replace", "copy")
    assert set(copied(node)) == before
    node.run("restic", "--no-cache", "-r", COPY, "-p", f"{STATE}/ca/backup/password", "repair", "index")
    node.backup("copy")
    assert node.state()["healthy"]
    assert_restores(node, saved * len(copied(node)), 4)


def test_expired_backups_are_neither_lost_nor_copied_again(node):
    configure(node)
    node.backup("login", input=rest_server.CREDENTIALS)
    for hour in (10, 11, 12):
        node.redate(node.save(), f"2020-01-01 {hour}:00:00")
        if hour < 12:
            node.backup("copy")
    node.save()
    record = node.record("backup-copy")
    del record["success"]["pruned"]
    node.path(f"{STATE}/backup/jobs/backup-copy.json").write_text(json.dumps(record))
    node.backup("copy")
    assert len(copied(node)) == 3  # the oldest, the last of its day and today's
    assert "backups copied: 0" in node.backup("copy").stdout


def test_the_first_repository_is_no_copy_but_its_duplicate_is(node):
    node.save()
    node.run("cp", "-a", LOCAL, COPY)
    configure(node, REST, REST.replace("127.0.0.1", "localhost"))
    done = node.backup("login", input=rest_server.CREDENTIALS, check=False)
    assert done.returncode and "under another address" in done.stdout
    node.refused("under another address", "copy")
    configure(node)
    node.save()
    assert "backups copied: 1" in node.backup("copy").stdout


def test_login_reads_an_environment_file(node):
    node.configure(REST)
    lines = (f"\ufeffexport RESTIC_REPOSITORY='{REST}/'\r\nexport RESTIC_REST_USERNAME='{rest_server.USER}'\r\n"
             f'RESTIC_REST_PASSWORD="{rest_server.PASSWORD}"\r\nRESTIC_PASSWORD="x"\r\n')
    assert "not the profile's" in node.backup("login", input=lines.replace("/'", "2'"), check=False).stdout
    node.backup("login", input=lines)
    node.run("env", "RESTIC_PASSWORD=x", "restic", "--no-cache", "-r", COPY, "snapshots")

    node.run("env", 'RESTIC_PASSWORD="x"', "restic", "--no-cache", "-r", "/srv/other", "init")
    node.configure("/srv/other")
    assert "quotation marks" in node.backup("login", input='RESTIC_PASSWORD="x"\n').stdout
