# SPDX-License-Identifier: GPL-3.0-or-later
"""The profile's `mail` in a guest: {host, port, security: tls, starttls or none, from, user, password}."""
import base64
import contextlib
import json
import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import guest

SETTINGS = "/etc/richtfest/mail.json"
REFUSAL = "/run/richtfest-mail-refused"
REFUSAL_SECONDS = 3500  # providers lock a mailbox after repeated wrong passwords
SECONDS = 10
REPLY_MAX = 300
ABOUT_THE_MAILBOX = (rb"(?i)^5\.(1\.(10|[0-6])|2\.[1-4])\b|"
                     rb"unknown|no such|not found|not exist|mailbox|unrou?te?able|recipient")


def stored() -> dict:
    return dict(json.loads(guest.get(SETTINGS) or "{}"))


def wanted(g: dict) -> dict:
    """Empty without `mail`. An admin who runs the recipe's program by hand gives no secrets."""
    if not g.get("mail"):
        return {}
    password = (g["secrets"] or {}).get("richtfest_mail") or stored().get("password", "")
    return {"user": "", **g["mail"], "password": password if g["mail"].get("user") else ""}


def remove(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)


def configure(g: dict, apply: Callable[[dict], object] = bool) -> None:
    """Calls `apply` if the settings have changed, so an application's own settings stay as long as there are none."""
    settings = wanted(g)
    if settings != stored():
        apply(settings)
        remove(REFUSAL)
        guest.put(SETTINGS, json.dumps(settings), 0o600)


def without_password(text: str, settings: dict) -> str:
    """A server may quote the command that it refuses, or a part of it, and AUTH has the password in Base64."""
    if not (password := settings["password"]):
        return text
    coded = [base64.b64encode(form.encode()).decode().rstrip("=")
             for form in (password, f"\0{settings['user']}\0{password}")]
    for form in (coded[1], coded[0], password):
        text = re.sub(re.escape(form) + "=*", "***", text)
    return re.sub(r"[A-Za-z0-9+/]{8,}", lambda word: "***" if word[0] in " ".join(coded) else word[0], text)


class Refused(Exception):
    """An error reply to the connection, login, client, sender or recipient."""

    def __init__(self, what: str, code: int, reply: bytes | str) -> None:
        self.what, self.code = what, code
        self.reply = reply.decode("ascii", "replace") if isinstance(reply, bytes) else reply
        enhanced = re.match(r"[245]\.\d{1,3}\.\d{1,3}\b", self.reply)
        self.enhanced, self.temporary = enhanced[0] if enhanced else "", code // 100 == 4

    def advice(self) -> str:
        if self.what == "client" and "relay" in self.reply.lower():  # Postfix says so with a temporary code
            return "the server does not relay for this guest; check `mail.user`, or allow the node's address there"
        if self.temporary:
            return "the error is temporary, so wait for the next check"
        if self.code == 530:
            return "the server requires a login or TLS; check `mail.user` and `mail.tls`"
        if self.what == "sender":
            return "set `mail.from` to an address that the account may use"
        if self.what == "recipient":
            return "check that address, `mail.from` and `mail.user`"
        # Microsoft 365 also uses this status for a wrong password and a locked account.
        if self.enhanced == "5.7.139" and "locked" in self.reply and "security defaults" not in self.reply:
            return "ask the provider to unlock the account"
        if self.enhanced == "5.7.139" and "credentials were incorrect" not in self.reply:
            return "enable SMTP AUTH with a password for the mailbox in Microsoft 365, or use a relay"
        if self.enhanced == "5.7.9":
            return "create an app password at the provider, and store it with 'richtfest mail login'"
        if self.code == 535:
            return "the user or password is wrong; run 'richtfest mail login'"
        return "ask the provider about the reply that 'richtfest mail test' shows"

    def text(self, settings: dict) -> str:
        """Without the reply, which may differ each time and would repeat the alert."""
        whose = {"login": f" of {settings['user']}", "sender": f" {settings['from']}"}.get(self.what, "")
        status = f"{self.code} {self.enhanced}".strip()
        return f"{settings['host']}:{settings['port']} refuses the {self.what}{whose} ({status}); {self.advice()}"

    def quotation(self, settings: dict) -> str:
        reply = re.sub(rf"(?m)^{re.escape(self.enhanced)}", "", without_password(self.reply, settings))
        line = re.sub("[^ -~]", "?", " ".join(reply.split()))
        return line if len(line) <= REPLY_MAX else line[:REPLY_MAX] + "..."


def log_in(server: Any, settings: dict) -> None:
    """smtplib tries each mechanism in turn, and would lose the reply of a server that hangs up after the first."""
    import smtplib
    refusals, authenticate = [], server.auth

    def recording(*words: Any, **options: Any) -> Any:
        try:
            return authenticate(*words, **options)
        except smtplib.SMTPAuthenticationError as why:
            refusals.append(Refused("login", why.smtp_code, why.smtp_error))
            raise

    server.auth = recording
    try:
        server.login(settings["user"], settings["password"])
    except OSError as why:
        if not refusals:
            raise
        raise next((one for one in refusals if one.code in (534, 535)), refusals[0]) from why


def require(what: str, code: int, reply: bytes) -> None:
    if code // 100 != 2:
        raise Refused(what, code, reply)


def try_recipient(server: Any, settings: dict, recipient: str | None) -> None:
    """Postfix refuses a sender or a client only at this point. The sender's own address need not have a mailbox."""
    code, reply = server.rcpt(recipient or settings["from"])
    words = re.sub(rb"\S*@\S*", b"", reply)
    if re.search(rb"(?i)sender address rejected|sender verify failed|^5\.1\.[78]\b", words):
        require("sender", code, reply)
    # 5.7.x is a refusal by policy, whatever its wording.
    policy = reply.startswith(b"5.7.") and not (recipient and b"Recipient address rejected" in reply)
    if code == 530 or policy or (not reply.startswith(b"5.1.") and re.search(rb"(?i)client host|\bauth|relay", words)):
        require("client", code, reply)
    if recipient:
        require("recipient", code, reply)
    elif code >= 500 and re.search(rb"(?i)\bsender\b", words):
        require("sender", code, reply)
    elif code >= 500 and not re.search(ABOUT_THE_MAILBOX, words):
        require("client", code, reply)


@contextlib.contextmanager
def connected(settings: dict) -> Iterator[Any]:
    """After the login."""
    import smtplib
    import ssl
    address = settings["host"].strip("[]"), settings["port"], guest.public()["fqdn"]
    context = ssl.create_default_context()
    server = None
    try:
        server = (smtplib.SMTP_SSL(*address, timeout=SECONDS, context=context) if settings["security"] == "tls"
                  else smtplib.SMTP(*address, timeout=SECONDS))
        if settings["security"] == "starttls":
            server.starttls(context=context)
        server.ehlo_or_helo_if_needed()
        if settings["user"]:
            log_in(server, settings)
        yield server
        with contextlib.suppress(OSError):
            server.rset()
            server.quit()
    except smtplib.SMTPResponseException as why:
        raise Refused("connection", why.smtp_code, why.smtp_error) from why
    finally:
        if server:
            server.close()


def try_envelope(settings: dict, recipient: str | None) -> None:
    """Everything before the message itself."""
    with connected(settings) as server:
        require("sender", *server.mail(settings["from"]))
        try_recipient(server, settings, recipient)


def send(message: dict) -> None:
    """Sends {from, to, subject, body} for a guest without an application that does. Failures are an OSError."""
    import email.message
    import email.utils
    mail = email.message.EmailMessage()
    mail["From"], mail["To"], mail["Subject"] = message["from"], message["to"], message["subject"]
    mail["Date"], mail["Message-ID"] = email.utils.formatdate(), email.utils.make_msgid(domain=guest.public()["fqdn"])
    mail["Auto-Submitted"] = "auto-generated"
    mail.set_content(message["body"], cte="quoted-printable")
    try:
        with connected(stored()) as server:
            server.send_message(mail)
    except Refused as why:
        raise OSError(why.text(stored())) from None


def check(settings: dict, recipient: str | None = None) -> str | None:
    """With a recipient, the text is for an administrator's test and quotes the server."""
    remove(REFUSAL)
    try:
        try_envelope(settings, recipient)
    except Refused as why:
        text = why.text(settings)
        if why.what == "login" or (why.what in ("sender", "client") and not why.temporary):
            guest.put(REFUSAL, text, 0o600)
        return f'{text}. Server reply: "{why.quotation(settings)}"' if recipient else text
    except OSError as why:
        return f"{settings['host']}:{settings['port']}: {why}"
    return None


def problem() -> str | None:
    """Logs in and offers the sender address, without sending."""
    if not (settings := stored()):
        return None
    if os.path.exists(REFUSAL) and 0 <= time.time() - os.path.getmtime(REFUSAL) < REFUSAL_SECONDS:
        return str(guest.get(REFUSAL))
    return check(settings)


def test(application: str, send: Callable[[dict], object]) -> None:
    """The body of a recipe's `mail` hook. `send` gets {from, to, subject, body}."""
    request = json.load(sys.stdin)
    if wanted(request) != stored():
        sys.exit("the guest does not have the current settings yet; run 'richtfest apply --node' on its node")
    if text := check(stored(), request["to"]):
        sys.exit(text)
    send({"from": stored()["from"], "to": request["to"], "subject": f"Test message from {application}",
          "body": f"{application} on {guest.public()['fqdn']} can send mail.\n"})
