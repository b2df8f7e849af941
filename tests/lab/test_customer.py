# SPDX-License-Identifier: GPL-3.0-or-later
"""The customer's whole company on one node: directory, CRM, terminal server, and Nextcloud where its download is in the image. Every
guest healthy, asked from outside as its users would: by the published name, and on a laptop in the VPN. Then the node reboots, and all
of it is there again without a change."""

import json
import os
import re
import subprocess
import time

import pytest

from richtfest_lab import host
from richtfest_lab.clients import browser, laptop, logins, rdp_laptop, web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.clients.kerberos import Kerberos
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.nodes.node import COCKPIT, SSH, Node, says_nothing
from richtfest_lab.suite import picture_path
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, forwards, free_port

pytestmark = pytest.mark.long

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
PROFILE = os.path.join(ROOT, "profiles", "musterkunde.yaml")
MEMORY = int(os.environ.get("RF_LAB_MEMORY") or 24000)  # MiB; thin: the host gives what is touched
HTTP, HTTPS, WIREGUARD = 80, 443, 51820
HIDDEN = [88, 389, 445, 636, 3389, 8000]  # what guests offer each other and the VPN, and nobody else
PARTY = "Richtfest GmbH"
LARGE = 24 << 20  # bytes; more than PHP takes without being told
HEALTHY_SECONDS = 5400  # a whole company on an emulated core, one guest after the other
RECIPES = {"dc1": "active-directory", "crm": "tryton", "ts1": "terminal-server", "cloud": "nextcloud",
           "files": "file-server", "password": "password-portal"}


# --- what is asked for

def lacks(program, iso, recipes=tuple(RECIPES.values())):
    """{recipe: why it can't be seen with this ISO}."""
    done = subprocess.run([program, "image", "inspect", "--json", iso], capture_output=True, text=True, check=True)
    manifest = json.loads(done.stdout)["manifest"]
    files = {os.path.basename(payload["path"]) for payload in manifest["payloads"]}
    waiting = {artefact["name"]: artefact for artefact in manifest.get("artefacts", []) if artefact["state"] == "waiting"}
    reasons = {}
    for recipe in recipes:
        if f"{recipe}.qcow2" not in files:
            reasons[recipe] = f"the ISO has no image of {recipe}"
        elif recipe in waiting:
            reasons[recipe] = f"waiting for artefact {recipe} {waiting[recipe]['version']}: it was not in the cache of the image's build"
    return reasons


def company(lab, key, site, reasons):
    """The customer's profile, less what this ISO lacks; says what that is. Certificates are the node's own: nobody on the Internet is
    to be asked for one of a company that is not there."""
    made = profile.for_lab(PROFILE, key, site.url("/report")).set("access.tls", "own")
    made.set("node.overcommit", 8)  # the lab's machine may have only one core
    made.remove("mail")  # the sample's mail server does not exist
    for number in reversed(range(made.get("guests"))):
        recipe = made.get(f"guests.{number}.recipe")
        if recipe in reasons:
            made.remove(f"guests.{number}")
    for recipe, why in reasons.items():
        print(f"without {recipe}: {why}")
    return made


def install(lab, url_iso, site, key, program):
    """From power-on to the end of the node's first run, with every guest of the profile healthy."""
    iso, _, page = url_iso
    text = company(lab, key, site, lacks(program, iso))
    for change in profile.shrink(text, cores=host.nesting_cores(), memory=MEMORY):
        print(f"the lab's machine is smaller: {change}")
    site.pages[page] = text.text
    site.start()
    spec = Spec(
        name="n1", firmware="uefi", cores=host.nesting_cores(), memory=MEMORY, disks=[Disk("d0"), Disk("d1")], iso=iso,
        balloon=True, slow_clock=True, forwards=forwards(SSH, COCKPIT, HTTP, HTTPS, *HIDDEN),
        datagrams={WIREGUARD: free_port()},
    )
    machine = lab.start(spec)
    assert site.reports.wait_run_end(1, 600 * spec.clock_factor, lab.trouble)["state"] == "done"
    machine.wait_reboot(1, 90)
    healthy_run(lab, machine, site.reports, 2, 1)
    return Node(machine, key).wait_ssh(120).learn(site.reports), names_in(text)


def healthy_run(lab, machine, reports, run, boots):
    """Waits for the end of the node's run. A machine that has reset itself meanwhile (the emulator has faults) never comes to that end."""

    def trouble():
        if machine.reboots() > boots:
            return "the machine has reset itself\n" + machine.console.tail()
        return lab.trouble()

    ended = reports.wait_run_end(run, HEALTHY_SECONDS * machine.spec.clock_factor, trouble)
    assert ended["state"] == "done", ended


def names_in(text):
    """The guests of a profile."""
    return [text.get(f"guests.{number}.name") for number in range(text.get("guests"))]


# --- what the node says

def settled_status(node, seconds=600):
    """`richtfest status --json`, once it says healthy: two emulated cores serve the guests and all who ask them."""
    deadline = time.monotonic() + node.patience(seconds)
    while True:
        status = node.status()
        if status["healthy"] or time.monotonic() > deadline:
            return status
        time.sleep(5)


def check_status(node, names):
    """Every guest is healthy and every probe passes. Returns the guests by name."""
    status = settled_status(node)
    guests = {guest["name"]: guest for guest in status["guests"]["guests"]}
    assert list(guests) == names
    for name, guest in guests.items():
        states = {probe["probe"]: (probe["state"], probe["words"]) for probe in guest["probes"]}
        assert guest["healthy"] and states, (name, states)
        assert {state for state, _ in states.values()} == {"ok"}, (name, states)
        assert all(probe["since"] for probe in guest["probes"]), guest
    return guests


def check_status_table(node, guests):
    """The table lists the same guests and probes as the JSON form."""
    table = node.sudo("richtfest status", check=False).stdout
    for name, guest in guests.items():
        assert re.search(rf"^{name} +{guest['recipe']} +running ", table, re.MULTILINE), table
        assert all(probe["probe"] in table for probe in guest["probes"]), table


def check_guest_list(node, names):
    """`richtfest guest list` has each of them at work."""
    lines = node.sudo("richtfest guest list").stdout.splitlines()[1:]
    assert [line.split()[0] for line in lines] == names
    assert all(" running " in line and "kept" not in line for line in lines), lines


def passwords(node, key, guest):
    """What `richtfest secrets show` hands over: {whose: password}."""
    said = node.sudo(f"richtfest secrets show {guest}").stdout
    armored = said[said.index("-----BEGIN"):]
    lines = key.decrypt(armored).splitlines()
    return {title.split()[-1]: value for title, _, value in (line.partition(": ") for line in lines) if "password" in title}


# --- from outside

def check_hidden(node):
    """Nothing but SSH, Cockpit and the web is open to the world."""
    heard = [port for port in HIDDEN if not says_nothing(node.machine.port(port))]
    assert not heard, f"open to everybody: {heard}"


def site_of(node, authority, guest):
    """A published name, by the node's HTTPS."""
    return web.Site(guest["published"], node.machine.port(HTTPS), authority)


def check_published(node, authority, guest):
    """The web client by its name: the node's CA, HTTP sent on to HTTPS, HSTS, and no certificate for any other name."""
    site = site_of(node, authority, guest)
    page = site.ask("GET", "/")
    assert page.status == 200 and "Tryton" in page.text, (page.status, page.text[:300])
    assert "max-age=" in page.headers["Strict-Transport-Security"]
    assert "Caddy" not in page.headers.get("Server", ""), dict(page.headers)
    page = web.plainly(site.name, node.machine.port(HTTP))
    assert page.status in (301, 308) and page.headers["Location"] == f"https://{site.name}/", (page.status, dict(page.headers))
    with pytest.raises(LabError):
        web.Site("other.example", site.port, authority).ask("GET", "/")


def check_crm(site, people):
    """A person of the directory writes a record and another reads it; who has the wrong password, or is not in the group, is out."""
    made = Tryton(site).login("anna", people["anna"]).create("party.party", name=PARTY)
    assert Tryton(site).login("bernd", people["bernd"]).read("party.party", made, "name")["name"] == PARTY
    for user, password in (("anna", "wrong-Passw0rd"), ("Administrator", people["Administrator"])):
        with pytest.raises(Refused):
            Tryton(site).login(user, password)


def check_cloud(site, people):
    """A large file, an event and a task of a person of the directory come back as they were; nobody gets in by a wrong password."""
    anna = Dav(site, "anna", people["anna"])
    assert anna.may()  # makes her home; minutes on an emulated processor
    content = os.urandom(LARGE)
    anna.upload("Pl%C3%A4ne.bin", content)
    assert anna.download("Pl%C3%A4ne.bin") == content
    anna.make_calendar("werkstatt")
    for kind, uid in (("VEVENT", "termin-1"), ("VTODO", "aufgabe-1")):
        anna.write_item("werkstatt", kind, uid, "Inspektion")
        text = anna.read_item("werkstatt", uid)
        assert f"BEGIN:{kind}" in text and "SUMMARY:Inspektion" in text
    assert not Dav(site, "anna", "wrong-Passw0rd").may()


def check_browser(node, lab, guests, people, authority):
    """Anna at her browser, with the published names and the node's certificates; the pictures are for the docs."""
    try:
        browser.check_host()
    except LabMissing as missing:
        print(f"no browser: {missing}")
        return
    pages = {"crm": (logins.crm, PARTY), "cloud": (logins.cloud, "Pläne")}
    if Copies().tree("nextcloud"):
        print("no Nextcloud in the browser: a test copy lacks the scripts of its pages")
        del pages["cloud"]
    names = {guests[guest]["published"]: node.machine.port(HTTPS) for guest in pages if guest in guests}
    with browser.Browser(lab.folder, names, authority) as chromium:
        for guest in set(pages) & set(guests):
            login, text = pages[guest]
            login(chromium, guests[guest]["published"], "anna", people["anna"], text)
            chromium.screenshot(picture_path(lab.folder, f"node-{guest}.png"))


def check_web(node, guests, people, authority):
    """The applications with a published name, as their users' programs ask them."""
    check_crm(site_of(node, authority, guests["crm"]), people)
    if "cloud" in guests:
        check_cloud(site_of(node, authority, guests["cloud"]), people)


# --- on a laptop in the VPN

def peer(node, lab, name="laptop-anna"):
    """The laptop, from what `richtfest vpn show` says."""
    code = node.sudo(f"richtfest vpn show --qr {name}").stdout
    assert code.count("\n") > 20, code
    return laptop.Laptop(node.sudo(f"richtfest vpn show {name}").stdout, node.machine.spec.datagrams[WIREGUARD], lab.folder)


def wait_for_tunnel(home, address, seconds=120):
    """The first packets make the tunnel."""
    deadline = time.monotonic() + seconds
    while not home.reaches(address, 53):
        if time.monotonic() > deadline:
            raise LabError(f"no way to {address} through the VPN in {seconds} s")


def check_directory(home, lab, guests, realm, people, authority_file):
    """As a computer of the domain: SRV records, a Kerberos ticket found by them, LDAPS with a verified certificate, a file by SMB with
    that ticket."""
    zone, name = realm.lower(), guests["dc1"]["fqdn"]
    code, said = home.ask("host", "-t", "SRV", f"_ldap._tcp.{zone}")
    assert code == 0 and re.search(rf"SRV record .* 389 {re.escape(name)}\.", said), said
    kerberos = Kerberos(lab.folder, realm, run=home.run)
    code, said = kerberos.login(f"anna@{realm}", "wrong-Passw0rd")
    assert code != 0 and "Password incorrect" in said, said
    code, said = kerberos.login(f"anna@{realm}", people["anna"])
    assert code == 0, said
    code, said = kerberos.tickets()
    assert code == 0 and f"krbtgt/{realm}@{realm}" in said, said
    environment = dict(os.environ, LDAPTLS_CACERT=authority_file)
    base = ",".join(f"DC={label}" for label in zone.split("."))
    argv = ["ldapsearch", "-LLL", "-x", "-H", f"ldaps://{name}", "-D", f"anna@{zone}", "-y", "/dev/stdin", "-b", base]
    code, said = home.ask(*argv, "(sAMAccountName=anna)", "mail", input=people["anna"], environment=environment)
    assert code == 0 and "mail: anna@musterkunde.example" in said, said
    code, said = home.ask("smbclient", "--use-kerberos=required", f"//{name}/sysvol", "--command", "ls",
                          environment=kerberos.environment())
    assert code == 0 and zone in said, said


def check_rdp(home, node, lab, guests, people, authority_file):
    """RDP through the VPN: this guest's certificate; anna gets a desktop, and bernd, who is not in the group, none."""
    ts1 = guests["ts1"]
    code, said = home.ask("/usr/bin/python3", rdp_laptop.__file__, ts1["address"], ts1["fqdn"], authority_file)
    assert code == 0 and said.startswith("TLSv1."), said
    if not rdp_laptop.program():
        print("no desktop by RDP: this host has no client (apt install freerdp2-x11 or freerdp3-x11)")
        return
    with rdp_laptop.Screen(os.getpid()) as screen:
        for user, gets_in in (("anna", True), ("bernd", False)):
            client = rdp_laptop.client(home, screen, ts1["fqdn"], user, people[user], lab.path(f"rdp-{user}.log"))
            try:
                assert desktop_of(node, user, 300 if gets_in else 120) is gets_in, user
            finally:
                client.terminate()
                client.wait()


def desktop_of(node, user, seconds):
    """Whether somebody has a desktop on the terminal server, or gets one in time."""
    deadline = time.monotonic() + node.patience(seconds)
    while time.monotonic() < deadline:
        code, _ = node.guest_exec("ts1", "/usr/bin/pgrep", "-u", user, "xfce4-session")
        if code == 0:
            return True
        time.sleep(3)
    return False


def check_laptop(node, lab, guests, realm, people, authority_file):
    """Everything that only a peer of the VPN reaches, and what even she does not."""
    why = laptop.missing()
    if why:
        print(f"no laptop in the VPN: {why}")
        return
    with peer(node, lab) as home:
        wait_for_tunnel(home, guests["dc1"]["address"])
        check_directory(home, lab, guests, realm, people, authority_file)
        assert not home.reaches(guests["crm"]["address"], 8000), "the CRM's own port is open to the VPN"
        assert not home.reaches(guests["dc1"]["address"], 22), "the directory's SSH is open to the VPN"
        if "ts1" in guests:
            check_rdp(home, node, lab, guests, people, authority_file)


# --- again

def picture(node, names):
    """What must be the same after a boot that had nothing to do."""
    virsh = "virsh -c qemu:///system"
    return {
        "domains": {name: node.sudo(f"{virsh} dumpxml --inactive {name}").stdout for name in names},
        "state": sorted(node.sudo("find /var/lib/richtfest/guests -type f -not -name probes.json -not -name health.json "
                                  "-not -name logins -printf '%p %s %T@\\n'").stdout.splitlines()),
        "proxy": node.sudo("sha256sum /etc/richtfest/proxy/Caddyfile").stdout,
        "vpn": node.sudo("richtfest vpn show laptop-anna").stdout,
        "host key": node.sudo("cat /var/lib/richtfest/ssh/ssh_host_ed25519_key.pub").stdout,
    }


def check_again(node, lab, reports, names):
    """Rebooted: all healthy again, and no step was done but those that a boot needs."""
    before, boot, run = picture(node, names), node.boot_id(), len(reports.runs()) + 1
    node.sudo("systemctl reboot", check=False)
    node.machine.wait_reboot(2, 180)
    healthy_run(lab, node.machine, reports, run, 2)
    node.wait_ssh(120)
    assert node.boot_id() != boot
    assert picture(node, names) == before
    applied = {event["step"] for event in reports.find(run=reports.runs()[run - 1], state="done") if event.get("step")}
    unexpected = {step for step in applied if not re.search(r"^(?:health|start)/", step)}
    assert not unexpected, f"done once more: {unexpected}"


def test_the_customers_whole_company(lab, url_iso, site, key, kinit, program):
    node, names = install(lab, url_iso, site, key, program)
    node.share_connection()
    guests = check_status(node, names)
    check_guest_list(node, names)
    people = passwords(node, key, "dc1")
    authority = lab.path("ca.pem")
    with open(authority, "w", encoding="ascii") as file:
        file.write(node.sudo("cat /var/lib/richtfest/ca/ca.pem").stdout)
    realm = guests["dc1"]["fqdn"].partition(".")[2].upper()
    check_hidden(node)
    check_published(node, authority, guests["crm"])
    check_web(node, guests, people, authority)
    check_browser(node, lab, guests, people, authority)
    check_laptop(node, lab, guests, realm, people, authority)
    check_again(node, lab, site.reports, names)
    guests = check_status(node, names)
    check_web(node, guests, people, authority)
    check_status_table(node, guests)
