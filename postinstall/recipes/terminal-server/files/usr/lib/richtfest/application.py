# SPDX-License-Identifier: GPL-3.0-or-later
"""Sessions that show one program instead of a desktop: the setting `application`."""
import ctypes
import os
import shlex
import shutil
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

SESSION = "/usr/lib/richtfest/ts-application"
# After Debian has chosen the session's program, and before it wraps that in D-Bus. Each login reads it.
HOOK = "/etc/X11/Xsession.d/56richtfest-application"
PATH = "/usr/local/bin:/usr/bin"
ANY_TYPE = 0


def command() -> list[str]:
    """Empty for a desktop."""
    return shlex.split(guest.public().get("settings", {}).get("application", ""))


def problem() -> str | None:
    words = command()
    if words and not shutil.which(words[0], path=PATH):
        return f"the application {words[0]} is not installed; install it in the guest, or correct `application`"
    return None


def configure() -> None:
    """A missing program fails the probe, but not this: the admin needs a provisioned guest to install it."""
    try:
        words = command()
    except ValueError as error:
        guest.never(f"`application` is not a command line: {error}")
    if words:
        guest.put(HOOK, f"# Written by richtfest; changes are overwritten.\nSTARTUP={SESSION}\n")
    elif os.path.exists(HOOK):
        os.unlink(HOOK)
    if text := problem():
        guest.note(text)


def window_count() -> int:
    """Of the windows that the window manager of $DISPLAY manages (_NET_CLIENT_LIST)."""
    x11, word = ctypes.CDLL("libX11.so.6"), ctypes.c_ulong
    x11.XOpenDisplay.restype = ctypes.c_void_p
    x11.XDefaultRootWindow.restype = x11.XInternAtom.restype = word
    if not (display := ctypes.c_void_p(x11.XOpenDisplay(None))):
        return 0
    kind, size, count, left, data = word(), ctypes.c_int(), word(), word(), ctypes.c_void_p()
    x11.XGetWindowProperty(display, word(x11.XDefaultRootWindow(display)),
                           word(x11.XInternAtom(display, b"_NET_CLIENT_LIST", 0)), word(0), word(1024), 0,
                           word(ANY_TYPE), *map(ctypes.byref, (kind, size, count, left, data)))
    x11.XFree(data)
    x11.XCloseDisplay(display)
    return count.value
