# SPDX-License-Identifier: GPL-3.0-or-later
"""Reduces JSON to what other programs rely on: its keys, their types and enumerated values."""

# The values of these keys are identifiers, or states that scripts branch on. Other values count only by type.
ENUMERATED = {"id", "step", "phase", "state", "code", "level", "action", "unit", "recipe", "healthy", "how"}
ANY = "*"  # stands for every value
FINGERPRINT = "SHA256:"  # as a key, it differs in each run
TYPES = {str: "<string>", bool: "<boolean>", int: "<number>", float: "<number>", list: "<array>", dict: "<object>"}


def fields(documents, root=""):
    """Maps each path in the documents, such as ".guests[].state", to the set of its types or enumerated values."""
    found = {}

    def visit(value, path, key):
        seen = found.setdefault(path, set())
        if isinstance(value, dict):
            for name, member in value.items():
                visit(member, f"{path}.{FINGERPRINT if name.startswith(FINGERPRINT) else name}", name)
        elif isinstance(value, list):
            for item in value:
                visit(item, f"{path}[]", None)
        if key in ENUMERATED and isinstance(value, (str, int)):
            seen.add(value if isinstance(value, str) else f"<{value}>")
        elif value is not None:
            seen.add(TYPES[type(value)])

    for document in documents:
        visit(document, root, None)
    return found


def missing(old, new):
    """Lists what the fields `old` have and `new` lack. Additions are not listed."""
    lost = [f"{path}: key is gone" for path in old if path not in new]
    for path in old.keys() & new.keys():
        if ANY not in new[path] and (gone := set(old[path]) - set(new[path])):
            lost.append(f"{path}: {sorted(gone)} is gone; new: {sorted(set(new[path]) - set(old[path]))}")
    return sorted(lost)
