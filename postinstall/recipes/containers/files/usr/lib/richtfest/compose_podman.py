# SPDX-License-Identifier: GPL-3.0-or-later
"""Adapts a compose file to Podman by a second YAML document, so that the published text stays as it is."""

import hashlib
import json
import pathlib

import compose_files
import containers


def files_digest(config: containers.Json, service: containers.Json, files: dict[str, str]) -> str:
    """Of the supplied files that the service uses. As a label, it replaces the container when one of them changes."""
    sources = [*compose_files.bind_sources(service), service.get("build", {}).get("context"),
               *(config[kind][entry["source"]].get("file") for kind in ("configs", "secrets")
                 for entry in service.get(kind, []))]
    used = sorted((path, text) for path, text in files.items()
                  if any(source and pathlib.Path(containers.DIRECTORY, path).is_relative_to(source)
                         for source in sources))
    return hashlib.sha256(json.dumps(used).encode()).hexdigest() if used else ""


def changes(config: containers.Json, name: str, files: dict[str, str]) -> list[str]:
    """A link is a dependency and a network alias."""
    service, found = config["services"][name], []
    links = [link.partition(":") for other in config["services"].values() for link in other.get("links", [])]
    if aliases := sorted({alias for target, _, alias in links if target == name and alias}):
        found.append("networks: " + json.dumps({net: {"aliases": aliases} for net in service.get("networks", {})}))
    if service.get("links"):
        found += ["links: !reset []", "depends_on: " + json.dumps(service.get("depends_on", {}))]
    if "start_interval" in service.get("healthcheck", {}):
        found.append("healthcheck: {start_interval: !reset null}")
    if digest := files_digest(config, service, files):
        found.append("labels: " + json.dumps({"richtfest.files": digest}))
    return found


def adapted(text: str, config: containers.Json, files: dict[str, str]) -> str:
    lines = "".join(f"  {json.dumps(name)}: {{{', '.join(found)}}}\n" for name in config["services"]
                    if (found := changes(config, name, files)))
    return f"{text}\n---\n# Added by richtfest\nservices:\n{lines}" if lines else text
