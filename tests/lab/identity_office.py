# SPDX-License-Identifier: GPL-3.0-or-later
"""Members for the tests of identity, and what a person finds in each of them."""

import contextlib
import re

from test_office import application, occ

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import tryton
from richtfest_lab.clients.dav import Dav, login_page_admits
from richtfest_lab.errors import LabError
from richtfest_lab.inputs.copies import Copies

SHARE = {"name": "Office", "write": ["office"]}
WITHOUT_NEXTCLOUD = Copies().lacks("nextcloud")


def add_files(manager, **settings):
    guest = manager.domain.add("files", "file-server", **{"group": None, "shares": [SHARE], "home": True,
                                                          "recycle_days": 30, **settings})
    guest.provision()
    return manager.adopt(guest)


def add_crm(manager):
    return manager.adopt(application(manager.domain, "crm", "tryton", 8000))


def add_cloud(manager):
    guest = application(manager.domain, "cloud", "nextcloud")
    occ(guest, "config:system:set", "auth.bruteforce.protection.enabled", "--type=boolean", "--value=false")
    occ(guest, "config:system:set", "skeletondirectory", "--value=")
    return manager.adopt(guest)


def wait_listening(guest):
    port = {"active-directory": 636, "file-server": 445, "tryton": 8000}.get(guest.recipe, 80)
    wait_for(lambda: guest.run("ss", "-Hltn", f"sport = :{port}").stdout, f"{guest.name} to listen")


def smb(domain, name, password, share, commands):
    """The output, or None if the login or a command fails."""
    done = domain.dc.run("smbclient", f"//files.ad.test.example/{share}", "--use-kerberos=required", "-U",
                         f"{name}@AD.TEST.EXAMPLE", "-c", commands, check=False, PASSWD=password)
    if done.returncode or "NT_STATUS" in done.stdout:
        print(f"{name} on {share}: {done.stdout.strip()}")
        return None
    return done.stdout


def marks(text):
    """The tests' files are called mark-WORD."""
    return None if text is None else set(re.findall(r"mark-\w+", text))


def home_marks(domain, name, password):
    return marks(smb(domain, name, password, "Home", "recurse; ls"))


def crm_session(crm, name, password):
    """None if the login is refused. Tryton delays logins after failures."""
    crm.run("runuser", "-u", "tryton", "--", "psql", "-qc", "DELETE FROM res_user_login_attempt", "tryton")
    with contextlib.suppress(LabError):
        return tryton.Tryton(crm.site).login(name, password)
    return None


def crm_user(session):
    """The number of the session's user, or None if it has ended."""
    with contextlib.suppress(tryton.Refused):
        return session and session.call("model.res.user.get_preferences", True, {})["employee"]
    return None


def cloud_client(cloud, name, password):
    """None if the login is refused."""
    with contextlib.suppress(LabError):
        return Dav(cloud.site, name, password).own()
    return None


def cloud_marks(cloud, name, password):
    client = cloud_client(cloud, name, password)
    assert not client or login_page_admits(cloud.site, name, password)
    return marks(client and client.listing())


def rename_outside(domain, old, new):
    domain.dc.run("samba-tool", "user", "rename", old, f"--samaccountname={new}", f"--force-new-cn={new}",
                  f"--upn={new}@ad.test.example")


def rename_group(domain, old, new):
    domain.dc.run("samba-tool", "group", "rename", old, f"--samaccountname={new}", f"--force-new-cn={new}")
