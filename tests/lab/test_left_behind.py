# SPDX-License-Identifier: GPL-3.0-or-later
"""What power cuts and broken disks of the long tables have left behind, and the next run stumbled over: made on purpose here, with the real tools and in
seconds."""

import pytest

from richtfest_lab.benches.installation import KILLED, UNMOUNT, text_of
from richtfest_lab.faults.powered import UML, bench_at_power

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

SHAPE = "raid1x2"


@pytest.fixture
def powered(lab, built_iso, kernel):
    """(bench, power), with two blank disks."""
    with bench_at_power(lab, built_iso, SHAPE, "bench") as (bench, power):
        yield bench.start(), power


def install(bench, stop=""):
    """Up to there, or to the end."""
    code, said = bench.install(text_of(SHAPE), stop)
    assert code == (KILLED if stop else 0), said


def cut(bench, power):
    """The power goes, and comes back."""
    power.cut(bench.kill)
    bench.power_cut()
    power.come_back(0)
    bench.start()


def test_a_system_volume_without_its_label_is_made_anew(powered):
    bench, power = powered
    install(bench, "root/unpack:before")
    bench.run("btrfs filesystem label /dev/md/system '' && sync")
    cut(bench, power)
    install(bench, "root/unpack:before")


@pytest.mark.parametrize("lost", ["seek=9 count=64", "seek=8 count=1"], ids=["text", "header"])
def test_a_volume_group_whose_metadata_was_not_written_is_made_anew(powered, lost):
    bench, power = powered
    install(bench, "volume/images:after")
    bench.run(f"vgchange -an && dd if=/dev/zero of=/dev/md/data {lost} conv=fsync")
    cut(bench, power)
    install(bench, "root/unpack:before")


@pytest.mark.parametrize("restart", [False, True], ids=["arrays-running", "after-a-restart"])
def test_a_table_that_was_cut_in_two_is_mended(powered, restart):
    bench, power = powered
    install(bench, "volume/images:after")
    table = bench.run("head -c 1M /dev/vda | sha256sum")
    bench.run(r"printf '\4' | dd of=/dev/vda bs=1 seek=$((2 * 512 + 48)) conv=fsync")  # the first entry's attributes
    if restart:
        cut(bench, power)
    install(bench, "root/unpack:before")
    assert bench.run("head -c 1M /dev/vda | sha256sum") == table


def test_a_root_with_its_name_has_whole_accounts(powered):
    bench, _ = powered
    install(bench, "root/unpack:applied")
    bench.run("cd /run/richtfest/target/system/roots/1 && test -s home/jiku/.profile && grep '^sudo:.*jiku' etc/group")


def test_an_esp_that_was_cut_off_holds_only_its_loaders(powered):
    bench, _ = powered
    install(bench, "flush:after")
    # not unmounted, and in the first table a cluster that belongs to nobody
    bench.run(rf"""{UNMOUNT}printf '\1' | dd of=/dev/vda2 bs=1 seek=65
                   printf '\377\377\377\17' | dd of=/dev/vda2 bs=1 seek=$((32 * 512 + 400))""")
    install(bench)
    first, second = (bench.picture("boot", only=serial).replace(serial, "") for serial in ("RF-D0", "RF-D1"))
    assert first == second


def test_a_run_that_has_lost_a_member_does_not_call_the_profile_fulfilled(powered):
    bench, _ = powered
    install(bench, "flush:after")
    bench.run("mdadm /dev/md/data --fail /dev/vda4")
    code, said = bench.install(text_of(SHAPE))
    assert code == 0 and "array data continues without vda4 (serial RF-D0)" in said and "the profile is applied" not in said, said
