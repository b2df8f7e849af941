# SPDX-License-Identifier: GPL-3.0-or-later
"""What the lab's tests share: the ISO under test, a folder and machines for each test, and logs that say what
happened."""

import contextlib
import functools
import glob
import os
import re
import shutil
import signal
import time

import pytest

from richtfest_lab import host, resume
from richtfest_lab.benches import uml
from richtfest_lab.errors import LabMissing
from richtfest_lab.faults.powered import QEMU, UML
from richtfest_lab.faults.table import Table
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.pki import Authority
from richtfest_lab.nodes import drill
from richtfest_lab.nodes.kept import Kept
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.suite import IMAGES, ISO, KEPT, LOGS, PROGRAM, ROOT, Lab
from richtfest_lab.vm.machine import free_port
from richtfest_lab.vm.tpm import Tpm

pytest.register_assert_rewrite("identity_walk", "rehearsal_emulated", "rehearsal_fleet", "rehearsal_import",
                               "rehearsal_keytab", "rehearsal_office", "rehearsal_person", "rehearsal_pool",
                               "rehearsal_support", "rehearsal_swarm", "rehearsal_trial")

KEEP_DISKS = "RF_KEEP_DISKS"  # set: disks of failed tests are kept too


def pytest_addoption(parser):
    resume.add_option(parser)


def pytest_configure(config):
    """The markers, and what the summary counts and shows."""
    config.addinivalue_line("markers", "core: run by CI")
    config.addinivalue_line("markers", "slow: a core test that `make test` leaves to `make lab-slow`")
    config.addinivalue_line("markers", "long: part of `make lab` only")
    config.lab_boots = []
    config.lab_tables = {}
    signal.signal(signal.SIGTERM, end_orderly)
    resume.configure(config)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Rejects lab tests without a mark. It runs before -m, which would deselect them unnoticed."""
    unmarked = [item.nodeid for item in items if item.path.is_relative_to(os.path.dirname(__file__))
                and not any(map(item.get_closest_marker, ("core", "long")))]
    if unmarked:
        raise pytest.UsageError("these lab tests have no mark; add @pytest.mark.core to run them in CI, or "
                                "@pytest.mark.long to run them only in `make lab`:\n  " + "\n  ".join(unmarked))


def end_orderly(_number, _frame):
    """As Ctrl-C does it: the machines end and give their memory back, and what has failed so far is printed. Once: a second one would leave them half ended."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise KeyboardInterrupt("SIGTERM")


def pytest_report_header():
    """Which machine all this runs on."""
    warning = None
    try:
        accelerator, warning = host.accelerator(), host.emulator()[1]
        how = f"{accelerator.name} ({accelerator.reason})"
    except LabMissing as missing:
        how = str(missing)
    lines = [f"lab: accelerator {how}", f"lab: ISO {ISO}", f"lab: logs in {LOGS}"]
    return lines + ([f"lab: WARNING: {warning}"] if warning else [])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """The consoles' tails become part of a failure's text."""
    outcome = yield
    report = outcome.get_result()
    setattr(item, f"lab_{report.when}", report)
    lab = getattr(item, "funcargs", {}).get("lab") or getattr(item, "funcargs", {}).get("house")
    if report.failed and lab:
        for machine in lab.machines:
            if machine.console:
                report.sections.append((f"console of {machine.spec.name}", machine.console.tail(60)))
        report.sections.append(("lab", f"console logs, QEMU's messages and reports are kept in {lab.folder}"))


def pytest_runtest_logreport(report):
    """pytest prints a failure only when the run ends, which may be hours later."""
    if report.failed:
        os.makedirs(LOGS, exist_ok=True)
        with open(os.path.join(LOGS, "failures.log"), "a", encoding="utf-8") as log:
            print(f"== {time.ctime()} {report.nodeid}", report.longreprtext, report.capstdout, sep="\n", file=log)


@pytest.fixture(scope="session")
def house(request, program, tools):
    """The customer's guests without a node: up("crm") brings one of them from its recipe's image to healthy, its directory before it. One
    for all tests, because the directory takes a while."""
    if not IMAGES and (os.geteuid() != 0 or not glob.glob(os.path.join(host.CACHE, "guest-base-*"))):
        pytest.skip(f"the recipes' images are built by root, and out of {host.CACHE} (make iso fills it); RF_GUEST_IMAGES names some")
    folder = os.path.join(LOGS, "recipes")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    text = recipe_lab.whole_text(os.path.join(ROOT, "profiles", "musterkunde.yaml"), Key(folder))
    recipes, images = os.path.join(ROOT, "postinstall/recipes"), IMAGES or os.path.join(folder, "images")

    class House(recipe_lab.RecipeLab):
        """Counts its machines."""

        def guest(self, name):
            """And builds the images that it needs."""
            if name not in self.guests:
                if not IMAGES:
                    recipe_lab.build_images(program, images, recipe_lab.recipes_of(text, name), host.CACHE, recipes)
                request.config.lab_boots.append(("recipes", name, time.monotonic()))
            return super().guest(name)

    before = request.session.testsfailed
    with House(folder, program, recipes, images, text, print) as made:  # a failure shows what the probes said
        yield made
    if request.session.testsfailed == before:
        shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture
def lab(request):
    """A folder of its own, kept where the test fails."""
    name = re.sub(r"[^A-Za-z0-9_.-]+", "_", request.node.name)
    folder = os.path.join(LOGS, name)
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    made = Lab(folder, request.config.lab_boots)
    yield made
    made.stop()
    failed = any(getattr(request.node, f"lab_{when}", None) and getattr(request.node, f"lab_{when}").failed
                 for when in ("setup", "call"))
    tidy(made, failed)


@pytest.fixture(params=[UML, QEMU])
def kernel(request, lab):
    """The test runs on benches of both kinds."""
    if request.param == UML:
        try:
            uml.check_it_runs()
        except LabMissing as missing:
            pytest.skip(str(missing))
    lab.kernel = request.param
    return lab.kernel


def tidy(lab, failed):
    """After a success nothing is worth its room; after a failure only the disks are not."""
    if not failed:
        shutil.rmtree(lab.folder, ignore_errors=True)
        return
    if os.environ.get(KEEP_DISKS):
        return
    for machine in lab.machines:
        for disk in machine.spec.disks:
            if disk.path and disk.path.startswith(lab.folder) and os.path.exists(disk.path):
                os.unlink(disk.path)


@pytest.fixture(scope="session")
def tools():
    """QEMU and the firmware, or a skip that says what is missing."""
    try:
        host.qemu()
        host.ovmf()
        host.need("ssh-keygen", "openssh-client")
    except LabMissing as missing:
        pytest.skip(str(missing))


@pytest.fixture(scope="session")
def kinit():
    """Kerberos as a user's computer has it."""
    try:
        return host.need("kinit", "krb5-user")
    except LabMissing as missing:
        pytest.skip(str(missing))


@pytest.fixture(scope="session")
def built_iso(tools):
    """The ISO that `make iso` built."""
    if not os.path.exists(ISO):
        pytest.skip(f"there is no ISO at {ISO} (make iso builds it; RF_ISO names another)")
    return ISO


def say(config, text):
    """A line for who waits before the terminal: pytest keeps what a test prints, and shows it only where that fails."""
    terminal, capture = (config.pluginmanager.getplugin(name) for name in ("terminalreporter", "capturemanager"))
    with capture.global_and_fixture_disabled():
        terminal.ensure_newline()
        terminal.write_line(text, flush=True)


@pytest.fixture
def announce(request):
    """Prints a line at once, also for a test that passes or is killed."""
    return functools.partial(say, request.config)


@pytest.fixture
def long_table(request, built_iso):
    """Opens the Table of a test that takes hours: its rows are said as they come, and all of it is printed at the end of the session."""

    def opened(path, columns, program=None):
        name = os.path.relpath(path, LOGS)
        table = Table(path, built_iso, columns, program, lambda row: say(request.config, f"{name}: {row}"))
        request.config.lab_tables[name] = table
        return table

    return opened


@pytest.fixture(scope="session")
def program():
    """The program on this host."""
    if not os.access(PROGRAM, os.X_OK):
        pytest.skip(f"there is no program at {PROGRAM} (make builds it; RF_PROGRAM names another)")
    return PROGRAM


@pytest.fixture(scope="session")
def shipped_profile():
    """The smallest useful profile: the customer's directory alone."""
    path = os.path.join(ROOT, "profiles", "examples", "directory.yaml")
    if not os.path.exists(path):
        pytest.skip(f"{path} does not exist")
    return path


@pytest.fixture(scope="session")
def url_iso(built_iso, program):
    """One copy of the ISO for all tests that fetch a profile: (path, port of this host that it asks, path of the
    URL)."""
    folder = os.path.join(LOGS, "iso")
    os.makedirs(folder, exist_ok=True)
    port, page = free_port(), "/profile.yaml"
    copy = Iso(built_iso, os.path.join(folder, "by-url.iso"), program)
    copy.profile_url(f"http://10.0.2.2:{port}{page}")
    yield copy.path, port, page
    os.unlink(copy.path)


@pytest.fixture
def site(url_iso, lab):
    """The web server that the ISO asks; it keeps the reports in the test's folder. Not started yet."""
    server = Server(url_iso[1], reports=Reports(lab.path("events.jsonl")))
    yield server
    server.stop()


@pytest.fixture
def cached_node(lab, built_iso, program):
    """Returns a function that gives (Kept node, its running web server) for a two-disk node. The node is installed on
    first use and cached under its name until the ISO changes. `source` is another (ISO, program) to install with."""
    with contextlib.ExitStack() as stack:

        def take(name, profile_text, size, memory, furnish=lambda node: None, source=(built_iso, program), **options):
            node = Kept(os.path.join(KEPT, name), 2, size, memory, **options)
            stack.enter_context(node.taken(lab, *source, profile_text, furnish))
            return node, stack.enter_context(node.site(lab))

        yield take
        lab.stop()  # before the next test has its port


@pytest.fixture
def drilled(cached_node, shipped_profile):
    """(the Kept node of the drills, its web server)"""
    profile_text = functools.partial(drill.profile_text, shipped_profile)
    return cached_node("drill", profile_text, drill.SIZE, drill.MEMORY, drill.put_mark)


@pytest.fixture
def company(lab):
    """A company's own CA, which nobody knows elsewhere."""
    try:
        return Authority(lab.folder, "Company CA")
    except LabMissing as missing:
        pytest.skip(str(missing))


@pytest.fixture
def key(lab):
    """The admin's key of this test."""
    return Key(lab.folder)


def pytest_terminal_summary(terminalreporter, config):
    """What the long tests have shown so far, and what the lab did, in few lines."""
    for name, table in config.lab_tables.items():
        terminalreporter.section(name)
        terminalreporter.write_line(str(table))
    boots = config.lab_boots
    if not boots:
        return
    reports = [report for kind in ("passed", "failed") for report in terminalreporter.stats.get(kind, [])]
    calls = [report for report in reports if report.when == "call" and report.duration > 5]
    terminalreporter.section("lab")
    terminalreporter.write_line(f"{len(boots)} machines started, accelerator {host.accelerator().name}")
    if host.emulator()[1]:
        terminalreporter.write_line(f"WARNING: {host.emulator()[1]}")
    for report in calls:
        terminalreporter.write_line(f"  {report.duration:7.1f} s  {report.outcome:6}  {report.nodeid}")
    if terminalreporter.stats.get("failed"):
        terminalreporter.write_line(f"logs of what failed: {LOGS}")


@pytest.fixture(scope="module")
def model_cluster(program):
    """The three containers of the model test."""
    from richtfest_lab.operations.cases import running
    yield from running(LOGS, program)


@pytest.fixture
def model(model_cluster):
    model_cluster.reset()
    yield model_cluster
    model_cluster.check()


@pytest.fixture
def tpm(lab):
    """The mainboard's."""
    try:
        with Tpm(lab.folder) as made:
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
