# SPDX-License-Identifier: GPL-3.0-or-later
"""The node looks at its disks when one comes or goes: udev's rule and the unit that it starts, as far as they can be read without a machine."""
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
ROOT = TOP / "image/data/root/usr/lib"
RULE = (ROOT / "udev/rules.d/85-richtfest-disk.rules").read_text()
UNIT = (ROOT / "systemd/system/richtfest-disk@.service").read_text()
APPLY = (ROOT / "systemd/system/richtfest-apply.service").read_text()


def test_what_is_no_disk_to_the_program_is_none_to_udev():
    source = (TOP / "raid/inventory/disk_identity.c").read_text()
    prefixes = re.findall(r'"([^"]+)"', re.search(r"virtual_prefixes\[\] = \{(.*?)\};", source, re.S).group(1))
    left_out = re.search(r'^KERNEL=="([^"]+)", GOTO=', RULE, re.M).group(1).split("|")
    assert len(prefixes) > 5
    assert [prefix for prefix in [*prefixes, "loop"] if f"{prefix}*" not in left_out] == []


def test_the_rule_waits_for_the_first_run_of_the_boot():
    directory = re.search(r'#define RF_RUN_DIR "([^"]+)"', (TOP / "base/core/paths.h").read_text()).group(1)
    assert re.search(r'RF_LOCK_NODE, BOOT "lock"', (TOP / "postinstall/model/record_table.h").read_text())
    assert f'TEST!="{directory}/lock", GOTO=' in RULE


def test_every_way_out_has_its_label():
    labels = set(re.findall(r'^LABEL="(\w+)"$', RULE, re.M))
    assert set(re.findall(r'GOTO="(\w+)"', RULE)) == labels and len(labels) == 1


def test_each_event_starts_a_unit_of_its_own():
    """A disk is pulled, and the next one is in its place, by the same name, while the run that saw the first one go is still at work."""
    assert re.search(r'^ACTION=="add", .*ENV\{SYSTEMD_WANTS\}\+="richtfest-disk@\$kernel\.service"$', RULE, re.M)
    assert re.search(r'^ACTION=="remove", RUN\+="/usr/bin/systemctl --no-block start richtfest-disk@\$kernel:gone\.service"$', RULE, re.M)


def test_no_event_waits_for_an_earlier_ones_next_try():
    """A run that ends with 3 because of a guest is tried again; a unit that waits for that is started by nobody else."""
    assert not re.search(r"^Restart", UNIT, re.M) and re.search(r"^OnFailure=richtfest-apply\.service$", UNIT, re.M)
    assert re.search(r"^Restart=on-failure$", APPLY, re.M)


def test_services_are_nobody_who_could_be_asked():
    for unit in (UNIT, APPLY):
        assert re.search(r"^ExecStart=/usr/bin/richtfest apply --node --unattended$", unit, re.M)


def test_the_live_system_has_no_such_rule():
    assert (ROOT / "richtfest/live/run/udev/rules.d/85-richtfest-disk.rules").readlink() == pathlib.Path("/dev/null")
