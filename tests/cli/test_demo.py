# SPDX-License-Identifier: GPL-3.0-or-later
"""What `make run` decides and prints, without starting a server."""

from pathlib import Path

import pytest

from demo import run, show

TOP = Path(__file__).resolve().parents[2]


@pytest.fixture
def machine_with(monkeypatch):
    def choose(accelerator, **environment):
        for name in ("RUN_CORES", "RF_CLOCK_FACTOR"):
            monkeypatch.delenv(name, raising=False)
        for name, value in environment.items():
            monkeypatch.setenv(name, value)
        monkeypatch.setattr(run.host, "accelerator", lambda: run.host.Accelerator(accelerator, (), "mocked"))
        text = run.profile.Profile.load(TOP / "profiles/examples/directory.yaml")
        spec, changes = run.wanted_machine(text)
        run.describe(spec, changes, 8000)
        return spec.cores, int(text.get("requires.cores")), spec.clock_factor

    return choose


def test_an_emulated_server_gets_one_core_and_a_slow_clock(machine_with, capsys):
    assert machine_with("tcg") == (1, 1, 4)
    assert "stable only with one core, and its clock runs 4 times slower" in capsys.readouterr().out


def test_more_emulated_cores_get_a_warning(machine_with, capsys):
    assert machine_with("tcg", RUN_CORES="4") == (4, 4, 4)
    assert "may panic" in capsys.readouterr().out


def test_with_kvm_the_server_is_as_the_profile_requires(machine_with, capsys):
    assert machine_with("kvm") == (6, 6, 1)
    assert "Emulated" not in capsys.readouterr().out


@pytest.mark.parametrize(("guests", "recipes"), [
    ("[{recipe: tryton}, {recipe: active-directory}, {recipe: tryton}]", "active-directory,tryton"),
    ("[{recipe: custom}, {recipe: nextcloud}]", "nextcloud"),
    ("[]", "debian"),
])
def test_the_iso_gets_the_images_that_the_profile_uses(guests, recipes, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("RUN_PROFILE", str(tmp_path / "profile.yaml"))
    (tmp_path / "profile.yaml").write_text(f"guests: {guests}\n")
    assert run.main(["recipes"]) == 0
    assert capsys.readouterr().out == f"{recipes}\n"


def test_an_unknown_recipe_fails_before_the_build(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("RUN_PROFILE", str(tmp_path / "profile.yaml"))
    (tmp_path / "profile.yaml").write_text("guests: [{recipe: no-such-recipe}]\n")
    assert run.main(["recipes"]) == run.FAILED
    assert "no-such-recipe" in capsys.readouterr().err


def test_a_percentage_is_printed_once():
    assert show.progress_text({"done": 25, "total": 100, "unit": "%"}) == "25 %"
    assert show.progress_text({"done": 1, "total": 4, "unit": "files"}) == "25 %, 1 of 4 files"


def test_more_guests_than_the_given_memory_holds_are_refused_at_once(monkeypatch, capsys):
    monkeypatch.setenv("RUN_GUESTS", "all")
    monkeypatch.setenv("RUN_MEMORY", "12G")
    assert run.main(["recipes"]) == run.FAILED
    assert "RUN_MEMORY=24G" in capsys.readouterr().err
