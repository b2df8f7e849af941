# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest proxmox answer`. After changing a golden file, check it as docs/how-to/proxmox.md describes."""

import ctypes
import fnmatch
import json
import os
import re
import shutil
import subprocess
import tomllib

import pytest
import yaml
from test_commands import MACHINES, PROFILE, TOP, run

GOLDEN = TOP / "tests/golden/proxmox"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops@example"
STATIC = {"address": "203.0.113.10/24", "gateway": "203.0.113.1", "dns": ["203.0.113.53", "203.0.113.54"]}
STATIC6 = {"address": "none", "address6": "2001:db8::10/64", "gateway6": "fe80::1", "dns": ["2001:db8::53"]}
TB = 10**12

pytestmark = pytest.mark.skipif(not shutil.which("age"), reason="needs age")


class Site:
    """The sample customer on a server with two blank virtio disks."""

    def __init__(self, folder):
        self.folder, self.output = folder, folder / "out"
        self.profile = yaml.safe_load(PROFILE.read_text())
        self.profile["node"]["admins"][0]["ssh_keys"] = [KEY]
        self.profile["proxmox"] = {"country": "DE", "keyboard": "de", "mailto": "ops@msp.example"}
        self.machine = json.loads((MACHINES / "musterkunde-blank.json").read_text())

    def set(self, path, value):
        *parents, key = path.split(".")
        table = self.profile
        for parent in parents:
            table = table.setdefault(parent, {})
        table[key] = value

    def disks(self, serials, transport="nvme", small=()):
        """The profile selects the disks with `serials`, but not the `small` ones."""
        model = self.machine["disks"][0]
        self.machine["disks"] = [
            {**model, "name": f"sd{letter}", "path": f"/dev/sd{letter}", "by_path": f"port-{letter}", "serial": serial,
             "transport": transport, "size": 4 * TB if index < len(serials) else TB // 2}
            for index, (letter, serial) in enumerate(zip("abcdefgh", [*serials, *small], strict=False))
        ]  # fmt: skip
        self.set("storage.disks.count", len(serials))

    def run(self, *options):
        (self.folder / "machine.json").write_text(json.dumps(self.machine))
        return run("proxmox", "answer", "-", "--machine", self.folder / "machine.json", "--output", self.output,
                   *options, stdin=yaml.safe_dump(self.profile, sort_keys=False, allow_unicode=True))  # fmt: skip

    def answer(self):
        done = self.run("--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout), tomllib.loads((self.output / "answer.toml").read_text())

    def refusal(self, status, key):
        done = self.run("--json")
        assert done.returncode == status and not self.output.exists(), done.stderr
        return "\n".join(error["message"] for error in json.loads(done.stdout)["errors"] if error["key"] == key)


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


@pytest.mark.parametrize(
    ("name", "level", "transport", "serials", "changes"),
    [
        ("single-zfs", "single", "virtio", ["RF-DISK-1"], {"node.timezone": "Etc/UTC"}),
        ("single-ext4", "single", "sata", ["WD-A1"], {"proxmox.filesystem": "ext4", "network.uplink": STATIC6}),
        ("single-xfs", "single", "scsi", ["Z1.A"], {"proxmox.filesystem": "xfs", "proxmox.keyboard": "tr"}),
        ("raid1", "raid1", "nvme", ["S4EV01A", "S4EV02B"], {"network.uplink": STATIC}),
        ("raid1-two-vendors", "raid1", "sata", ["WD-WX1234567", "ZA1B2C3D"], {}),
        ("raid10", "raid10", "nvme", ["N11", "N12", "N21", "N22"], {}),
        ("raid5", "raid5", "sas", ["SAS-A", "SAS-B", "SAS-C"], {}),
        ("raid6", "raid6", "virtio", ["D-1", "D_2", "D.3", "DZ4"], {}),
    ],
)
def test_golden_answers(site, name, level, transport, serials, changes):
    site.disks(serials, transport, small=["KEEP-ME"])
    for path, value in {"storage.level": level, **changes}.items():
        site.set(path, value)
    result, answer = site.answer()
    assert sorted(disk["serial"] for disk in result["disks"]) == sorted(serials)
    for pattern in answer["disk-setup"]["filter"].values():
        assert [serial for serial in [*serials, "KEEP-ME"] if fnmatch.fnmatchcase(serial, pattern)] == serials
    text = re.sub(r'"\$y\$.*"', '"HASH"', (site.output / "answer.toml").read_text())
    if os.environ.get("RF_GOLDEN_UPDATE"):
        (GOLDEN / f"{name}.toml").write_text(text)
    assert text == (GOLDEN / f"{name}.toml").read_text()


def test_only_an_admin_can_read_the_password_that_fits_the_hash(site):
    key = site.folder / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", 'Jürgen "J" \\ 🙂', "-f", key], check=True)
    public = key.with_suffix(".pub").read_text().strip()
    site.profile["node"]["admins"].append({"name": "second", "ssh_keys": [public]})
    done = site.run()
    text = (site.output / "answer.toml").read_text()
    password = subprocess.check_output(["age", "-d", "-i", key, site.output / "root-password.age"]).strip()
    settings = tomllib.loads(text)["global"]
    crypt = ctypes.CDLL("libcrypt.so.1").crypt
    crypt.restype = ctypes.c_char_p
    assert crypt(password, settings["root-password-hashed"].encode()).decode() == settings["root-password-hashed"]
    assert len(password) == 24 and password.decode() not in text + done.stdout + done.stderr
    assert settings["root-ssh-keys"] == [KEY, public]
    modes = {path.name: path.stat().st_mode & 0o777 for path in site.output.iterdir()}
    assert modes == {"answer.toml": 0o600, "root-password.age": 0o600}


def test_an_earlier_password_is_not_overwritten(site):
    site.answer()
    before = (site.output / "root-password.age").read_text()
    done = site.run()
    assert done.returncode == 3 and "already exists" in done.stderr
    assert (site.output / "root-password.age").read_text() == before


def test_every_key_without_effect_is_listed(site):
    site.set("network.uplink", {**STATIC, "mtu": 1400})
    site.set("storage.replace", "auto")
    site.set("backup.repository", "/srv/backup")
    expected = ["node.id", "node.admins[0].name", "network.uplink.dns[1]", "network.uplink.mtu", "network.guests",
                "storage.replace", "guests", "access", "mail", "backup"]  # fmt: skip
    assert site.run().stdout.split("not carried over:")[1].split() == expected
    shutil.rmtree(site.output)
    assert site.answer()[0]["not_carried_over"] == expected


@pytest.mark.parametrize(
    ("key", "changes"),
    [
        ("proxmox", {"proxmox": None}),
        ("proxmox.country", {"proxmox.country": "xx"}),
        ("proxmox.keyboard", {"proxmox.keyboard": "dvorak"}),
        ("proxmox.mailto", {"proxmox.mailto": "mail@example.invalid"}),
        ("proxmox.filesystem", {"proxmox.filesystem": "ext4"}),
        ("node.hostname", {"node.hostname": "n1", "guests": [], "access": None}),
        ("node.timezone", {"node.timezone": "Etc/GMT+1"}),
        ("node.admins", {"node.admins": yaml.safe_load(PROFILE.read_text())["node"]["admins"]}),
        ("storage.encryption", {"storage.encryption.unlock": "tpm2"}),
        ("storage.disks.spares", {"storage.disks.spares": 1}),
        ("storage.missing", {"storage.missing": 1}),
        ("storage.disks.count", {"storage.level": "raid10", "storage.disks.count": 5}),
        ("network.uplink.vlan", {"network.uplink.vlan": 7}),
        ("network.uplink.address6", {"network.uplink": {"address": "none", "address6": "auto"}}),
        ("delivery.expires", {"delivery.expires": "2020-01-01"}),
    ],
)
def test_a_profile_that_cannot_be_installed_is_refused(site, key, changes):
    for path, value in changes.items():
        site.set(path, value)
    assert site.refusal(1, key)


@pytest.mark.parametrize(
    ("serials", "small", "transport", "reason"),
    [
        (["AB12", "AB34"], ["AB14"], "nvme", "could also match disk sdc"),
        (["AB1", "AB22"], ["AB2-other"], "nvme", "could also match disk sdc"),
        (["AB_1", "AB_2"], ["AB  1"], "sata", "could also match disk sdc"),
        (["AB1", "AB2"], ["AB2"], "nvme", "same serial number"),
        (["AB*", "AB2"], [], "nvme", "characters other than"),
        ([None, "AB2"], [], "virtio", "no serial number"),
        (["AB1", "AB2"], [], "xen", "not a SATA"),
    ],
)
def test_disks_that_a_filter_cannot_single_out_are_refused(site, serials, small, transport, reason):
    site.disks(serials, transport, small)
    site.machine["disks"] = [{k: v for k, v in disk.items() if v is not None} for disk in site.machine["disks"]]
    assert reason in site.refusal(2, "storage.disks")


def test_the_wwn_of_another_disk_must_not_match(site):
    site.disks(["5000c5001", "5000c5002"], "sas", small=["OTHER"])
    site.machine["disks"][2]["wwn"] = "0x5000c5001"
    assert "could also match disk sdc" in site.refusal(2, "storage.disks")


def test_too_many_matching_disks_and_unequal_sizes_are_refused(site):
    site.machine["disks"][1]["size"] = 6 * TB
    assert "within 10 %" in site.refusal(2, "storage.disks")
    site.machine = json.loads((MACHINES / "three-match.json").read_text())
    assert site.refusal(2, "storage.disks")


@pytest.mark.parametrize("machine", ["dirty.json", "adopted.json"])
def test_any_data_needs_consent_even_that_of_the_profiles_own_node(site, machine):
    site.machine = json.loads((MACHINES / machine).read_text())
    consent = re.search(r"foreign: \{wipe: .*\}", site.refusal(2, "storage.foreign"))[0]
    site.profile["storage"].update(yaml.safe_load(consent))
    assert [disk["serial"] for disk in site.answer()[0]["disks"]] == site.profile["storage"]["foreign"]["wipe"]


def test_a_profile_bound_to_another_machine_is_refused(site):
    site.set("delivery.machine.mac", "52:54:00:00:00:99")
    assert site.refusal(2, "delivery.machine.mac")


def test_the_uplink_must_be_certain(site):
    site.machine["nics"].append({**site.machine["nics"][0], "name": "eno2", "mac": "52:54:00:AA:BB:CC"})
    site.set("network.uplink", STATIC)
    assert site.refusal(2, "network.uplink.match.mac")
    site.machine["network"] = {
        "addresses": [{"interface": "eno2", "address": STATIC["address"], "dynamic": False, "global": True}],
        "default_routes": [{"interface": "eno2", "gateway": STATIC["gateway"]}],
    }
    site.set("network.uplink", None)
    assert "no DHCP lease" in site.refusal(2, "network.uplink.address")
    site.set("network.uplink", STATIC)
    assert site.answer()[1]["network"]["filter"] == {"ID_NET_NAME_MAC": "enx525400aabbcc"}
