# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes a test repository quick to open.

restic tunes its key derivation to half a second of CPU time and has no option for less. With small guests, that is most
of a backup's time. The key file's format is in restic's design document, under "Keys, Encryption and MAC".
"""

import base64
import hashlib
import json
import os
import pathlib
import subprocess

from richtfest_lab.benches.container import Container


def openssl(data: bytes, *words: str) -> bytes:
    return subprocess.run(["openssl", *words], input=data, stdout=subprocess.PIPE, check=True).stdout


def crypt(key: bytes, nonce: bytes, data: bytes) -> bytes:
    return openssl(data, "enc", "-aes-256-ctr", "-K", key[:32].hex(), "-iv", nonce.hex())


def seal(key: bytes, plain: bytes) -> bytes:
    nonce = os.urandom(16)
    encrypted, pad = crypt(key, nonce, plain), openssl(nonce, "enc", "-aes-128-ecb", "-nopad", "-K", key[32:48].hex())
    tag = openssl(encrypted, "mac", "-binary", "-macopt", f"hexkey:{(key[48:] + pad).hex()}", "Poly1305")
    return nonce + encrypted + tag


def weaken(repository: pathlib.Path, password: bytes) -> None:
    """Replaces the repository's only key file by one with the same password and the least work factor."""
    def derive() -> bytes:
        return hashlib.scrypt(password, salt=base64.b64decode(record["salt"]), n=record["N"], r=record["r"],
                              p=record["p"], maxmem=1 << 30)

    (path,) = (repository / "keys").iterdir()
    record = json.loads(path.read_text())
    sealed = base64.b64decode(record["data"])
    master = crypt(derive(), sealed[:16], sealed[16:-16])
    record.update(N=2, r=1, p=1)
    text = json.dumps(record | {"data": base64.b64encode(seal(derive(), master)).decode()}).encode()
    path.with_name(hashlib.sha256(text).hexdigest()).write_bytes(text)
    path.unlink()


def weaken_for(node: Container, repository: pathlib.Path) -> None:
    """The same with the node's password."""
    weaken(repository, node.path("/var/lib/richtfest/ca/backup/password").read_bytes().strip())
