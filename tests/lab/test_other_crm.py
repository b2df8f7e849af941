# SPDX-License-Identifier: GPL-3.0-or-later
"""The sample customer with the other CRM: Dolibarr on a node beside its directory, asked by its published name. Debian does not carry it:
skipped where the ISO was built without its artefact."""

import pytest

from richtfest_lab.clients.dolibarr import Dolibarr, Refused
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs import profile
from richtfest_lab.nodes.node import SSH, Node
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, forwards

from test_customer import HTTPS, PROFILE, check_again, check_status, healthy_run, lacks, names_in, passwords, site_of

pytestmark = pytest.mark.long

MEMORY, CORES = 8192, 4
COMPANY = "Tischlerei Brettschneider"


@pytest.fixture
def text(program, url_iso, site, key):
    """The customer's profile with his directory and Dolibarr, on a smaller machine."""
    reasons = lacks(program, url_iso[0], ("active-directory", "dolibarr"))
    if reasons:
        pytest.skip("; ".join(reasons.values()))
    made = profile.Profile(recipe_lab.profile_text(PROFILE, "dolibarr", key, site.url("/report"))[0])
    profile.shrink(made, cores=CORES, memory=MEMORY)
    return made


def check_sales(shop, people):
    """A person of the directory writes a company and another reads it; who has the wrong password, or is not in the group, is out."""
    made = Dolibarr(shop).login("anna", people["anna"]).create_company(COMPANY)
    assert COMPANY in Dolibarr(shop).login("bernd", people["bernd"]).company(made)
    for user, password in (("anna", "wrong-Passw0rd"), ("Administrator", people["Administrator"])):
        with pytest.raises(Refused):
            Dolibarr(shop).login(user, password)


def test_dolibarr_on_a_node(lab, url_iso, site, key, text):
    iso, _, page = url_iso
    site.pages[page] = text.text
    site.start()
    spec = Spec(name="n1", firmware="uefi", cores=CORES, memory=MEMORY, disks=[Disk("d0"), Disk("d1")], iso=iso, balloon=True,
                forwards=forwards(SSH, HTTPS))
    machine = lab.start(spec)
    assert site.reports.wait_run_end(1, 600, lab.trouble)["state"] == "done"
    machine.wait_reboot(1, 90)
    healthy_run(lab, machine, site.reports, 2, 1)
    node, names = Node(machine, key).wait_ssh(120).learn(site.reports), names_in(text)
    guests, people, authority = check_status(node, names), passwords(node, key, "dc1"), lab.path("ca.pem")
    with open(authority, "w", encoding="ascii") as file:
        file.write(node.sudo("cat /var/lib/richtfest/ca/ca.pem").stdout)
    check_sales(site_of(node, authority, guests["dolibarr"]), people)
    check_again(node, lab, site.reports, names)
