# SPDX-License-Identifier: GPL-3.0-or-later
"""The download and the file handling of Nextcloud's and Dolibarr's upgrades. PHP is mocked."""
import hashlib
import json
import shutil
import types

import pytest

from guest_scripts import RECIPES, load

DOLIBARR_22 = {"htdocs/filefunc.inc.php": "define('DOL_VERSION', '22.0.4');"}
DOLIBARR_24 = {"htdocs/version.inc.php": "define('DOL_MAJOR_VERSION', '24');\ndefine('DOL_MINOR_VERSION', '0.3');",
               "htdocs/conf/conf.php.example": "", "htdocs/custom/README.md": ""}


def write_tree(top, files):
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)


def read_tree(top):
    return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}


def nextcloud_files(version, *shipped):
    return {"version.php": f"$OC_VersionString = '{version}';",
            "core/shipped.json": json.dumps({"shippedApps": shipped}),
            **{f"apps/{app}/code": version for app in shipped}}


@pytest.fixture
def installed(tmp_path, monkeypatch):
    def install(recipe, files):
        hook = load(RECIPES / recipe / "files/usr/lib/richtfest/upgrade_application.py", "upgrade_application")
        site = types.SimpleNamespace(hook=hook, tree=tmp_path / "www", calls=[])
        hook.TREE = str(site.tree)
        write_tree(site.tree, files)
        monkeypatch.setattr(hook.guest, "run", lambda *argv, **_: None)
        monkeypatch.setattr(hook.guest, "put", lambda path, text, *_: site.calls.append(("put", path)))
        monkeypatch.setattr(hook.release, "proxies", lambda host: {})

        def upgrade(files, kind="gztar", **changes):
            shutil.rmtree(tmp_path / "release", ignore_errors=True)
            write_tree(tmp_path / "release", files)
            path = shutil.make_archive(tmp_path / "archive", kind, tmp_path, "release")
            with open(path, "rb") as file:
                wanted = {"url": f"file://{path}", "sha256": hashlib.sha256(file.read()).hexdigest()}
            return hook.release.upgrade(hook, wanted | changes)

        site.upgrade = upgrade
        return site
    return install


@pytest.fixture
def dolibarr(installed, monkeypatch):
    site = installed("dolibarr", DOLIBARR_22 | {"htdocs/conf/conf.php": "ours", "htdocs/custom/module.php": "ours"})
    site.hook.LOCK = str(site.tree.parent / "install.lock")
    monkeypatch.setattr(site.hook.dolibarr, "CONFIG", str(site.tree / "htdocs/conf/conf.php"))
    monkeypatch.setattr(site.hook.dolibarr, "as_www", lambda *argv, **_: site.calls.append(argv[1:]) or (0, "", ""))
    return site


def test_dolibarr_migrates_one_major_release_at_a_time(dolibarr):
    assert dolibarr.upgrade(DOLIBARR_24) == "Dolibarr was upgraded from 22.0.4 to 24.0.3"
    steps = [(script, old, new) for old, new in (("22.0.0", "23.0.0"), ("23.0.0", "24.0.0"))
             for script in ("upgrade.php", "upgrade2.php")]
    assert dolibarr.calls == [*steps, ("step5.php", "22.0.4", "24.0.3"), ("put", dolibarr.hook.LOCK)]
    files = read_tree(dolibarr.tree)
    assert files["htdocs/conf/conf.php"] == files["htdocs/custom/module.php"] == "ours"
    assert "htdocs/filefunc.inc.php" not in files and not dolibarr.tree.with_suffix(".upgrade").exists()
    assert dolibarr.hook.migrations((24, 0, 1), (24, 0, 3)) == [("23.0.0", "24.0.0")]


@pytest.mark.parametrize("files, changes, message", [
    (DOLIBARR_24, {"sha256": "0" * 64}, "has the checksum"),
    (DOLIBARR_24, {"url": "file:///nowhere/release.zip"}, "cannot download"),
    (DOLIBARR_24, {"kind": "tar"}, "neither a compressed tar archive"),
    ({"README": ""}, {}, "not a Dolibarr release"),
    ({"htdocs/filefunc.inc.php": "define('DOL_VERSION', '9.0.0');"}, {}, "cannot be downgraded"),
])
def test_a_wrong_release_changes_nothing(dolibarr, files, changes, message):
    before = read_tree(dolibarr.tree)
    with pytest.raises(RuntimeError, match=message):
        dolibarr.upgrade(files, **changes)
    assert read_tree(dolibarr.tree) == before and not dolibarr.calls


def test_a_pinned_release_is_fetched_only_if_it_is_newer(dolibarr):
    assert "stays at 22.0.4" in dolibarr.upgrade(DOLIBARR_24, version="22.0.4", url="file:///nowhere")


def test_nextcloud_keeps_added_apps_and_notices_disabled_ones(installed, monkeypatch):
    added = {"config/config.php": "ours", "apps/calendar/code": "ours"}
    site = installed("nextcloud", nextcloud_files("34.0.4", "files", "retired") | added)
    lists = iter([["files", "retired", "calendar"], ["files", "calendar"], ["files", "calendar"], ["files"]])
    monkeypatch.setattr(site.hook.nextcloud, "occ", lambda verb, *_, **__: (
        0, json.dumps({"enabled": next(lists)}) if verb == "app:list" else "", ""))
    with pytest.raises(RuntimeError, match="latest 35.x first"):
        site.upgrade(nextcloud_files("36.0.0", "files"))
    site.upgrade(nextcloud_files("35.0.1", "files"), kind="zip")
    assert read_tree(site.tree) == nextcloud_files("35.0.1", "files") | added
    with pytest.raises(RuntimeError, match="disabled the apps calendar"):
        site.upgrade(nextcloud_files("36.0.0", "files"), kind="bztar")


def test_a_pin_two_major_releases_ahead_is_skipped_without_a_download(installed):
    site = installed("nextcloud", nextcloud_files("34.0.4", "files"))
    note = site.upgrade(nextcloud_files("36.0.0", "files"), version="36.0.0", url="file:///nowhere")
    assert "stays at 34.0.4" in note and "latest 35.x first" in note


def test_a_prepared_release_is_installed_without_the_network(dolibarr, monkeypatch):
    release, before = dolibarr.hook.release, read_tree(dolibarr.tree)
    upgrade = release.upgrade

    def in_two_stages(hook, wanted):
        assert release.prepare(hook, wanted) is None and read_tree(dolibarr.tree) == before
        return upgrade(hook, wanted | {"url": "file:///nowhere"})

    monkeypatch.setattr(release, "upgrade", in_two_stages)
    assert "upgraded from 22.0.4 to 24.0.3" in dolibarr.upgrade(DOLIBARR_24)
