# SPDX-License-Identifier: GPL-3.0-or-later
"""Part of Tryton's module richtfest: `caller?phone=NUMBER&open=1` opens the caller's party in the web client.

The web client keeps its session to itself, so the request is anonymous. It only redirects to a wizard, which searches
with the rights of the user who has logged in."""
import json
import urllib.parse
from typing import Any

from trytond.config import config
from trytond.exceptions import UserError
from trytond.pool import Pool
from trytond.protocols.wrappers import Response
from trytond.pyson import PYSONEncoder
from trytond.transaction import Transaction, check_access
from trytond.wizard import StateAction, Wizard

from .phone import country_code, like_pattern, normal_number

SHORTEST, LONGEST = 3, 40
UNKNOWN = {"de": "Kein Kontakt hat die Nummer {}.", "en": "No contact has the number {}."}


def number_of(phone: str) -> str | None:
    number = normal_number(phone, country_code(config))
    return number if len(phone) <= LONGEST and len(number.lstrip("+")) >= SHORTEST else None


def redirect(request: Any, database: str) -> Response:
    if not (number := number_of(request.args.get("phone", ""))):
        return Response("Bad number\n", 400, content_type="text/plain")
    context = urllib.parse.quote(json.dumps({"phone": number}), safe="")
    target = f"/#{urllib.parse.quote(database, safe='')}/wizard/{Open.__name__};context={context}"
    return Response("", 302, {"Location": target, "Cache-Control": "no-store"})


def parties_with(number: str) -> list[int]:
    with check_access():
        found = Pool().get("party.contact_mechanism").search([
            ("type", "in", ["phone", "mobile", "fax", "other"]), ("value", "like", like_pattern(number)),
            ("party.active", "=", True)])
        return sorted({one.party.id for one in found if normal_number(one.value, country_code(config)) == number})


class Open(Wizard):
    "Caller"
    __name__ = "richtfest.caller"
    start = StateAction("party.act_party_form")

    @classmethod
    def check_access(cls) -> None:
        """Tryton's own check refuses a wizard without an action, which would need an update of the database."""
        with check_access():
            Pool().get("ir.model.access").check("party.party", "read")

    def do_start(self, action: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        number = number_of(str(Transaction().context.get("phone", "")))
        if not (parties := parties_with(number) if number else []):
            raise UserError(UNKNOWN.get(Transaction().language[:2], UNKNOWN["en"]).format(number or ""))
        if len(parties) > 1:
            return action | {"pyson_domain": PYSONEncoder().encode([("id", "in", parties)])}, {}
        return action | {"views": action["views"][::-1]}, {"res_id": parties}
