# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests' disks encrypted. On the workbench: made, cut off at every place, found again, grown. As a whole node: unlocked by its TPM; with
another TPM it comes up without them, says why, takes the recovery key, and needs nobody the next time; then the same with a Tang server that
was away."""

import json
import re
import time

import pytest

from richtfest_lab.benches.installation import KILLED, Bench, profile_of
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs import profile
from richtfest_lab.network.tang import Tang
from richtfest_lab.nodes import small
from richtfest_lab.nodes.node import COCKPIT, SSH, Node
from richtfest_lab.vm.disks import GB, Disk
from richtfest_lab.vm.machine import Spec, forwards, free_port

from test_levels import ASSEMBLE

pytestmark = pytest.mark.long

STOP = "root/unpack:before"  # the disks are done
# Each run takes up what the one before has left. Between two of these places nothing is written.
KILLS = ["encryption/data:probed", "encryption/data:applied", "volume/images:applied", "volume/private:applied"]
MARK = "/var/lib/libvirt/images/mark"
PEER = "laptop"
PRIVATE = ("/var/lib/richtfest/private", "/var/lib/libvirt/swtpm", "/var/lib/libvirt/qemu/nvram", "/etc/richtfest")
BENCH_SECONDS, RUN_SECONDS, HEAL_SECONDS = 900, 600, 900


@pytest.fixture
def tang(lab):
    """Somewhere in the provider's network."""
    try:
        with Tang(lab.folder, free_port()) as made:
            made.thumbprint()
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))


def text_of(encryption, level="raid1", count=2):
    """A profile for the workbench."""
    return profile_of(level, count) + f"  encryption: {encryption}\n"


def apply(bench, text):
    """An installation of the disks alone, or why there is none: (exit code, what it said)."""
    return bench.install(text, STOP, BENCH_SECONDS)


def make(bench, text, stop=STOP):
    """An installation that is killed there."""
    code, said = bench.install(text, stop, BENCH_SECONDS)
    assert code == KILLED, f"{stop}: exit {code}\n{said}"


def sealed_keys(bench):
    """The kinds of keys that the header has, and that nothing there is in the clear."""
    header = json.loads(bench.run("cryptsetup luksDump --dump-json-metadata /dev/md/data")[1])
    assert len(header["keyslots"]) == len(header["tokens"]), header["tokens"]
    return sorted(token["richtfest"]["key"] for token in header["tokens"].values())


def volume_key(bench):
    """Tells one header from the next; as a digest."""
    return bench.run("dmsetup table --showkeys | grep crypt | cut -d' ' -f6 | sha256sum")[1]


def check_whole(bench, keys):
    """Encrypted, open, with its volumes on it, and trimmed through."""
    assert sealed_keys(bench) == keys
    assert "crypto_LUKS" in bench.run("blkid /dev/md/data")[1]
    for name in ("images", "private"):
        bench.run(f"set -e; mkdir -p /run/{name}; mount LABEL=rf-{name} /run/{name}; fstrim /run/{name}; umount /run/{name}")


def bench_of(lab, iso, **more):
    """A workbench with two blank disks."""
    spec = Spec(name="bench", memory=1536, disks=[Disk("d0", 24 * GB), Disk("d1", 24 * GB)], iso=iso, **more)
    return lab.take(Bench(spec, lab.path("bench")))


def restart_bench(bench):
    """The power goes and comes back."""
    bench.power_cut()
    bench.start()


def test_an_installation_that_is_cut_off_goes_on(lab, built_iso, tpm):
    """Whatever it had come to: in the end there is one header with its keys, and a volume."""
    bench, text = bench_of(lab, built_iso, extra=tpm.arguments()), text_of("{unlock: tpm2}")
    for stop in (*KILLS, STOP):
        make(bench, text, stop)
    check_whole(bench, ["recovery", "tpm2"])
    before = volume_key(bench)
    restart_bench(bench)
    make(bench, text)
    assert volume_key(bench) == before, "it was there, and could be opened"
    # what a run leaves that is killed inside the step
    bench.run("set -e; vgchange -an; cryptsetup config /dev/md/data --label ''")
    make(bench, text)
    assert volume_key(bench) != before, "it was interrupted, so nothing is in it"
    check_whole(bench, ["recovery", "tpm2"])


def test_a_passphrase_is_not_needed_to_begin_anew(lab, built_iso):
    """Nobody is there who could type it, and nothing is lost: no node has run yet. Where one has, nothing is written."""
    bench, text = bench_of(lab, built_iso), text_of("{unlock: passphrase}")
    for _ in range(2):
        make(bench, text)
        check_whole(bench, ["recovery"])
        restart_bench(bench)
    bench.run(f"{ASSEMBLE}; udevadm settle; cryptsetup config /dev/md/data --label rf-data")
    code, said = apply(bench, text)
    assert code == 2 and "holds this node's data, and cannot be unlocked here" in said, said
    code, said = apply(bench, profile_of("raid1", 2))
    assert code == 2 and "array data of this node is encrypted" in said, said


def node_profile(site, key, shipped_profile, encryption):
    """The smallest server, with encryption, and a VPN, whose keys are to be kept."""
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
    profile.shrink(text, cores=2, memory=small.MEMORY)
    return text.set("storage.encryption", encryption).set("access.vpn.peers", [{"name": PEER}]).text


def check_open(node, keys):
    """The guests' volume and the one for secrets are there, on the encrypted array. Returns what a laptop is given for the VPN: that stays."""
    for place in ("/var/lib/libvirt/images", *PRIVATE):
        assert node.sudo(f"findmnt -no FSTYPE {place}").stdout.strip() == "xfs", place
    assert node.sudo("test -d /sys/class/net/rf-vpn", check=False).returncode == 0
    assert "crypt" in node.ssh("lsblk -no TYPE").stdout
    encryption = node.status()["encryption"]
    assert encryption["open"] and encryption["private"] == "mounted" and sorted(encryption["keys"]) == keys, encryption
    return node.sudo(f"richtfest vpn show {PEER}").stdout


def restart(node, lab, site, meanwhile=lambda: None):
    """The power goes and comes back; returns the last event of the node's first run then, however it ended."""
    number = len(site.reports.runs()) + 1
    node.machine.power_cut()
    meanwhile()
    node.machine.start()
    ended = site.reports.wait_run_end(number, RUN_SECONDS, lab.trouble, allow_failed=True)
    site.reports.forgive()
    node.wait_ssh(180)
    return ended


def wait_open(node):
    """Until the node has unlocked it by itself, or a person's key has worked, and its run has said that all is well."""
    deadline = time.monotonic() + HEAL_SECONDS
    while not node.status()["healthy"]:
        assert time.monotonic() < deadline, node.sudo("richtfest status", check=False).stdout
        time.sleep(10)


def check_locked(node, ended, why):
    """It is up, it answers, it says what is wrong and what to do. What it can't see is not made anew."""
    assert ended["state"] == "failed" and "encrypted and locked" in ended["message"], ended
    said = node.sudo("richtfest status", check=False)
    assert said.returncode == 3 and "LOCKED" in said.stdout and "richtfest unlock" in said.stdout, said.stdout
    assert re.search(why, said.stdout) and "public hostnames and the VPN are waiting" in said.stdout, said.stdout
    for words in (f"vpn show {PEER}", "state export"):
        refused = node.sudo(f"richtfest {words}", check=False)
        assert refused.returncode == 3 and "nothing is mounted at /var/lib/richtfest/private" in refused.stderr, refused
    for place in PRIVATE:
        assert node.sudo(f"find {place} -type f", check=False).stdout == "", place


def recovery_key(node, key):
    """As an admin gets it."""
    armored = node.sudo("richtfest secrets show storage/data").stdout.split("\n", 1)[1]
    return key.decrypt(armored)


def check_nowhere_in_the_clear(node, *secrets):
    """Neither in the reports nor on the part of the disks that is not encrypted."""
    script = ("umask 077; cat >/run/rf-lab-secret; journalctl --no-pager -o cat | grep -qFf /run/rf-lab-secret && echo journal; "
              "find /etc /var/lib/richtfest /var/log /run /tmp /root -xdev -type f ! -name rf-lab-secret -size -4M "
              "-exec grep -lFf /run/rf-lab-secret {} + ; rm /run/rf-lab-secret; true")
    assert node.sudo(f"sh -c '{script}'", input="\n".join(secrets) + "\n", timeout=RUN_SECONDS).stdout.split() == []


def test_a_node_with_another_tpm_and_a_server_that_was_away(lab, url_iso, site, key, shipped_profile, tpm, tang):
    iso, _, page = url_iso
    site.pages[page] = node_profile(site, key, shipped_profile, {"unlock": "tpm2"})
    site.start()
    machine = lab.start(Spec(name="encrypted", cores=2, memory=small.MEMORY, disks=[Disk("d0"), Disk("d1")], iso=iso,
                             forwards=forwards(SSH, COCKPIT), extra=tpm.arguments()))
    node: Node = small.up_to_the_node(lab, machine, site, key)
    given = check_open(node, ["recovery", "tpm2"])
    node.sudo(f"sh -c 'echo kept >{MARK}; sync'")
    secret = recovery_key(node, key)
    assert key.decrypt(site.reports.handed_over("storage", "data")) == secret
    check_nowhere_in_the_clear(node, secret, re.search(r"^PrivateKey = (\S+)$", given, re.M).group(1))

    check_locked(node, restart(node, lab, site, tpm.replace), "tpm2: clevis")
    wrong = node.sudo("richtfest unlock", input="wrong\n", check=False)
    assert wrong.returncode == 3 and "No key available" in wrong.stderr, wrong.stderr
    node.sudo("richtfest unlock", input=secret + "\n", timeout=RUN_SECONDS)
    wait_open(node)
    assert restart(node, lab, site)["state"] == "done"  # the new TPM has a key by now
    assert check_open(node, ["recovery", "tpm2"]) == given

    changed = node_profile(site, key, shipped_profile, {"unlock": "tang", "tang": {"url": tang.url, "thumbprint": tang.thumbprint()}})
    node.sudo("sh -c 'cat >/root/new.yaml'", input=changed)
    node.sudo("richtfest apply /root/new.yaml", timeout=RUN_SECONDS)
    check_open(node, ["recovery", "tang"])
    check_locked(node, restart(node, lab, site, tang.stop), f"tang: .*{tang.port}")
    tang.start()
    wait_open(node)
    assert check_open(node, ["recovery", "tang"]) == given
    assert node.sudo(f"cat {MARK}").stdout.strip() == "kept"
