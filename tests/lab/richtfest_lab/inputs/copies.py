# SPDX-License-Identifier: GPL-3.0-or-later
"""Guest images from unpacked test copies of the artefacts: RF_ARTEFACTS=DIR supplies DIR/NAME for each.

    python3 -m richtfest_lab.inputs.copies     prints the options that make `image build` use them

A copy of Nextcloud may lack files, so the lab signs its file list again. The probe "code untouched" then passes, but
says nothing about the publisher's release. Never ship such an image."""

import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile

import yaml

from richtfest_lab import host
from richtfest_lab.inputs.code_signing import CodeSigning

FONT = "/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf"
AVATAR_FONTS = ("core/fonts/NotoSans-Regular.ttf", "core/fonts/NotoSans-Bold.ttf")
LIST_SIGNATURE = ("-sha1", "-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:0",
                  "-sigopt", "rsa_mgf1_md:sha512")
VERSIONS = {"version.php": r"OC_VersionString = '([\d.]+)", "appinfo/info.xml": r"<version>([\d.]+)",
            "htdocs/version.inc.php": r"define\('DOL_M..OR_VERSION', '([\d.]+)",
            "htdocs/filefunc.inc.php": r"define\('DOL_VERSION', '([\d.]+)"}


def version_of(tree: pathlib.Path) -> str:
    name = next(name for name in VERSIONS if (tree / name).exists())
    return ".".join(re.findall(VERSIONS[name], (tree / name).read_text()))


def signed_again(tree: pathlib.Path, signing: CodeSigning, changes: dict[str, bytes]) -> dict[str, bytes]:
    """`changes`, and the files to replace so that Nextcloud's integrity check accepts the tree with them."""
    files = {name: pathlib.Path(FONT).read_bytes() for name in AVATAR_FONTS if not (tree / name).exists()} | changes
    roots = "resources/codesigning/root.crt"
    files[roots] = (tree / roots).read_bytes() + b"\n" + signing.authority.read_bytes()
    listed = json.loads((tree / "core/signature.json").read_text())["hashes"]
    hashes = {name: digest for name, digest in listed.items() if (tree / name).exists()}
    hashes |= {name: hashlib.sha512(content).hexdigest() for name, content in files.items()}
    as_php = json.dumps(hashes, sort_keys=True, separators=(",", ":")).replace("/", "\\/")
    signature = {"hashes": hashes, "signature": signing.sign("core", as_php.encode(), LIST_SIGNATURE),
                 "certificate": signing.certificate("core").read_text()}
    return files | {"core/signature.json": json.dumps(signature).encode()}


def pack(tree: pathlib.Path, archive: pathlib.Path, changes: dict[str, bytes]) -> None:
    """A gzipped tar archive of `tree` with one top directory, in which `changes` replace or add files."""
    work, partial = archive.with_suffix(".tree"), archive.with_suffix(".partial")
    shutil.rmtree(work, ignore_errors=True)
    subprocess.run(["cp", "--archive", "--dereference", tree, work], check=True)
    for name, content in changes.items():
        (work / name).write_bytes(content)
    with tarfile.open(partial, "w:gz", compresslevel=1) as packed:
        packed.add(work, "release")
    shutil.rmtree(work)
    partial.rename(archive)


class Copies:
    """`sources` names another directory in RF_ARTEFACTS for an artefact, such as an earlier release."""

    def __init__(self, **sources: str) -> None:
        self.top, self.sources = os.environ.get("RF_ARTEFACTS"), sources
        self.folder = pathlib.Path(host.CACHE).parent / "lab/copies"

    def tree(self, name: str) -> pathlib.Path | None:
        path = pathlib.Path(self.top or "", self.sources.get(name, name))
        return path if self.top and path.is_dir() else None

    def lacks(self, *names: str) -> str | None:
        """The reason to skip a test that needs these."""
        missing = [self.sources.get(name, name) for name in names if not self.tree(name)]
        return f"RF_ARTEFACTS does not supply {', '.join(missing)} (docs/testing.md)" if missing else None

    def signing(self) -> CodeSigning:
        return CodeSigning(self.folder / "keys")

    def archive(self, name: str) -> pathlib.Path:
        """Packed once for each version."""
        tree = self.tree(name)
        assert tree
        path = self.folder / f"files/{name}-{version_of(tree)}.tar.gz"
        if not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            pack(tree, path, signed_again(tree, self.signing(), {}) if name == "nextcloud" else {})
        return path

    def pin(self, name: str, entry: dict) -> dict:
        """Without a copy the artefact is unpinned, so that nothing is downloaded."""
        pinned = {key: entry[key] for key in ("title", "version", "licence", "strip") if key in entry}
        pinned |= {"url": f"https://copies.invalid/{name}", "format": "tar.gz", "sha256": "unknown"}
        if tree := self.tree(name):
            checksum = hashlib.sha256(self.archive(name).read_bytes()).hexdigest()
            pinned |= {"version": version_of(tree), "sha256": checksum}
        return pinned

    def options(self) -> list[str]:
        """For `image build` and `artefact`; none without RF_ARTEFACTS."""
        if not self.top:
            return []
        data = self.folder / "-".join(["data", *self.sources.values()])
        shutil.rmtree(data, ignore_errors=True)
        shutil.copytree(pathlib.Path(host.TOP, "image/data"), data, symlinks=True)
        manifest = yaml.safe_load((data / "artefacts.yaml").read_text())
        manifest["artefacts"] = {name: self.pin(name, entry) for name, entry in manifest["artefacts"].items()}
        (data / "artefacts.yaml").write_text(yaml.safe_dump(manifest))
        return ["--use-pins", "--data", str(data), "--artefacts", str(self.folder / "files")]


if __name__ == "__main__":
    print(" ".join(Copies().options()))
