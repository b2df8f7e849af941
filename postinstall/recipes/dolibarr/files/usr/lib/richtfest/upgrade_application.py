# SPDX-License-Identifier: GPL-3.0-or-later
"""Dolibarr's command-line upgrade procedure, for release.py."""
import contextlib
import os
import re
import shutil
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import dolibarr
import guest
import release

NAME, TREE = "Dolibarr", dolibarr.TREE
LOCK = dolibarr.DATA + "/documents/install.lock"


def version(tree: str) -> release.Version:
    """Newer releases define it in two parts, in a file of its own."""
    text = "".join(guest.get(f"{tree}/htdocs/{name}") or "" for name in ("filefunc.inc.php", "version.inc.php"))
    defined = dict(re.findall(r"define\('DOL_(\w*VERSION)',\s*'(\d[^']*)'\)", text))
    if "VERSION" in defined:
        return release.parse(defined["VERSION"])
    if {"MAJOR_VERSION", "MINOR_VERSION"} <= set(defined):
        return release.parse(f"{defined['MAJOR_VERSION']}.{defined['MINOR_VERSION']}")
    raise RuntimeError("the archive is not a Dolibarr release: htdocs defines no DOL_VERSION")


def migrations(old: release.Version, new: release.Version) -> list[tuple[str, str]]:
    """One major release at a time, because a jump silently skips migrations. A minor one repeats the last."""
    return [(f"{major - 1}.0.0", f"{major}.0.0") for major in range(min(old[0] + 1, new[0]), new[0] + 1)]


def step(script: str, *versions: str) -> None:
    status, out, error = dolibarr.as_www("php", script, *versions, cwd=TREE + "/htdocs/install", timeout=None)
    print(out, error, flush=True)
    if status:
        cause = (error.strip() or re.sub(r"<[^>]*>", " ", out).strip())[-300:]
        raise RuntimeError(f"{script} {' '.join(versions)} exited with status {status}: {cause}")


def install(tree: str, old: release.Version, new: release.Version) -> None:
    os.rename(dolibarr.CONFIG, tree + "/htdocs/conf/conf.php")
    if os.path.isdir(TREE + "/htdocs/custom"):
        shutil.rmtree(tree + "/htdocs/custom", ignore_errors=True)
        os.rename(TREE + "/htdocs/custom", tree + "/htdocs/custom")
    release.replace(TREE, tree)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(LOCK)
    for versions in migrations(old, new):
        step("upgrade.php", *versions)
        step("upgrade2.php", *versions)
    step("step5.php", release.numbers(old), release.numbers(new))
    step("/usr/lib/richtfest/dolibarr.php", "login-api")
    guest.put(LOCK, "", 0o444, "www-data", "www-data")
