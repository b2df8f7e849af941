# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests, profiles, progress and closing text of `make run`, without starting a server."""

import json
import subprocess
import time
from pathlib import Path

import pytest
from test_commands import MACHINES, PROGRAM
from test_commands import run as richtfest
from test_netboot import make_iso

from demo import guests, run, show
from demo.site import Site

RECIPES = {
    "controller": "active-directory",
    "apps": "active-directory,nextcloud,tryton",
    "all": "active-directory,file-server,nextcloud,password-portal,terminal-server,tryton",
}
INSTALLED = [{"run": "1", "step": "array", "state": "done"}, {"run": "1", "state": "done"}]
CRM = {"run": "2", "step": "health/crm", "title": "Wait for crm", "state": "done"}
WAITS = {"run": "2", "step": "artefact/cloud", "state": "failed", "message": "cloud: waiting for artefact nextcloud 1"}


@pytest.fixture
def on_host(monkeypatch, tmp_path):
    """Mocks the host, and everything that would start a process."""
    for name in ("GUESTS", "PROFILE", "MEMORY", "CORES", "DISK", "KEEP", "FIRMWARE"):
        monkeypatch.delenv(f"RUN_{name}", raising=False)
    monkeypatch.setenv("RF_ISO", str(make_iso(tmp_path)))
    monkeypatch.setenv("RF_PROGRAM", str(PROGRAM))
    monkeypatch.setattr(run, "SITE", Site(tmp_path / "run"))
    monkeypatch.setattr(run.host, "emulator", lambda: (("qemu",), None))
    monkeypatch.setattr(run, "start_web", lambda port: None)
    monkeypatch.setattr(run.background, "identity", lambda pid: None)
    monkeypatch.setattr(run, "launch", lambda *_, **__: type("Qemu", (), {"pid": 0}))
    specs = []
    monkeypatch.setattr(run, "prepare", lambda spec, folder: specs.append(spec))

    def mock(accelerator, gib, **environment):
        monkeypatch.setattr(run.host, "accelerator", lambda: run.host.Accelerator(accelerator, (), "mocked"))
        monkeypatch.setattr(guests, "host_memory_gib", lambda: gib)
        for name, value in environment.items():
            monkeypatch.setenv(name, value)
        return specs

    return mock


def report(*events):
    with open(run.SITE.events, "a") as file:
        file.writelines(json.dumps(event) + "\n" for event in events)


@pytest.mark.parametrize(("accelerator", "gib", "environment", "size", "reason"), [
    ("kvm", 31, {}, "all", "31 GiB"),
    ("kvm", 15, {}, "apps", "15 GiB of memory; RUN_GUESTS=all"),
    ("kvm", 8, {}, "controller", "8 GiB of memory; RUN_GUESTS=apps"),
    ("kvm", 64, {"RUN_MEMORY": "8G"}, "controller", "RUN_MEMORY is 8G"),
    ("kvm", 64, {"RUN_MEMORY": "10G", "RUN_CORES": "2", "RUN_DISK": "500G"}, "apps", "RUN_MEMORY is 10G"),
    ("kvm", 64, {"RUN_CORES": "2", "RUN_DISK": "500G"}, "all", "64 GiB"),
    ("kvm", 15, {"RUN_CORES": "1"}, "apps", "15 GiB"),
    ("tcg", 64, {}, "controller", "no usable nested KVM; RUN_GUESTS=apps"),
    ("tcg", 8, {"RUN_GUESTS": "apps"}, "apps", "RUN_GUESTS is apps"),
    ("tcg", 8, {"RUN_GUESTS": "all"}, "all", "RUN_GUESTS is all"),
    ("tcg", 8, {"RUN_PROFILE": str(guests.PROFILES / "musterkunde.yaml")}, "all", "RUN_PROFILE"),
])
def test_the_chosen_profile_is_signed_and_fits_iso_and_server(on_host, capsys, tmp_path, accelerator, gib, environment,
                                                              size, reason):
    specs = on_host(accelerator, gib, **environment)
    assert run.main(["recipes"]) == 0
    assert capsys.readouterr().out == f"{RECIPES[size]}\n"
    run.power_on()
    assert reason in capsys.readouterr().out.splitlines()[0]
    path, spec = run.SITE.path("profile.yaml"), specs[0]
    served = run.load_yaml(path)
    assert ",".join(sorted(guest["recipe"] for guest in served["guests"])) == RECIPES[size]
    assert "mail" not in served
    assert size == "controller" or served["access"]["tls"] == "own"
    assert accelerator == "kvm" or {guest["cores"] for guest in served["guests"]} == {1}

    checked = richtfest("check", "--allowed-signers", run.SITE.path("key", "id_ed25519.pub"), path)
    assert checked.returncode == 0, checked.stderr
    assert json.loads(richtfest("image", "inspect", "--json", spec.iso).stdout)["custom"]["allowed_signers"]
    machine = json.loads((MACHINES / "musterkunde-blank.json").read_text())
    machine.update(cores=spec.cores, memory=spec.memory << 20)
    for disk in machine["disks"]:
        disk["size"] = spec.disks[0].size
    (tmp_path / "machine.json").write_text(json.dumps(machine))
    planned = richtfest("plan", path, "--machine", tmp_path / "machine.json")
    assert planned.returncode == 0, planned.stderr


@pytest.mark.parametrize("environment", [{"RUN_GUESTS": "some"}, {"RUN_GUESTS": "all", "RUN_PROFILE": "p.yaml"}])
@pytest.mark.parametrize("command", ["recipes", "start"])
def test_a_wrong_choice_is_refused(on_host, capsys, environment, command):
    on_host("kvm", 64, **environment)
    assert run.main([command]) == run.FAILED
    assert "RUN_GUESTS" in capsys.readouterr().err


def test_progress_does_not_repeat_the_console(on_host, monkeypatch, capsys):
    on_host("kvm", 16)
    state = run.power_on()
    Path(run.SITE.console).parent.mkdir()
    Path(run.SITE.console).write_text("[  ..  ] [    1.234567] md: resync\n")
    monkeypatch.setattr(run.SITE, "running", lambda: state)
    minutes = iter(range(0, 10**6, 61))
    monkeypatch.setattr(show.time, "monotonic", lambda: next(minutes))
    monkeypatch.setattr(time, "sleep", lambda _: report(*INSTALLED, CRM, {"run": "2", "state": "done"}))
    run.follow(state)
    printed = capsys.readouterr().out
    assert "resync" not in printed and "[  ..  ] Booting the installer\n" in printed


def test_only_the_provisioning_ends_the_progress(on_host, capsys):
    on_host("kvm", 16)
    state = run.power_on()
    end = {"run": "2", "state": "done"}
    alert = {"run": "3", "step": "guest/crm", "title": "Monitoring", "state": "failed"}
    report(*INSTALLED, INSTALLED[-1], alert, {"run": "3", "state": "done"}, {"run": "4", "state": "done"}, CRM, end)
    assert run.follow(state) == end
    assert "FAILED" not in capsys.readouterr().out


@pytest.mark.parametrize("waits", [False, True])
def test_the_closing_text_opens_the_applications(on_host, monkeypatch, capsys, tmp_path, waits):
    on_host("kvm", 16)
    state = run.power_on()
    certificate = Path(run.httpd.make_certificate(tmp_path)[0]).read_text()
    monkeypatch.setattr(run, "power_on", lambda: state)
    monkeypatch.setattr(run, "sudo", lambda *_: subprocess.CompletedProcess((), 0, certificate * 2, ""))
    report(*INSTALLED, *[WAITS] * waits, CRM, {"run": "2", "state": "failed" if waits else "done"})
    run.start()
    text = capsys.readouterr().out.partition("Applications:")[2]
    assert "  CRM        https://crm.musterkunde.example/\n" in text
    assert f"MAP crm.musterkunde.example 127.0.0.1:{state['https']}" in text
    assert ("https://cloud.musterkunde.example/" in text) != waits
    assert ("Nextcloud  is waiting for a download" in text) == waits
    assert "  user       anna " in text and "handover/guest-dc1.age | grep -F ' anna:'\n" in text
    assert Path(run.SITE.path("ca.pem")).read_text() == certificate


def failure(number):
    return [{"run": number, "step": "a", "state": "failed"}, {"run": number, "state": "failed"}]


@pytest.mark.parametrize(("events", "outcome"), [
    ([*INSTALLED, CRM, {"run": "2", "state": "done"}, *failure("3")], 0),
    ([*INSTALLED, WAITS, CRM, {"run": "2", "state": "failed"}, *failure("3")], 0),
    ([*INSTALLED, *failure("2")], run.FAILED), (failure("1"), "stopped")])
def test_only_a_failed_installation_is_replaced_while_it_runs(on_host, monkeypatch, events, outcome):
    on_host("kvm", 16)
    state, stopped = run.power_on(), []
    report(*events)
    monkeypatch.setattr(run.SITE, "running", lambda: state)
    monkeypatch.setattr(run, "stop", lambda: stopped.append("stopped"))
    monkeypatch.setattr(run, "power_on", lambda: state)
    monkeypatch.setattr(run, "tell_success", lambda *_: 0)
    assert [run.start(), *stopped][-1] == outcome
