# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests' mail check and `mail` hook against the lab's mail server, on the loopback of a network namespace."""

import base64
import importlib
import io
import json
import os
import subprocess

import pytest

from richtfest_lab.benches.container import ip
from richtfest_lab.benches.podman import SHARED
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.mailbox import PASSWORD, USER, mail_server
from richtfest_lab.nodes.container_node import in_network

pytestmark = pytest.mark.core

MAIL = {"host": "127.0.0.1", "port": 587, "security": "starttls", "from": USER, "user": USER}
REQUEST = {"to": "ops@test.example", "mail": MAIL, "secrets": {"richtfest_mail": PASSWORD}}
RETYPE = "run 'richtfest mail login'"
ALERT_MAX, LINE_MAX = 200, 1000  # the node keeps only the end of a longer line


@pytest.fixture
def box(tmp_path, monkeypatch):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    identity, network = (str(tmp_path / "crt"), str(tmp_path / "key")), f"rfmail{os.getpid()}"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=mail", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-out", identity[0], "-keyout", identity[1]], check=True)
    monkeypatch.setenv("SSL_CERT_FILE", identity[0])
    ip("netns", "add", network)
    try:
        ip("-n", network, "link", "set", "lo", "up")
        with mail_server(network, MAIL["host"], MAIL["port"], identity) as made, in_network(network):
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    finally:
        ip("netns", "delete", network)


@pytest.fixture
def mail(box, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(SHARED)
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    module = importlib.import_module("outgoing_mail")
    for name in ("SETTINGS", "REFUSAL"):
        monkeypatch.setattr(module, name, str(tmp_path / name))
    monkeypatch.setattr(module.guest, "public", lambda: {"fqdn": "crm.test.example"})
    monkeypatch.setattr("sys.stdin", io.StringIO(json.dumps(REQUEST)))
    module.configure(REQUEST)
    return module


def failed_test(mail):
    with pytest.raises(SystemExit) as end:
        mail.test("Tryton", pytest.fail)
    return end.value.code


def test_the_check_resets_the_sender_and_sends_nothing(box, mail):
    assert mail.problem() is None and (box.logins, box.resets, box.messages) == (1, 1, [])
    sent = []
    mail.test("Tryton", sent.append)
    assert [message["to"] for message in sent] == [REQUEST["to"]] and not box.messages


@pytest.mark.parametrize(("command", "status", "words", "advice"), [
    ("AUTH", "535 5.7.8", "Username and Password not accepted", RETYPE),
    ("AUTH", "535", "Incorrect authentication data", RETYPE),
    ("AUTH", "535 5.7.139", "SmtpClientAuthentication is disabled for the Tenant", "enable SMTP AUTH"),
    ("AUTH", "535 5.7.139", "account locked", "ask the provider"),
    ("AUTH", "535 5.7.139", "the user credentials were incorrect", RETYPE),
    ("AUTH", "534 5.7.9", "Application-specific password required", "app password"),
    ("AUTH", "454 4.7.0", "Too many login attempts", "temporary"),
    ("AUTH", "421 4.7.0", "Closing the connection", "temporary"),
    ("AUTH", "554 5.7.1", "Access denied", "richtfest mail test"),
    ("MAIL", "553 5.7.1", "Sender address rejected", "`mail.from`"),
    ("RCPT", "553 5.7.1", "Sender address rejected: not owned by user", "`mail.from`"),
    ("RCPT", "530 5.7.0", "Must issue a STARTTLS command first", "`mail.user`"),
    ("MAIL", "530 5.7.0", "Authentication required", "`mail.user`"),
])
def test_the_alert_has_status_and_advice_and_the_test_has_the_reply(box, mail, command, status, words, advice):
    box.refusals[command] = f"{status} {words}"
    alert, logins = mail.problem(), box.logins
    assert f"({status})" in alert and advice in alert and words not in alert
    assert (RETYPE in alert) == (advice == RETYPE) and len(alert) <= ALERT_MAX
    assert mail.problem() == alert and box.logins == logins
    assert words in failed_test(mail) and mail.problem() == alert


def test_a_temporary_refusal_of_the_sender_ends_with_the_next_check(box, mail):
    box.refusals["MAIL"] = "451 4.3.0 Try again"
    assert "temporary" in mail.problem()
    box.refusals.clear()
    assert mail.problem() is None


@pytest.mark.parametrize("reply", [
    "554 5.7.1 Client host rejected", "550 SMTP AUTH is required", "454 4.7.1 Relay access denied",
    "550 5.7.0 Mail relay denied", "550 Unable to relay", "550 5.7.1 Service unavailable, blocked using Spamhaus",
    "550 Sender address is not allowed.", "550 You are not allowed to send email",
    "550 5.1.8 Access denied", "550 5.1.0 <a@b.example> sender rejected", "550 5.2.0 Sending is suspended"])
def test_a_server_that_takes_no_recipient_raises_an_alert(box, mail, reply):
    box.refusals["RCPT"] = reply
    assert reply[:3] in mail.problem() and "wait" not in mail.problem()


@pytest.mark.parametrize("reply", [
    "550 5.1.1 User unknown", "550 5.1.1 User unknown in relay recipient table", "450 4.7.1 Greylisted",
    "550 Unrouteable address", "550 Requested action not taken: mailbox unavailable", "552 5.2.2 Over quota"])
def test_a_refused_recipient_raises_no_alert(box, mail, reply):
    box.refusals["RCPT"] = reply
    assert reply.split()[-1] in failed_test(mail) and mail.problem() is None


def test_the_reply_is_one_bounded_line_without_the_password(box, mail):
    login, plain = (base64.b64encode(text.encode()).decode() for text in (PASSWORD, f"\0{USER}\0{PASSWORD}"))
    box.refusals["AUTH"] = (f"535-5.7.8 a {PASSWORD} b {login}\r\n535-5.7.8 c {plain[:-6]} d\x1b[2J ü\r\n"
                            f"535 5.7.8 {'long ' * 400}")
    line = failed_test(mail)
    assert "a *** b *** c *** d?[2J" in line and line.isascii() and line.isprintable() and len(line) <= LINE_MAX
