# SPDX-License-Identifier: GPL-3.0-or-later
"""Installations without an ISO slot (kexec, iPXE), and SSH into the live system."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import pytest
from richtfest_lab.inputs.iso import EMULATED, Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes import provider, small
from richtfest_lab.nodes.node import SSH, Node

pytestmark = pytest.mark.long
IPXE_ISO = "/usr/lib/ipxe/ipxe.iso"
CONSENT = f"foreign: {{wipe: [{provider.OS_DISK_SERIAL}]}}"


class Workstation:
    """Runs `richtfest install` against one machine."""

    def __init__(self, lab, program, iso, key, machine):
        self.folder = pathlib.Path(lab.folder)
        self.state = self.folder / "state of 100%"
        config = self.folder / "ssh_config"
        config.write_text(f"UserKnownHostsFile {key.known_hosts}\nIdentityAgent none\nBatchMode yes\n")
        self.command = [program, "install", "--iso", iso, "--identity", key.path, "--ssh-config", config]
        self.command += ["--port", str(machine.port(SSH))]

    @contextlib.contextmanager
    def start(self, text, *options, user="root", stdin=subprocess.DEVNULL):
        (self.folder / "profile.yaml").write_text(text)
        command = [*self.command, f"{user}@127.0.0.1", self.folder / "profile.yaml", *options]
        env = dict(os.environ, XDG_STATE_HOME=str(self.state))
        streams = {"stdin": stdin, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(command, env=env, text=True, **streams) as process:
            try:
                yield process
            finally:
                process.terminate()

    def run(self, code, text, *options, **more):
        with self.start(text, *options, **more) as process:
            output = read_until(process)
            assert process.wait() == code, output
        return output


def read_until(process, wanted=None):
    output = ""
    for line in process.stdout:
        print(line, end="", flush=True)
        output += line
        if wanted and wanted in line:
            return output
    assert not wanted, output
    return output


def with_consent(text):
    return text.replace("foreign: refuse", CONSENT)


@pytest.fixture
def text(site, key, shipped_profile):
    """A profile without network settings or consent."""
    site.start()
    return Profile(small.profile_text(site, key, shipped_profile)).remove("network.uplink").text


@pytest.fixture
def rented(lab, built_iso, program):
    """(root on the provider's OS, the workstation). The provider's key is not an admin's key."""
    login = Key(lab.folder, "provider_login")
    subprocess.run(["age-keygen", "-o", lab.path("state.key")], check=True, capture_output=True)
    iso = Iso(built_iso, lab.path("remote.iso"), program)
    iso.customize("--reset", "--state-key", lab.path("state.key"), "--kernel-arguments", EMULATED)
    with provider.server(lab.folder, iso.path, login) as spec:
        spec.memory = 2560  # kexec needs three times the root image, which includes Ceph and ZFS
        machine = lab.start(spec)
        yield Node(machine, login, "root").wait_ssh(600), Workstation(lab, program, iso.path, login, machine)


def test_kexec_reaches_a_booted_node(lab, rented, site, key, text):
    root, workstation = rented
    boot = root.boot_id()
    assert CONSENT in workstation.run(2, text, "--yes")
    assert root.boot_id() == boot and root.machine.writes("d1") == 0
    assert root.ssh("test ! -e /run/richtfest-install && cat /sys/kernel/kexec_loaded").stdout == "0\n"

    # Only the installer can find out that the backup is missing. Its exit code must reach the workstation.
    restore = {"url": site.url("/missing.age"), "sha256": "a" * 64}
    output = workstation.run(1, Profile(with_consent(text)).set("node.restore", restore).text, "--yes")
    assert f"ip={provider.ADDRESS}::{provider.GATEWAY}:32::" in output and "Wipe disk 1" in output
    assert "the installation failed" in output and "differently" not in output
    arguments = Node(root.machine, key, "root").ssh("cat /proc/cmdline").stdout
    assert "richtfest.medium=memory" in arguments and "http" not in arguments
    os.unlink(key.known_hosts)
    dhcp = Profile(with_consent(text)).set("network.uplink", {"address": "dhcp"}).text
    assert "would drop the server's address" in workstation.run(2, dhcp, "--yes")

    with workstation.start(with_consent(text), "--yes") as process:
        output = read_until(process, "ok  ] Wipe disk 1")
        ssh = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()
        os.kill(int(ssh), signal.SIGKILL)
        output += read_until(process, "reconnecting") + read_until(process, "ok  ]")
        assert output.count("ok  ] Wipe disk 1") == 1
        process.send_signal(signal.SIGINT)
        assert "continues unattended" in read_until(process) and process.wait() == 3
    assert "different profile" in workstation.run(2, text, "--yes")
    output = workstation.run(0, with_consent(text), "--yes")
    assert "already running" in output and "The node is up" in output
    assert not list(workstation.state.rglob("*_key"))

    assert site.reports.wait_run_end(3, small.RUN_SECONDS, lab.trouble, allow_failed=True)["state"] == "done"
    node = Node(root.machine, key).wait_ssh()
    recorded = (workstation.folder / "known_hosts").read_text().split()
    assert recorded[2] in node.ssh("ssh-keyscan -t ed25519 127.0.0.1").stdout
    assert f"{provider.ADDRESS}/32" in node.ssh("ip -brief address").stdout
    assert re.findall(r"via (\S+)", node.ssh("ip route show default").stdout) == [provider.GATEWAY]
    assert [state for _, _, state in node.arrays().values()] == ["UU", "UU"]


def test_the_provider_os_survives_refusals_and_an_unreachable_live_system(rented, text):
    root, workstation = rented
    text = with_consent(text)
    root.ssh("useradd -m -p '*' debian")
    assert "root is required" in workstation.run(2, text, "--yes", user="debian")
    root.ssh("echo 'debian ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/debian")
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"no\n")
        output = workstation.run(2, text, user="debian", stdin=stdin)
        assert "Wipe disk 1" in output and "not confirmed" in output

        # Leave only a little more than the stated memory, and take the path of a rescue system without systemd.
        needed, available = map(int, re.search(r"kexec needs (\d+) MiB .* has (\d+) MiB", output).groups())
        root.ssh(f"fallocate -l {available - needed - 40}M /dev/shm/ballast && rm -r /run/systemd/system")
        keys.write(b"yes\n")
        wrong = f"ifname=wan:{provider.PUBLIC_MAC} ip=10.0.2.78::{provider.GATEWAY}:32::wan:none"
        output = workstation.run(3, text, "--network", wrong, "--timeout", "5", stdin=stdin)
    assert "cannot reach the live system" in output
    root.machine.console.wait_for("the workstation did not connect in time", 300, failures=())
    assert root.wait_ssh(600).ssh("hostname").stdout == "provider-os\n" and root.machine.writes("d1") == 0

    assert "Wipe disk 1" in workstation.run(0, text, "--dry-run")
    root.ssh("echo 1 >/proc/sys/kernel/kexec_load_disabled")
    assert "kernel.kexec_load_disabled" in workstation.run(2, text, "--yes")


def check_live_ssh(lab, machine, site, key):
    """The installation ends well, and the live system admits only the admin, with the host key that it displayed."""
    assert site.reports.wait_run_end(1, small.INSTALL_SECONDS, lab.trouble)["state"] == "done"
    live = Node(machine, key, "root")
    assert live.ssh("hostname").stdout == "richtfest\n"
    fingerprint = subprocess.check_output(["ssh-keygen", "-lf", key.known_hosts], text=True).split()[1]
    assert f"temporary host key {fingerprint}" in machine.console.text()
    other = Node(machine, Key(lab.folder, "other"), "root")
    assert "Permission denied (publickey)" in other.ssh("true", check=False).stderr
    return live


@pytest.fixture
def staying_iso(lab, built_iso, program, site, text):
    """An ISO whose live system does not reboot."""
    site.pages["/profile.yaml"] = Profile(text).remove("requires").text
    options = ["--profile-url", site.url("/profile.yaml"), "--kernel-arguments", f"{EMULATED} richtfest.reboot=no"]
    return Iso(built_iso, lab.path("staying.iso"), program).customize(*options).path


@pytest.mark.parametrize("firmware", ["bios", "uefi"])
def test_ipxe_installs_with_the_stated_memory(lab, staying_iso, program, site, key, firmware):
    """QEMU's NIC ROM is iPXE for BIOS, but only a driver for UEFI, which therefore starts iPXE from a CD."""
    ipxe_cd = IPXE_ISO if firmware == "uefi" else None
    if ipxe_cd and not os.path.exists(ipxe_cd):
        pytest.skip(f"{ipxe_cd} is missing (apt install ipxe)")
    folder = pathlib.Path(lab.path("www"))
    output = subprocess.check_output(
        [program, "image", "netboot", "--recipe", "debian", staying_iso, folder], text=True
    )
    site.pages.update({f"/boot/{path.name}": path.read_bytes() for path in folder.iterdir()})
    spec = small.spec(ipxe_cd, firmware)
    stated = re.search(r"needs (?P<bios>[\d.]+) GiB of memory, or (?P<uefi>[\d.]+) GiB with UEFI", output)
    spec.nics, spec.memory = 0, int(float(stated[firmware]) * 1024)
    network = f"user,id=net0,bootfile={site.url('/boot/boot.ipxe')},hostfwd=tcp:127.0.0.1:{spec.forwards[SSH]}-:22"
    spec.extra = ["-netdev", network, "-device", "virtio-net-pci,netdev=net0,bootindex=9"]
    machine = lab.start(spec)
    live = check_live_ssh(lab, machine, site, key)
    if ipxe_cd:
        machine.eject()
    live.ssh("(sleep 1; reboot -f) >/dev/null 2>&1 &")
    assert site.reports.wait_run_end(2, small.RUN_SECONDS, lab.trouble)["state"] == "done"
    assert site.asked("/boot/initrd.img") == 1


def test_the_iso_offers_ssh_within_512_mib(lab, staying_iso, site, key):
    spec = small.spec(staying_iso, "bios")
    spec.memory = 512
    check_live_ssh(lab, lab.start(spec), site, key)
