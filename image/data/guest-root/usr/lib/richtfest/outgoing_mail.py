# SPDX-License-Identifier: GPL-3.0-or-later
"""The profile's `mail` in a guest: {host, port, security: tls, starttls or none, from, user, password}."""
import contextlib
import json
import os
import sys
import time
from collections.abc import Callable

sys.path.insert(0, "/usr/lib/richtfest")
import guest

SETTINGS = "/etc/richtfest/mail.json"
REFUSAL = "/run/richtfest-mail-refused"
REFUSAL_SECONDS = 3500  # providers lock a mailbox after repeated wrong passwords
SECONDS = 10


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


def log_in(settings: dict) -> None:
    import smtplib
    import ssl
    address = settings["host"].strip("[]"), settings["port"], guest.public()["fqdn"]
    context = ssl.create_default_context()
    with (smtplib.SMTP_SSL(*address, timeout=SECONDS, context=context) if settings["security"] == "tls"
          else smtplib.SMTP(*address, timeout=SECONDS)) as server:
        if settings["security"] == "starttls":
            server.starttls(context=context)
        server.ehlo_or_helo_if_needed()
        if settings["user"]:
            server.login(settings["user"], settings["password"])


def problem() -> str | None:
    """Logs in without sending. The text omits the server's reply, which may differ each time and repeat the alert."""
    if not (settings := stored()):
        return None
    if os.path.exists(REFUSAL) and 0 <= time.time() - os.path.getmtime(REFUSAL) < REFUSAL_SECONDS:
        return str(guest.get(REFUSAL))
    import smtplib
    server = f"{settings['host']}:{settings['port']}"
    remove(REFUSAL)
    try:
        log_in(settings)
    except smtplib.SMTPAuthenticationError as why:
        text = f"{server} refuses the login of {settings['user']} ({why.smtp_code}); run 'richtfest mail login'"
        guest.put(REFUSAL, text, 0o600)
        return text
    except smtplib.SMTPResponseException as why:
        return f"{server} answers with error {why.smtp_code}"
    except OSError as why:
        return f"{server}: {why}"
    return None


def test(application: str, send: Callable[[dict], object]) -> None:
    """The body of a recipe's `mail` hook. `send` gets {from, to, subject, body}."""
    request = json.load(sys.stdin)
    if wanted(request) != stored():
        sys.exit("the guest does not have the current settings yet; run 'richtfest apply --node' on its node")
    remove(REFUSAL)
    if text := problem():
        sys.exit(text)
    send({"from": stored()["from"], "to": request["to"], "subject": f"Test message from {application}",
          "body": f"{application} on {guest.public()['fqdn']} can send mail.\n"})
