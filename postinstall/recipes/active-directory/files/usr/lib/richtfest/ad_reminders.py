# SPDX-License-Identifier: GPL-3.0-or-later
"""Mail to users whose password is about to expire."""
import json
import sys
import time
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import ad_users
import guest
import outgoing_mail
import timers
from ad_users import text

STATE = ad.STATE + "/reminders.json"  # {sent: {GUID: [expiry, days]}, failed: [NAME]}
UNIT = "richtfest-password-reminders"
DAYS = (1, 3, 7, 14)
EXPIRY = "msDS-UserPasswordExpiryTimeComputed"
SUBJECT = "Ihr Passwort läuft ab / Your password expires: {when}"
BODY = """Das Passwort für {name} läuft am {when} ab. Bitte ändern Sie es vorher{german}

The password of {name} expires on {when}. Please change it before then{english}
"""


def configure(g: dict) -> None:
    outgoing_mail.configure(g)
    timers.install(UNIT, "remind users of expiring passwords", "ad-reminders", "OnCalendar=07:00\nPersistent=true")
    if g["settings"].get("password_age_days") and not g.get("mail"):
        guest.note("passwords expire without a reminder until the profile has `mail`")


def message(user: Any, expiry: float) -> dict:
    portal = guest.public().get("portal")
    words = {"name": text(user, "sAMAccountName"), "when": time.strftime("%Y-%m-%d %H:%M", time.localtime(expiry)),
             "german": f":\n{portal}" if portal else ", unter Windows mit Strg+Alt+Entf.",
             "english": f":\n{portal}" if portal else ", on Windows with Ctrl+Alt+Del."}
    return {"from": outgoing_mail.stored()["from"], "to": text(user, "mail"), "subject": SUBJECT.format(**words),
            "body": BODY.format(**words)}


def stored() -> dict:
    return {"sent": {}, "failed": []} | dict(json.loads(guest.get(STATE) or "{}"))


def send_due(db: Any) -> None:
    """One message for each of DAYS, or for the latest if the guest was off. A failed one is repeated the next day."""
    state: dict = stored() | {"failed": []}
    for user in ad_users.persons(db, "(mail=*)", [*ad_users.ATTRIBUTES, EXPIRY]) if outgoing_mail.stored() else []:
        guid, expiry = ad_users.identity(user)["id"], ad_users.seconds(text(user, EXPIRY))
        days = next((days for days in DAYS if 0 < expiry - time.time() <= days * 86400), None)
        if not days or ad_users.is_disabled(user) or ad_users.has_expired(user) or (
                state["sent"].get(guid) == [expiry, days]):
            continue
        try:
            outgoing_mail.send(message(user, expiry))
            state["sent"][guid] = [expiry, days]
        except (OSError, ValueError) as why:
            guest.say(outgoing_mail.without_password(f"{text(user, 'mail')}: {why}", outgoing_mail.stored()))
            state["failed"].append(text(user, "sAMAccountName"))
        guest.put(STATE, json.dumps(state), 0o600)
    guest.put(STATE, json.dumps(state), 0o600)


def warning() -> str | None:
    failed = stored()["failed"]
    return (f"the password reminder to {failed[0]} was not sent; see 'journalctl -u {UNIT}' in the guest"
            if failed else None)
