# SPDX-License-Identifier: GPL-3.0-or-later
"""`make tour` and `make stop`, with the commands and ports that the tour prints. The tests run in order."""

import concurrent.futures
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import node_root, own_cgroup, wait_for
from richtfest_lab.clients import web
from richtfest_lab.clients.tryton import Tryton
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
FOLDER = pathlib.Path(LOGS, "demo-tour")


def tour(command, **variables):
    return subprocess.run([sys.executable, "-m", "demo.tour", command], cwd=host.TOP, text=True, timeout=1800,
                          env=os.environ | {"RUN_DIR": f"{LOGS}/demo", "RUN_GUESTS": "apps"} | variables,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


def shell(line, given=""):
    return subprocess.run(line, shell=True, cwd=host.TOP, input=given, capture_output=True, text=True,
                          check=True).stdout


def rows(text, label):
    return re.findall(rf"(?m)^  {label} +(.*)", text)


def server():
    return json.loads((FOLDER / "state.json").read_text())["server"]["pid"]


def in_the_kernel(pid):
    return [*pathlib.Path("/run/netns").glob(f"rfc{pid}node*"), *own_cgroup().glob(f"rfc{pid}node")]


@pytest.fixture(scope="module")
def printed(program):
    """Two terminals start the tour at once, and share it."""
    try:
        node_root()
    except LabMissing as missing:
        pytest.skip(str(missing))
    tour("stop")
    try:
        with concurrent.futures.ThreadPoolExecutor() as terminals:
            second, first = sorted(terminals.map(tour, ["start"] * 2), key=lambda one: "runs already" not in one.stdout)
        for one in (first, second):
            assert one.returncode == 0, one.stdout.rpartition("Checking the guests.")[2]
        assert "runs already" in second.stdout and "runs already" not in first.stdout
        yield first.stdout
    finally:
        tour("stop")


def test_a_user_logs_in_to_the_crm(printed):
    assert printed.count("No installer runs") == 1 and rows(printed, "crm")[0].split() == ["tryton", "healthy"]
    password = shell(rows(printed, "password")[1]).split()[-1]
    site = web.Site(rows(printed, "CRM")[0].split("/")[2], int(re.search(r"::127.0.0.1:(\d+)", printed)[1]),
                    FOLDER / "ca.pem")
    assert Tryton(site).login(rows(printed, "user")[0].split()[0], password).create("party.party", name="Tour GmbH")


def test_the_admin_logs_in_to_the_node_and_its_page(printed):
    password = shell(rows(printed, "password")[0]).split()[-1]
    assert shell(f"{rows(printed, 'SSH')[0]} sudo -S virsh domstate crm", f"{password}\n").strip() == "running"
    login = f"curl --noproxy '*' --insecure --fail --config - {rows(printed, 'Cockpit')[0].split()[0]}/cockpit/login"
    assert "csrf-token" in shell(login, f'user = "jiku:{password}"')


def test_a_second_start_shows_the_same_tour_whatever_came_before(printed):
    """The admin has another password, a first run has failed, and `make stop` was told to keep the disks."""
    password = shell(rows(printed, "password")[0]).split()[-1]
    shell(f"{rows(printed, 'SSH')[0]} sudo -S chpasswd", f"{password}\njiku:another password\n")
    events, failed = FOLDER / "events.jsonl", {"time": "2027-01-01T00:00:00Z", "run": "earlier", "state": "failed"}
    events.write_text(f"{json.dumps(failed | {'step': 'health/crm'})}\n{json.dumps(failed)}\n{events.read_text()}")
    assert "left as it is" in tour("stop", RUN_KEEP="1").stdout
    pid, again = server(), tour("start")
    assert again.returncode == tour("running").returncode == 0 and server() == pid
    assert again.stdout.partition("Administration")[2] == printed.partition("Administration")[2]


def test_stop_removes_a_tour_whose_process_was_killed(printed):
    pid = server()
    assert len(in_the_kernel(pid)) == 3
    os.kill(pid, signal.SIGKILL)
    wait_for(lambda: tour("running").returncode == 1, "the end of the tour", 30)
    assert "`make stop` deletes" in tour("start").stdout and FOLDER.exists()
    assert tour("stop").stdout == "The tour is stopped, and its data is deleted.\n"
    assert not in_the_kernel(pid) and not FOLDER.exists()


def test_a_wrong_size_starts_nothing():
    done = tour("start", RUN_GUESTS="most")
    assert (done.returncode, done.stdout) == (3, "tour: RUN_GUESTS=most: the tour takes all or apps\n")
    assert not FOLDER.exists()
