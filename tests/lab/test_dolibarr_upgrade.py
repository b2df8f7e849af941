# SPDX-License-Identifier: GPL-3.0-or-later
"""A native Dolibarr guest with data goes from 22 to 24 by `guest upgrade`, beside its domain controller.

RF_ARTEFACTS supplies dolibarr-22 and, as dolibarr, release 24."""

import hashlib
import os

import pytest

from richtfest_lab.benches.container import ip
from richtfest_lab.clients import web
from richtfest_lab.clients.dolibarr import Dolibarr
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, NO_APT_SOURCES, STATE, in_network, running_node
from richtfest_lab.suite import LOGS

LACKING = Copies().lacks("dolibarr", "dolibarr-22")
pytestmark = [pytest.mark.long, pytest.mark.skipif(bool(LACKING), reason=LACKING or "")]
HOST, COMPANY = "erp.test.example", "Tischlerei Brettschneider"
PROFILE = f"""access: {{tls: own}}
guests:
  - {{name: dc1, recipe: active-directory, cores: 1, memory: 1 GB, disk: 10 GB,
     settings: {{realm: AD.TEST.EXAMPLE, users: [{{name: bernd, given: Bernd, surname: Beispiel}}]}}}}
  - {{name: erp, recipe: dolibarr, cores: 1, memory: 1 GB, disk: 10 GB, directory: dc1, settings: {{host: {HOST}}}}}
"""


@pytest.fixture(scope="module")
def node(program):
    def prepare(node):
        run_natively(node, ["dc1", "erp"])
        add_images(node, program, ["active-directory", "dolibarr"], Copies(dolibarr="dolibarr-22"))

    for running in running_node(os.path.join(LOGS, "dolibarr-upgrade"), program, prepare):
        running.configure(PROFILE)
        assert running.finish("apply", "--node")[0] == 0
        running.in_guest("erp", *NO_APT_SOURCES)
        ip("-n", running.world, "link", "set", "lo", "up")
        yield running


def test_dolibarr_keeps_its_data_from_22_to_24(node):
    archive = Copies().archive("dolibarr").read_bytes()
    with in_network(node.world):
        publisher = Server(8080, address=CLIENTS[0])
    publisher.pages["/dolibarr.tar.gz"] = archive
    with publisher, relay(node.world, ADDRESS, 443) as https:
        site, password = web.Site(HOST, https, node.path(f"{STATE}/ca/ca.pem")), node.passwords("dc1")["bernd"]
        company = Dolibarr(site).login("bernd", password).create_company(COMPANY)
        url, checksum = publisher.url("/dolibarr.tar.gz", CLIENTS[0]), hashlib.sha256(archive).hexdigest()
        code, output = node.finish("guest", "upgrade", "erp", "--release", url, "--sha256", checksum)
        assert code == 0 and "Dolibarr was upgraded from 22.0.4 to 24." in output
        session = Dolibarr(site).login("bernd", password)
        assert COMPANY in session.company(company) and session.create_company("Neu GmbH") > company
        assert site.ask("GET", "/dav/fileserver.php").status == site.ask("POST", "/api/index.php/login").status == 403
