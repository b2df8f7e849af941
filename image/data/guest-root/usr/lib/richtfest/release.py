# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades a recipe's application to another release archive.

The recipe's upgrade_application.py provides NAME, TREE (the application's directory), version(tree) and
install(tree, old, new), which puts the unpacked release in place. An optional obstacle(old, new) says why a release
cannot be installed. Failures are RuntimeErrors.
"""
import hashlib
import http.client
import os
import re
import shutil
import sys
import types
import urllib.parse
import urllib.request
import zipfile

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import unpack

Version = tuple[int, ...]
FORMATS = {b"BZh": "tar.bz2", b"\x1f\x8b": "tar.gz", b"\xfd7zXZ": "tar.xz", b"PK": "zip"}
TIMEOUT = 120
STAGE = ".upgrade"  # appended to the application's directory


def parse(text: str) -> Version:
    return tuple(int(part) for part in re.findall(r"\d+", text)[:3])


def show(version: Version) -> str:
    return ".".join(map(str, version))


def proxies(host: str | None) -> dict[str, str]:
    """apt's configuration is where the guest has the profile's proxy."""
    for key in (f"Acquire::http::Proxy::{host}", "Acquire::http::Proxy"):
        if value := guest.ask("apt-config", "dump", "--format=%v%n", key)[1].partition("\n")[0]:
            return {} if value == "DIRECT" else {"http": value, "https": value}
    return {}


def download(url: str, sha256: str, path: str) -> None:
    """Messages name only the host, because the URL may hold a token."""
    host = urllib.parse.urlsplit(url).hostname
    opener = urllib.request.build_opener(urllib.request.ProxyHandler(proxies(host)))
    try:
        with opener.open(url, timeout=TIMEOUT) as response, open(path, "wb") as file:
            shutil.copyfileobj(response, file, 1 << 20)
    except (OSError, http.client.HTTPException) as why:
        cause = why if isinstance(why, OSError) else type(why).__name__
        raise RuntimeError(f"cannot download the release from {host}: {cause}") from None
    with open(path, "rb") as file:
        found = hashlib.file_digest(file, "sha256").hexdigest()
    if found != sha256.lower():
        raise RuntimeError(f"the release from {host} has the checksum {found}, not {sha256}")


def extract(path: str, tree: str) -> None:
    with open(path, "rb") as file:
        start = file.read(8)
    kind = next((kind for magic, kind in FORMATS.items() if start.startswith(magic)), None)
    if not kind:
        raise RuntimeError("the release is neither a compressed tar archive nor a ZIP file")
    os.mkdir(tree)
    try:
        unpack.archive(kind, path, 1, tree)
    except (EOFError, zipfile.BadZipFile) as why:
        raise RuntimeError(f"the release archive is damaged: {why}") from None
    unpack.ordinary_modes(tree)


def replace(tree: str, new: str) -> None:
    """Puts `new` in the place of `tree`, which moves beside `new` and is removed with it."""
    os.rename(tree, new + ".previous")
    os.rename(new, tree)


def obstacle(application: types.ModuleType, old: Version, new: Version) -> str | None:
    if new < old:
        return f"{application.NAME} cannot be downgraded from {show(old)} to {show(new)}"
    return application.obstacle(old, new) if hasattr(application, "obstacle") else None


def discard(application: types.ModuleType) -> None:
    shutil.rmtree(application.TREE + STAGE, ignore_errors=True)


def stage(application: types.ModuleType, wanted: dict) -> Version:
    """Unpacks the release beside the application, unless it is there already, and returns its version."""
    work = application.TREE + STAGE
    if guest.get(work + "/sha256") != wanted["sha256"]:
        discard(application)
        os.mkdir(work)
        download(wanted["url"], wanted["sha256"], work + "/archive")
        extract(work + "/archive", work + "/tree")
        os.unlink(work + "/archive")
        os.sync()
        with open(work + "/sha256", "w") as file:
            file.write(wanted["sha256"])
    return application.version(work + "/tree")


def prepare(application: types.ModuleType, wanted: dict) -> str | None:
    """Downloads and checks the release without touching the application. Returns a note if it is not to be installed.

    `wanted` has url and sha256, and a version if the node chose it.
    """
    old = application.version(application.TREE)
    if "version" in wanted:
        pinned = parse(wanted["version"])
        why = "the node knows no newer release" if pinned <= old else obstacle(application, old, pinned)
        if why:
            return f"{application.NAME} stays at {show(old)}: {why}; name one with --release"
    try:
        new = stage(application, wanted)
        if why := obstacle(application, old, new):
            raise RuntimeError(why)
    except BaseException:
        discard(application)
        raise
    return f"{application.NAME} is at {show(old)} already" if new == old else None


def upgrade(application: types.ModuleType, wanted: dict) -> str:
    """Returns a note for the administrator."""
    try:
        if note := prepare(application, wanted):
            return note
        old, new = application.version(application.TREE), stage(application, wanted)
        os.unlink(application.TREE + STAGE + "/sha256")  # install() changes the staged tree
        application.install(application.TREE + STAGE + "/tree", old, new)
    finally:
        discard(application)
    return f"{application.NAME} was upgraded from {show(old)} to {show(new)}"
