# SPDX-License-Identifier: GPL-3.0-or-later
"""An administrator's day on the page, under the real Cockpit and program, in a container.

The tests build on each other. test_web_page_cluster.py has the tasks of a cluster.
RF_SCREENSHOTS=DIR saves pictures.
"""

import glob
import json
import os
import shutil
import subprocess
import tarfile

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, POOL, STATE, in_network, publish_command
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.container import PASSWORD, USER, page_node
from richtfest_lab.suite import LOGS

from test_node_update import prepare as prepare_updates

pytestmark = pytest.mark.long
MIB = 1 << 20
URL = f"https://{ADDRESS}:9090/"
UPLINK, LAN = "52:54:00:00:00:01", "52:54:00:00:00:02"
SITE = f"""backup: {{repository: /srv/backup}}  # nightly
network:
  uplink: {{match: {{mac: "{UPLINK}"}}, address: {ADDRESS}/24, gateway: {CLIENTS[0]}}}
  bridges: [{{name: lan, mac: "{LAN}"}}]
"""
# The program takes only an interface with a device for a NIC, and networkd only one with a permanent MAC address.
# The host's kernel may lack VLAN filtering.
NIC = """
cd /sys/devices/virtual/net; copy=$(mktemp -d)
cp lan0/address lan0/ifindex lan0/type lan0/uevent lan0/flags $copy
mkdir $copy/device $copy/brport; echo 1 >$copy/carrier
chmod 755 $copy; mount --bind $copy lan0
cd /etc/systemd/network; umask 022; mkdir -p 15-richtfest-bridge-lan.netdev.d
printf '[Bridge]\\nVLANFiltering=\\n' >15-richtfest-bridge-lan.netdev.d/bench.conf
printf '[Match]\\nName=lan0\\n[Network]\\nBridge=rfb-lan\\n' >05-bench.network
"""


def prepare(node):
    use_wireguard_go(node)
    node.connect("lan0", [], [])
    node.at_boot("nic", NIC)
    for link, mac in (("uplink", UPLINK), ("lan0", LAN)):
        ip("-n", node.network, "link", "set", link, "address", mac)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("day")


@pytest.fixture(scope="module")
def opened(program, folder):
    try:
        with page_node(os.path.join(LOGS, "page-day"), program, prepare) as node, \
                in_network(node.world), chromium(folder, ADDRESS, 60) as page:
            node.apply(SITE)
            node.run("richtfest", "backup", "login", input="")
            node.path("/root/disk.raw").write_bytes(counter.boot_sector(folder).ljust(1 << 20, b"\0"))
            node.start_cockpit()
            page.log_in(URL, USER, PASSWORD)
            page.enter()
            yield node, page
    except LabMissing as missing:
        pytest.skip(str(missing))


def values(node):
    return json.loads(node.output("profile", "show", "--json"))["values"]


def nothing_left(node):
    return all(step["done"] for step in json.loads(node.output("plan", "--json", f"{STATE}/profile.yaml")))


def apply(node, page, *shown, risky=False):
    page.element("#plan")
    page.expect("dialog", *shown)
    assert bool(page.button("Apply")) != risky
    if risky:
        page.click("I have read the warnings")
    page.click("Apply")
    page.finish()
    assert nothing_left(node)


def submit(node, page, fields, *shown, risky=False):
    page.fill(fields)
    page.click("Show plan")
    apply(node, page, *shown, risky=risky)


def run(node, page, button, confirm=None, row=None):
    """An action that does not edit the profile."""
    page.open(button, row)
    if confirm:
        page.picture(button.lower().replace(" ", "-"))
        page.click(confirm)
    text = page.finish()
    assert nothing_left(node)
    return text


def show(page, guest):
    page.click("Guests")
    page.click(guest)
    page.expect("#details", guest)


def console(node, guest):
    return node.path(f"/var/log/libvirt/qemu/{guest}-console.log")


def transfers(node):
    return list(node.path(f"{POOL}/transfer").glob("*"))


def describe_guest(page, name, *files):
    page.click("Guests")
    page.open("New guest")
    page.fill({"name": name, "recipe": "custom", "memory": "128 MiB", "disk": "1 GiB", "cores": "1",
               "settings.drivers": "virtio", "settings.firmware": "bios", "settings.nic_name": "ens18"})
    page.choose("upload", *files)
    page.picture("new-guest-upload")
    page.click("Show plan")


def test_a_new_guest_is_finished_without_the_page(opened):
    node, page = opened
    page.click("Guests")
    page.open("New guest")
    page.fill({"name": "box", "recipe": "custom", "source": "/root/disk.raw", "memory": "128", "disk": "1 GiB",
               "cores": "1", "settings.health": "running", "settings.drivers": "virtio"})
    page.click("Show plan")
    page.element("#field-memory .rf-error")
    page.picture("new-guest")
    page.fill({"memory": "128 MiB"})
    page.click("Show plan")
    page.expect("#changes", "guests[box].recipe: not set → custom")
    page.click("Apply")
    page.expect("dialog", "Running for")
    page.driver.refresh()
    wait_for(lambda: "box" in node.virsh("list", "--autostart") and nothing_left(node), "the guest", 180, 1)
    page.enter()


def test_hardware_ports_and_backups_are_edited(opened):
    node, page = opened
    page.click("box")
    page.open("Edit")
    page.fill({"memory": "256 MiB", "data_disks+": "1 GiB", "open": "tcp/1433, udp/53", "backup.keep.daily": "2"})
    page.picture("edit-guest")
    page.click("Show plan")
    page.expect("#changes", "128 MiB → 256 MiB")
    page.picture("changes")
    apply(node, page, "Access becomes wider.", "deletes older backups", "next start", risky=True)
    page.open("Edit")
    page.element("dialog [name='data_disks[0]']")
    node.run("richtfest", "guest", "set", "box", "weight=200", "--yes")
    page.fill({"data_disks[0]": "2 GiB", "open": ""})
    page.click("Show plan")
    page.expect("dialog", "has changed meanwhile")
    submit(node, page, {}, "1 GiB → 2 GiB")
    (guest,) = values(node)["guests"]
    assert (guest["data_disks"], guest["weight"], guest["backup"]) == (["2 GiB"], 200, {"keep": {"daily": 2}})
    assert "open" not in guest


def test_public_ports_are_edited_and_listed(opened):
    node, page = opened
    sftp = "{port: tcp/2222, to: 22, from: [198.51.100.7]}"
    page.click("Guests")
    page.click("box")
    page.open("Edit")
    page.fill({"public.ports": f"tcp/25, {sftp}", "public.dns_name": "box.test.example"})
    page.click("Show plan")
    apply(node, page, "Access becomes wider.", risky=True)
    page.expect("body", "tcp/2222 → 22")
    page.click("Access")
    page.expect("#exposed", "198.51.100.7")
    page.expect("#dns", "box.test.example")
    page.picture("exposed")
    page.click("box")
    page.open("Edit")
    assert page.element("dialog [name='public.ports']").get_attribute("value") == f"tcp/25, {sftp}"
    submit(node, page, {"public.ports": "", "public.dns_name": ""}, "tcp/25")
    assert "public" not in values(node)["guests"][0]


def test_power_and_changes_by_hand(opened):
    node, page = opened
    page.open("Reboot")
    page.click("Reboot")
    page.finish()
    assert "262144" in node.virsh("dominfo", "box")
    for button, risky, cores in (("Undo", True, 1), ("Keep", False, 2)):
        node.virsh("setvcpus box 2 --maximum --config; setvcpus box 2 --config")
        page.expect("#view-guests", "box was changed outside the profile")
        page.picture("drift")
        page.open(button)
        apply(node, page, "guests[box].cores", risky=risky)
        assert node.virsh("vcpucount", "box", "--config", "--active") == str(cores)
        assert values(node)["guests"][0]["cores"] == cores
    node.virsh("attach-interface box network guests --mac 52:54:00:00:00:09 --config")
    page.expect("#view-guests", "box has devices that are not in the profile", "Manage devices")
    node.virsh("detach-interface box network --mac 52:54:00:00:00:09 --config")
    page.open("Shut down")
    page.click("Keep it off, without alerts")
    page.picture("shut-down")
    page.click("Shut down")
    apply(node, page, "Shut down box and keep it off")
    page.expect("#details", "Stopped")
    page.open("Start")
    apply(node, page, "Start box")
    assert node.virsh("domstate", "box") == "running"


def test_a_clone_is_powered_off_removed_and_deleted(opened):
    node, page = opened
    node.virsh("setmaxmem box 512M --config; setmem box 512M --config")
    page.open("Clone")
    page.type("twin")
    page.click("Show plan")
    page.expect("#changes", "guests[twin].memory")
    page.picture("clone")
    page.click("Apply")
    assert "cloned box to twin it has the same" in page.finish()  # without the advice to run `apply`
    assert "524288" in node.virsh("dumpxml", "--inactive", "box")
    node.run("richtfest", "apply", "--node")
    assert nothing_left(node)
    page.click("Guests")
    page.click("twin")
    page.expect("#details", "twin", "Running")
    page.open("Edit")
    page.fill({"start_after": "box"})
    page.picture("start-order")
    submit(node, page, {}, "guests[twin].start_after")
    page.open("Shut down")
    page.click("Cut the power, which loses unsaved data")
    page.click("Power off")
    page.finish()
    page.open("Remove")
    apply(node, page, "Backups end.", risky=True)
    page.click("Guests")
    page.expect("body", "Not in the profile")  # the form keeps the status that it was opened with
    page.open("New guest")
    page.fill({"name": "twin", "recipe": "custom", "source": "/root/disk.raw"})
    page.expect("#field-name", "A removed guest has this name.")
    page.click("Cancel")
    page.open("Delete", row="twin")
    page.type("twin")
    page.click("Delete")
    page.finish()
    assert node.virsh("list", "--all", "--name").split() == ["box"]


def test_retention_devices_and_admins(opened):
    node, page = opened
    page.click("Backups")
    page.open("Schedule and retention")
    page.fill({"backup.keep.monthly": "1", "backup.at": "03:15"})
    page.picture("schedule")
    submit(node, page, {}, "deletes older backups", risky=True)
    page.click("Access")
    page.open("Add device")
    submit(node, page, {"name": "laptop"}, "Access becomes wider.", risky=True)
    page.open("Add admin")
    page.fill({"name": "ben", "ssh_keys": node.key.public})
    page.picture("admin")
    submit(node, page, {}, "Create account ben", risky=True)
    page.picture("access")
    page.open("Remove", row="laptop")
    apply(node, page, "Remove the VPN")
    found = values(node)
    assert [admin["name"] for admin in found["node"]["admins"]] == ["anna", "ben"] and "access" not in found
    assert found["backup"]["at"] == "03:15" and "# nightly" in node.output("profile", "show")


def test_an_unfinished_upload_changes_nothing(opened, folder):
    node, page = opened
    before = values(node)
    with (folder / "large.iso").open("wb") as file:
        file.truncate(1 << 43)
    describe_guest(page, "large", folder / "large.iso")
    page.click("Apply")
    assert "the upload needs 17.6 TB" in page.finish("failed")
    os.truncate(folder / "large.iso", 4 << 30)
    for leave in (False, True):
        describe_guest(page, "large", folder / "large.iso")
        page.click("Apply")
        page.expect("dialog", "MB of 4.29 GB")
        assert len(transfers(node)) == 1
        if leave:
            page.picture("upload")
            page.driver.switch_to.default_content()
            page.script("document.querySelector('iframe[name$=richtfest]').remove(); location.reload()")
            page.enter()
        else:
            page.click("Cancel upload")
            assert "nothing was changed" in page.finish("failed")
        wait_for(lambda: not transfers(node), "the end of the upload", 90)
    assert values(node) == before and nothing_left(node)


def test_a_system_is_installed_from_an_uploaded_iso_through_the_screen(opened, folder):
    def expect(text):
        page.wait(lambda: text in console(node, "own").read_text(errors="replace"), f"{text} from the guest")

    node, page = opened
    iso = counter.installer_iso(folder, 20 * MIB)
    describe_guest(page, "own", iso)
    apply(node, page, "guests[own].recipe")
    assert not transfers(node) and iso.read_bytes() == node.path(f"{POOL}/.own.installer.iso").read_bytes()
    show(page, "own")
    expect(">")
    page.click("Serial console")
    page.element("#console textarea")
    page.wait(lambda: page.element("#console textarea").send_keys("s") or ">s" in console(node, "own").read_text(),
              "the serial console")
    page.picture("serial-console")
    page.click("Screen")
    page.wait(lambda: page.script("return document.activeElement.width == 720"), "the screen")
    page.element("#console canvas").send_keys("Hello")
    expect("Hello")
    page.picture("screen")
    page.element("#console canvas").send_keys("\ue008\ue036")  # Shift+F6
    assert page.script("return document.activeElement.textContent") == "Ctrl+Alt+Del"
    page.button("Full screen").click()
    page.wait(lambda: page.script("return document.fullscreenElement?.id == 'console-host'"), "the full screen")
    page.script("document.exitFullscreen()")
    page.click("Ctrl+Alt+Del")
    expect("Hello>")
    page.press("KeyY", "z")  # a German keyboard
    page.wait(lambda: counter.acknowledged(console(node, "own")), "the installed system")
    run(node, page, "Eject ISO")
    run(node, page, "Reboot", "Reboot")
    page.wait(lambda: page.script("return document.querySelector('#console-host:not([hidden]) canvas')?.width == 720"),
              "the screen after the reboot")
    page.wait(lambda: counter.acknowledged(console(node, "own"))[-1][0] == 2, "the second boot")
    page.open("Insert ISO")
    page.choose("upload", iso)
    page.picture("insert-iso")
    page.click("Insert")
    page.finish()
    assert ".iso" in node.virsh("domblklist", "own")
    page.click("Guests")
    wait_for(lambda: "guest screen" not in node.run("ps", "-eo", "args").stdout, "the end of the screen", 30)


def test_a_disk_grows_and_a_bridge_is_joined(opened):
    node, page = opened
    show(page, "own")
    page.open("Edit")
    page.fill({"disk": "2 GiB", "bridge": "lan", "vlan": "20"})
    page.click("Show plan")
    page.expect("#changes", "guests[own].vlan: not set → 20")
    page.click("Back")
    submit(node, page, {"vlan": ""}, "1 GiB → 2 GiB", risky=True)
    run(node, page, "Reboot", "Reboot")
    assert "rfb-lan" in node.virsh("domiflist", "own") and str(2 << 30) in node.virsh("domblkinfo", "own", "vda")


def test_snapshot_backup_trial_and_recovery(opened):
    def boots():
        return counter.acknowledged(console(node, "own"))[-1][0]

    node, page = opened
    run(node, page, "Take snapshot", "Take snapshot")
    assert "rolled back" in run(node, page, "Roll back", "Roll back")
    run(node, page, "Back up now")
    saved = boots()
    run(node, page, "Trial", "Start")
    page.script("arguments[0].click()", page.element("#trial button"))
    page.expect("#console", "Screen: own.trial")
    page.wait(lambda: page.script("return document.activeElement.width == 720"), "the trial's screen")
    page.picture("trial-screen")
    run(node, page, "Discard", "Discard")
    for _ in range(2):
        run(node, page, "Reboot", "Reboot")
    page.open("Recover")
    page.expect("dialog", "Present disks", "Steps for own")
    (backup,) = [option for option in page.element("dialog select").find_elements("tag name", "option")
                 if "Backup" in option.text]
    backup.click()
    page.wait(lambda: page.button("I have read the warnings"), "the warning about newer data")
    page.picture("recover")
    assert not page.button("Recover")
    page.click("I have read the warnings")
    page.click("Recover")
    assert "own runs on n1 from" in page.finish()
    page.wait(lambda: boots() == saved + 1, "the backup's data")
    node.run("richtfest", "apply", "--node", "--unattended")  # the recovery has started this service, which is off here
    assert nothing_left(node)
    page.open("Restore")
    page.type("own")
    page.click("Restore")
    page.finish()
    assert nothing_left(node)


def test_a_file_is_downloaded_from_a_backup_of_an_uploaded_vm(opened, folder):
    def downloaded(name):
        page.wait((folder / "downloads" / name).exists, name)
        return folder / "downloads" / name

    node, page = opened
    shutil.copy(glob.glob(f"{host.CACHE}/guest-base-*/base-*.qcow2")[0], node.path(f"{POOL}/base/base-test.qcow2"))
    data, name = os.urandom(5 * MIB + 1), "Größe <b> 1; $HOME.txt"
    (folder / "tree/docs").mkdir(parents=True)
    (folder / "tree/docs" / name).write_bytes(data)
    (folder / "tree/short").write_text("short")
    (folder / "vm.raw").write_bytes(counter.boot_sector(folder).ljust(MIB, b"\0"))
    subprocess.run([host.need("mkfs.ext4", "e2fsprogs"), "-q", "-d", folder / "tree", folder / "vm_1.raw", "32M"],
                   check=True)
    describe_guest(page, "files", folder / "vm_1.raw", folder / "vm.raw")
    page.click("Back")
    page.click("Move up")
    submit(node, page, {}, "guests[files].recipe", "the VM's own disks")
    assert len(values(node)["guests"][-1]["data_disks"]) == 1
    show(page, "files")
    run(node, page, "Back up now")
    page.open("Files")
    page.seconds, patience = 400, page.seconds  # the helper VM is emulated
    page.expect("dialog", "the backup has no /")  # the first disk has only a boot sector
    page.click("Disk 2")
    page.seconds = 120
    page.click("docs/")
    page.expect("#files", name)
    page.picture("files")
    page.click("Download", row=name)
    assert downloaded(name.replace("<b>", "_b_")).read_bytes() == data
    page.type("SHOR*")
    page.click("Search")
    page.click("Download", row="/short")
    assert downloaded("short").read_text() == "short"
    page.click("Disk 2")
    page.click("Download", row="docs/")
    with tarfile.open(downloaded("docs.tar")) as archive:
        assert archive.extractfile(f"docs/{name}").read() == data
    page.seconds = patience
    page.click("Close")
    wait_for(lambda: not transfers(node) and "helper" not in node.virsh("list"), "the end of the helper VM", 60)
    assert "copied /short from a backup of files" in node.output("audit")


def test_an_operator_gets_only_one_guest(opened):
    node, page = opened
    page.click("Access")
    page.open("Add account")
    page.fill({"name": "otto", "role": "operator", "guests": "own, bx"})
    page.click("Show plan")
    page.expect("#field-guests", "did you mean `box`?")
    page.picture("staff")
    submit(node, page, {"guests": "own, box"}, "Access becomes wider.", risky=True)
    page.open("Edit", row="otto")
    submit(node, page, {"guests": "own"}, "access.staff[otto].guests")
    page.open("New password")
    page.click("Create password")
    password = page.element("#password").text
    page.picture("staff-password")
    page.switch_user(URL, "otto", password)
    page.expect("header", "otto: Operator")
    assert not any(page.button(label) for label in ("Access", "Profile", "Users", "Hand-over document"))
    show(page, "box")
    page.expect("#backups", "There are no backups yet.")
    assert page.text("#guest-actions") == "" and not page.button("Roll back")
    show(page, "own")
    assert page.text("#guest-actions") == "Screen Serial console Reboot Shut down"
    page.click("Screen")
    page.wait(lambda: page.script("return document.activeElement.width == 720"), "the screen")
    page.picture("operator")
    run(node, page, "Take snapshot", "Take snapshot")
    run(node, page, "Roll back", "Roll back")
    run(node, page, "Back up now")
    uses = {(entry["message"], entry["source"]) for entry in node.json("audit") if entry["admin"] == "otto"}
    assert {("richtfest guest screen -- own", "192.0.2.7"), ("richtfest backup run --json -- own", "192.0.2.7")} <= uses
    page.switch_user(URL, USER, PASSWORD)


def test_graphs_and_events_survive_an_update_and_a_reboot(opened):
    node, page = opened
    prepare_updates(node)
    node.run(*publish_command("demo", "2"))
    for _ in range(2):
        node.run("richtfest", "watch-guests")
    page.click("Updates")
    run(node, page, "Install now", "Install")
    assert node.run("dpkg-query", "-Wf", "${Version}", "demo").stdout == "2"
    page.open("Reboot")
    page.click("Reboot")
    assert node.wait_off()
    node.start()
    node.run("richtfest", "apply", "--node")
    page.switch_user(URL, USER, PASSWORD)
    page.click("Storage")
    page.expect("#view-storage", "In sync")
    page.click("Events")
    page.expect("#events", "own was rolled back")
    show(page, "own")
    page.click("Month")
    assert [point["guests"]["own"]["memory"] > 0 for point in node.json("load", "--hours", "744")][-1]
    page.element("#load .rf-line")
    page.picture("month")


def test_the_profile_rebuilds_the_same_guests(opened, program):
    def hardware(node):
        keys = ("name", "recipe", "cores", "memory", "disk", "data_disks", "lan", "tuning")
        return [{key: guest.get(key) for key in keys} for guest in node.json("guest", "list")]

    node, page = opened
    # noVNC logs an attempt to reconnect to the trial that has just been discarded.
    assert [error for error in page.errors() if "/richtfest/" in error and "when connecting" not in error] == []
    text, wanted, system = node.output("profile", "show"), hardware(node), node.path("/root/disk.raw").read_bytes()
    node.close()
    node.close = lambda: None  # its network names are needed
    with page_node(os.path.join(LOGS, "page-rebuilt"), program, prepare) as empty:
        empty.path("/root/disk.raw").write_bytes(system)
        empty.run("richtfest", "apply", "-", input=text, check=False)
        for guest in wanted:
            empty.run("richtfest", "guest", "import", guest["name"],
                      *["/root/disk.raw"] * (1 + len(guest["data_disks"] or [])))
        empty.run("richtfest", "apply", "--node")
        assert hardware(empty) == wanted and nothing_left(empty)
