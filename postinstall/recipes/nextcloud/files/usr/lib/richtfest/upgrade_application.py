# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud's manual upgrade procedure, for release.py."""
import contextlib
import json
import os
import re
import shutil
import sys
from xml.etree import ElementTree

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import nextcloud
import release

NAME, TREE = "Nextcloud", nextcloud.TREE


def version(tree: str) -> release.Version:
    found = re.search(r"\$OC_VersionString\s*=\s*'([^']+)'", guest.get(tree + "/version.php") or "")
    if not found:
        raise RuntimeError("the archive is not a Nextcloud release: version.php is missing")
    return release.parse(found[1])


def occ(*words: str, **variables: str) -> str:
    status, out, error = nextcloud.occ(*words, check=False, env=os.environ | variables)
    print(out, error, flush=True)
    if status:
        raise RuntimeError(f"occ {words[0]}: {(error.strip() or out.strip())[-300:]}")
    return out


def enabled_apps() -> set[str]:
    return set(json.loads(occ("app:list", "--output=json"))["enabled"])


def shipped_apps(tree: str) -> set[str]:
    return set(json.loads(guest.get(tree + "/core/shipped.json"))["shippedApps"])


def app_version(tree: str, name: str) -> release.Version:
    try:
        info = ElementTree.parse(tree + "/appinfo/info.xml")
    except (OSError, ElementTree.ParseError):
        raise RuntimeError(f"the archive of {name} is not a Nextcloud app: it has no valid appinfo/info.xml") from None
    if info.findtext("id", "").strip() != name:
        raise RuntimeError(f"the archive of {name} contains another app")
    return release.parse(info.findtext("version", ""))


def apps() -> dict[str, release.Version]:
    """Those that are not part of a release or of this recipe."""
    found = {}
    own = {nextcloud.DRIVES_APP, nextcloud.LOGINS_APP}
    for name in sorted(set(os.listdir(TREE + "/apps")) - shipped_apps(TREE) - own):
        with contextlib.suppress(RuntimeError):
            found[name] = app_version(f"{TREE}/apps/{name}", name)
    return found


def carry_over(tree: str) -> None:
    """The configuration, and apps and themes that are not part of a release."""
    shipped = shipped_apps(TREE)
    for folder in ("config", "apps", "themes"):
        os.makedirs(f"{tree}/{folder}", exist_ok=True)
        for name in os.listdir(f"{TREE}/{folder}") if os.path.isdir(f"{TREE}/{folder}") else []:
            if not os.path.lexists(f"{tree}/{folder}/{name}") and not (folder == "apps" and name in shipped):
                shutil.move(f"{TREE}/{folder}/{name}", f"{tree}/{folder}/{name}")
    guest.run("chown", "-R", "www-data:www-data", tree)


def obstacle(old: release.Version, new: release.Version) -> str | None:
    if new[0] > old[0] + 1:
        return f"Nextcloud cannot skip a major release; upgrade to the latest {old[0] + 1}.x first"
    return None


def install(tree: str | None, old: release.Version, new: release.Version,
            new_apps: dict[str, str] | None = None) -> None:
    wanted = enabled_apps() - (shipped_apps(TREE) - shipped_apps(tree or TREE))
    for name, app in (new_apps or {}).items():
        guest.run("chown", "-R", "www-data:www-data", app)
        release.replace(f"{TREE}/apps/{name}", app)
    if tree:
        carry_over(tree)
        release.replace(TREE, tree)
    # Otherwise it installs the store's latest apps, also those that the node has refused or was told to leave alone.
    occ("upgrade", **({} if new_apps is None else {"NC_appstoreenabled": "0"}))
    if lost := sorted(wanted - enabled_apps()):
        raise RuntimeError(f"Nextcloud {release.show(new)} disabled the apps {', '.join(lost)}; "
                           "wait for compatible versions, or disable them before upgrading")
    occ("db:add-missing-indices")
    occ("maintenance:update:htaccess")
    if tree:
        status, out, _ = nextcloud.occ("integrity:check-core", "--output=json", check=False)
        guest.put(nextcloud.INTEGRITY, out if status else "clean\n")
