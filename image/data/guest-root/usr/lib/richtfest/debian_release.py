# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves this guest to the next Debian release, in the order of Debian's release notes. guest-upgrade calls it.

A recipe migrates its application in recipe_application.after_debian_upgrade().
"""
import glob
import json
import os
import platform
import re
import shutil
import sys
import tempfile
from collections.abc import Callable

sys.path.insert(0, "/usr/lib/richtfest")
import downtime
import guest

Apt = Callable[..., str]
NO_EXTRAS = "--no-install-recommends"


def hook() -> Callable[[], None] | None:
    if not os.path.exists(downtime.APPLICATION):
        return None
    import recipe_application
    return getattr(recipe_application, "after_debian_upgrade", None)


def refusal(target: dict, own_application: bool) -> str | None:
    """An application from outside Debian is configured for one PHP version, so its recipe must have the hook."""
    version = int(platform.freedesktop_os_release().get("VERSION_ID", 0))
    if version >= target["version"]:
        return f"it runs Debian {version} already; deploy an ISO with a newer release on the node first"
    if version + 1 != target["version"]:
        return f"it runs Debian {version}, and an upgrade to Debian {target['version']} would skip a release"
    if own_application and not hook():
        return f"its recipe has no migration to Debian {target['version']}"
    return None


def write_sources(codename: str, directory: str) -> None:
    """Writes the sources in /etc/apt below `directory`, with the suites of the new release. URLs stay."""
    suite = re.compile(rf"(?<=[ \t]){platform.freedesktop_os_release()['VERSION_CODENAME']}(?=[-\s]|$)")
    for pattern in ("sources.list", "sources.list.d/*.list", "sources.list.d/*.sources"):
        for name in glob.glob(pattern, root_dir="/etc/apt"):
            path = f"/etc/apt/{name}"
            guest.put(f"{directory}/{name}", suite.sub(codename, guest.get(path)), os.stat(path).st_mode & 0o777)


def download(target: dict, apt: Apt) -> None:
    """With lists of its own, so that a failure leaves the nightly updates on the old release."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
        os.chmod(work, 0o755)
        for part in ("lists/partial", "sources.list.d"):
            os.makedirs(f"{work}/{part}")
        write_sources(target["codename"], work)
        options = [f"--option=Dir::Etc::SourceList={work}/sources.list", f"--option=Dir::State::Lists={work}/lists",
                   f"--option=Dir::Etc::SourceParts={work}/sources.list.d"]
        apt(*options, "--error-on=any", "update")
        apt(*options, "--download-only", NO_EXTRAS, "full-upgrade")


def clusters() -> set[tuple[str, str]]:
    listed = json.loads(guest.ask("pg_lsclusters", "--json")[1]) if shutil.which("pg_lsclusters") else []
    return {(str(cluster["version"]), cluster["cluster"]) for cluster in listed}


def upgrade_postgresql(before: set[tuple[str, str]]) -> None:
    """Debian installs the new version beside the old one, which keeps the data and gets no more updates."""
    newest = max(os.listdir("/usr/lib/postgresql"), key=int) if before else ""
    for version, name in sorted(before):
        if version == newest:
            continue
        if (newest, name) in clusters() - before:
            guest.run("pg_dropcluster", "--stop", newest, name)
        guest.run("pg_upgradecluster", "-v", newest, version, name, cwd="/")
        for path in glob.glob(f"/etc/postgresql/{version}/{name}/conf.d/*.conf"):
            shutil.copy(path, f"/etc/postgresql/{newest}/{name}/conf.d")
        guest.run("pg_dropcluster", "--stop", version, name)


def upgrade(target: dict, apt: Apt) -> str:
    """Returns a note. The hook runs in a new process, because this one's Python may be gone by then."""
    before = clusters()
    write_sources(target["codename"], "/etc/apt")
    apt("--error-on=any", "update")
    apt(NO_EXTRAS, "upgrade")
    apt(NO_EXTRAS, "full-upgrade")
    if f"VERSION_CODENAME={target['codename']}\n" not in guest.get("/etc/os-release"):
        raise RuntimeError(f"the guest's package sources or pins keep it from {target['codename']}")
    upgrade_postgresql(before)
    guest.run("python3", __file__)
    return f"upgraded to Debian {target['version']}; 'sudo apt list ~o' in the guest lists packages without updates"


if __name__ == "__main__" and (migrate := hook()):
    migrate()
