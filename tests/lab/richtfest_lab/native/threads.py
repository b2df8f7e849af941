# SPDX-License-Identifier: GPL-3.0-or-later
"""Threads whose failure is not lost."""

import threading
from collections.abc import Callable


def background(fail: Callable[[], None], work: Callable[..., object], *arguments: object) -> threading.Thread:
    """Calls `fail` while it handles an exception of `work`."""
    def run() -> None:
        try:
            work(*arguments)
        except Exception:
            fail()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread
