# SPDX-License-Identifier: GPL-3.0-or-later
"""Fills in the variables that the node has left open; postinstall/catalog/compose_variables.h describes them."""

import json
import os
import re

import guest
import swarm
from swarm import Json

NOT_APPLIED = swarm.STATE + "/dotenv.json"


def is_reserved(name: str) -> bool:
    return name in swarm.ENVIRONMENT or name.startswith("DOCKER_")


def passwords(settings: Json) -> dict[str, str]:
    """The generated passwords and the given secrets."""
    for number, line in enumerate((guest.get(swarm.GIVEN) or "").splitlines(), 1):
        if not re.fullmatch(r"\s*(#.*)?|[A-Za-z_]\w*=.+", line):
            raise swarm.Unusable(f"line {number} of {swarm.GIVEN} is not NAME=VALUE")
    given = swarm.given_secrets()
    generated = {name: value for name, value in swarm.passwords().items() if name in settings.get("passwords", [])}
    if twice := given.keys() & (generated.keys() | settings.get("variables", {}).keys()):
        raise swarm.Unusable(f"both the profile and {swarm.GIVEN} define {min(twice)}; remove one")
    if reserved := list(filter(is_reserved, given)):
        raise swarm.Unusable(f"Docker itself reads the variable {reserved[0]}; choose another name")
    return given | generated


def dotenv(settings: Json) -> str | None:
    return next((file["text"] for file in settings.get("files", []) if file["path"] == ".env"), None)


def not_applied(settings: Json, placeholders: Json) -> dict[str, str]:
    """Version 0.3.0 ignored .env. Applying it to such a stack could swap its database password or its volume, so
    each of those values takes effect only once it changes."""
    if (text := guest.get(NOT_APPLIED)) is None:
        before = json.loads(guest.get(guest.SAID) or "{}")
        ignored = os.path.exists(swarm.SERVICES) and dotenv(before) == dotenv(settings)
        text = json.dumps({entry["name"]: entry["default"] for entry in placeholders.values()
                           if ignored and "former" in entry})
    current = {(entry["name"], entry["default"]) for entry in placeholders.values() if "former" in entry}
    values = {name: value for name, value in json.loads(text).items() if (name, value) in current}
    guest.put(NOT_APPLIED, json.dumps(values), 0o600)
    return values


def environment(settings: Json, placeholders: Json, secrets: dict[str, str]) -> dict[str, str]:
    """For Docker, which also passes a variable to a service whose `environment` names it without a value."""
    ignored, values = not_applied(settings, placeholders), {}
    for name in sorted(ignored.keys() - secrets.keys()):
        guest.note(f"{name} in .env is not applied, because the stack already runs with its default; to apply it, "
                   "move it to `variables`")
    for key, entry in placeholders.items():
        name, default = entry["name"], entry.get("default")
        values[key] = secrets.get(name, entry.get("former", default) if name in ignored else default)
        if entry.get("fixed") and values[key] != default:
            raise swarm.Unusable(f"the node needs the value of {name} to translate the stack; move it to `variables`")
    if unset := sorted({placeholders[key]["name"] for key, value in values.items() if value is None}):
        raise swarm.Unusable(f"the compose file uses {', '.join(unset)} without a value; add it to `variables` or "
                             f"`passwords`, or set it in {swarm.GIVEN}")
    named = {name: value for name, value in settings.get("variables", {}).items() if not is_reserved(name)}
    return named | secrets | values
