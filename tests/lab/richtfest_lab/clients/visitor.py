# SPDX-License-Identifier: GPL-3.0-or-later
"""A visitor who keeps requesting a page while its application changes."""

import concurrent.futures
import contextlib
import threading
from collections.abc import Callable, Iterable, Iterator

from richtfest_lab.clients import web
from richtfest_lab.errors import LabError


def answer(site: web.Site, path: str = "/") -> str:
    """The page's text, or else "status N" or "no answer"."""
    with contextlib.suppress(LabError):
        page = site.ask("GET", path)
        return str(page.text.strip()) if page.status == 200 else f"status {page.status}"
    return "no answer"


@contextlib.contextmanager
def under_load(ask: Callable[[], Iterable[str]], pause: float) -> Iterator[set[str]]:
    """Yields the set of all answers until the block ends."""
    def repeat() -> None:
        while not stop.wait(pause):
            seen.update(ask())

    seen: set[str] = set()
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asking = pool.submit(repeat)
        try:
            yield seen
        finally:
            stop.set()
        asking.result()
