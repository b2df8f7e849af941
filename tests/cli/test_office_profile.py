# SPDX-License-Identifier: GPL-3.0-or-later
"""Shares and existing domains in a profile."""
import json
import pathlib
import subprocess

import pytest
import yaml
from profile_cases import plus
from test_commands import run

DC = {"name": "dc1", "recipe": "active-directory", "settings": {"realm": "AD.TEST.EXAMPLE", "groups": ["sales"]}}
SALES = {"name": "Sales", "write": "sales"}


def profile(*shares, directory="dc1", **sections):
    files = {"name": "files", "recipe": "file-server", "directory": directory,
             "settings": {"shares": shares, "home": True}}
    desktop = {"name": "ts1", "recipe": "terminal-server", "directory": directory}
    return json.dumps(yaml.safe_load(plus("")) | {"guests": [DC, files, desktop]} | sections)


@pytest.fixture(scope="module")
def office():
    ca = subprocess.check_output(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null",
                                  "-subj", "/CN=office"], text=True)
    return {"name": "office", "realm": "CORP.EXAMPLE", "server": "DC01.corp.example", "address": "192.168.10.5",
            "ca": ca, "ou": "Firma/Hosted"}


def description(folder: pathlib.Path, text: str) -> dict:
    (folder / "profile.yaml").write_text(text)
    done = run("recipe", "seed", str(folder / "profile.yaml"), "ts1", "--output", str(folder / "seed.iso"))
    assert done.returncode == 0, done.stderr
    seed = (folder / "seed.iso").read_text("utf-8", "replace")
    return json.JSONDecoder().raw_decode(seed, seed.index("{", seed.index('"richtfest":')))[0]


@pytest.mark.parametrize("share, message", [
    ({"name": "Open"}, "at least one group"), ({"name": "Open", "read": []}, "at least one group"),
    ("Open", "needs a name"), (SALES | {"name": "SALES"}, "given twice"), (SALES | {"name": "Glo bal"}, "reserved"),
    *((SALES | {"name": name}, "not a share name") for name in ("../etc", "..", "a]\n[b", "100%", 'a"&b', "")),
    ({"name": "A", "read": ["sale"]}, 'did you mean "sales"'), ({"name": "A", "read": "domain users"}, "service"),
    (SALES | {"name": "A", "letter": "C"}, "drive letter"), (SALES | {"name": "A", "disk": 2}, "data_disks"),
    (SALES | {"name": "A", "quota_gb": 5}, "needs a data disk"),
    (SALES | {"name": "A", "quota_gb": "5 TB"}, "number of GB"),
    (SALES | {"name": "A", "reed": "sales"}, "did you mean 'read'")])
def test_a_wrong_share_is_refused(share, message):
    done = run("check", "-", stdin=profile(SALES, share))
    assert done.returncode == 1 and "shares[1]" in done.stderr and message in done.stderr


def test_drives_get_the_free_letters(tmp_path):
    drives = description(tmp_path, profile(SALES, SALES | {"name": "Büro", "letter": "s:"}))["drives"]
    assert [(drive["share"], drive["letter"]) for drive in drives] == [("Home", "H"), ("Sales", "T"), ("Büro", "S")]


def test_a_member_gets_the_existing_domain(tmp_path, office):
    got = description(tmp_path, profile({"name": "A", "read": "any"}, directory="office", directories=[office]))
    assert (got["fqdn"], got["further_ca"]) == ("ts1.corp.example", [office["ca"]])
    assert got["directory"].items() >= {"domain": "CORP", "uri": "ldaps://dc01.corp.example:636",
                                        "service_dn": "CN=svc-ts1,OU=Hosted,OU=Firma,DC=corp,DC=example"}.items()


def test_a_wrong_directory_is_refused(office):
    for key, value, message in (("name", "dc1", "has this name"), ("realm", "ad.test.example", "already exists"),
                                ("server", "dc01", "fully qualified"), ("ou", "OU=A,DC=b", "OU path"),
                                ("ca", office["ca"][:200], "certificate"), ("ca", office["ca"] * 2, "certificate")):
        done = run("check", "-", stdin=profile(directories=[office | {key: value}]))
        assert done.returncode == 1 and message in done.stderr


def test_a_system_of_the_customer_is_told_how_to_join(office):
    def error(directory, **sections):
        guests = [DC, {"name": "win1", "recipe": "custom", "directory": directory}]
        return run("check", "-", stdin=json.dumps(yaml.safe_load(plus("")) | {"guests": guests} | sections)).stderr

    assert not error("dc1")
    assert "remove this key, and join the domain in the guest" in error("office", directories=[office])


def test_names_that_members_cannot_resolve_cause_a_warning():
    text = json.loads(profile({"name": "A", "write": ["Administrators"]}))
    text["guests"][0]["settings"]["users"] = [{"name": "backup"}]
    text["guests"][2]["settings"] = {"group": "Remote Desktop Users"}
    done = run("check", "-", stdin=json.dumps(text))
    assert done.stderr.count("built-in local group") == 2 and "gets no desktop" in done.stderr
    assert done.returncode == 0
