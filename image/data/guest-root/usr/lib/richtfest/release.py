# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades a recipe's application to another release archive.

The recipe's upgrade_application.py provides NAME, TREE (the application's directory), version(tree) and
install(tree, old, new), which puts the unpacked release in place. An optional obstacle(old, new) says why a release
cannot be installed. An application with apps adds apps(), the installed versions by name, and app_version(tree, name);
its install() then gets the unpacked apps by name as a fourth argument, and None as `tree` if only apps change.
An optional is_pre_release(tree) recognizes test versions of both. Failures are RuntimeErrors.

A release is {"url", "sha256" or "sha512"}, with a "version" if the node chose it. "sha512" is the checksum that the
publisher signed. "apps" lists such releases with their "name".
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
SIZE_MAX = 2 << 30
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


def checksum(wanted: dict) -> tuple[str, str]:
    algorithm = "sha512" if "sha512" in wanted else "sha256"
    return algorithm, wanted[algorithm].lower()


def download(wanted: dict, path: str) -> None:
    """Messages name only the host, because the URL may hold a token."""
    host, (algorithm, expected) = urllib.parse.urlsplit(wanted["url"]).hostname, checksum(wanted)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler(proxies(host)))
    digest, what = hashlib.new(algorithm), f"the app {wanted['name']}" if "name" in wanted else "the release"
    try:
        with opener.open(wanted["url"], timeout=TIMEOUT) as response, open(path, "wb") as file:
            while block := response.read(1 << 20):
                digest.update(block)
                if file.write(block) and file.tell() > SIZE_MAX:
                    raise RuntimeError(f"{what} from {host} is larger than {SIZE_MAX >> 30} GiB")
    except (OSError, http.client.HTTPException) as why:
        cause = why if isinstance(why, OSError) else type(why).__name__
        raise RuntimeError(f"cannot download {what} from {host}: {cause}") from None
    if digest.hexdigest() != expected:
        raise RuntimeError(f"{what} from {host} does not match the publisher's signature" if algorithm == "sha512"
                           else f"{what} from {host} has the checksum {digest.hexdigest()}, not {expected}")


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


def stage(application: types.ModuleType, wanted: dict) -> str:
    """Unpacks a release or an app beside the application, unless it is there already, and returns its tree."""
    work = f"{application.TREE}{STAGE}/{checksum(wanted)[1][:32]}"
    if not os.path.exists(work + "/complete"):
        shutil.rmtree(work, ignore_errors=True)
        os.makedirs(work)
        download(wanted, work + "/archive")
        extract(work + "/archive", work + "/tree")
        os.unlink(work + "/archive")
        os.sync()
        open(work + "/complete", "w").close()
    return work + "/tree"


def confirm_version(application: types.ModuleType, wanted: dict, tree: str, found: Version) -> None:
    """The signature covers the archive, but not the version that the server announces for it."""
    if "sha512" not in wanted:
        return
    offer = f"the archive that was offered as {wanted.get('name', application.NAME)} {wanted['version']}"
    if found != parse(wanted["version"]):
        raise RuntimeError(f"{offer} contains {show(found)}")
    if hasattr(application, "is_pre_release") and application.is_pre_release(tree):
        raise RuntimeError(f"{offer} contains a pre-release")


def stage_release(application: types.ModuleType, wanted: dict) -> tuple[str | None, str]:
    """Returns the tree to install, or None, and the note for the administrator."""
    old = application.version(application.TREE)
    if "sha512" in wanted and parse(wanted["version"]) == old:
        return None, f"{application.NAME} {show(old)} is the latest {old[0]}.x release"
    if "version" in wanted:
        offered = parse(wanted["version"])
        why = "the node knows no newer release" if offered <= old else obstacle(application, old, offered)
        if why:
            return None, f"{application.NAME} stays at {show(old)}: {why}; name one with --release"
    tree = stage(application, wanted)
    new = application.version(tree)
    if why := obstacle(application, old, new):
        raise RuntimeError(why)
    confirm_version(application, wanted, tree, new)
    if new == old:
        return None, f"{application.NAME} is at {show(old)} already"
    return tree, f"{application.NAME} was upgraded from {show(old)} to {show(new)}"


def stage_apps(application: types.ModuleType, wanted: dict) -> tuple[dict[str, str], list[str]]:
    """Returns the trees of the apps that are newer than the installed ones, and notes."""
    trees, notes, present = {}, [], application.apps() if wanted.get("apps") else {}
    for app in wanted.get("apps", []):
        name = app["name"]
        if name in present and parse(app["version"]) > present[name]:
            trees[name] = stage(application, app)
            confirm_version(application, app, trees[name], application.app_version(trees[name], name))
            notes.append(f"the app {name} was upgraded from {show(present[name])} to {app['version']}")
    return trees, notes


def installed(application: types.ModuleType) -> dict:
    """For the node, which asks the publisher for newer releases."""
    apps = application.apps() if hasattr(application, "apps") else {}
    return {"version": show(application.version(application.TREE)), "apps": {name: show(apps[name]) for name in apps}}


def prepare(application: types.ModuleType, wanted: dict) -> None:
    """Downloads and checks the release and its apps without touching the application."""
    try:
        stage_release(application, wanted)
        stage_apps(application, wanted)
    except BaseException:
        discard(application)
        raise


def upgrade(application: types.ModuleType, wanted: dict) -> str:
    """Returns a note for the administrator."""
    try:
        tree, note = stage_release(application, wanted)
        apps, notes = stage_apps(application, wanted)
        old = application.version(application.TREE)
        for staged in filter(None, (tree, *apps.values())):
            os.unlink(os.path.dirname(staged) + "/complete")  # install() changes the staged trees
        if tree or apps:
            application.install(tree, old, application.version(tree) if tree else old, *([apps] if apps else []))
    finally:
        discard(application)
    return "; ".join([note, *notes])
