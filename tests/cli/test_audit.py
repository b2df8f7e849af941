# SPDX-License-Identifier: GPL-3.0-or-later
"""The audit log's hash chain. tests/lab/test_fleet.py has real logins and the delivery."""

import concurrent.futures
import hashlib
import http.server
import json
import threading

import pytest
from prepared_fleet import chain


def act(node):
    """A changing command that fails, which makes two entries."""
    assert node("guest", "rollback", "--unknown").returncode


def entries(node, status=0):
    done = node("audit", "--json", "--limit=10000")
    assert done.returncode == status, done.stderr
    return json.loads(done.stdout)


def test_changes_are_logged_without_tokens_and_reading_is_not(node):
    node("profile", "show")
    node("guest", "list")
    assert entries(node) == []
    node("guest", "import", "no\nbody", "https://user:secret@127.0.0.1:9/secret/a.ova?token=secret",
         "sftp://u:secret@h/httpd")
    assert [entry["action"] for entry in entries(node)] == ["command", "command-failed"]
    assert "secret" not in (node.state / "audit.jsonl").read_text()
    assert len(node("audit").stdout.splitlines()) == 2


@pytest.mark.parametrize(("flag", "count"), [("--json", 0), ("--repair", 2), ("--mend", 2)])
def test_a_boot_repair_is_logged(node, flag, count):
    assert node("verify-boot", flag, "--unknown").returncode == 64
    assert len(entries(node)) == count


def test_only_the_commands_that_read_are_not_logged(node):
    names = {row["name"] for row in json.loads(node("manual", "commands").stdout) if not row["hidden"]}
    for name in names:
        assert node(*name.split(), "--unknown").returncode == 64
    logged = {entry["message"].removeprefix("richtfest ") for entry in entries(node)}
    assert {name for name in names - logged if not name.endswith((" list", " inspect"))} == {
        "check", "inventory", "plan", "status", "load", "events", "audit", "profile show", "profile flatten", "new",
        "handover", "recipe check", "cluster status", "report", "verify-boot",
        "cluster run"}  # its command is logged where it runs


@pytest.mark.parametrize(("flag", "count"), [("--list", 0), ("--delete", 2)])
def test_listing_snapshots_is_not_logged(node, flag, count):
    assert node("guest", "snapshot", flag).returncode == 64
    assert len(entries(node)) == count


def test_concurrent_commands_form_one_chain(node):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(act, [node] * 16))
    assert [entry["number"] for entry in entries(node)] == list(range(1, 33))


@pytest.mark.parametrize("damage", [
    lambda lines: lines[1:], lambda lines: lines[:-1], lambda lines: [], lambda lines: lines[:1] + lines[2:],
    lambda lines: [lines[1], lines[0], *lines[2:]], lambda lines: [*lines[:-1], lines[-1].replace("rollback", "list")],
    lambda lines: [lines[0], "\0" * 99 + "\n", *lines[2:]]],
    ids=["first", "last", "all", "middle", "swapped", "edited", "zeroed"])
def test_a_gap_is_reported_until_it_is_acknowledged(node, damage):
    act(node)
    act(node)
    log = node.state / "audit.jsonl"
    log.write_text("".join(damage(log.read_text().splitlines(keepends=True))))
    entries(node, 3)
    act(node)
    entries(node, 3)
    assert node("audit", "--acknowledge").returncode == 0
    assert any(entry.get("gap") for entry in entries(node))


def test_a_crash_before_the_head_was_written_is_no_gap(node):
    act(node)
    head = (node.state / "audit.head").read_text()
    act(node)
    (node.state / "audit.head").write_text(head)
    act(node)
    assert len(entries(node)) == 6


def test_the_chain_continues_after_a_rotation(node):
    link, lines = {"previous": "ab", "number": 7000}, []
    for _ in range(2100):
        lines.append(json.dumps({**link, "action": "login", "message": "x" * 2000}, separators=(",", ":")))
        link = {"previous": hashlib.sha256(lines[-1].encode()).hexdigest(), "number": link["number"] + 1}
    (node.state / "audit.jsonl").write_text("\n".join(lines) + "\n")
    (node.state / "audit.head").write_text(json.dumps(link, separators=(",", ":")))
    act(node)
    assert entries(node)[-1]["number"] == 9101 and (node.state / "audit.jsonl").read_text().count("\n") == 1
    (node.state / "audit.jsonl.1").unlink()
    entries(node, 3)


@pytest.mark.parametrize("line", ["mail login SECRET", "user add x --password=SECRET", "user reset x SECRET",
                                  "directory login SECRET", "cluster join SECRET",
                                  "guest start RICHTFEST-TICKET-1.SECRET", "mail test SECRET",
                                  "backup restic -- --password-command SECRET -o s3.secret=SECRET"])
def test_refused_arguments_are_not_logged(node, line):
    assert node(*line.split()).returncode
    assert entries(node)[0]["message"].split()[1:3] == line.split()[:2] and "SECRET" not in json.dumps(entries(node))


def store(node, lines):
    (node.state / "audit.jsonl").write_text("".join(f"{line}\n" for line in lines[:-1]))
    (node.state / "audit.head").write_text(lines[-1])


def test_an_acknowledgement_covers_no_later_change(node):
    store(node, chain(20))
    log = node.state / "audit.jsonl"
    for index in (10, 3, 3, 2, 0):  # also where an acknowledged gap is already
        assert node("audit", "--acknowledge").returncode == 0
        lines = log.read_text().splitlines(keepends=True)
        log.write_text("".join(lines[:index] + lines[index + 1:]))
        entries(node, 3)


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        accepts = len(self.server.lines) < self.server.capacity
        self.server.lines += [event["audit"]] * accepts
        self.send_response_only(204 if accepts else 503)
        self.end_headers()


def test_a_long_log_is_delivered_once_despite_an_outage(node):
    lines = chain(8500)
    store(node, lines)
    (node.state / "report-audit-log.spool").write_text('{"audit": "queued by release 0.2.0"}\n')
    with http.server.HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with (node.state / "profile.yaml").open("a") as profile:
            profile.write(f"report: {{url: 'http://127.0.0.1:{server.server_port}/'}}\n")
        server.lines = []
        for server.capacity in (0, 250, 4000, 9000):
            assert ("sent later" in node("audit-send").stderr) == (server.capacity < 9000)
        assert server.lines == ["queued by release 0.2.0", *lines[:-1]]
        (node.state / "profile.yaml").write_text((node.state / "profile.yaml").read_text().replace("/'}", "/new'}"))
        server.lines, server.capacity = [], 5
        node("audit-send")
        store(node, lines[100:])
        node("audit-send")
        server.shutdown()
    assert server.lines == lines[:5] and "lacks entries 6 to 100" in node("audit", "--acknowledge").stdout
