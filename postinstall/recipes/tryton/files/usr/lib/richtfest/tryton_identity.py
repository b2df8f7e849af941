# SPDX-License-Identifier: GPL-3.0-or-later
"""The table that ties Tryton's users to the directory's GUIDs. The account hook and each login update it."""
import subprocess
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import tryton

MODULE = "/usr/lib/python3/dist-packages/trytond/modules/richtfest"
# richtfest_claim: a user without a GUID is adopted by the first of `names` that fits. With `rename`, the user gets the
# login `wanted` (in its exact case only with `exact`), and another user gives it up. Users 0 and 1 are root and admin.
SCHEMA = """
CREATE TABLE IF NOT EXISTS richtfest_identity (
    guid text PRIMARY KEY, user_id integer UNIQUE NOT NULL REFERENCES res_user ON DELETE CASCADE);
CREATE OR REPLACE FUNCTION richtfest_claim(person text, wanted text, rename boolean, exact boolean, names text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    own integer := (SELECT user_id FROM richtfest_identity WHERE guid = person);
BEGIN
    IF own IS NULL THEN
        INSERT INTO richtfest_identity SELECT person, id FROM res_user
            WHERE id > 1 AND lower(login) = ANY (names) AND id NOT IN (SELECT user_id FROM richtfest_identity)
            ORDER BY array_position(names, lower(login)::text), id LIMIT 1 RETURNING user_id INTO own;
    END IF;
    IF rename AND lower(wanted) NOT IN (SELECT lower(login) FROM res_user WHERE id <= 1) THEN
        UPDATE res_user u SET login = left(login, 11) || '.' ||
                coalesce((SELECT left(guid, 8) FROM richtfest_identity WHERE user_id = u.id), id::text)
            WHERE lower(login) = lower(wanted) AND id IS DISTINCT FROM own;
        UPDATE res_user SET login = wanted WHERE id = own AND login <> wanted AND (exact OR lower(login) <> wanted);
    END IF;
END $$;
"""


def literal(text: str) -> str:
    return f"convert_from(decode('{text.encode().hex()}', 'hex'), 'UTF8')"


def execute(statements: str) -> None:
    """In one transaction, with the schema, which a restored disk may lack."""
    guest.wait_for("PostgreSQL", lambda: guest.ask("pg_isready", "--quiet")[0] == 0)
    tryton.as_tryton("psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "tryton", text=True,
                     input=f"SET client_min_messages = warning; BEGIN; {SCHEMA} {statements} COMMIT;",
                     stdout=subprocess.DEVNULL)


def install_caller() -> None:
    route = "def caller(request, database_name):\n"
    opens = '    if request.args.get("open") == "1":\n        return opening.redirect(request, database_name)\n'
    guest.put(f"{MODULE}/opening.py", guest.get("/usr/lib/richtfest/tryton_caller.py"), restart=True)
    if opens not in (text := guest.get(f"{MODULE}/routes.py")):
        text = text.replace("from .phone ", "from . import opening\nfrom .phone ").replace(route, route + opens)
        guest.put(f"{MODULE}/routes.py", text, restart=True)
    if "opening" not in (text := guest.get(f"{MODULE}/__init__.py")):
        text += '    Pool.register(routes.opening.Open, module="richtfest", type_="wizard")\n'
        guest.put(f"{MODULE}/__init__.py", text, restart=True)


def install() -> None:
    """The node does not replace Tryton's module in existing guests, so its newer parts are copied into it."""
    execute("")
    install_caller()
    guest.put(f"{MODULE}/login.py", guest.get("/usr/lib/richtfest/tryton_login.py"), restart=True)
    if "login.User" not in (text := guest.get(f"{MODULE}/__init__.py")):
        text = text.replace("from . import ", "from . import login, ").replace("res.User,", "res.User, login.User,")
        guest.put(f"{MODULE}/__init__.py", text, restart=True)
