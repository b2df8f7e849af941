# SPDX-License-Identifier: GPL-3.0-or-later
"""A node went back to an older root, whose program does not understand all of the profile: what has nothing to do with guests works, and that nothing is
done for them is reported."""
import json


def failures(node, *words):
    """The exit code, and what was reported as failed."""
    with (node.state / "profile.yaml").open("a") as profile:
        profile.write("later: true\n")
    done = node(*words)
    said = [json.loads(line) for line in (node.state / "events.jsonl").read_text().splitlines()]
    return done.returncode, [event["message"] for event in said if event["state"] == "failed"]


def test_a_disk_that_fails_is_reported(node):
    assert failures(node, "md-event", "Fail", "/dev/md/data", "/dev/sdx4") == (
        0, ["array data has lost its member sdx4 and continues with the others (`richtfest status`)"])


def test_the_service_reports_that_it_does_nothing(node):
    code, [said] = failures(node, "apply", "--node", "--unattended")
    assert code == 1 and "rejects the node's profile" in said


def test_guests_that_are_understood_are_watched(node):
    """There is no libvirt here; the second look in a row tells it. Nobody knows the recipe of the other one."""
    with (node.state / "profile.yaml").open("a") as profile:
        profile.write("  - name: tide\n    recipe: moon\n")
    for name in ("dc1", "tide"):
        (node.state / "guests" / name).mkdir(parents=True)
        (node.state / "guests" / name / "settled.json").write_text("{}")
    node("watch-guests")
    code, [said] = failures(node, "watch-guests")
    assert code == 0 and said.startswith("dc1 is unhealthy: state unknown")
    assert node("watch-logins").returncode == 0  # its timer's: without libvirt there is nobody to log in to
