# SPDX-License-Identifier: GPL-3.0-or-later
"""Part of Tryton's module richtfest: a login gets the user with the account's GUID, whatever the name has become."""
import contextvars
from typing import Any

from trytond.pool import PoolMeta
from trytond.transaction import Transaction

found: contextvars.ContextVar[list | None] = contextvars.ContextVar("accounts of this login", default=None)


def claim(guid: str, name: str) -> None:
    """See tryton_identity.py."""
    Transaction().connection.cursor().execute("SELECT richtfest_claim(%s, %s, true, true, %s::text[])",
                                              (guid, name, [name.lower()]))


class User(metaclass=PoolMeta):
    __name__ = "res.user"

    @classmethod
    def ldap_search_user(cls, login: str, server: Any, attrs: list | None = None) -> list:
        accounts = found.get()
        if accounts is None or attrs != ["sAMAccountName"]:
            return super().ldap_search_user(login, server, attrs=attrs)  # type: ignore[misc]
        users = super().ldap_search_user(login, server, attrs=[*attrs, "objectGUID"])  # type: ignore[misc]
        if len(users) == 1:
            values = users[0][1]
            accounts.append((values["objectGUID"][0].strip("{}").lower(), values["sAMAccountName"][0]))
            claim(*accounts[0])
        return users

    @classmethod
    def _login_ldap(cls, login: str, parameters: dict) -> int | None:
        """The second claim adopts the user that a first login has created."""
        accounts: list = []
        if isinstance(parameters.get("password"), str):  # ldap3 would normalize text, such as a superscript digit
            parameters = parameters | {"password": parameters["password"].encode()}
        token = found.set(accounts)
        try:
            if user := super()._login_ldap(login, parameters):  # type: ignore[misc]
                claim(*accounts[0])
            return user
        finally:
            found.reset(token)
