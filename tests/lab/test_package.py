# SPDX-License-Identifier: GPL-3.0-or-later
"""The Debian package, unpacked into the test's folder: it builds an ISO that installs only a signed profile."""

import os
import pathlib
import shlex
import subprocess

import pytest
from richtfest_lab import host
from richtfest_lab.guests.recipe_lab import private_cache
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import small
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.machine import free_port

pytestmark = pytest.mark.long

TOP = pathlib.Path(__file__).resolve().parents[2]
SERIAL, UUID = "RF-0042", "4c4c4544-0042-3510-8054-b4c04f4d3232"
PAGE = f"/{SERIAL}/{UUID}.yaml"
FIRST_WORDS = 300  # seconds until the installer speaks, on a loaded host without KVM


def succeed(*words, **more):
    done = subprocess.run(words, capture_output=True, text=True, check=False, **more)
    assert done.returncode == 0, f"{words}\n{done.stdout[-4000:]}{done.stderr[-4000:]}"
    return done.stdout


@pytest.fixture(scope="module")
def package():
    """RF_DEB names one that is already built."""
    if os.environ.get("RF_DEB"):
        return pathlib.Path(os.environ["RF_DEB"]).absolute()
    succeed("make", "deb", cwd=TOP)
    return TOP / os.environ.get("BUILD", "build") / f"richtfest_{(TOP / 'VERSION').read_text().strip()}_amd64.deb"


def test_lintian_finds_nothing(package):
    succeed(host.need("lintian", "lintian"), "--fail-on", "error,warning", package)


def test_its_iso_refuses_a_tampered_profile_and_installs_the_signed_one(lab, tools, package, key, shipped_profile):
    if os.geteuid():
        pytest.skip("building an ISO requires root")
    succeed("dpkg-deb", "--extract", package, lab.path("root"))
    program = lab.path("root/usr/bin/richtfest")
    options = shlex.split(os.environ.get("RF_BUILD_OPTIONS", ""))
    succeed(program, "image", "build", "--recipe", "debian", "--no-refresh", "--cache", private_cache(lab.folder),
            *options, cwd=lab.folder)

    with Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as site:
        text = small.profile_text(site, key, shipped_profile)
        text += f"\ndelivery:\n  expires: 2999-01-01\n  machine: {{serial: {SERIAL}, uuid: {UUID}}}\n"
        site.pages[f"{PAGE}.sig"] = key.sign(text)
        site.pages[PAGE] = text.replace("name: jiku", "name: mallory")
        iso = Iso(lab.path("richtfest.iso"), lab.path("signed.iso"), program)
        iso.profile_url(site.url("/{serial}/{uuid}.yaml"), "--allowed-signers", f"{key.path}.pub")
        os.unlink(lab.path("richtfest.iso"))
        spec = small.spec(iso.path)
        spec.serial, spec.extra = SERIAL, [*spec.extra, "-uuid", UUID]
        machine = lab.start(spec)

        machine.console.wait_for(r"FAILED.*changed after it was signed", FIRST_WORDS, failures=())
        machine.console.wait_for(r"nothing was written", 60, failures=())
        assert [machine.writes(disk.name) for disk in spec.disks] == [0, 0] and not site.reports.all()

        site.pages[PAGE] = text
        assert site.reports.wait_run_end(1, small.INSTALL_SECONDS, lab.trouble)["state"] == "done"
        assert any("is signed by SHA256:" in event.get("message", "") for event in site.reports.all())
        machine.eject()

        def steps_of_the_node():
            return [event for run in site.reports.runs()[1:] for event in site.reports.find(state="done", run=run)]

        site.reports.wait(steps_of_the_node, small.RUN_SECONDS, "the node's first step", lab.trouble)
