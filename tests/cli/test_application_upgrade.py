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
    assert dolibarr.calls == [*steps, ("step5.php", "22.0.4", "24.0.3"),
                              ("/usr/lib/richtfest/dolibarr.php", "login-api"), ("put", dolibarr.hook.LOCK)]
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
    assert "stays at 22.0.4" in dolibarr.hook.release.prepare(dolibarr.hook, {"version": "0"})


def test_the_installed_release_is_not_left_unpacked(cloud):
    same = cloud.signed("34.0.4", nextcloud_files("34.0.4", "files"))
    with open(same["url"].removeprefix("file://"), "rb") as file:
        wanted = {"url": same["url"], "sha256": hashlib.sha256(file.read()).hexdigest()}
    assert "at 34.0.4 already" in cloud.hook.release.prepare(cloud.hook, wanted)
    assert not cloud.tree.with_suffix(".upgrade").exists()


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


def app_files(name, version):
    return {"appinfo/info.xml": f"<info><id>{name}</id><version>{version}</version></info>"}


@pytest.fixture
def cloud(installed, monkeypatch, tmp_path):
    calendar = {f"apps/calendar/{name}": text for name, text in app_files("calendar", "6.4.2").items()}
    site = installed("nextcloud", nextcloud_files("34.0.4", "files") | calendar)
    monkeypatch.setattr(site.hook.nextcloud, "occ", lambda verb, *_, **__: site.calls.append(verb) or (
        0, json.dumps({"enabled": ["files", "calendar"]}), ""))

    def signed(version, files, **more):
        """As the node passes on a release whose signature it has verified."""
        folder = tmp_path / f"signed-{len(list(tmp_path.iterdir()))}"
        write_tree(folder / "top", files)
        path = shutil.make_archive(folder / "archive", "gztar", folder, "top")
        with open(path, "rb") as file:
            checksum = hashlib.sha512(file.read()).hexdigest()
        return {"version": version, "url": f"file://{path}", "sha512": checksum, **more}

    site.signed = signed
    return site


@pytest.mark.parametrize("version", ["34.0.4", "34.0.6"])
def test_nextclouds_apps_are_upgraded_with_or_without_the_server(cloud, version):
    app = cloud.signed("6.6.1", app_files("calendar", "6.6.1"), name="calendar")
    note = cloud.hook.release.upgrade(cloud.hook, cloud.signed(version, nextcloud_files(version, "files"), apps=[app]))
    assert "the app calendar was upgraded from 6.4.2 to 6.6.1" in note and cloud.calls.count("upgrade") == 1
    assert cloud.hook.release.installed(cloud.hook) == {"version": version, "apps": {"calendar": "6.6.1"}}


@pytest.mark.parametrize("server, app, changes, message", [
    ("34.0.6", ("calendar", "6.6.1"), {"sha512": "0" * 128}, "does not match the publisher's signature"),
    ("34.0.1", ("calendar", "6.6.1"), {}, "cannot be downgraded"),
    ("34.0.5", ("calendar", "6.6.1"), {}, "offered as Nextcloud 34.0.6 contains 34.0.5"),
    ("34.0.6 RC1", ("calendar", "6.6.1"), {}, "pre-release"), ("34.0.6", ("calendar", "6.6.1-rc.1"), {}, "pre-release"),
    ("34.0.6", ("calendar", "6.0.0"), {}, "offered as calendar 6.6.1 contains 6.0.0"),
    ("34.0.6", ("tasks", "6.6.1"), {}, "contains another app"),
])
def test_an_archive_that_differs_from_its_offer_changes_nothing(cloud, server, app, changes, message):
    before = read_tree(cloud.tree)
    wanted = cloud.signed("34.0.6", nextcloud_files(server, "files"),
                          apps=[cloud.signed("6.6.1", app_files(*app), name="calendar")])
    with pytest.raises(RuntimeError, match=message):
        cloud.hook.release.prepare(cloud.hook, wanted | changes)
    assert read_tree(cloud.tree) == before and not cloud.calls and not cloud.tree.with_suffix(".upgrade").exists()


def test_a_pre_release_is_followed_by_its_final_release(cloud):
    write_tree(cloud.tree, nextcloud_files("35.0.0 RC1", "files"))
    write_tree(cloud.tree / "apps/calendar", app_files("calendar", "6.6.1-rc.1"))
    assert cloud.hook.release.installed(cloud.hook) == {"version": "35.0.0", "apps": {"calendar": "6.6.1-rc.1"}}
    assert "stays at 35.0.0-rc1" in cloud.hook.release.upgrade(cloud.hook, {"version": "35.0.0"})
    app = cloud.signed("6.6.1", app_files("calendar", "6.6.1"), name="calendar")
    note = cloud.hook.release.upgrade(cloud.hook, cloud.signed("35.0.0", nextcloud_files("35.0.0"), apps=[app]))
    assert note == ("Nextcloud was upgraded from 35.0.0-rc1 to 35.0.0; "
                    "the app calendar was upgraded from 6.6.1-rc.1 to 6.6.1")


def test_dolibarrs_beta_is_older_than_its_release(dolibarr):
    beta, final = ({**DOLIBARR_24, "htdocs/version.inc.php": f"define('DOL_VERSION', '{version}');"}
                   for version in ("24.0.0-beta", "24.0.0"))
    assert dolibarr.upgrade(beta) == "Dolibarr was upgraded from 22.0.4 to 24.0.0-beta"
    assert dolibarr.upgrade(final, version="24.0.0") == "Dolibarr was upgraded from 24.0.0-beta to 24.0.0"
    with pytest.raises(RuntimeError, match="cannot be downgraded"):
        dolibarr.upgrade(beta)


def test_a_pin_comes_from_a_mirror_if_its_publisher_fails(dolibarr, tmp_path):
    (tmp_path / "other").write_text("a login page")
    broken = {"version": "24.0.3", "url": "file:///nowhere", "mirrors": [f"file://{tmp_path}/other"]}
    with pytest.raises(RuntimeError, match="cannot download.*has the checksum.*--release"):
        dolibarr.upgrade(DOLIBARR_24, **broken)
    broken["mirrors"].append(f"file://{tmp_path}/archive.tar.gz")
    assert "upgraded from 22.0.4 to 24.0.3" in dolibarr.upgrade(DOLIBARR_24, **broken)
