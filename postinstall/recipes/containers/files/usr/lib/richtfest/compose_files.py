# SPDX-License-Identifier: GPL-3.0-or-later
"""The files beside the compose file. Only those that the profile has supplied are ever replaced or removed."""

import contextlib
import json
import os

import containers
import guest

OWNED = containers.STATE + "/files.json"
# Certainly no directories. `richtfest check` warns of more, but a guess must not stop a project that runs.
FILE_TYPES = "cfg cnf conf crt db env ini js json key pem php properties py sh sql template toml txt xml yaml yml"


def place(path: str) -> str:
    """A container with a writable mount could have replaced a directory by a link."""
    full = f"{os.path.realpath(containers.DIRECTORY)}/{path}"
    if os.path.realpath(full) != full:
        raise containers.Unusable(f"{full} leads through a symbolic link; remove the link")
    return full


def install(files: dict[str, str]) -> None:
    owned = set(json.loads(guest.get(OWNED) or "[]"))
    for path in files.keys() - owned:
        with contextlib.suppress(OSError):
            os.rmdir(place(path))  # what Podman has made of a missing file
        if os.path.exists(place(path)) and guest.get(place(path)) != files[path]:
            raise containers.Unusable(f"{place(path)} exists and is not from the profile; move it away in the guest")
    guest.put(OWNED, json.dumps(sorted(owned | files.keys())), 0o600)
    for path in owned - files.keys():
        with contextlib.suppress(FileNotFoundError):
            os.unlink(place(path))
    for path, text in files.items():
        guest.put(place(path), text, 0o755 if text.startswith("#!") else 0o644)
    guest.put(OWNED, json.dumps(sorted(files)), 0o600)


def bind_sources(service: containers.Json) -> list[str]:
    return [volume["source"] for volume in service.get("volumes", []) if volume["type"] == "bind"]


def check_mounts(config: containers.Json) -> None:
    """Podman creates a directory for every missing source."""
    for name, service in config["services"].items():
        for source in bind_sources(service):
            if os.path.exists(source):
                continue
            if source.endswith(("/Caddyfile", ".sock")) or source.rpartition(".")[2] in FILE_TYPES.split():
                raise containers.Unusable(f"service {name} mounts the missing file {source}; add it to `files`, "
                                          "or use a named volume if it is a data directory")
            guest.note(f"service {name} gets {source} as a new, empty directory")
