# SPDX-License-Identifier: GPL-3.0-or-later
"""A code signing authority that works like Nextcloud's, with keys of the lab's own."""

import base64
import pathlib
import subprocess


def openssl(*words: object, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *map(str, words)], input=given, check=True, capture_output=True).stdout


class CodeSigning:
    """Keeps its keys in `folder`, and reuses those that are there."""

    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder
        self.authority = self._create("authority")

    def _create(self, name: str, *signer: object) -> pathlib.Path:
        path = self.folder / f"{name}.crt"
        if not path.exists():
            openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", 3650, "-subj", f"/O=Lab/CN={name}",
                    "-keyout", path.with_suffix(".key"), "-out", path, *signer)
        return path

    def certificate(self, name: str) -> pathlib.Path:
        """`name` is an app's id, or core for the server."""
        return self._create(name, "-CA", self.authority, "-CAkey", self.authority.with_suffix(".key"))

    def public_key(self, name: str) -> bytes:
        return openssl("x509", "-pubkey", "-noout", "-in", self.certificate(name))

    def sign(self, name: str, data: bytes, options: tuple[str, ...] = ("-sha512",)) -> str:
        key = self.certificate(name).with_suffix(".key")
        return base64.encodebytes(openssl("dgst", "-sign", key, *options, given=data)).decode()

    def revocation_list(self, *names: str) -> bytes:
        (self.folder / "index").write_text("")
        (self.folder / "ca.cnf").write_text(f"[ca]\ndefault_ca=lab\n[lab]\ndatabase={self.folder}/index\n"
                                            "default_md=sha256\ndefault_crl_days=1\n")
        command = ("ca", "-config", self.folder / "ca.cnf", "-cert", self.authority,
                   "-keyfile", self.authority.with_suffix(".key"))
        for name in names:
            openssl(*command, "-revoke", self.certificate(name))
        return openssl(*command, "-gencrl")
