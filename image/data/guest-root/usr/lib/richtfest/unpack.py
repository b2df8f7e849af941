# SPDX-License-Identifier: GPL-3.0-or-later
"""What publishers pack their programs into."""
import bz2
import gzip
import lzma
import os
import shutil
import subprocess
import zipfile


def archive(kind, source, strip, target):
    """As the image build does it: files of root, `strip` leading directories left out. tar(1) refuses paths that lead out of it."""
    openers = {"tar.bz2": bz2.open, "tar.gz": gzip.open, "tar.xz": lzma.open}
    if kind in openers:
        argv = ["tar", "--extract", "--no-same-owner", "--no-same-permissions", f"--strip-components={strip}", "--directory", target]
        with openers[kind](source) as packed, subprocess.Popen(argv, stdin=subprocess.PIPE) as tar:
            shutil.copyfileobj(packed, tar.stdin, 1 << 20)
            tar.stdin.close()
            if tar.wait():
                raise OSError(f"tar exited with status {tar.returncode}")
    elif kind == "zip":
        with zipfile.ZipFile(source) as packed:
            for entry in packed.infolist():
                parts = [part for part in entry.filename.split("/") if part][strip:]
                if not parts or ".." in parts or entry.is_dir():
                    continue
                path = os.path.join(target, *parts)
                os.makedirs(os.path.dirname(path), exist_ok=True)
                with packed.open(entry) as content, open(path, "wb") as f:
                    shutil.copyfileobj(content, f, 1 << 20)
                os.chmod(path, entry.external_attr >> 16 & 0o777)
    else:
        shutil.copyfile(source, os.path.join(target, os.path.basename(source)))


def ordinary_modes(tree):
    """0755 for directories and programs, 0644 for the rest, whatever it was packed with."""
    for where, _, files in os.walk(tree):
        os.chmod(where, 0o755)
        for name in files:
            path = os.path.join(where, name)
            if not os.path.islink(path):
                os.chmod(path, 0o755 if os.stat(path).st_mode & 0o100 else 0o644)
