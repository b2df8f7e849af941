# SPDX-License-Identifier: GPL-3.0-or-later
"""Ties Dolibarr's users to the directory's GUIDs, which are in the column ref_ext."""
import json
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import guest
import member_accounts
import people
from people import Person

OURS = "ldap_sid LIKE 'directory%'"


def literal(text: str) -> str:
    return f"_utf8mb4 X'{text.encode().hex()}'"


def query(statements: str) -> str:
    return str(guest.run("mariadb", "--default-character-set=utf8mb4", "--skip-column-names", "--raw", "dolibarr",
                         input=statements, text=True, stdout=-1).stdout)


def row(person: Person) -> str:
    return f"{OURS} AND " + (f"ref_ext = {literal(person.id)}" if person.id else f"login = {literal(person.name)}")


def users() -> list[dict]:
    lines = query(f"""SELECT JSON_OBJECT('row', rowid, 'login', LOWER(login), 'guid', COALESCE(ref_ext, ''),
        'ours', COALESCE({OURS}, 0), 'mail', LOWER(COALESCE(email, '')), 'active', statut) FROM llx_user""")
    return [json.loads(line) for line in lines.split("\n") if line]


def adopt(rows: list[dict], everyone: list[Person]) -> str:
    """Users of release 0.2.0 have no GUID."""
    bound, statements = {user["guid"] for user in rows}, ""
    free = {user["login"]: user for user in rows if not user["guid"]}
    for person in people.in_claim_order(everyone):
        if person.id not in bound and (name := next(filter(free.get, [*person.former, person.name]), None)):
            user = free.pop(name)
            user["guid"] = person.id
            statements += f"UPDATE llx_user SET ref_ext = {literal(person.id)} WHERE rowid = {user['row']};"
    return statements


def claims(everyone: list[Person]) -> str:
    """The statements that give each user the present name. A session refers to the name, so it ends with a rename."""
    rows = users()
    ours, local = [user for user in rows if user["ours"]], {user["login"] for user in rows if not user["ours"]}
    statements, renames = adopt(ours, everyone), ""
    names = {person.id: person.name for person in everyone if person.holds_name() and person.name not in local}
    taken = set(names.values())
    for user in ours:
        parked = account_hook.parked_name(user["login"], user["guid"] or str(user["row"]))
        if (name := names.get(user["guid"], parked if user["login"] in taken else user["login"])) != user["login"]:
            statements += f"UPDATE llx_user SET login = 'renaming {user['row']}' WHERE rowid = {user['row']};"
            renames += (f"UPDATE llx_user SET login = {literal(name)}, flagdelsessionsbefore = UTC_TIMESTAMP() "
                        f"WHERE rowid = {user['row']};")
    return statements + renames


def warning() -> str | None:
    persons, rows = member_accounts.known_people(), users()
    for user in rows:
        person = persons.get(user["guid"], Person())
        if user["active"] and not user["mail"] and person.mail and any(
                other["mail"] == person.mail.lower() for other in rows):
            return (f"{user['login']} has no email address in Dolibarr, because another user has the same; run "
                    f"'richtfest user set {user['login']} --mail ADDRESS'")
    return None
