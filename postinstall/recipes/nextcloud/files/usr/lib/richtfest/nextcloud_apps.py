# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe's own Nextcloud apps."""
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
from nextcloud import LOGINS_APP, TREE, occ

# Only apps of the type `authentication` are loaded before every login.
INFO = """<?xml version="1.0"?>
<info>
  <id>{app}</id><name>{name}</name><namespace>{namespace}</namespace>
  <summary>{summary}</summary><description>Managed by Richtfest.</description>
  <version>1.0.0</version><licence>GPL-3.0-or-later</licence><author>Richtfest</author>
  <types>{types}<authentication/></types>
  <dependencies><nextcloud min-version="30" max-version="99"/></dependencies>
</info>
"""
LOGIN_SOURCES = {"lib/AppInfo/Application.php": "nextcloud-logins-app.php",
                 "lib/DisabledCheck.php": "nextcloud-logins-check.php",
                 "lib/GuidCheck.php": "nextcloud-logins-guid.php"}


def install(app: str, summary: str, sources: dict[str, str], types: str = "") -> None:
    """`sources` maps paths in the app to files of this directory."""
    files = {path: guest.get(f"/usr/lib/richtfest/{name}") for path, name in sources.items()}
    info = INFO.format(app=app, name=app.replace("_", " ").capitalize(), namespace=app.title().replace("_", ""),
                       summary=summary, types=types)
    for path, text in (files | {"appinfo/info.xml": info}).items():
        guest.put(f"{TREE}/apps/{app}/{path}", text, 0o644, "www-data", "www-data", restart=True)


def enable_logins() -> None:
    install(LOGINS_APP, "Lets a user log in with the name of a disabled predecessor", LOGIN_SOURCES)
    occ("app:enable", LOGINS_APP)
