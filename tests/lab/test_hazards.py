# SPDX-License-Identifier: GPL-3.0-or-later
"""What each operation answers to each hazard, and which of a guest's files travel where.

hazards.txt has the expected answers; RF_GOLDEN_UPDATE=1 rewrites the sections that have run.
"""

import contextlib
import json
import os
import pathlib
import re

import pytest
from test_shared_pools import shared  # noqa: F401

from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.operations.cases import do
from richtfest_lab.operations.data import DISKS
from richtfest_lab.operations.site import ChangingSite

EXPECTED = pathlib.Path(__file__).with_name("hazards.txt")
# If admitted, these fail on their arguments or change nothing that matters, so the hazard stays for the next one.
OPERATIONS = ("backup run box", "guest export box /nowhere", "guest replicate box", "guest snapshot box old",
              "guest snapshot --delete box none", "guest rollback box none", "guest resize box 1MB",
              "guest resize box 1MB --disk 2", "guest upgrade box", "backup restore box --at 2001-01-01",
              "guest import box /nowhere --replace-its-disk", "guest move box --pool main --disk 2",
              "guest failover box")
GUEST_FILES = ("settled.json born address zone lineage.json disk-count was-damaged after-restore configured.json "
               "refused.json untold.json former-admins.json enrolled.json grown certificate.pem image.json generated.json revocations.json "
               "health.json probes.json logins outage outage-message renewal-warning before-change before-upgrade "
               "retired secrets.json kept.json definition.json definition.local .hidden of-a-later-release").split()


def compare(title, lines):
    sections = dict(re.findall(r"^## (.*)\n((?:.+\n)*)", EXPECTED.read_text(), flags=re.M))
    text = "".join(f"{line}\n" for line in lines)
    if os.environ.get("RF_GOLDEN_UPDATE"):
        sections[title] = text
        EXPECTED.write_text("\n".join(f"## {name}\n{body}" for name, body in sorted(sections.items())))
    assert text == sections.get(title)


def answer(node, line):
    done = node.run("richtfest", *line.split(), check=False)
    errors = re.findall(r"(?:error: |\[FAILED\] )(.*)", done.stdout)
    message = re.sub(r"\bn\d\b", "NODE", errors[0]) if done.returncode and errors else ""
    message = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d[\d:]*|(?<=backup )\b[0-9a-f]{8}\b|\([\d.]+ \w+[\w ]*\)", "…", message)
    return f"{line}: {done.returncode} {message}".rstrip()


@contextlib.contextmanager
def renamed(node, path):
    node.run("mv", path, f"{path}.away")
    yield
    node.run("mv", f"{path}.away", path)


@contextlib.contextmanager
def deleted_image(model):
    do(model, "start")
    with renamed(model.host, DISKS[0]):
        yield "guest shutdown box", "guest reboot box", "guest start box", f"guest move box {model.standby.name}"


@contextlib.contextmanager
def overlay(model):
    do(model, "start")
    model.host.virsh("snapshot-create-as", "box", "outside", "--disk-only", "--diskspec", "vda,snapshot=external",
                     "--diskspec", "vdd,snapshot=no")
    yield "guest start box", f"guest move box {model.standby.name}", "guest delete box --with-its-disk"
    model.host.virsh("blockcommit", "box", "vda", "--active", "--pivot", "--delete")
    model.host.virsh("snapshot-delete", "box", "outside", "--metadata")


@contextlib.contextmanager
def damage(model):
    do(model, "start")
    os.setxattr(model.host.path(DISKS[1]), "user.richtfest.damaged", b"")
    yield "guest start box", f"guest move box {model.standby.name}"
    os.removexattr(model.host.path(DISKS[1]), "user.richtfest.damaged")


@contextlib.contextmanager
def missing_disk(model):
    with renamed(model.host, DISKS[1]):
        yield "guest start box", "guest shutdown box", f"guest move box {model.standby.name}"


@contextlib.contextmanager
def lost_pool(model):
    richtfest(model.host, "guest move box --pool bulk --disk 2")
    with renamed(model.host, BULK):
        yield "guest start box", "guest shutdown box", "guest delete box --with-its-disk", "guest abandon box"


def check(model, hazard):
    richtfest(model.host, "guest snapshot box old")
    with hazard(model) as further:
        lines = [re.sub(r"box n\d", "box NODE", answer(model.host, line)) for line in (*OPERATIONS, *further)]
    compare(hazard.__name__.replace("_", " "), lines)


@pytest.mark.core
@pytest.mark.parametrize("hazard", [deleted_image, overlay, damage, missing_disk, lost_pool])
def test_each_operation_meets_each_hazard(model, hazard):
    do(model, "backup")
    check(model, hazard)


@contextlib.contextmanager
def other_owner(model):
    path = model.site.export / "box.owner"
    record = path.read_text()
    path.write_text(json.dumps(json.loads(record) | {"node": model.others[0].name}))
    yield "guest start box", "guest delete box --with-its-disk", "guest abandon box"
    path.write_text(record)
    richtfest(model.host, "guest snapshot --delete box old")


@contextlib.contextmanager
def no_leader(model):
    with ChangingSite.cut_off(model.site, model.host):
        yield "guest start box", "guest abandon box"
    richtfest(model.host, "guest snapshot --delete box old")


@pytest.mark.long
@pytest.mark.parametrize("hazard", [other_owner, no_leader])
def test_each_operation_meets_each_hazard_of_a_shared_pool(shared, hazard):  # noqa: F811
    check(shared, hazard)


@pytest.mark.core
def test_where_the_files_of_a_guest_travel(model):
    state = model.host.path(f"{STATE}/guests/box")
    added = [state / name for name in GUEST_FILES if not (state / name).exists()]
    for path in added:
        path.write_text("{}\n")
    model.sync()
    bundle = [path.rpartition("/")[2] for path in model.site.bundle()["files"]["guests/box"]["entries"]]
    do(model, "backup", "replicate")
    listing = richtfest(model.host, f"backup restic -- ls {list(model.backups)[-1]}")
    backup = re.findall(r"/state/(\S+)$", listing, flags=re.M)
    copy = os.listdir(model.standby.path(f"{POOL}/copies/box/record/state"))
    for path in added:
        path.unlink(missing_ok=True)
    places = {"bundle": bundle, "backup": backup, "copy": copy}
    compare("files", [" ".join([f"{name}:", *(place for place, names in places.items() if name in names)])
                      for name in GUEST_FILES])
