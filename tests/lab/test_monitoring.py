# SPDX-License-Identifier: GPL-3.0-or-later
"""Alerts to a real SMTP server and webhooks on loopback, and the image's node-exporter, in a container."""

import email
import email.policy
import http.client
import http.server
import json
import os
import re
import shutil
import ssl
import threading

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.network.pki import Authority
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, HOST_SPACE, STATE, in_network, running_node
from richtfest_lab.suite import LOGS

controller = pytest.importorskip("aiosmtpd.controller", reason="needs python3-aiosmtpd")
smtp = pytest.importorskip("aiosmtpd.smtp")
PASSWORD, TOKEN = "smtp pässword", "T0KEN-of-the-hook"
CHANNELS = """
report: {url: "http://127.0.0.1:8080/report"}
guests: [{name: box, recipe: debian}]
monitoring:
  email: {server: "smtp://127.0.0.1:587", user: alerts, from: n1@test.example, to: [ops@test.example, b@test.example]}
  webhooks: [{name: slack}, {name: discord, format: discord}, {name: teams, format: teams}, {name: ntfy, format: text}]
"""
METRICS = "/run/richtfest-metrics"
HOOKS = ("slack", "discord", "teams", "ntfy")


class Inbox(http.server.BaseHTTPRequestHandler):
    """Both receivers' messages, as (channel, content)."""
    messages, down, unknown = [], set(), set()

    def do_POST(self):
        name, body = self.path.split("/")[1], self.rfile.read(int(self.headers["Content-Length"])).decode()
        if name not in self.down:
            self.messages.append((name, json.loads(body) if "json" in self.headers["Content-Type"] else body))
        self.send_response(503 if name in self.down else 200)
        self.end_headers()

    def do_GET(self):
        self.messages.append(("heartbeat", self.path))
        self.send_response(404 if "heartbeat" in self.down else 200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Mailbox:
    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        if address in Inbox.unknown:
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server, _session, envelope):
        Inbox.messages.append(("email", email.message_from_bytes(envelope.content, policy=email.policy.default)))
        return "250 OK"


def authenticate(_server, _session, _envelope, _mechanism, login):
    return smtp.AuthResult(success=login == (b"alerts", PASSWORD.encode()), handled=False)


@pytest.fixture(scope="module")
def bare(program):
    yield from running_node(os.path.join(LOGS, "monitoring"), program)


@pytest.fixture(scope="module")
def served(bare):
    authority, tls = Authority(bare.folder, "Mail CA"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue("127.0.0.1"))
    shutil.copy(authority.certificate, bare.path("/etc/ssl/certs/ca-certificates.crt"))
    with in_network(bare.network):
        mail = controller.Controller(Mailbox(), "127.0.0.1", 587, ready_timeout=120, tls_context=tls,
                                     require_starttls=True, auth_required=True, authenticator=authenticate)
        mail.start()
        web = http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Inbox)
    threading.Thread(target=web.serve_forever, daemon=True).start()
    yield bare
    web.shutdown()
    mail.stop()


@pytest.fixture
def node(served):
    """All channels work and know the container's permanent problem: it has no disks."""
    Inbox.down.clear()
    Inbox.unknown.clear()
    served.configure(CHANNELS)
    served.run("sh", "-c", f"rm -rf {STATE}/alerts.json {STATE}/guests; echo 0 >/sys/block/md127/md/degraded")
    served.run("richtfest", "alerts", "login", "email", input=PASSWORD + "\n")
    for name in HOOKS:
        served.run("richtfest", "alerts", "login", name, input=f"http://127.0.0.1:8080/{name}/{TOKEN}\n")
    monitor(served)
    return served


def monitor(node):
    """What one run sends, by channel; for report.url the list of events."""
    Inbox.messages.clear()
    node.run("richtfest", "monitor")
    return dict(Inbox.messages) | {"report": [event for name, event in Inbox.messages if name == "report"]}


def age(node, seconds):
    path = node.path(f"{STATE}/alerts.json")
    times = re.compile(r'("(?:sent|failed_at|watch/box)": )([1-9]\d*)')
    path.write_text(times.sub(lambda m: f"{m[1]}{int(m[2]) - seconds}", path.read_text()))


@pytest.mark.core
def test_a_problem_is_sent_once_repeated_daily_and_resolved(node):
    assert monitor(node) == {"report": []}
    node.path("/sys/block/md127/md/degraded").write_text("1\n")
    sent = monitor(node)
    line = "PROBLEM: array data needs attention: it is degraded, with 1 of 2 members working"
    assert sent["email"]["Subject"] == "[n1.test.example] PROBLEM: md/data"
    assert sent["email"]["To"] == "ops@test.example, b@test.example" and sent["email"].get_content().strip() == line
    card = sent["teams"]["attachments"][0]["content"]["body"][0]["inlines"][0]
    assert {sent["slack"]["text"], sent["discord"]["content"], card["text"], sent["ntfy"]} == {
        f"[n1.test.example] PROBLEM: md/data\n{line}\n"}
    assert monitor(node) == {"report": []}
    age(node, 24 * 3600)
    assert "STILL OPEN: array data" in monitor(node)["ntfy"]
    node.path("/sys/block/md127/md/degraded").write_text("0\n")
    assert monitor(node)["email"]["Subject"] == "[n1.test.example] RESOLVED: md/data"


@pytest.mark.core
def test_status_alerts_and_metrics_have_the_same_problems(node):
    """Also a guest that never came up, once it has had an hour."""
    node.run("sh", "-ec", f"echo 'GRUB booted from an out-of-date disk' >/run/richtfest/old-disk; mkdir -p {METRICS}; "
             f"ip route delete default via {CLIENTS[0]}")
    try:
        sent = monitor(node)
        age(node, 3600)
        later = monitor(node)
        status, alerts = node.json("status"), node.json("alerts", "list")
    finally:
        node.run("sh", "-ec", f"rm /run/richtfest/old-disk; ip route add default via {CLIENTS[0]}")
    assert sent["email"]["Subject"] == "[n1.test.example] PROBLEM: network, boot/stale-disk"
    assert [event["step"] for event in sent["report"] if "step" in event] == ["network", "boot/stale-disk"]
    assert "PROBLEM: guest box is unhealthy: it is not provisioned yet" in later["ntfy"]
    exported = node.path(f"{METRICS}/richtfest.prom").read_text()
    metrics = re.findall(r'^richtfest_problem\{key="(.*)"\} 1$', exported, re.M)
    assert [problem["key"] for problem in status["problems"]] == list(alerts) == metrics
    assert [key for key in metrics if key not in HOST_SPACE] == [
        "network", "boot/stale-disk", "disk/1", "disk/2", "watch/box"]
    assert status["unhealthy"] == "the network, a disk, guest box"


@pytest.mark.core
def test_the_heartbeat_is_called_and_its_failure_is_an_alert(node):
    node.configure(CHANNELS + f"  heartbeat: http://user:{TOKEN}@127.0.0.1:8080/ping/{TOKEN}?k={TOKEN}\n")
    assert monitor(node) == {"heartbeat": f"/ping/{TOKEN}?k={TOKEN}", "report": []}
    Inbox.down.add("heartbeat")
    sent = monitor(node)
    assert sent["email"]["Subject"] == "[n1.test.example] PROBLEM: heartbeat"
    shown = [node.run("richtfest", *words.split(), check=False).stdout
             for words in ("status", "status --json", "alerts test")]
    assert all("127.0.0.1:8080" in text and "HTTP status 404" in text for text in shown)
    stored = [node.path(f"{STATE}/{name}").read_text() for name in ("alerts.json", "events.jsonl")]
    assert TOKEN not in "".join([*shown, *stored, sent["ntfy"], node.journal()])
    Inbox.down.clear()
    assert monitor(node)["email"]["Subject"] == "[n1.test.example] RESOLVED: heartbeat"


@pytest.mark.core
def test_a_silent_channel_is_tested_weekly(node):
    def idle(seconds):
        """Without the daily reminders of the container's permanent problems."""
        path = node.path(f"{STATE}/alerts.json")
        state = json.loads(path.read_text())
        for channel in state["channels"].values():
            channel.update({key: channel[key] - seconds for key in ("tested", "failed_at") if key in channel})
        path.write_text(json.dumps(state))
        return monitor(node)

    assert idle(6 * 24 * 3600) == {"report": []}
    Inbox.down.add("slack")
    sent = idle(24 * 3600)
    assert sent["email"]["Subject"] == "[n1.test.example] TEST" and set(sent) == {"email", "report", *HOOKS[1:]}
    assert monitor(node)["email"]["Subject"] == "[n1.test.example] PROBLEM: alerts/slack"
    Inbox.down.clear()
    assert "TEST" in idle(15 * 60)["slack"]["text"]
    assert monitor(node)["email"]["Subject"] == "[n1.test.example] RESOLVED: alerts/slack"


@pytest.mark.long
def test_a_guest_outage_found_by_the_watch_is_sent(node):
    node.run("sh", "-ec", f"mkdir -p {STATE}/guests/box; echo {{}} >{STATE}/guests/box/settled.json")
    node.run("qemu-img", "create", "-f", "qcow2", "/var/lib/libvirt/images/box.qcow2", "1G")
    node.run("richtfest", "watch-guests")
    assert "ntfy" not in monitor(node)  # one miss is no outage
    node.run("richtfest", "watch-guests")
    assert "PROBLEM: guest box is unhealthy: " in monitor(node)["ntfy"]
    node.path(f"{STATE}/guests/box/outage-message").write_bytes(b"box says <!channel> @here\x1b[2J \xff")
    assert monitor(node)["slack"]["text"].endswith("guest box says &lt;!channel&gt; @\u200bhere [2J ?\n")


@pytest.mark.long
def test_an_overdue_backup_is_sent(node):
    node.configure(CHANNELS + "backup: {repository: /srv/backup}\n")
    node.run("mkdir", "-p", f"{STATE}/backup/jobs")
    node.path(f"{STATE}/backup/jobs/backup-node.json").write_text('{"since": 1}')
    assert "PROBLEM: job backup-node is overdue" in monitor(node)["ntfy"]


@pytest.mark.long
def test_a_channel_that_is_down_is_reported_and_catches_up(node):
    Inbox.down.add("slack")
    node.path("/sys/block/md127/md/degraded").write_text("1\n")
    assert "slack" not in monitor(node)
    node.path("/sys/block/md127/md/degraded").write_text("0\n")
    sent = monitor(node)
    assert "alerts to slack are not delivered" in sent["ntfy"] and sent["report"][0]["step"] == "alerts/slack"
    status = node.run("richtfest", "status", check=False).stdout
    assert "Alerts to slack are not delivered" in status and "503" in status
    Inbox.down.clear()
    age(node, 15 * 60)
    assert "RESOLVED: array data" in monitor(node)["slack"]["text"]
    logs = "".join(node.path(f"{STATE}/{name}").read_text() for name in ("alerts.json", "events.jsonl"))
    assert TOKEN not in logs + status and PASSWORD not in logs + status


@pytest.mark.long
def test_the_test_command_names_what_is_wrong(node):
    assert node.run("richtfest", "alerts", "test").stdout.count(": sent\n") == 5
    Inbox.unknown.add("b@test.example")
    Inbox.messages.clear()
    assert "rejected a recipient: 550" in node.run("richtfest", "alerts", "test", check=False).stdout
    assert "email" in dict(Inbox.messages)
    node.run("richtfest", "alerts", "login", "email", input="wrong secret\n")
    done = node.run("richtfest", "alerts", "test", check=False)
    assert done.returncode == 3 and "535" in done.stdout and "wrong secret" not in done.stdout
    node.configure(CHANNELS.replace("smtp://127.0.0.1", "smtp://localhost"))
    assert "the stored password is for" in node.run("richtfest", "alerts", "test", check=False).stdout
    node.run("richtfest", "alerts", "login", "email", input=PASSWORD)
    assert "certificate" in node.run("richtfest", "alerts", "test", check=False).stdout


@pytest.mark.long
@pytest.mark.parametrize("name, secret", [("slack", f"a.example/{TOKEN}"), ("slack", ""), (f"https://{TOKEN}", "x")])
def test_a_bad_login_keeps_the_stored_secret(served, name, secret):
    served.configure(CHANNELS)
    served.run("richtfest", "alerts", "login", "slack", input="http://127.0.0.1:8080/slack")
    done = served.run("richtfest", "alerts", "login", name, input=secret, check=False)
    stored = served.path(f"{STATE}/alerts/slack")
    assert done.returncode == 64 and TOKEN not in done.stdout
    assert stored.read_text() == "http://127.0.0.1:8080/slack" and stored.stat().st_mode & 0o777 == 0o600


def scrape(node, source):
    connection = http.client.HTTPConnection(ADDRESS, 9100, timeout=2, source_address=(source, 0))
    try:
        with in_network(node.world):
            connection.connect()
    except OSError:
        return None
    connection.sock.settimeout(120)
    connection.request("GET", "/metrics?collect[]=textfile")
    return connection.getresponse().read().decode()


@pytest.mark.long
def test_metrics_reach_only_the_listed_scraper(served):
    served.apply("monitoring: {metrics: {from: [192.0.2.7]}}", check=False)
    wait_for(lambda: scrape(served, "192.0.2.7"), "the exporter")
    served.path("/sys/block/md127/md/degraded").write_text("1\n")
    monitor(served)
    lines = scrape(served, "192.0.2.7").splitlines()
    assert {"node_textfile_scrape_error 0", 'richtfest_array_members_working{array="data"} 1',
            'richtfest_problem{key="md/data"} 1', "richtfest_reboot_reasons 0"} <= set(lines)
    assert scrape(served, "192.0.2.200") is None
    served.apply("", check=False)
    assert not served.is_active("richtfest-exporter.service") and scrape(served, "192.0.2.7") is None
    assert not served.path("/etc/default/richtfest-exporter").exists()
