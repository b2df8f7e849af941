# SPDX-License-Identifier: GPL-3.0-or-later
"""An SMTP server in a network namespace that keeps what it receives."""

import contextlib
import email
import email.policy
from collections.abc import Iterator
from typing import Any

from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import in_network


class Mailbox:
    def __init__(self) -> None:
        self.messages: list[Any] = []

    async def handle_DATA(self, _server: object, _session: object, envelope: Any) -> str:  # noqa: N802
        self.messages.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        return "250 OK"

    def take(self) -> list[str]:
        """The lines of all messages since the last call."""
        messages, self.messages = self.messages, []
        return [line for message in messages for line in message.get_content().splitlines() if line]


@contextlib.contextmanager
def mail_server(network: str, address: str) -> Iterator[Mailbox]:
    try:
        from aiosmtpd.controller import Controller
    except ImportError:
        raise LabMissing("aiosmtpd is not installed (apt install python3-aiosmtpd)") from None
    mailbox = Mailbox()
    with in_network(network):
        server = Controller(mailbox, address, 25, ready_timeout=120, server_hostname="mail.test.example")
        server.start()
    try:
        yield mailbox
    finally:
        server.stop()
