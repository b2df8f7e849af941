# SPDX-License-Identifier: GPL-3.0-or-later
"""An SMTP server in a network namespace that keeps what it receives."""

import contextlib
import email
import email.policy
import ssl
from collections.abc import Iterator
from typing import Any

from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import in_network

USER, PASSWORD = "office@test.example", "p@ss:w/rd%20 +'\"$x#"


class Mailbox:
    def __init__(self) -> None:
        self.messages: list[Any] = []
        self.clients: list[str] = []  # the address that each message came from
        self.password, self.logins = PASSWORD, 0
        self.refusals: dict[str, str] = {}  # the reply to AUTH, MAIL or RCPT; after a 421 to AUTH, the server hangs up
        self.resets = 0

    async def handle_AUTH(self, server: Any, _session: object, _envelope: object, _words: object) -> Any:  # noqa: N802
        from aiosmtpd.smtp import MISSING
        if not (reply := self.refusals.get("AUTH")):
            return MISSING
        self.logins += 1
        if reply.startswith("421"):
            await server.push(reply)
            server.transport.close()
        return reply

    async def handle_MAIL(self, *_: object) -> Any:  # noqa: N802
        from aiosmtpd.smtp import MISSING
        return self.refusals.get("MAIL", MISSING)

    async def handle_RCPT(self, *_: object) -> Any:  # noqa: N802
        from aiosmtpd.smtp import MISSING
        return self.refusals.get("RCPT", MISSING)

    async def handle_RSET(self, *_: object) -> str:  # noqa: N802
        self.resets += 1
        return "250 OK"

    def authenticate(self, _server: object, _session: object, _envelope: object, _mechanism: str, login: Any) -> Any:
        from aiosmtpd.smtp import AuthResult
        self.logins += 1
        return AuthResult(success=tuple(login) == (USER.encode(), self.password.encode()), handled=False)

    async def handle_DATA(self, _server: object, session: Any, envelope: Any) -> str:  # noqa: N802
        self.clients.append(session.peer[0])
        self.messages.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        return "250 OK"

    def take(self) -> list[str]:
        """The lines of all messages since the last call."""
        messages, self.messages = self.messages, []
        return [line for message in messages for line in message.get_body(("plain",)).get_content().splitlines()
                if line]


@contextlib.contextmanager
def mail_server(network: str, address: str, port: int = 25, identity: tuple[str, ...] = ()) -> Iterator[Mailbox]:
    """With `identity` (certificate, key), it requires STARTTLS and the login of USER; on port 465, implicit TLS."""
    try:
        from aiosmtpd.controller import Controller
    except ImportError:
        raise LabMissing("aiosmtpd is not installed (apt install python3-aiosmtpd)") from None
    mailbox = Mailbox()
    options: dict[str, Any] = {}
    if identity:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*identity)
        options = {"authenticator": mailbox.authenticate} | (
            {"ssl_context": context, "auth_require_tls": False} if port == 465 else
            {"tls_context": context, "require_starttls": True, "auth_required": True})
    with in_network(network):
        server = Controller(mailbox, address, port, ready_timeout=120, server_hostname="mail.test.example", **options)
        server.start()
    try:
        yield mailbox
    finally:
        server.stop()
