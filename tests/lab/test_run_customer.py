# SPDX-License-Identifier: GPL-3.0-or-later
"""`make run` with controller, CRM and Nextcloud, from blank disks to the logins that its closing text describes.

The tests share one run, whose output goes to RF_LAB_LOGS/run-customer.log. With RUN_KEEP, a failure leaves the server
running; `RUN_DIR=RF_LAB_LOGS/run-customer make stop` ends it.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from test_customer import lacks

from demo import run
from demo.site import Site
from richtfest_lab.clients import web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.errors import LabError
from richtfest_lab.inputs.keys import Key
from richtfest_lab.suite import LOGS, ROOT

pytestmark = pytest.mark.long

FOLDER, LOG = Path(LOGS, "run-customer"), Path(LOGS, "run-customer.log")
SECONDS = 1200  # for one request to a guest that is emulated inside an emulator with a slowed clock


@pytest.fixture(scope="module")
def demo(request, built_iso, program):
    """The finished `demo.run start`, with its output in `stdout`."""
    if reasons := lacks(program, built_iso, ("active-directory", "tryton", "nextcloud")):
        pytest.skip("; ".join(reasons.values()))
    environment = {name: value for name, value in os.environ.items() if name not in ("RUN_KEEP", "RUN_PROFILE")}
    environment.update(RUN_GUESTS="apps", RUN_DIR=str(FOLDER), RF_ISO=built_iso, RF_PROGRAM=program)

    def command(word, **options):
        return subprocess.run([sys.executable, "-u", "-m", "demo.run", word], cwd=ROOT, env=environment, check=False,
                              stdin=subprocess.DEVNULL, **options)

    LOG.parent.mkdir(parents=True, exist_ok=True)
    command("stop")  # a server that an earlier failure left running
    failures, finished = request.session.testsfailed, False
    try:
        with LOG.open("w") as log:
            done = command("start", stdout=log, stderr=subprocess.STDOUT)
        done.stdout, finished = LOG.read_text(), True
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(web, "SECONDS", SECONDS)
            patch.setattr(run, "SITE", Site(FOLDER))
            yield done
    finally:
        failed = not finished or request.session.testsfailed > failures
        if not (failed and os.environ.get("RUN_KEEP")):
            command("stop")
            for path in (FOLDER / "medium.iso", *FOLDER.glob("machine/*.img")):
                path.unlink(missing_ok=True)


def printed(demo, pattern):
    found = re.search(pattern, demo.stdout.partition("\nApplications:\n")[2].replace("\\\n", ""), re.MULTILINE)
    assert found, f"no {pattern} in the closing text:\n{demo.stdout[-4000:]}"
    return found[1]


def login(demo):
    command = printed(demo, r"^  password +(.*)$")
    line = subprocess.run(command, shell=True, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert line.count("\n") == 1
    return printed(demo, r"^  user +(\S+)"), line.partition(": ")[2].strip()


def site(demo, title):
    name = printed(demo, rf"^  {title} +https://(\S+)/$")
    port = int(printed(demo, rf"MAP {re.escape(name)} 127\.0\.0\.1:(\d+)"))
    return web.Site(name, port, os.path.join(ROOT, shlex.split(printed(demo, r"--cacert (.*)"))[0]))


def test_the_run_succeeds(demo):
    assert demo.returncode == 0, demo.stdout[-6000:]


def test_the_progress_is_the_nodes_own_steps(demo):
    progress = demo.stdout.partition("\nChecking the node")[0]
    assert "is signed by SHA256:" in progress
    for guest in ("dc1", "crm", "cloud"):
        assert f"[  ok  ] Wait until {guest} is healthy" in progress
    noise = r"\[ *\d+\.\d{6}\]|\[  \.\.  \].*\[(  \.\.  |  ok  |  OK  )\]|unsigned|no signature was checked"
    assert not [line for line in progress.splitlines() if re.search(noise, line)]


def test_the_user_logs_in_to_the_crm(demo):
    user, password = login(demo)
    session = Tryton(site(demo, "CRM")).login(user, password)
    party = session.create("party.party", name="Richtfest GmbH")
    assert session.read("party.party", party, "name")["name"] == "Richtfest GmbH"
    with pytest.raises(Refused):
        Tryton(site(demo, "CRM")).login(user, "wrong-Passw0rd")


def test_the_user_logs_in_to_nextcloud(demo):
    user, password = login(demo)
    files = Dav(site(demo, "Nextcloud"), user, password)
    files.upload("demo.txt", b"Richtfest")
    assert files.download("demo.txt") == b"Richtfest"
    with pytest.raises(LabError, match="status 401"):
        Dav(site(demo, "Nextcloud"), user, "wrong-Passw0rd").download("demo.txt")


@pytest.mark.skipif(not shutil.which("chromium"), reason="chromium is not installed")
@pytest.mark.parametrize(("title", "text"), [("CRM", "Tryton"), ("Nextcloud", "data-requesttoken")])
def test_the_browser_command_opens_the_application(demo, tmp_path, title, text):
    """Nextcloud redirects to its login page, by a URL without the port."""
    command = printed(demo, r"^  (chromium .*?) +https://")
    command += " --headless=new --no-sandbox --disable-gpu --disable-dev-shm-usage --disable-background-networking"
    command += f" --dump-dom https://{site(demo, title).name}/"
    done = subprocess.run(["sh", "-c", f"exec {command}"], env={**os.environ, "TMPDIR": str(tmp_path.parent)},
                          capture_output=True, text=True, timeout=SECONDS, check=False)
    assert text in done.stdout, done.stdout[:2000] + done.stderr[-2000:]


def test_the_guests_are_healthy(demo):
    assert run.SITE.running()
    deadline = time.monotonic() + SECONDS
    while True:  # the probes share one emulated core with the guests' first background jobs
        done = run.sudo(run.SITE.load(), Key(FOLDER / "key"), "richtfest status --json")
        assert done.stdout, done.stderr
        guests = json.loads(done.stdout)["guests"]["guests"]
        healthy = [guest["name"] for guest in guests if guest["healthy"]]
        if len(healthy) == len(guests) or time.monotonic() > deadline:
            break
        time.sleep(30)
    assert healthy == ["dc1", "crm", "cloud"], guests
