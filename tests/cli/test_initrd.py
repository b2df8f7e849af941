# SPDX-License-Identifier: GPL-3.0-or-later
"""The initrd's first process, in a directory that stands for the machine: GRUB has read a disk that was out, so the kernel and its command line are old."""
import os
import pathlib
import re
import shutil
import subprocess

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
INIT = TOP / "image/data/root/usr/lib/richtfest/initrd/init"
CMDLINE = "BOOT_IMAGE=/roots/1/boot/vmlinuz root=UUID=1-2 rootflags=subvol=roots/1,noatime rd.md.uuid=a:b:c:d"
CHOICE = '# Written by Richtfest\n# {"root": %d, "before": %d, "trial": "%s"}\nset rf_root=9\n'

# What the volume holds is in /volume. Nobody waits, but the clock goes on, and a restart ends it.
PROGRAMS = {
    "mount": """
case "$*" in
*ro,rescue=nologreplay*/dev/loop9*) cp -r /old/. /run/old/ ;;
*subvolid=5*) cp -r /volume/. /run/top/ ;;
*btrfs*)
    flags=${4#subvol=}
    [ -d "/volume/${flags%%,*}" ] || exit 32
    cp -r "/volume/${flags%%,*}/." /sysroot/
    echo "mounted: ${flags%%,*}" ;;
esac""",
    "blkid": 'case $* in "-U 1-2") echo /device ;; *LABEL*sda3) echo any:system ;; *LABEL*sda4) echo any:data ;; *LABEL*) echo system ;; esac',
    "sleep": '[ "$1" != 60 ] || kill -9 $PPID; read -r now _ </proc/uptime; echo "$((${now%.*} + 1)).0 1.0" >/proc/uptime',
    "switch_root": 'echo "started: $*"',
    **dict.fromkeys(("umount", "mdadm", "modprobe"), ":"),
}
FILES = {
    "proc/cmdline": CMDLINE + "\n",
    "proc/partitions": "major minor  #blocks  name\n\n   8        3   33488896 sda3\n",
    "proc/sys/kernel/printk": "7\t4\t1\t7\n",
    "proc/uptime": "1.0 1.0\n",
    "proc/sys/kernel/osrelease": "6.12.1\n",
    "sys/class/tty/console/active": "ttyS0\n",
    "sys/devices/sda/sda3/partition": "3\n",
    "sys/devices/sda/sda4/partition": "4\n",
    "sys/devices/sda/device/vpd_pg80": "\0\x80\0\x08S3Z1NB0K",
    "sys/devices/sdb/sdb3/partition": "3\n",
    "sys/devices/sdb/sdb3/holders/md127": "",
    "dev/console": "",
    "dev/null": "",
}


def copy_program(root, path, to):
    """With the libraries that it is linked with."""
    shutil.copy(path, root / to)
    for library in re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", path], text=True, capture_output=True, check=True).stdout):
        (root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, root / library[1:])


@pytest.fixture
def machine(tmp_path):
    """Starts it: machine(the volume's roots with the modules in each, its choice, what the choice that GRUB has read says) is all that was said."""
    if os.geteuid() != 0:
        pytest.skip("chroot takes root")
    for folder in ("bin", "run", "device", "sys/class/block"):
        (tmp_path / folder).mkdir(parents=True)
    for path, text in FILES.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_bytes(text.encode("latin-1"))
    for part in ("sda/sda3", "sda/sda4", "sdb/sdb3"):
        (tmp_path / "sys/class/block" / part[4:]).symlink_to(f"../../devices/{part}")
    copy_program(tmp_path, "/bin/dash", "bin/dash")
    for program in ("mkdir", "cp", "ln"):
        copy_program(tmp_path, f"/bin/{program}", f"bin/{program}")
    for program, script in PROGRAMS.items():
        (tmp_path / "bin" / program).write_text(f"#!/bin/dash\n{script}\n")
        (tmp_path / "bin" / program).chmod(0o755)
    # Devices are directories and files here: a console keeps what was said.
    script = INIT.read_text().replace('[ -b "$device" ]', '[ -d "$device" ]').replace('>"/dev/$console"', '>>"/dev/$console"')
    (tmp_path / "init").write_text(script)

    def start(roots, choice, word="", cmdline=CMDLINE):
        (tmp_path / "proc/cmdline").write_text(f"{cmdline} {word}\n")
        for root, releases in roots.items():
            boot = tmp_path / "volume/roots" / root / "boot"
            boot.mkdir(parents=True)
            (boot / "vmlinuz").symlink_to(f"vmlinuz-{releases[-1]}")
            for release in releases:
                (boot / f"vmlinuz-{release}").touch()
                (tmp_path / "volume/roots" / root / "usr/lib/modules" / release).mkdir(parents=True)
        (tmp_path / "volume/richtfest").mkdir()
        (tmp_path / "volume/richtfest/grub.cfg").write_text(choice)
        subprocess.run(["chroot", tmp_path, "/bin/dash", "/init"], check=False, timeout=60)
        return "".join(file.read_text() for file in sorted((tmp_path / "dev").iterdir()) if file.name != "null")

    return start


TRIAL = "7d2f0c1e-2222-4333-8444-555566667777"
OLD = "GRUB booted from an out-of-date disk, sda3 (S3Z1NB0K): kernel 6.12.1 is from that disk"


@pytest.mark.parametrize("choice, word", [
    ((1, 0, ""), "richtfest.chosen=1"),
    ((2, 1, ""), ""),  # a person chose it in GRUB's menu
    ((2, 1, ""), "richtfest.chosen=2"),  # GRUB found nothing to boot in root 2
    ((2, 1, TRIAL), "richtfest.fallback=2"),
    ((1, 2, TRIAL), "richtfest.trial=1"),
])
def test_the_root_that_was_asked_for(machine, choice, word):
    said = machine({"1": ["6.12.1"], "2": ["6.12.1"]}, CHOICE % choice, word)
    assert said == "mounted: roots/1\nstarted: /sysroot /sbin/init\n"


@pytest.mark.parametrize("choice", [(12, 1, ""), (13, 12, TRIAL)])
@pytest.mark.parametrize("there", [["1", "12", "13"], ["12", "13"]])
@pytest.mark.parametrize("word", ["richtfest.chosen=1", "richtfest.trial=1", "richtfest.fallback=3"])
def test_an_old_choice_does_not_count(machine, tmp_path, choice, there, word):
    """The volume says which one is booted now; one that is on trial is not: GRUB has counted no boot of it."""
    said = machine({root: ["6.12.1"] for root in there}, CHOICE % choice, word)
    assert OLD + ". Reboot" in said and "mounted: roots/12\nstarted: /sysroot" in said
    assert (tmp_path / "run/richtfest/old-disk").read_text().startswith(OLD)


def test_an_old_root_runs_where_the_new_one_has_no_modules(machine):
    said = machine({"1": ["6.12.1"], "2": ["6.12.2"]}, CHOICE % (2, 1, ""), "richtfest.chosen=1")
    assert f"{OLD}, and boot environment 1 is out of date too; it runs because boot environment 2 has no modules" in said and "mounted: roots/1\nstarted" in said


def test_an_old_kernel_of_the_right_root(machine):
    said = machine({"1": ["6.12.1", "6.12.2"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert OLD + ". Reboot" in said and "mounted: roots/1\nstarted" in said


def test_the_kernel_before_may_be_asked_for(machine):
    said = machine({"1": ["6.12.1", "6.12.2"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1", CMDLINE.replace("vmlinuz", "vmlinuz.old"))
    assert said == "mounted: roots/1\nstarted: /sysroot /sbin/init\n"


def test_a_volume_that_names_no_other(machine):
    said = machine({"12": ["6.12.1"]}, "something else\n")
    assert "cannot mount the system volume UUID=1-2" in said and "started" not in said


def test_a_kernel_without_modules_names_the_disk(machine):
    said = machine({"1": ["6.12.2"]}, CHOICE % (1, 0, ""))
    assert "no modules for this kernel, 6.12.1" in said and "remove that disk: sda3 (S3Z1NB0K)\n" in said
    assert "started" not in said


@pytest.mark.parametrize("asked, there, choice", [("1", {"1": ["6.12.2"]}, (1, 0, "")), ("1", {"2": ["6.12.2"]}, (2, 0, "")), ("1", {"1": ["6.12.2"], "2": ["6.12.2"]}, (2, 1, ""))])
def test_the_modules_come_from_the_disk_that_the_kernel_came_from(machine, tmp_path, asked, there, choice):
    (tmp_path / "bin/mdadm").write_text('#!/bin/dash\ncase $1 in --examine) echo "    Data Offset : 131072 sectors" ;; esac\n')
    (tmp_path / "bin/losetup").write_text('#!/bin/dash\ncase "$*" in *--read-only*--offset\\ 67108864\\ /dev/sda3) echo /dev/loop9 ;; *--detach*) echo "$*" >>/dev/ttyS0 ;; *) exit 1 ;; esac\n')
    for program in ("mdadm", "losetup"):
        (tmp_path / "bin" / program).chmod(0o755)
    old = tmp_path / "old/roots" / asked / "usr/lib/modules/6.12.1"
    old.mkdir(parents=True)
    (old / "modules.dep").write_text("of that time")
    said = machine(there, CHOICE % choice, "richtfest.chosen=1")
    assert OLD + ". Reboot" in said and f"mounted: roots/{choice[0]}\n" in said and "started: /sysroot" in said and "--detach /dev/loop9" in said
    link = tmp_path / "sysroot/usr/lib/modules/6.12.1"
    assert os.readlink(link) == "/run/richtfest/modules/6.12.1"
    assert (tmp_path / "run/richtfest/modules/6.12.1/modules.dep").read_text() == "of that time"


def test_a_kernel_without_modules_where_no_disk_was_out(machine, tmp_path):
    (tmp_path / "sys/class/block/sda3").unlink()
    said = machine({"1": ["6.12.2"]}, CHOICE % (1, 0, ""))
    assert "no modules for this kernel, 6.12.1\n" in said and "pull" not in said


# As mdadm 4.4: told the devices it starts a mirror when both members are there; else, and with --run, from what it finds.
MDADM = """#!/bin/dash
members=0
while read -r _ _ _ name; do
    case $name in sd?3) members=$((members + 1)) ;; esac
done </proc/partitions
case "$*" in
*--stop*) exit ;;
*--run* | *partitions*) ;;
*" /dev/sda3"*)
    [ $members = 2 ] || { echo "mdadm: /dev/md/system assembled from 1 drive - need all 2 to start it (use --run to insist)." >&2; exit 1; } ;;
*) exit 2 ;;
esac
echo "started with $members" >>/dev/ttyS0
"""
# The second disk shows up at the nth look, of which each takes some seconds.
LATE = """#!/bin/dash
[ "$1" != 60 ] || kill -9 $PPID
: >/slept$$
set -- /slept*
echo "$(($# * %d)).5 1.0" >/proc/uptime
[ $# -ne %d ] || echo "   8       19   33488896 sdb3" >>/proc/partitions
"""
WAITING = "richtfest: waiting for a missing member of the system array; the available members may be out of date\n"


@pytest.mark.parametrize("looks, started", [
    (1, "started with 2\n"),
    (13, WAITING + "started with 2\n"),  # the node started from a disk that was out for months, where that one was the quicker
    (99, WAITING + "richtfest: a member of the system array is missing; starting without it\nstarted with 1\n"),
])
def test_a_late_member_is_waited_for(machine, tmp_path, looks, started):
    (tmp_path / "bin/mdadm").write_text(MDADM)
    (tmp_path / "bin/sleep").write_text(LATE % (4, looks))
    assert machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1") == f"mounted: roots/1\nstarted: /sysroot /sbin/init\n{started}"


@pytest.mark.parametrize("looks", [13, 99])
def test_the_kernel_is_quiet_while_a_member_is_waited_for(machine, tmp_path, looks):
    """Its lines, two at each look, pushed the reason for the wait off the screen."""
    (tmp_path / "bin/mdadm").write_text(MDADM)
    (tmp_path / "bin/sleep").write_text(LATE % (4, looks) + "cp /proc/sys/kernel/printk /meanwhile\n")
    machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert [(tmp_path / name).read_text() for name in ("meanwhile", "proc/sys/kernel/printk")] == ["4\n", "7\n"]


def test_on_a_slow_machine_fewer_looks_are_enough(machine, tmp_path):
    """They took more than a minute there."""
    (tmp_path / "bin/mdadm").write_text(MDADM)
    (tmp_path / "bin/sleep").write_text(LATE % (16, 99))
    assert "starting without it" in machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert len(list(tmp_path.glob("slept*"))) == 4


def test_the_first_disk_may_come_last_of_all(machine, tmp_path):
    """Its own minute was counted as looks at which there was no disk, and the machine restarted."""
    script = (tmp_path / "init").read_text()
    assert script.count("-le 400 ]") == 1
    (tmp_path / "init").write_text(script.replace("-le 400 ]", "-le 9 ]"))
    (tmp_path / "bin/mdadm").write_text(MDADM)
    (tmp_path / "bin/sleep").write_text(LATE.replace("sdb3", "sda3") % (4, 8))
    (tmp_path / "proc/partitions").write_text("major minor  #blocks  name\n\n")
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert "starting without it\nstarted with 1\n" in said and "no disk" not in said


def test_members_that_do_not_start_are_not_called_missing(machine, tmp_path):
    """Somebody looked for disks that were there."""
    script = (tmp_path / "init").read_text()
    (tmp_path / "init").write_text(script.replace("-le 400 ]", "-le 9 ]"))
    fails = "*--run*) echo 'mdadm: failed to RUN_ARRAY /dev/md/system: Input/output error' >&2; exit 1 ;;"
    (tmp_path / "bin/mdadm").write_text(MDADM.replace("*--run* | *partitions*) ;;", fails))
    (tmp_path / "bin/sleep").write_text(LATE % (16, 99))
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert "cannot start the system array a:b:c:d from the available members: failed to RUN_ARRAY /dev/md/system: Input/output error\n" in said
    assert "no disk" not in said and "started: /sysroot" not in said


def test_disks_of_two_installations_are_named(machine, tmp_path):
    """mdadm takes the one as little as the other, and nobody would look for a third."""
    (tmp_path / "bin/mdadm").write_text("#!/bin/dash\necho \"mdadm: superblock on /dev/sdb3 doesn't match others - assembly aborted\" >&2; exit 1\n")
    (tmp_path / "sys/devices/sdb/sdb3/holders/md127").unlink()
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""))
    assert "do not form one system array: sda3 (S3Z1NB0K), sdb3 (). Remove the disk from an earlier installation" in said
    assert "started" not in said


# As mdadm 4.4 where members say different numbers of members; /examined/sda3 is what it prints of that device.
APART = """#!/bin/dash
case "$*" in
*--examine*) while IFS= read -r line; do echo "$line"; done <"/examined/${2#/dev/}" ;;
*--run* | *--incremental*) echo "did: $*" >>/dev/ttyS0 ;;
*) echo "mdadm: superblock on /dev/sdb3 doesn't match others - assembly aborted" >&2; exit 1 ;;
esac
"""
EXAMINED = """/dev/x:
     Array UUID : a:b:c:d
  Creation Time : Fri Dec 18 15:00:0{made} 2026
     Raid Level : raid1
   Raid Devices : {disks}

         Events : {events}

   Device Role : {role}
   Array State : {state} ('A' == active, '.' == missing, 'R' == replacing)
"""


def examined(folder, members):
    (folder / "examined").mkdir()
    for name, (made, disks, events, role, *state) in members.items():
        text = EXAMINED.format(made=made, disks=disks, events=events, role=role, state=state[0] if state else "A" * disks)
        (folder / "examined" / name).write_text(text)
    (folder / "proc/partitions").write_text("major minor  #blocks  name\n\n" + "".join(f"   8 3 33488896 {name}\n" for name in members))


@pytest.mark.parametrize("members, started", [
    ({"sda3": (0, 2, 99, "Active device 0"), "sdb3": (0, 3, 100, "Active device 1"), "sdc3": (0, 3, 100, "spare")}, ("/dev/sdb3", "/dev/sda3")),
    ({"sda3": (0, 3, 100, "Active device 0"), "sdb3": (0, 3, 100, "Active device 1"), "sdc3": (0, 2, 99, "Active device 2")}, ("/dev/sda3", "/dev/sdb3", "/dev/sdc3")),
    ({"sda3": (0, 2, 142, "Active device 0"), "sdb3": (0, 3, 100, "Active device 1")}, None),  # each has gone on
    ({"sda3": (1, 2, 99, "Active device 0"), "sdb3": (0, 3, 100, "Active device 1")}, None),  # of another installation
])
def test_a_mirror_that_the_power_left_apart(machine, tmp_path, members, started):
    (tmp_path / "bin/mdadm").write_text(APART)
    examined(tmp_path, members)
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    if started:
        *newest, other = started
        did = [*(f"--incremental {device}" for device in newest), f"--assemble /dev/md/system --uuid=a:b:c:d --run {other}", "--run /dev/md/system"]
        assert re.findall("did: (.*)", said) == did and "started: /sysroot" in said and "its members are reassembled" in said
    else:
        assert "do not form one system array" in said and "started" not in said


def test_a_member_that_was_out_while_the_mirror_grew(machine, tmp_path):
    """A disk that somebody has put back kept the node from starting until it was pulled."""
    examined(tmp_path, {"sda3": (0, 2, 42, "Active device 0"), "sdb3": (0, 3, 100, "Active device 0"), "sdc3": (0, 3, 100, "Active device 1")})
    (tmp_path / "bin/mdadm").write_text(APART)
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert re.findall("did: (.*)", said) == ["--incremental /dev/sdb3", "--incremental /dev/sdc3", "--run /dev/md/system"]
    assert "starting without it: sda3 (S3Z1NB0K)" in said and "started: /sysroot" in said


ALONE = 'echo "mdadm: /dev/md/system assembled from 1 drive - need all 2 to start it (use --run to insist)." >&2; exit 1'
# Each look takes two seconds. At the sixth there is a second member, at the seventh a third one.
ONE_BY_ONE = """#!/bin/dash
[ "$1" != 60 ] || kill -9 $PPID
: >/slept$$
set -- /slept*
echo "$(($# * 2)).5 1.0" >/proc/uptime
case $# in
6) echo "   8       19   33488896 sdb3" >>/proc/partitions ;;
7) echo "   8       35   33488896 sdc3" >>/proc/partitions ;;
esac
"""


def test_all_that_have_grown_are_waited_for_behind_one_that_was_out(machine, tmp_path):
    """The wait had been for the first disk: it was over when the second one came, and the third one was out from then on."""
    examined(tmp_path, {"sda3": (0, 2, 42, "Active device 0"), "sdb3": (0, 3, 100, "Active device 0"), "sdc3": (0, 3, 100, "Active device 1")})
    (tmp_path / "proc/partitions").write_text(FILES["proc/partitions"])
    (tmp_path / "bin/mdadm").write_text(APART.replace("\n*) echo", '\n*" /dev/sdb3"*) echo').replace("\nesac", f"\n*) {ALONE} ;;\nesac"))
    (tmp_path / "bin/sleep").write_text(ONE_BY_ONE)
    said = machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    assert re.findall("did: (.*)", said) == ["--incremental /dev/sdb3", "--incremental /dev/sdc3", "--run /dev/md/system"]


HELD = 'ACTION=="add", KERNEL=="%s", ENV{SYSTEMD_READY}="0"\n'
FIRST, SECOND = "Active device 0", "Active device 1"


@pytest.mark.parametrize("lacking, members, held", [
    (1, {"sda4": (0, 2, 100, FIRST, "A."), "sdb4": (0, 2, 100, SECOND, ".A")}, ["sda4"]),  # each has gone on without the other
    (1, {"sda4": (0, 2, 142, FIRST, "A."), "sdb4": (0, 2, 100, SECOND, ".A")}, ["sda4"]),  # system and data are of one time
    (1, {"sda4": (0, 2, 42, FIRST, "AA"), "sdb4": (0, 2, 100, SECOND, ".A")}, []),  # only out: it waits for the other one
    (1, {"sda4": (0, 2, 100, FIRST, "A."), "sdb4": (0, 2, 42, SECOND, "AA")}, []),  # it has the data, and the other one has failed there
    (1, {"sda4": (0, 2, 100, FIRST), "sdb4": (0, 2, 100, SECOND)}, []),  # nothing but its part of the system is out
    (1, {"sda4": (0, 2, 42, FIRST), "sdb4": (0, 3, 100, FIRST)}, ["sda4"]),  # out while the array grew
    (1, {"sda4": (0, 2, 100, FIRST, "A.")}, []),  # there is no other one
    (0, {"sda4": (0, 2, 100, FIRST, "A."), "sdb4": (0, 2, 100, SECOND, ".A")}, None),  # nobody looks
])
def test_a_half_of_another_time_does_not_begin_the_other_array(machine, tmp_path, lacking, members, held):
    """udev gives mdadm one after the other, and whichever half of a mirror came first was started. sdb is the disk that the system runs on."""
    examined(tmp_path, members)
    for path in (tmp_path / "examined").iterdir():
        path.write_text(path.read_text().replace("a:b:c:d", "e:f:0:1"))
    (tmp_path / "bin/mdadm").write_text(APART.replace("*) echo", "*--assemble*) ;;\n*) echo"))
    (tmp_path / "sys/devices/sdb/sdb4").mkdir()
    (tmp_path / "sys/class/block/sdb4").symlink_to("../../devices/sdb/sdb4")
    files = {"sys/block/md127/md/degraded": f"{lacking}\n", "volume/roots/1/etc/mdadm/mdadm.conf": "ARRAY /dev/md/system UUID=a:b:c:d\nARRAY /dev/md/data UUID=e:f:0:1\nAUTO -all\n"}
    for path, text in files.items():
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).write_text(text)
    assert "started: /sysroot" in machine({"1": ["6.12.1"]}, CHOICE % (1, 0, ""), "richtfest.chosen=1")
    rules = tmp_path / "run/udev/rules.d/63-richtfest-old-members.rules"
    assert (rules.read_text() if rules.exists() else None) == (None if held is None else "".join(HELD % name for name in held))


def test_no_initrd_is_made_without_one_of_its_programs(tmp_path):
    """It was made without the rest of them, and the node did not start with that kernel."""
    (tmp_path / "bin").mkdir()
    for program in ("sh", "dash", "kmod", "ldd", "bash", "readlink", "dirname", "mktemp", "mkdir", "ln", "sed", "cp", "grep", "sort", "rm", "cat"):
        (tmp_path / "bin" / program).symlink_to(shutil.which(program) or "/bin/true")
    done = subprocess.run([INIT.parent / "mkinitrd", "6.12.1", tmp_path / "initrd"], env={"PATH": str(tmp_path / "bin"), "TMPDIR": str(tmp_path)}, text=True, capture_output=True, check=False, timeout=60)
    assert done.returncode == 1 and f"mount is not installed, or there is no free space for it in {tmp_path}; {tmp_path}/initrd was not written" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["bin"]
