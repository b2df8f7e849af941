# SPDX-License-Identifier: GPL-3.0-or-later
"""richtfest events and profile show."""

import json


def event(number, state="done", **more):
    return json.dumps({"time": f"2026-03-01T00:00:0{number}.000Z", "state": state, "title": f"e{number}", **more})


def test_events_span_the_rotated_log_and_skip_progress_and_torn_lines(node):
    assert json.loads(node("events", "--json").stdout) == []
    (node.state / "events.jsonl.1").write_text(f"{event(1)}\n{event(2, handover={'age': 'sealed'})}\n")
    lines = [event(3, "progress"), '{"time": "20', event(4, "failed", message="a\x1b[2Jb", log=["line"])]
    (node.state / "events.jsonl").write_text("\n".join(lines))
    listed = json.loads(node("events", "--json", "--limit", "2").stdout)
    assert [sorted(entry) for entry in listed] == [["state", "time", "title"], ["message", "state", "time", "title"]]
    assert [line.split(None, 2)[2] for line in node("events").stdout.splitlines()] == ["e1", "e2", "e4: a [2Jb"]
    assert [node("events", "--limit", limit).returncode for limit in ("0", "x", "10001")] == [64] * 3


def test_profile_show_prints_even_an_invalid_profile(node):
    (node.state / "profile.yaml").write_text("node: [Müller\n")
    assert node("profile", "show").stdout == json.loads(node("profile", "show", "--json").stdout)["text"]
    assert node("profile", "show").stdout == "node: [Müller\n"
    (node.state / "profile.yaml").write_bytes(b"\xff")
    assert "not valid UTF-8" in node("profile", "show", "--json").stderr
