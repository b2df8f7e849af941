# SPDX-License-Identifier: GPL-3.0-or-later
"""What the web page sends to the program, for tests without a browser."""

import json
import subprocess

from richtfest_lab.benches.container import Container


def batch(node: Container, commands: list[list[object]], upload: str, *, member: str = "",
          missing: int = 0) -> subprocess.CompletedProcess[str]:
    """Runs commands with the node's file `upload`, on `member` if given. The last `missing` bytes are not sent."""
    size = node.path(upload).stat().st_size
    header = json.dumps({"commands": [{"words": words} for words in commands],
                         "uploads": [{"name": upload.rpartition("/")[2], "size": size}]})
    script = 'size=$1 file=$2; shift 2; { cat; head -c "$size" "$file"; } | richtfest "$@" batch'
    return node.run("sh", "-c", script, "-", size - missing, upload, *["cluster", "run", member] * bool(member),
                    input=f"{header}\n", check=False)


def console_until(node: Container, words: list[str], text: str) -> None:
    """Reads a console's lines until one has `text`, and detaches."""
    with node.spawn("timeout", "120", *words) as process:
        assert process.stdout
        seen = []
        for line in process.stdout:
            seen.append(line)
            if text in line:
                break
        process.communicate()
        assert seen and text in seen[-1], seen


def download(node: Container, guest: str, path: str) -> str:
    """The text of a file on the first disk of the guest's newest backup."""
    listed = json.loads(node.run("sh", "-c", "richtfest backup list --json 2>/dev/null").stdout)
    backup = max((one for one in listed if one.get("guest") == guest), key=lambda one: one["time"])["id"]
    with node.spawn("sh", "-c", 'richtfest backup browse "$@" 2>/dev/null', "-", guest, backup) as process:
        assert process.stdin and process.stdout and json.loads(process.stdout.readline())["disks"]
        print(json.dumps({"path": path, "download": True}), file=process.stdin, flush=True)
        text = str(node.run("richtfest", "download", json.loads(process.stdout.readline())["download"]).stdout)
        process.communicate()
        return text
