# SPDX-License-Identifier: GPL-3.0-or-later
"""The workstation's commands with Debian 13's libraries and the real ISO, whichever Debian runs the tests. They run in
the build cache's node root, which has every library that the program links."""

import json
import re
import shutil
import subprocess

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import node_root
from richtfest_lab.errors import LabMissing

pytestmark = pytest.mark.core

ISO = "/tmp/built.iso"
INSIDE = """root=$1 folder=$2 source=$3 iso=$4; shift 4
mount --bind -o ro "$root" "$root"
mount --bind "$folder" "$root/tmp"
mount --bind -o ro "$source" "$root/mnt"
mount --bind -o ro "$iso" "$root/tmp/built.iso"
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
exec chroot "$root" env -C /tmp "$@"
"""
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/tmp", "RICHTFEST_RECIPES": "/mnt/postinstall/recipes"}


@pytest.fixture
def richtfest(lab, built_iso, program, key):
    """Runs a command line there, without a network, and returns its output. The lab's folder is /tmp, and holds the
    profile p.yaml."""
    try:
        root = node_root()
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.copy(program, lab.path("richtfest"))
    shutil.copy(key.path, lab.path("admin"))
    for name, text in (("built.iso", ""), ("admin.pub", key.public)):
        with open(lab.path(name), "w", encoding="ascii") as file:
            file.write(text)

    def run(line, status=0):
        namespaces = ["unshare", "--mount", "--net", "sh", "-ec", INSIDE, "sh", root, lab.folder, host.TOP, built_iso]
        done = subprocess.run([*namespaces, "/tmp/richtfest", *line.split()], env=ENVIRONMENT, capture_output=True,
                              stdin=subprocess.DEVNULL, text=True, timeout=600)
        assert done.returncode == status, f"{line}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stderr if status else done.stdout

    run("new --hostname n1.test.example --admin anna --ssh-key admin.pub --guests box=debian p.yaml")
    return run


def test_a_new_profile_is_checked_and_planned(richtfest):
    assert "1 guest" in richtfest("check p.yaml")
    assert "partition/1" in richtfest("plan p.yaml --machine /mnt/tests/machines/musterkunde-blank.json --json")
    assert "active-directory" in richtfest("recipe list")


def test_the_iso_is_verified_and_names_its_commit(richtfest):
    inspected = json.loads(richtfest(f"image inspect --verify --json {ISO}"))
    commit = inspected["manifest"]["commit"]
    assert inspected["verified"] and re.fullmatch(r"[0-9a-f]{12}(-dirty)?|unknown", commit)
    assert f"\ncommit      {commit}\n" in richtfest(f"image inspect {ISO}")


def test_the_bill_of_materials_lists_every_package(richtfest):
    manifest = json.loads(richtfest(f"image inspect --json {ISO}"))["manifest"]
    bill = json.loads(richtfest(f"image inspect --spdx {ISO}"))
    packages = {package["SPDXID"]: package for package in bill["packages"]}
    assert bill["spdxVersion"] == "SPDX-2.3" and len(packages) == len(bill["packages"]) > 500
    contained = {(packages[link["spdxElementId"]]["name"], *map(packages[link["relatedSpdxElement"]].get,
                                                                ("name", "versionInfo")))
                 for link in bill["relationships"] if link["relationshipType"] == "CONTAINS"}
    assert contained >= {(image, name.split(":")[0], version)
                         for image, listed in manifest["packages"].items() for name, version in listed.items()}
    library = next(package for package in packages.values() if package["name"] == "libstdc++6")
    assert library["externalRefs"][0]["referenceLocator"].startswith("pkg:deb/debian/libstdc%2B%2B6@")
    assert "?arch=amd64&distro=trixie&upstream=gcc-" in library["externalRefs"][0]["referenceLocator"]


def test_a_signed_profile_is_embedded_and_exported_for_netboot(lab, richtfest):
    subprocess.run(["ssh-keygen", "-q", "-Y", "sign", "-n", "richtfest", "-f", "admin", "p.yaml"], cwd=lab.folder,
                   check=True)
    richtfest(f"image customize --profile p.yaml --allowed-signers admin.pub --output own.iso {ISO}")
    custom = json.loads(richtfest("image inspect --json own.iso"))["custom"]
    assert (custom["profile"]["hostname"], len(custom["allowed_signers"])) == ("n1.test.example", 1)
    richtfest("image netboot --recipe debian own.iso www")
    with open(lab.path("www/boot.ipxe"), encoding="ascii") as script:
        assert script.read().startswith("#!ipxe\nkernel vmlinuz ")


def test_install_reads_the_iso_and_reaches_for_the_server(richtfest):
    assert "Network is unreachable" in richtfest(f"install --yes --iso {ISO} root@127.0.0.1 p.yaml", status=3)
