# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's customer gets a mail server on the internet, and limits the CRM to the office and the VPN."""

import contextlib
import json
import smtplib
import subprocess

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import debian
from richtfest_lab.native.bench import add_images, set_native
from richtfest_lab.network.httpd import Body
from richtfest_lab.network.mailbox import mail_server
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, STATE, in_network

MAIL, MAIL6, NAME = "192.0.2.25", "2001:db8::25", "mail.musterkunde.example"
OUTSIDE, OFFICE, OUTSIDE6 = CLIENTS[1], CLIENTS[2], CLIENTS[3]
GUEST = {"name": "mail", "recipe": "debian", "disk": "4 GB", "address": "10.20.0.44", "backup": False, "ipv6": True,
         "public": {"address": MAIL, "address6": MAIL6, "dns_name": NAME, "ports": ["tcp/25"]}}
POSTFIX = f"""
cd $(mktemp -d)
for url; do /usr/lib/apt/apt-helper -o APT::Sandbox::User=root download-file $url $PWD/$(basename $url); done
echo 'postfix postfix/main_mailer_type select Internet Site' | debconf-set-selections
DEBIAN_FRONTEND=noninteractive dpkg -i *.deb
postconf -e inet_protocols=all myhostname={NAME} mydestination={NAME} smtp_dns_support_level=disabled
systemctl restart postfix
"""
FAILING_RELOAD = "/etc/systemd/system/caddy.service.d/zz-failing-reload.conf"


def install_postfix(node, provider, folder):
    status = node.in_guest("mail", "cat", "/var/lib/dpkg/status").stdout
    pages = {f"/{number}.deb": Body(path.read_bytes())
             for number, path in enumerate(debian.download_for(status, "postfix", folder))}
    provider.web.pages.update(pages)
    node.in_guest("mail", "sh", "-ec", POSTFIX, "-", *(f"http://{CLIENTS[0]}:8080{page}" for page in pages))


def connect(node, address, source, seconds=60):
    with in_network(node.world):
        return smtplib.SMTP(address, 25, "outside.example", seconds, (source, 0))


def exchange_mail(node, own, outside):
    with connect(node, own, outside) as session:
        session.sendmail("someone@outside.example", [f"root@{NAME}"], f"Subject: from {outside}\r\n\r\nHello")
        with pytest.raises(smtplib.SMTPRecipientsRefused):  # no open relay
            session.sendmail("someone@outside.example", ["victim@elsewhere.example"], "Spam")
    wait_for(lambda: f"from {outside}" in node.in_guest("mail", "cat", "/var/mail/root", check=False).stdout,
             "the mail")
    assert f"client=unknown[{outside}]" in node.in_guest("mail", "journalctl", "--no-pager").stdout
    with mail_server(node.world, outside) as mailbox:
        literal = f"[IPv6:{outside}]" if ":" in outside else f"[{outside}]"
        node.in_guest("mail", "sendmail", f"someone@{literal}", input="Subject: an answer\n\nThank you\n")
        assert wait_for(lambda: mailbox.clients, "the answer") == [own]


def assert_listed(node):
    network = node.status()["network"]
    assert {"service": NAME, "guest": "mail", "addresses": [MAIL, MAIL6], "ports": ["tcp/25"], "to": None,
            "from": []} in network["exposed"]
    assert network["exposed_applied"] and {"name": MAIL, "type": "PTR", "value": NAME} in network["dns"]
    assert f"AAAA {MAIL6}" in node.finish("status", "--recorded")[1]
    assert MAIL6 in node.run("richtfest", "handover").stdout


def revoke_a_source(node):
    with contextlib.closing(connect(node, MAIL, OUTSIDE)) as revoked, connect(node, MAIL, OFFICE) as kept:
        node.succeed("guest", "set", "mail", f"public.from=[{OFFICE}]", "--yes")
        assert kept.noop()[0] == 250
        with pytest.raises(smtplib.SMTPServerDisconnected):
            revoked.noop()


def assert_no_trial_answers(node):
    node.succeed("guest", "clone", "mail", "--trial")
    node.virsh("suspend", "mail")
    try:
        with pytest.raises(OSError):
            connect(node, MAIL, OFFICE, 3)
    finally:
        node.virsh("resume", "mail")
        node.succeed("guest", "delete", "mail.trial", "--with-its-disk")


def serve_mail(node, provider, program, folder):
    profile = node.path(f"{STATE}/profile.yaml")
    before = profile.read_text()
    add_images(node, program, ["debian"])
    set_native(node, "mail", True)
    profile.write_text(before.replace("\nguests:\n", f"\nguests:\n  - {json.dumps(GUEST)}\n"))
    try:
        node.succeed("apply", "--node")
        install_postfix(node, provider, folder)
        exchange_mail(node, MAIL, OUTSIDE)
        exchange_mail(node, MAIL6, OUTSIDE6)
        assert_listed(node)
        node.run("ip", "address", "delete", f"{MAIL}/32", "dev", "lo")
        assert MAIL in node.problems()["public"]
        node.check_now()
        assert "public" not in node.problems()
        assert "the node's own address" in node.finish("guest", "set", "mail", f"public.address={ADDRESS}", "--yes")[1]
        revoke_a_source(node)
        assert_no_trial_answers(node)
    finally:
        node.virsh("destroy", "mail", check=False)
        profile.write_text(before)
        node.finish("guest", "delete", "mail", "--with-its-disk")
    node.succeed("apply", "--node")
    assert MAIL not in node.run("ip", "address").stdout


def limit_the_crm(node, laptop):
    host = "crm.musterkunde.example"
    curl = ["curl", "--silent", "--insecure", "--output", "/dev/null", "--write-out", "%{http_code}", f"https://{host}/"]

    def status_for(source):
        return subprocess.check_output(["ip", "netns", "exec", node.world, *curl, "--interface", source, "--resolve",
                                        f"{host}:443:{ADDRESS}"], text=True)

    usual = status_for(OUTSIDE)
    # The first run ends before Caddy has the new file.
    node.path(FAILING_RELOAD).write_text("[Service]\nExecReload=\nExecReload=/bin/false\n")
    failed = node.finish("guest", "set", "crm", f"public.from=[{OFFICE}, vpn]", "--yes")[0]
    node.path(FAILING_RELOAD).unlink()
    assert failed and not node.status()["network"]["exposed_applied"]
    node.succeed("apply", "--node")
    assert (status_for(OUTSIDE), status_for(OFFICE), laptop.ask(*curl)[1]) == ("403", usual, usual) != ("403",) * 3
    assert next(guest for guest in node.json("status")["guests"]["guests"] if guest["name"] == "crm")["healthy"]
    node.succeed("guest", "set", "crm", "public=", "--yes", "--accept-risks")
    assert status_for(OUTSIDE) == usual
