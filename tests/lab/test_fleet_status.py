# SPDX-License-Identifier: GPL-3.0-or-later
"""The workstation over real SSH, against nodes that hang, lie or are someone else."""

import concurrent.futures
import subprocess

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.recorded_fleet import RecordedFleet, answer
from richtfest_lab.nodes.workstation import fingerprint
from richtfest_lab.page.browser import chromium
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
MARKUP = "<script>document.title='x'</script><img src=x> {host} `a` %s"


@pytest.fixture
def fleet(tmp_path, program):
    with RecordedFleet() as made:
        try:
            made.open(tmp_path, program)
        except LabMissing as missing:
            pytest.skip(str(missing))
        yield made


def problem(message, fails=True):
    return [{"key": "backup/crm", "message": message, "fails": fails}]


def test_a_node_without_a_credible_answer_is_a_failed_row(fleet):
    cases = {
        "endless": ("yes", "exceeds 1 MiB"),
        "noisy": ("yes >&2", "exceeds 1 MiB"),
        "empty": ("exit 0", "not a status document"),
        "nested": (f"echo '{'[' * 100_000}'", "not a status document"),
        "no-sudo": ("echo 'sudo: a password is required' >&2; exit 1", "a password is required"),
        "impostor": (answer("good"), "answers as node good"),
        "stale": (answer("stale", time=1_700_000_000), "outdated"),
        "liar": (answer("liar", problems=problem("no backup")), "claims to be healthy"),
        "exit": (answer("exit", 3), "claims to be healthy"),
    }
    for node, (script, _) in cases.items():
        fleet.add(node, script)
    fleet.add("good", answer("good"))
    fleet.add("off", "", port=23)
    fleet.add("new", answer("new"), pinned="")
    fleet.add("swapped", answer("swapped"), pinned=fleet.station.key.public)
    fleet.add("twice", answer("twice"))
    (fleet.station.directory / "copy.yaml").write_text((fleet.station.directory / "twice.yaml").read_text())
    (fleet.station.directory / "typo.yaml").write_text("richtfest: 1\nnode: [")
    expected = {node: text for node, (_, text) in cases.items()} | {
        "off": "Connection refused", "new": "host key is unknown", "swapped": "host key has changed",
        "twice": "has the same node id", "typo.yaml": "typo.yaml:"}
    rows = fleet.station.rows("status", "--timeout=120", status=3)
    assert list(rows) == [*sorted(expected), "good"] and rows["good"]["state"] == "healthy"
    for node, text in expected.items():
        assert rows[node]["state"] == "failed" and text in rows[node]["problems"][0]["message"], node
    assert list(fleet.station.rows("status", "--only", "go*")) == ["good"]


def test_an_old_backup_is_noticed_even_if_the_node_is_silent(fleet):
    fleet.add("n1", answer("n1", backup={"jobs": [{"id": "backup/crm", "success": {"time": 1_700_000_000}}]}))
    assert fleet.station.rows("status")["n1"]["state"] == "warning"


def test_a_hanging_node_is_given_up(fleet):
    fleet.add("silent", "sleep 1d")
    fleet.add("dripping", "while echo; do sleep 0.1; done")
    assert fleet.station.run("status", "--timeout=2", status=3).stdout.count("no complete answer within 2 s") == 2


def test_a_host_key_is_recorded_only_when_confirmed(fleet):
    station, known = fleet.station, fleet.station.directory / "known_hosts"
    fleet.add("n1", answer("n1"), pinned=station.key.public)
    fleet.add("n10", answer("n10"))
    before = known.read_text()
    assert fingerprint(fleet.host_key.public) in station.run("trust", "n1", status=2).stdout
    station.run("trust", "n1", "--fingerprint", fingerprint(station.key.public), status=2)
    assert known.read_text() == before
    station.run("trust", "n1", "--fingerprint", fingerprint(fleet.host_key.public))
    assert list(station.rows("status")) == ["n1", "n10"] and station.key.public not in known.read_text()


def test_the_worst_node_comes_first_and_its_text_stays_text(fleet, tmp_path):
    fleet.add("bakery", answer("bakery"))
    fleet.add("dentist", answer("dentist", problems=problem("the certificate expires in 9 days", False)))
    fleet.add("garage", answer("garage", 3, healthy=False, problems=problem(f"{MARKUP}\x1b[2J\x9b\r\nall is well")))
    fleet.add("lawyer", "", port=23)
    lines = fleet.station.run("status", status=3).stdout.split("\n")
    assert [line.split()[:2] for line in lines[1:5]] == [
        ["lawyer", "failed"], ["garage", "unhealthy"], ["dentist", "warning"], ["bakery", "healthy"]]
    assert all(line.isprintable() for line in lines)
    with chromium(tmp_path) as page:
        for name, options in (("fleet", []), ("fleet-report", ["--only=garage", "--language=de"])):
            (tmp_path / f"{name}.html").write_text(fleet.station.run("status", "--html", *options, status=3).stdout)
            page.driver.get(f"file://{tmp_path}/{name}.html")
            page.driver.save_screenshot(f"{LOGS}/{name}.png")
            text = page.driver.execute_script("return document.body.innerText")
            assert MARKUP in text and ("bakery" in text) == (not options)
            assert page.driver.execute_script("return document.querySelectorAll('script, [src], link').length") == 0
            links = page.driver.execute_script("return [...document.links].map(link => link.href)")
            assert ("https://bakery.test.example:9090/richtfest" in links) == (not options)


def accepting(node, script):
    """A node that answers each request with `script`."""
    status = answer(node, profile={"sha256": "0" * 64, "fleet": True})
    return f"case $SSH_ORIGINAL_COMMAND in *serve) cat >>/mnt/{node}.got; echo accepted; {script};; *) {status};; esac"


def roll_out(fleet, *options, status=3):
    return fleet.station.rows("update", "--yes", "--identity", fleet.station.key.path, *options, status=status)


def test_a_rollout_stops_after_the_stage_that_fails(fleet, tmp_path):
    for number in range(1, 9):
        fleet.add(f"n{number}", accepting(f"n{number}", f"echo exit {3 if number == 2 else 0}"))
    for node in ("n3", "n4"):
        with (fleet.station.directory / f"{node}.yaml").open("a") as profile:
            profile.write("cluster: {id: n3, nodes: [{id: n3, endpoint: 192.0.2.3}, {id: n4, endpoint: 192.0.2.4}]}\n")
    results = {node: row["result"] for node, row in roll_out(fleet, "--only=n[1-6]").items()}
    assert results == {"n1": "done", "n2": "failed", "n3": "done", "n4": "untouched", "n5": "done", "n6": "done"}
    assert [row["result"] for row in roll_out(fleet).values()] == ["failed", *["untouched"] * 7]
    assert '"n2"' not in (tmp_path / "n1.got").read_text() and not (tmp_path / "n4.got").exists()


def test_a_rollout_waits_for_a_reboot_but_not_forever(fleet):
    fleet.add("n1", accepting("n1", "mkdir /mnt/down && echo rebooting || echo exit 0"))
    fleet.add("n2", accepting("n2", "echo rebooting"))
    rows = roll_out(fleet, "--reboot", "--wait=1")
    assert rows["n1"]["result"] == "done" and "has not returned" in rows["n2"]["message"]


def test_the_second_stage_has_five_nodes(fleet):
    for number in range(1, 8):
        fleet.add(f"n{number}", accepting(f"n{number}", f"echo exit {0 if number == 1 else 3}"))
    assert [row["result"] for row in roll_out(fleet).values()] == ["done", *["failed"] * 5, "untouched"]


def test_a_rollout_logs_in_once_and_leaves_no_connection(fleet, tmp_path):
    for node in ("n1", "n2"):
        fleet.add(node, accepting(node, "echo exit 0"))
    roll_out(fleet, status=0)
    assert (tmp_path / "sshd.log").read_text().count("Accepted publickey") == 2
    wait_for(lambda: not subprocess.check_output([*fleet.station.inside, "ss", "-Htn", "state", "established"]),
             "the connections to end", 30)


def test_a_shared_connection_does_not_hide_a_dead_sshd(fleet, tmp_path):
    fleet.add("n1", accepting("n1", "touch /mnt/began; until [ -e /mnt/closed ]; do sleep 0.1; done; echo exit 0"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        rollout = pool.submit(roll_out, fleet, "--wait=1", "--change-timeout=120")
        wait_for((tmp_path / "began").exists, "the request", 60)
        subprocess.run([*fleet.station.inside, "nft", "-f", "-"], text=True, check=True,
                       input="table ip t {\nchain c { type filter hook input priority 0; tcp flags == syn reject; }\n}")
        (tmp_path / "closed").touch()
        assert "no new SSH connection" in rollout.result()["n1"]["message"]
