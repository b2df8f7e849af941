# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest handover` on a node that is a mount and a network namespace."""

import json
import re
import subprocess
from html.parser import HTMLParser

import pytest
import yaml
from sandbox import INSIDE, PROGRAM, TOP

SECRET = "s3cr3t-marker"
MARKUP = "<script>alert(1)</script> & \"Söhne\" `{date}` </title>"
IPV4 = "ip addr add 203.0.113.10/24 dev up0 && ip route add default via 203.0.113.1"
IPV6 = "ip addr add 2001:db8::10/64 dev up0 nodad && ip route add default via 2001:db8::1"
NAT = "ip addr add 192.168.1.10/24 dev up0 && ip route add default via 192.168.1.1"
NAMES = [f"{name}.musterkunde.example" for name in ("n1", "crm", "cloud", "password")]
BACKUP = {"repository": "rest:https://backup.msp.example/musterkunde", "at": "03:15"}


class Page(HTMLParser):
    def __init__(self, source):
        super().__init__()
        self.tags, self.attributes, self.text = set(), set(), ""
        self.feed(source)

    def handle_starttag(self, tag, attrs):
        self.tags.add(tag)
        self.attributes.update(name for name, _ in attrs)

    def handle_data(self, data):
        self.text += data


@pytest.fixture
def profile():
    return yaml.safe_load((TOP / "profiles/musterkunde.yaml").read_text())


@pytest.fixture
def handover(node, profile, tmp_path):
    def run(*options, uplink=IPV4):
        (node.state / "profile.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        script = f"ip link add up0 type veth peer peer0 && ip link set up0 up && ip link set peer0 up && {uplink} && "
        done = subprocess.run(
            ["unshare", "-mn", "sh", "-c", script + INSIDE, "sh", tmp_path / "run", node.state.parent, PROGRAM,
             "handover", *options],
            env={"PATH": "/usr/sbin:/usr/bin", "RICHTFEST_RECIPES": TOP / "postinstall/recipes"},
            capture_output=True, text=True, check=False,
        )  # fmt: skip
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout) if "--json" in options else done.stdout

    return run


@pytest.mark.parametrize(
    ("language", "headings"),
    [
        ("en", "Applications|DNS records to set|Reachable|Set up your devices|Daily tasks|Guests|"
               "Hardware|Administration|Backup|Recovery"),
        ("de", "Anwendungen|Zu setzende DNS|Aus dem Internet|Geräte einrichten|Aufgaben im Alltag|Gäste|"
               "Hardware|Administration|Datensicherung|Wiederher"),
    ],
)
def test_the_document_has_every_section(handover, profile, node, language, headings):
    profile["backup"] = BACKUP
    key = node.state / "ssh/ssh_host_ed25519_key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    fingerprint = subprocess.check_output(["ssh-keygen", "-lf", key], text=True).split()[1]
    source = handover("--language", language)
    assert f'<html lang="{language}">' in source
    for found, expected in zip(re.findall("<h2>(.*)</h2>", source), headings.split("|"), strict=True):
        assert found.startswith(expected)
    text = Page(source).text
    for fact in ("https://crm.musterkunde.example", "https://cloud.musterkunde.example/remote.php/dav", "Outlook",
                 "ts1.ad.musterkunde.example", "n1.musterkunde.example:51820", "laptop-anna", "203.0.113.10", "03:15",
                 BACKUP["repository"], "richtfest backup restore", fingerprint):  # fmt: skip
        assert fact in text
    assert "–" not in "".join(re.findall(r"<(?:p|li|aside|h\d)>.*", source)), "a placeholder has no value"


def test_the_hardware_is_this_machines(handover, node):
    inventory, hardware = json.loads(node("inventory").stdout), handover("--json")["hardware"]
    assert (hardware["cores"], hardware["memory"]) == (inventory["cores"], inventory["memory"])
    assert [disk["size"] for disk in hardware["disks"]] == [disk["size"] for disk in inventory["disks"]]


@pytest.mark.parametrize(
    ("uplink", "records"),
    [
        (IPV4, [("A", "203.0.113.10")]),
        (IPV6, [("AAAA", "2001:db8::10")]),
        (f"{IPV4} && {IPV6}", [("A", "203.0.113.10"), ("AAAA", "2001:db8::10")]),
        (NAT, [("A", None)]),
    ],
    ids=["ipv4", "ipv6", "both", "nat"],
)
def test_dns_records_name_the_public_addresses(handover, profile, uplink, records):
    profile["access"]["vpn"]["endpoint"] = "vpn.musterkunde.example"
    found = [(row["name"], row["type"], row["value"]) for row in handover("--json", uplink=uplink)["dns"]]
    assert found == [(name, *record) for name in [*NAMES, "vpn.musterkunde.example"] for record in records]


def test_a_cluster_member_without_the_front_role_does_not_claim_the_public_hostnames(handover, profile, tmp_path):
    profile["cluster"] = {"id": "musterkunde", "nodes": [{"id": "musterkunde-n1", "endpoint": "203.0.113.10"}]}
    assert [row["value"] for row in handover("--json")["dns"]] == ["203.0.113.10", None, None, None]
    (tmp_path / "run/richtfest-front").mkdir()
    assert [row["value"] for row in handover("--json")["dns"]] == ["203.0.113.10"] * 4


def test_no_secret_of_the_profile_or_the_node_is_printed(handover, profile, node):
    profile["backup"] = BACKUP
    profile["report"] = {"url": f"https://hooks.example/{SECRET}"}
    profile["network"]["proxy"] = f"http://user:{SECRET}@proxy.example:3128"
    profile["node"]["restore"] = {"url": f"https://you.example/{SECRET}", "sha256": "a" * 64}
    profile["guests"][1]["settings"]["dial_url"] = f"https://pbx.example/?key={SECRET}&to=__PHONETO__"
    image = {"url": f"https://images.example/a.qcow2?token={SECRET}", "sha256": "b" * 64, "format": "qcow2"}
    profile["guests"].append({"name": "app", "recipe": "image", "settings": image})
    for name in ("vpn/node.key", "vpn/laptop-anna.peer", "ca/key.pem", "ca/backup/password", "ca/backup/credentials",
                 "guests/dc1/secrets.json", "handover/dc1.age", "ssh/ssh_host_ed25519_key"):  # fmt: skip
        (node.state / name).parent.mkdir(parents=True, exist_ok=True)
        (node.state / name).write_text(json.dumps({"administrator": SECRET}))
    for output in (handover(), handover("--language", "de"), json.dumps(handover("--json"))):
        assert "app" in output and SECRET not in output


def test_users_text_stays_text_and_nothing_is_loaded(handover, profile):
    profile["guests"][0]["settings"]["groups"].append("R&D")
    profile["guests"][2]["settings"]["group"] = "R&D"
    source = handover("--customer", MARKUP)
    page = Page(source)
    assert page.text.count(MARKUP) == 2 and "group R&amp;D" in source
    assert not page.tags & {"script", "link", "img", "iframe", "a"}
    assert page.attributes == {"lang", "charset", "name", "content", "http-equiv", "class"}


def test_each_repository_has_its_retention(handover, profile):
    profile["backup"] = {**BACKUP, "prune": "elsewhere", "keep": {"yearly": 10}, "copy": {"repository": "/mnt/a"}}
    text = Page(handover()).text
    assert "The backup server decides" in text and "Copies kept: 7 daily, 4 weekly, 12 monthly, 10 yearly" in text
    profile["backup"] = {**BACKUP, "copy": {"repository": "/mnt/a", "prune": "elsewhere"}}
    text = Page(handover()).text
    assert "Backups kept: 7 daily" in text and "That server decides" in text


def test_only_steps_that_apply_are_printed(handover, profile):
    profile["guests"] = []
    profile["access"] = {}
    profile["storage"] = {"level": "single", "disks": {"count": 1}, "encryption": {"unlock": "passphrase"}}
    text = Page(handover()).text
    assert "No automatic backup is configured" in text and "richtfest unlock" in text
    for absent in ("backup restore", "A disk has failed", "WireGuard", "CalDAV", "RDP"):
        assert absent not in text


def test_the_printed_commands_and_options_exist(handover, profile, node):
    table = {row["name"]: row["options"] for row in json.loads(node("manual", "commands").stdout)}
    source = handover()
    profile["backup"] = BACKUP
    source += handover() + handover("--language", "de")
    lines = re.findall(r"(?:sudo |<code>)richtfest ([^<]*)", source)
    assert len(lines) > 20
    for line in lines:
        (name,) = (name for name in table if f"{line} ".startswith(f"{name} "))
        assert set(re.findall(r"--([a-z-]+)", line)) <= set(table[name]), line


def test_refusals(node):
    assert "use en or de" in node("handover", "--language", "fr").stderr
    assert node("handover", "--customer", b"\xff").returncode == 64
    (node.state / "profile.yaml").unlink()
    done = node("handover")
    assert (done.returncode, done.stdout) == (2, "")


def test_drives_and_the_portal_are_described(handover):
    page = str(handover())
    assert r"\\files.ad.musterkunde.example\Office" in page and "https://password.musterkunde.example" in page


def guest_of(profile, recipe):
    return next(guest for guest in profile["guests"] if guest["recipe"] == recipe)


@pytest.fixture
def preview(node, profile, tmp_path):
    def run(*options):
        (tmp_path / "customer.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        done = node("handover", tmp_path / "customer.yaml", *options)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout) if "--json" in options else done.stdout

    return run


def test_calendar_clients_need_an_app_password_with_a_second_factor(handover, profile):
    def calendars(*options):
        return handover(*options).split("(CalDAV, CardDAV)")[1].split("<h2>")[0]

    assert "app password" not in calendars()
    guest_of(profile, "nextcloud")["settings"]["two_factor"] = True
    assert "Create new app password" in calendars()
    assert "Neues App-Passwort erstellen" in calendars("--language", "de")


@pytest.mark.parametrize(
    ("sources", "host"),
    [
        (["198.51.100.0/24", "vpn"], "n1.musterkunde.example"),
        (["vpn"], "10.77.0.1"),
        (["localhost", "vpn"], "10.77.0.1"),
        (["localhost"], "localhost"),
    ],
)
def test_cockpits_url_is_one_that_the_firewall_admits(handover, profile, sources, host):
    profile["access"]["vpn"]["subnet"] = "10.77.0.0/24"
    profile["access"]["cockpit"] = {"from": sources}
    assert handover("--json")["node"]["cockpit_url"] == f"https://{host}:9090"
    text = Page(handover()).text
    assert ("https://10.77.0.1:9090" in text) == ("vpn" in sources)
    assert ("ssh -L 9090:localhost:9090 ADMIN@n1.musterkunde.example" in text) == (host == "localhost")


def test_the_vpn_leads_only_to_the_front_member(handover, profile, tmp_path):
    profile["cluster"] = {"id": "musterkunde", "nodes": [{"id": "musterkunde-n1", "endpoint": "203.0.113.10"}]}
    profile["access"]["cockpit"] = {"from": ["vpn"]}
    assert handover("--json")["node"]["cockpit_url"] == "https://localhost:9090"
    (tmp_path / "run/richtfest-front").mkdir()
    assert handover("--json")["node"]["cockpit_url"] == "https://10.21.0.1:9090"


def test_ssh_commands_use_the_vpn_if_only_that_is_admitted(handover, profile):
    profile["access"]["ssh"] = {"from": ["vpn"]}
    profile["access"]["vpn"]["peers"].append({"name": "admin"})
    for language in ("en", "de"):
        assert set(re.findall(r"ADMIN@([\w.]+)", handover("--language", language))) == {"10.21.0.1"}


def test_an_office_gets_lan_addresses_and_the_steps_to_join_the_domain(handover, profile):
    assert "Add-Computer" not in handover() and "LAN address" not in handover()
    profile["network"].update(uplink={"match": {"mac": "52:54:00:12:34:56"}}, bridges=[{"name": "lan", "uplink": True}])
    guest_of(profile, "file-server").update(bridge="lan")
    controller = guest_of(profile, "active-directory")
    controller.update(bridge="lan", lan={"address": "192.168.178.11/24", "open": ["tcp/22", "tcp/445"]})
    text = Page(handover()).text
    assert "192.168.178.11" in text and "DHCP" in text and "Add-Computer" not in text
    controller["lan"]["open"] = "recipe"
    for language in ("en", "de"):
        steps = Page(handover("--language", language).split("Windows-PC" if language == "de" else "Windows PC")[1]).text
        assert "10.20.0.1/32" in steps.split("Add-Computer")[0]
        assert "192.168.178.11" in steps.split("Add-Computer -DomainName ad.musterkunde.example")[0]
    profile["network"]["uplink"].update(address="192.168.178.10/24", gateway="192.168.178.1", dns=["192.168.178.1"])
    assert "10.20.0.1/32 via 192.168.178.10" in " ".join(Page(handover()).text.split())


def test_a_desktop_that_is_open_to_the_lan_is_reached_there(handover, profile):
    profile["network"].update(uplink={"match": {"mac": "52:54:00:12:34:56"}}, bridges=[{"name": "lan", "uplink": True}])
    guest_of(profile, "terminal-server").update(bridge="lan", lan={"address": "192.168.178.13/24", "open": "recipe"})
    assert re.search(r"In the office, .* connect to\s+192\.168\.178\.13", Page(handover()).text)
    del profile["access"]["vpn"]
    assert "set up the VPN" not in handover()


def test_an_office_behind_the_vpn_forwards_the_domains_zone(handover, profile):
    profile["access"]["vpn"]["peers"].append({"name": "office", "networks": ["192.168.178.0/24"]})
    text = Page(handover()).text
    assert "forward the DNS zone ad.musterkunde.example to 10.20.0.10" in text and "Add-Computer" in text


def test_drives_are_described_as_they_are_set_up(handover, profile):
    text = Page(handover()).text
    assert "the folder Drives" in text and "Recycle Bin" in text
    profile["guests"].remove(guest_of(profile, "terminal-server"))
    guest_of(profile, "file-server")["settings"]["recycle_days"] = 0
    text = Page(handover()).text
    assert "Network drive" in text and "the folder Drives" not in text and "Recycle Bin" not in text


def test_it_says_how_a_pc_reaches_the_drives(handover, profile):
    assert "PCs reach these drives through the VPN" in Page(handover()).text
    del profile["access"]["vpn"]
    assert "No PC can reach these drives" in Page(handover()).text
    profile["network"]["bridges"] = [{"name": "lan", "mac": "52:54:00:12:34:57"}]
    profile["network"]["uplink"] = {"match": {"mac": "52:54:00:12:34:56"}}
    guest_of(profile, "file-server").update(bridge="lan", lan={"address": "192.168.1.5/24", "open": "recipe"})
    assert "No PC can reach these drives" in Page(handover()).text  # nothing in the LAN resolves its name
    guest_of(profile, "active-directory").update(bridge="lan", lan={"address": "192.168.1.4/24", "open": "recipe"})
    assert "these drives" not in Page(handover()).text


def test_a_preview_prints_the_warnings_of_check(profile):
    guest_of(profile, "tryton")["recipe"] = "dolibarr"
    done = subprocess.run([PROGRAM, "handover", "-"], input=yaml.safe_dump(profile, sort_keys=False), text=True,
                          env={"RICHTFEST_RECIPES": TOP / "postinstall/recipes"}, capture_output=True, check=True)
    assert "known vulnerabilities" in done.stderr and "vulnerabilities" not in done.stdout


@pytest.mark.parametrize(("language", "word"), [("en", "Preview"), ("de", "Vorschau")])
def test_a_preview_says_so_and_needs_no_node(profile, language, word):
    done = subprocess.run(
        [PROGRAM, "handover", "-", "--language", language], input=yaml.safe_dump(profile, sort_keys=False),
        env={"RICHTFEST_RECIPES": TOP / "postinstall/recipes"}, capture_output=True, text=True, check=True,
    )  # fmt: skip
    for tag in ("title", "h1", "aside"):
        assert f"<{tag}>{word}" in done.stdout
    assert "–" not in "".join(re.findall(r"<(?:p|li|aside|h\d)>.*", done.stdout)), "a placeholder has no value"


def test_a_preview_differs_only_in_what_the_installation_finds(handover, preview, profile, node):
    host_key = node.state / "ssh/ssh_host_ed25519_key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", host_key], check=True)
    profile["backup"] = BACKUP
    real, early = handover("--json", uplink=NAT), preview("--json")
    assert (real.pop("preview"), early.pop("preview")) == (False, True)
    assert real["node"].pop("ssh_host_keys") and not early["node"].pop("ssh_host_keys")
    hardware = early.pop("hardware")
    assert hardware.keys() == real.pop("hardware").keys()
    assert {key for key, value in hardware.items() if value} == {"raid"}
    assert real == early
    assert "SHA256:" not in preview() and "Preview" not in handover()


@pytest.mark.parametrize(
    ("uplink", "records"),
    [
        ({"address": "203.0.113.10/24", "gateway": "203.0.113.1"}, [("A", "203.0.113.10")]),
        ({"address": "192.168.1.10/24", "gateway": "192.168.1.1"}, [("A", None)]),
        ({"address": "none", "address6": "2001:db8::10/64", "gateway6": "2001:db8::1"}, [("AAAA", "2001:db8::10")]),
    ],
    ids=["ipv4", "nat", "ipv6"],
)
def test_a_preview_takes_dns_values_from_the_profile(preview, profile, uplink, records):
    profile["network"]["uplink"] = {**uplink, "dns": ["2001:db8::53", "192.0.2.53"]}
    found = [(row["name"], row["type"], row["value"]) for row in preview("--json")["dns"]]
    assert found == [(name, *record) for name in NAMES for record in records]


@pytest.mark.parametrize(("cluster", "host"), [("musterkunde-n1", "10.21.0.1"), ("musterkunde-n0", "localhost")])
def test_a_preview_gives_the_front_role_to_the_founder(preview, profile, cluster, host):
    nodes = [{"id": f"musterkunde-n{number}", "endpoint": f"203.0.113.1{number}"} for number in (0, 1)]
    profile["cluster"] = {"id": cluster, "nodes": nodes}
    profile["access"]["cockpit"] = {"from": ["vpn"]}
    assert preview("--json")["node"]["cockpit_url"] == f"https://{host}:9090"


def test_a_preview_refuses_bad_input(node, tmp_path):
    (tmp_path / "bad.yaml").write_text("richtfest: 1\nnode: {id: a}\n")
    done = node("handover", tmp_path / "bad.yaml")
    assert (done.returncode, done.stdout) == (1, "") and "bad.yaml:2:" in done.stderr
    done = node("handover", tmp_path / "absent.yaml")
    assert done.returncode and not done.stdout and "absent.yaml" in done.stderr
    assert node("handover", "a.yaml", "b.yaml").returncode == 64


def test_pools_are_listed(handover, profile):
    profile["storage"]["pools"] = [{"name": "archive", "kind": "xfs", "level": "raid6", "disks": {"count": 4}}]
    assert re.search(r"archive\s+xfs\s+raid6", Page(handover()).text)
