# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud's update server and app store on a local web server, with the lab's signing keys."""

import io
import json
import pathlib
import tarfile
import zipfile

from richtfest_lab.inputs.code_signing import CodeSigning
from richtfest_lab.network.httpd import Server

UPDATES, REVOKED = "/updater_server/", "/root.crl"


def server_archive(version: str) -> bytes:
    """As much of a release as its version check reads."""
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        archive.writestr("nextcloud/version.php", f"<?php\n$OC_VersionString = '{version}';\n")
    return buffer.getvalue()


def app_archive(name: str, version: str, tree: pathlib.Path | None = None) -> bytes:
    """A copy of `tree` with another version, or only the file that has the version."""
    info = (tree / "appinfo/info.xml").read_text() if tree else f"<info><id>{name}</id><version>0</version></info>"
    start, end = info.index("<version>"), info.index("</version>")
    content = f"{info[:start]}<version>{version}{info[end:]}".encode()
    entry = tarfile.TarInfo(f"{name}/appinfo/info.xml")
    entry.size = len(content)
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w:gz", compresslevel=1) as archive:
        if tree:
            archive.add(tree, name, filter=lambda member: None if member.name == entry.name else member)
        archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


class Publisher:
    def __init__(self, site: Server, address: str, signing: CodeSigning) -> None:
        self.site, self.base, self.signing = site, site.url("", address), signing
        site.pages[REVOKED] = signing.revocation_list()

    def configure(self, recipe: pathlib.Path) -> None:
        """Makes the recipe in that directory ask and trust this publisher."""
        settings = {"update_server": self.base + UPDATES, "app_store": f"{self.base}/api/v1",
                    "revocation_list": self.base + REVOKED, "php": "8.4.0"}
        (recipe / "releases.json").write_text(json.dumps(settings))
        (recipe / "release-key.pem").write_bytes(self.signing.public_key("core"))
        (recipe / "app-authority.pem").write_bytes(self.signing.public_key("authority"))

    def offer_server(self, version: str, archive: bytes, signature: str | None = None) -> None:
        """An empty `signature` is left out."""
        path = f"/nextcloud-{version}.zip"
        signature = self.signing.sign("core", archive) if signature is None else signature
        self.site.pages[path] = archive
        self.site.pages[UPDATES] = (
            f'<?xml version="1.0" encoding="UTF-8"?>\n<nextcloud>\n <version>{version}.2</version>\n'
            f" <versionstring>Nextcloud {version}</versionstring>\n <url>{self.base}{path}</url>\n"
            + (f" <signature>{signature}</signature>\n" if signature else "") + "</nextcloud>\n")

    def app_release(self, name: str, version: str, archive: bytes, **changes: object) -> dict:
        path = f"/{name}-{version}.tar.gz"
        self.site.pages[path] = archive
        return {"version": version, "isNightly": False, "platformVersionSpec": ">=32.0.0 <36.0.0",
                "phpVersionSpec": ">=8.1.0 <8.6.0", "download": self.base + path,
                "signature": self.signing.sign(name, archive), **changes}

    def offer_app(self, platform: str, name: str, *releases: dict, certificate: pathlib.Path | None = None) -> None:
        """As the only app for that server version."""
        entry = {"id": name, "certificate": (certificate or self.signing.certificate(name)).read_text(),
                 "releases": releases}
        self.site.pages[f"/api/v1/platform/{platform}/apps.json"] = json.dumps([entry])
