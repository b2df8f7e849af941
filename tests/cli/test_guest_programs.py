# SPDX-License-Identifier: GPL-3.0-or-later
"""Newer programs of a recipe in a guest that exists already: brought, kept, taken back, and cut off anywhere."""
import io
import json
import os
import shutil

import pytest

from guest_scripts import RECIPES, SHARED, guest, load  # noqa: F401 (guest is a fixture)


@pytest.fixture
def programs(tmp_path, capsys, monkeypatch):
    """As the node runs it in a guest, with nothing but Python: what it says. An exception cuts it off."""
    program = load(SHARED / "guest-programs", "programs")
    program.PLACE = str(tmp_path / "place")
    (tmp_path / "place").mkdir()
    (tmp_path / "place/guest.py").write_text("old")
    (tmp_path / "place/by-hand").write_text("stays")

    def run(brought=None, *word):
        monkeypatch.setattr("sys.argv", ["-c", *word])
        monkeypatch.setattr("sys.stdin", io.StringIO(json.dumps(brought)))
        program.main()
        return capsys.readouterr().out

    return program, run


def texts(path):
    return {f.name: f.read_text() for f in path.iterdir()}


NEWER = {"guest.py": [0o644, "new \u00fc"], "enrol": [0o755, "#!/bin/sh\n"]}
OLD, NEW = {"guest.py": "old", "by-hand": "stays"}, {"guest.py": "new \u00fc", "enrol": "#!/bin/sh\n", "by-hand": "stays"}


def test_an_older_guest_gets_its_recipes_programs(programs, tmp_path):
    _, run = programs
    assert run(NEWER) == "note: updated the recipe's programs: guest.py, enrol\ndone\n"
    assert run(NEWER) == "done\n"
    assert texts(tmp_path / "place") == NEW and (tmp_path / "place/enrol").stat().st_mode & 0o777 == 0o755
    assert run(None, "keep") == "done\n"
    assert os.listdir(tmp_path) == ["place"]
    assert run(None, "back") == "done\n" and texts(tmp_path / "place") == NEW


def test_a_guest_gets_its_former_programs_back(programs, tmp_path):
    _, run = programs
    run(NEWER)
    run({"guest.py": [0o644, "newest"]})  # of a run behind one that was cut off: nobody knows whether the ones before worked
    assert texts(tmp_path / "place") == {**OLD, "guest.py": "newest"}
    assert run(None, "back") == run(None, "back") == "done\n"
    assert texts(tmp_path / "place") == OLD and os.listdir(tmp_path) == ["place"]


@pytest.mark.parametrize("word", ["", "back"])
def test_programs_are_never_of_two_kinds(programs, tmp_path, monkeypatch, word):
    """Killed at each thing that is done with the disk: the guest has the ones or the others, and the next run gets to the same end."""
    program, run = programs
    if word:
        run(NEWER)
    started = tmp_path.parent / (tmp_path.name + "-started")
    shutil.copytree(tmp_path, started)
    calls = [(module, name, getattr(module, name)) for module, name in
             ((shutil, "copytree"), (shutil, "rmtree"), (os, "rename"), (os, "sync"), (os, "unlink"), (program, "put"))]
    for cut in range(100):
        count = 0

        def step(real, *argv, **more):
            nonlocal count
            count += 1
            if count > cut:
                raise KeyboardInterrupt
            return real(*argv, **more)

        with monkeypatch.context() as cutting:
            for module, name, real in calls:
                cutting.setattr(module, name, lambda *argv, real=real, **more: step(real, *argv, **more))
            try:
                run(None if word else NEWER, *[word] * bool(word))
                break
            except KeyboardInterrupt:
                pass
        assert texts(tmp_path / "place") in (OLD, NEW)
        run(None if word else NEWER, *[word] * bool(word))
        assert texts(tmp_path / "place") == (OLD if word else NEW)
        run(None, "back")
        assert texts(tmp_path / "place") == OLD
        shutil.rmtree(tmp_path)
        shutil.copytree(started, tmp_path)
    assert cut > 5


def test_an_upload_may_stand_still_in_guests_that_exist_already(guest, tmp_path, monkeypatch):
    """That stood in the site's own file, which only new guests get."""
    apache, told = load(SHARED / "apache.py", "apache"), []
    monkeypatch.setattr(apache, "guest", guest)
    monkeypatch.setattr(apache, "CONF", str(tmp_path / "apache.conf"))
    monkeypatch.setattr(guest, "systemctl", lambda *words: told.append(words))
    for _ in range(2):
        apache.patient()
        guest.finish({"name": "x"}, ["apache2.service"])
    assert told == [("--no-block", "try-restart", "apache2.service")] and "body=0" in (tmp_path / "apache.conf").read_text()
    for name in ("nextcloud", "dolibarr"):
        assert '    apache.patient()\n    guest.finish(g, ["apache2.service"]' in (
            RECIPES / f"{name}/files/usr/lib/richtfest/{name}-provision").read_text()
