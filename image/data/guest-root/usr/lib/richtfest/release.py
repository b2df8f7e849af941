# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades a recipe's application to another release archive.

The recipe's upgrade_application.py provides NAME, TREE (the application's directory), version(tree) and
install(tree, old, new), which puts the unpacked release in place. An optional obstacle(old, new) says why a release
cannot be installed. An application with apps adds apps(), the installed versions by name, and app_version(tree, name);
its install() then gets the unpacked apps by name as a fourth argument, and None as `tree` if only apps change.
Failures are RuntimeErrors.

A release is {"url", "sha256" or "sha512"}, with a "version" and perhaps "mirrors" and "strip" if the node chose it.
"sha512" is the checksum that the publisher signed. "apps" lists such releases with their "name". Without that key,
install() gets None for the apps and may look for compatible ones itself.
"""
import errno
import glob
import hashlib
import http.client
import json
import os
import re
import shutil
import sys
import time
import types
import urllib.error
import urllib.parse
import urllib.request
import zipfile
from typing import BinaryIO, NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import unpack

FORMATS = {b"BZh": "tar.bz2", b"\x1f\x8b": "tar.gz", b"\xfd7zXZ": "tar.xz", b"PK": "zip"}
TIMEOUT = 120
SIZE_MAX = 2 << 30
SUPPORT = "/var/lib/richtfest/end-of-support.json"  # {major version: day}, as the publisher has announced
PAUSES = (1, 5, 15, 30, 60)  # seconds between attempts that bring nothing
PARTIAL = ".download-"  # after the application's directory, and before the checksum; a later upgrade resumes it
STAGE = ".upgrade"  # appended to the application's directory


class Version(NamedTuple):
    """A pre-release sorts below its final release, and by its suffix: alpha, beta, rc."""

    major: int
    minor: int
    patch: int
    final: bool = True
    suffix: str = ""


def parse(text: str) -> Version:
    found = re.search(r"(\d+)(?:\.(\d+))?(?:\.(\d+))?[\d.]*[ -]*([^+]*)", text.strip().lower())
    major, minor, patch, suffix = found.groups("0") if found else ("0", "0", "0", "")
    return Version(int(major), int(minor), int(patch), not suffix, suffix)


def numbers(version: Version) -> str:
    return f"{version.major}.{version.minor}.{version.patch}"


def show(version: Version) -> str:
    return numbers(version) if version.final else f"{numbers(version)}-{version.suffix}"


def proxies(host: str | None) -> dict[str, str]:
    """apt's configuration is where the guest has the profile's proxy."""
    for key in (f"Acquire::http::Proxy::{host}", "Acquire::http::Proxy"):
        if value := guest.ask("apt-config", "dump", "--format=%v%n", key)[1].partition("\n")[0]:
            return {} if value == "DIRECT" else {"http": value, "https": value}
    return {}


def checksum(wanted: dict) -> tuple[str, str]:
    algorithm = "sha512" if "sha512" in wanted else "sha256"
    return algorithm, wanted[algorithm].lower()


def append_rest(url: str, file: BinaryIO) -> None:
    """Continues at the file's end, or from its start if the server ignores the range."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler(proxies(urllib.parse.urlsplit(url).hostname)))
    headers = {"Range": f"bytes={file.tell()}-"} if file.tell() else {}
    with opener.open(urllib.request.Request(url, headers=headers), timeout=TIMEOUT) as response:
        if response.status != http.HTTPStatus.PARTIAL_CONTENT:
            file.seek(0)
            file.truncate()
        while file.tell() <= SIZE_MAX and (block := response.read1(1 << 20)):
            file.write(block)
        if getattr(response, "length", None) and file.tell() <= SIZE_MAX:
            raise ConnectionError("the connection ended early")


def transfer(url: str, file: BinaryIO) -> None:
    """Once a part has arrived, it outlasts an outage of a few minutes."""
    pauses = list(PAUSES)
    while True:
        before = file.tell()
        try:
            return append_rest(url, file)
        except urllib.error.HTTPError as why:
            if why.code != http.HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:  # then the file may be complete
                raise
            return None
        except (OSError, http.client.HTTPException) as why:
            if file.tell() > before:
                pauses = list(PAUSES)
            elif not before or not pauses or getattr(why, "errno", None) == errno.ENOSPC:
                raise
            else:
                time.sleep(pauses.pop(0))


def download_from(url: str, wanted: dict, path: str) -> None:
    """Messages name only the host, because the URL may hold a token."""
    host, (algorithm, expected) = urllib.parse.urlsplit(url).hostname, checksum(wanted)
    what = f"the app {wanted['name']}" if "name" in wanted else "the release"
    with open(path, "a+b") as file:
        resumed = file.tell() > 0
        try:
            transfer(url, file)
        except (OSError, http.client.HTTPException) as why:
            cause = why if isinstance(why, OSError) else type(why).__name__
            raise RuntimeError(f"cannot download {what} from {host}: {cause}") from None
        size = file.tell()
        file.seek(0)
        found = hashlib.file_digest(file, algorithm).hexdigest()
    if found == expected:
        return None
    os.unlink(path)
    if resumed:  # the previous server may have sent the wrong part
        return download_from(url, wanted, path)
    if size > SIZE_MAX:
        raise RuntimeError(f"{what} from {host} is larger than {SIZE_MAX >> 30} GiB")
    raise RuntimeError(f"{what} from {host} does not match the publisher's signature" if algorithm == "sha512"
                       else f"{what} from {host} has the checksum {found}, not {expected}")


def download(wanted: dict, path: str) -> None:
    failures = []
    for url in [wanted["url"], *wanted.get("mirrors", [])]:
        try:
            return download_from(url, wanted, path)
        except RuntimeError as why:
            failures.append(str(why))
    if "version" in wanted and "sha256" in wanted and "name" not in wanted:
        failures.append("to use a copy on a server that the guest can reach, name it with --release")
    raise RuntimeError("; ".join(failures))


def extract(path: str, tree: str, strip: int = 1) -> None:
    with open(path, "rb") as file:
        start = file.read(8)
    kind = next((kind for magic, kind in FORMATS.items() if start.startswith(magic)), None)
    if not kind:
        raise RuntimeError("the release is neither a compressed tar archive nor a ZIP file")
    os.mkdir(tree)
    try:
        unpack.archive(kind, path, strip, tree)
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


def stage(application: types.ModuleType, wanted: dict) -> str:
    """Unpacks a release or an app beside the application, unless it is there already, and returns its tree."""
    work = f"{application.TREE}{STAGE}/{checksum(wanted)[1][:32]}"
    if not os.path.exists(work + "/complete"):
        shutil.rmtree(work, ignore_errors=True)
        os.makedirs(work)
        partial = application.TREE + PARTIAL + os.path.basename(work)
        for other in set(glob.glob(application.TREE + PARTIAL + "*")) - {partial}:
            os.unlink(other)
        try:
            download(wanted, partial)
            os.rename(partial, work + "/archive")
        finally:
            if os.path.exists(partial) and not os.path.getsize(partial):
                os.unlink(partial)
        extract(work + "/archive", work + "/tree", wanted.get("strip", 1))
        os.unlink(work + "/archive")
        os.sync()
        open(work + "/complete", "w").close()
    return work + "/tree"


def confirm_version(application: types.ModuleType, wanted: dict, found: Version) -> None:
    """The signature covers the archive, but not the version that the server announces for it."""
    if "sha512" in wanted and found != parse(wanted["version"]):
        raise RuntimeError(f"the archive that was offered as {wanted.get('name', application.NAME)} "
                           f"{wanted['version']} contains {'' if found.final else 'the pre-release '}{show(found)}")


def stage_release(application: types.ModuleType, wanted: dict) -> tuple[str | None, str]:
    """Returns the tree to install, or None, and the note for the administrator."""
    old = application.version(application.TREE)
    if "sha512" in wanted and parse(wanted["version"]) == old:
        return None, f"{application.NAME} {show(old)} is the latest {old[0]}.x release"
    if "version" in wanted:
        offered = parse(wanted["version"])
        newer = offered > old and "url" in wanted
        why = obstacle(application, old, offered) if newer else "the node knows no newer release"
        if why:
            return None, f"{application.NAME} stays at {show(old)}: {why}; name one with --release"
    tree = stage(application, wanted)
    new = application.version(tree)
    if why := obstacle(application, old, new):
        raise RuntimeError(why)
    confirm_version(application, wanted, new)
    if new == old:
        return None, f"{application.NAME} is at {show(old)} already"
    return tree, f"{application.NAME} was upgraded from {show(old)} to {show(new)}"


def present_apps(application: types.ModuleType) -> dict[str, Version]:
    return application.apps() if hasattr(application, "apps") else {}


def stage_apps(application: types.ModuleType, wanted: dict) -> dict[str, str]:
    """Returns the trees of the apps that are newer than the installed ones."""
    trees, present = {}, present_apps(application)
    for app in wanted.get("apps", []):
        name = app["name"]
        if name in present and parse(app["version"]) > present[name]:
            trees[name] = stage(application, app)
            confirm_version(application, app, application.app_version(trees[name], name))
    return trees


def installed(application: types.ModuleType) -> dict:
    """For the node, which asks the publisher for newer releases."""
    return {"version": numbers(application.version(application.TREE)),
            "apps": {name: show(version) for name, version in present_apps(application).items()}}


def announced_support() -> dict[str, str]:
    return json.loads(guest.get(SUPPORT) or "{}")


def remember_support(wanted: dict) -> None:
    if "end_of_support" in wanted:
        major = str(parse(wanted["version"]).major)
        guest.put(SUPPORT, json.dumps(announced_support() | {major: wanted["end_of_support"]}) + "\n")


def prepare(application: types.ModuleType, wanted: dict) -> str | None:
    """Downloads and checks the release and its apps without touching the application. If there is nothing to install,
    it returns the note for the administrator."""
    remember_support(wanted)
    try:
        tree, note = stage_release(application, wanted)
        if stage_apps(application, wanted) or tree:
            return None
    except BaseException:
        discard(application)
        raise
    discard(application)
    return note


def upgrade(application: types.ModuleType, wanted: dict) -> str:
    """Returns a note for the administrator."""
    try:
        tree, note = stage_release(application, wanted)
        apps = stage_apps(application, wanted)
        old, before = application.version(application.TREE), present_apps(application)
        for staged in filter(None, (tree, *apps.values())):
            os.unlink(os.path.dirname(staged) + "/complete")  # install() changes the staged trees
        if tree or apps:
            more = [apps if "apps" in wanted else None] if hasattr(application, "apps") else []
            application.install(tree, old, application.version(tree) if tree else old, *more)
    finally:
        discard(application)
    return "; ".join([note, *(f"the app {name} was upgraded from {show(before[name])} to {show(version)}"
                              for name, version in present_apps(application).items()
                              if before.get(name, version) != version)])
