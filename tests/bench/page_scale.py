# SPDX-License-Identifier: GPL-3.0-or-later
"""The web page on a container node: an upload beside scp, and the guest list with 50 guests beside that with 5."""

import os
import pathlib
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable

from richtfest_lab.guests import counter
from richtfest_lab.nodes.backup_node import HALT
from richtfest_lab.nodes.container_node import ADDRESS, POOL, in_network
from richtfest_lab.page.browser import Page, chromium
from richtfest_lab.page.container import PASSWORD, USER, PageNode, page_node

ROUNDS, MIB, UPLOAD_MIB, FEW, MANY = 3, 1 << 20, 128, 5, 50
URL = f"https://{ADDRESS}:9090/"
GUEST = ("  - {name: g%d, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, "
         "settings: {health: running, firmware: bios, drivers: virtio}}\n")
# Each waits in the browser, because polling it would take a share of the CPU.
UNTIL = "const done = arguments[0], timer = setInterval(() => %s && done(clearInterval(timer) ?? %s), 20);"
UPLOADED = UNTIL % ("document.querySelector('dialog li .rf-success, #task-failed')", "0")
LISTED = UNTIL % ("document.querySelectorAll('#guests .rf-sparkline .rf-line').length >= %d", "performance.now()")


def grow(node: PageNode, before: int, count: int) -> None:
    node.apply("guests:\n" + "".join(GUEST % number for number in range(count)), check=False)
    node.path("/root/disk.raw").write_bytes(HALT.ljust(MIB, b"\0"))
    for number in range(before, count):
        node.run("richtfest", "guest", "import", f"g{number}", "/root/disk.raw")
    assert node.finish("apply", "--node")[0] == 0
    time.sleep(10)  # the guests' firmware
    for _ in range(20):  # an hour's history
        node.run("richtfest", "watch-guests")


def list_seconds(page: Page, count: int) -> float:
    """From the start of the page's frame until every guest is listed with its load."""
    time.sleep(5)  # until the last round's commands have ended
    page.driver.get("about:blank")
    page.driver.get(f"{URL}richtfest#/guests")
    page.enter()
    return float(page.driver.execute_async_script(LISTED % count)) / 1000


def upload_seconds(page: Page, iso: pathlib.Path) -> float:
    page.open("Insert ISO")
    page.choose("upload", iso)
    started = time.monotonic()
    page.click("Insert")
    page.driver.execute_async_script(UPLOADED)
    seconds = time.monotonic() - started
    page.finish()
    return seconds


def scp_seconds(node: PageNode, iso: pathlib.Path) -> float:
    node.run("sh", "-ec", f"rm -rf {POOL}/scp; install -d -o {USER} {POOL}/scp; sync")
    started = time.monotonic()
    subprocess.run(["scp", "-qF", "none", "-i", node.key.path, "-o", "StrictHostKeyChecking=no", "-o", "LogLevel=ERROR",
                    "-o", "UserKnownHostsFile=/dev/null", iso, f"{USER}@{ADDRESS}:{POOL}/scp/"], check=True)
    return time.monotonic() - started


def rows(add: Callable[[str, str, str], None], folder: str, program: str) -> None:
    def report(figure: str, ours: list[float], floor: list[float], goal: str) -> None:
        top, bottom = statistics.median(ours), statistics.median(floor)
        add(figure, f"{top:.2f} s / {bottom:.2f} s = {top / bottom:.2f}", goal)

    os.makedirs(folder)
    scratch = pathlib.Path(tempfile.mkdtemp(dir=folder))
    iso = counter.installer_iso(scratch, UPLOAD_MIB * MIB)
    with page_node(f"{folder}/node", program) as node, in_network(node.world), chromium(scratch, ADDRESS, 90) as page:
        grow(node, 0, FEW)
        node.start_cockpit()
        page.log_in(URL, USER, PASSWORD)
        page.enter()
        few = [list_seconds(page, FEW) for _ in range(ROUNDS)]
        page.click("g0")
        shaping = ["tc", "qdisc", "replace", "dev", "uplink", "root"]
        for link, queue in (("100 Mbit/s", "tbf rate 100mbit burst 64k latency 50ms"), ("no limit", "pfifo")):
            subprocess.run([*shaping, *queue.split()], check=True)
            times = [(upload_seconds(page, iso), scp_seconds(node, iso)) for _ in range(ROUNDS)]
            report(f"upload of {UPLOAD_MIB} MiB / scp, {link}", [pair[0] for pair in times],
                   [pair[1] for pair in times], "1.5")
        page.driver.get("about:blank")
        grow(node, FEW, MANY)
        page.switch_user(URL, USER, PASSWORD)
        many = [list_seconds(page, MANY) for _ in range(ROUNDS)]
        report(f"guest list with {MANY} guests / with {FEW}", many, few, "2")
