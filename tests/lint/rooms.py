#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules of the house that no compiler knows: who includes whom, how long things get, what every file says on top.

Prints one line per violation and ends with 1 where there is any. Needs Universal Ctags for the lengths of functions; without
it that rule is reported as skipped. Arguments name the files to check; the default is all files known to git.
"""
import fnmatch
import functools
import json
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

TOP = pathlib.Path(__file__).resolve().parents[2]
ROOMS = {
    "base": {"base"},
    "profiles": {"base", "profiles"},
    "raid": {"base", "profiles", "raid"},
    "postinstall": {"base", "profiles", "postinstall"},
    "image": {"base", "profiles", "image"},
    "installer": {"base", "profiles", "raid", "postinstall", "image", "installer"},
}
# A file may include from its own folder and from those before it. "." is the top-level folder itself.
FOLDERS = {
    "base": "core run tools http",
    "profiles": "yaml values schema .",
    "raid": "inventory disk array volume pool .",
    "image": "rootfs medium cache builder",
    "postinstall": "probe catalog storage model secrets uplink network host libvirt libvirt/storage health guest cluster "
                   "ceph sharing admission ha move backup restore import replication recovery harden monitor "
                   "update office node operations .",
    "installer": "run system boot status deploy engine jobs rpc document proxmox live remote fleet "
                 "cli cli/node cli/workstation cli/cluster cli/office cli/fleet cli/storage cli/edit cli/page",
}
# Files outside postinstall/libvirt/ that use libvirt directly. This list may only shrink.
LIBVIRT_USERS = {
    "postinstall/operations/snapshot.c", "postinstall/node/facts.c", "postinstall/guest/disk.c",
    "postinstall/guest/settle.c",
    "postinstall/operations/guest_file.c", "postinstall/operations/guest_file.h", "postinstall/health/outage.c", "postinstall/plan_guest.c",
    "postinstall/operations/rollback.c", "postinstall/node/status.c",
}
# A function or object is defined in the folder of its header; otherwise a call could bypass the include order.
# The exceptions, as patterns of names, and why each is one.
DEFINED_ELSEWHERE = {
    "rf_cmd_*": "installer/cli lists the commands that its subfolders implement",
    "rf_move_increment": "a row in the table of move variants, which replication implements",
    "rf_node_model_new": "the model's constructor checks the profile against the rules of the later folders",
    "rf_node_model_free": "stays beside the constructor",
    "rf_sink_report": "base/run/event.h lists every event sink, and this one needs HTTP",
}
WITHOUT_CYCLES = {"postinstall/libvirt"}
# Idioms that one mechanism has replaced: a pattern, the paths that may still have it, and what to use instead.
REPLACED_IDIOMS = [
    (r"json_is_(true|false)\(json_object_get\(\w+, [\w\"]+\)\)", ("base/core/",), "use rf_json_true or rf_json_false"),
    (r"RF_STATE_GUESTS",
     ("base/", "postinstall/model/record", "installer/system/private.c", "installer/status/redact.c"),
     "give a guest's file a row in postinstall/model/record_table.h"),
    (r'rf_cluster_guest\([^()]*\), "(node|standby|stale|lost|move|ha|pool)"', ("postinstall/model/",),
     "use rf_cluster_entry"),
    (r"struct rf_guest \w+ = \{\.name", ("postinstall/model/",), "use rf_guest_open"),
    (r'"[^"\s]*\.before-(?!%lld|%\.8s)', ("postinstall/guest/kept", "installer/system/identity.c"),
     "name kept disks with postinstall/guest/kept.h"),
    (r"\brf_read_options(_only)?\(", ("installer/cli/frame",), "declare the command's words in its row"),
]
FOLDER_FILES = 35
FILE_LINES = 600
FUNCTION_LINES = 100
SPDX = "SPDX-License-Identifier: GPL-3.0-or-later"

def tracked(*patterns):
    out = subprocess.run(["git", "-C", TOP, "ls-files", "-co", "--exclude-standard", "--", *patterns],
                         check=True, capture_output=True, text=True).stdout
    return [TOP / line for line in out.splitlines() if (TOP / line).is_file()]

def layer(name):
    """The position of a file's folder within its top-level folder; None if FOLDERS does not list it."""
    room, *folders, _ = name.split("/")
    order = FOLDERS[room].split()
    folder = "/".join(folders) or "."
    return order.index(folder) if folder in order else None

def include_rules(path, text):
    name = str(path.relative_to(TOP))
    room = name.split("/")[0]
    allowed = ROOMS.get(room)
    if allowed is None:
        return
    if layer(name) is None:
        yield 1, "this folder is missing from FOLDERS in tests/lint/rooms.py"
        return
    for number, line in enumerate(text.splitlines(), 1):
        match = re.match(r'\s*#include "([^"]+)"', line)
        if not match:
            continue
        other = match.group(1).split("/")[0]
        if "/" not in match.group(1):
            yield number, f'"{match.group(1)}" must be written from the top of the tree'
        elif other not in allowed:
            yield number, f"{room}/ must not include {other}/"
        elif other == room and (layer(match.group(1)) or 0) > layer(name):
            yield number, f"{match.group(1)} is in a later folder (see FOLDERS in tests/lint/rooms.py)"

def libvirt_rules(path, text):
    name = str(path.relative_to(TOP))
    if name.startswith(("tests/", "postinstall/libvirt/")):
        return
    code = re.sub(r'/\*.*?\*/|"(\\.|[^"\n])*"', lambda match: "\n" * match[0].count("\n"), text, flags=re.S)
    use = re.search(r"\b(vir[A-Z]\w+|VIR_\w+)", code)
    if use and name not in LIBVIRT_USERS:
        yield code.count("\n", 0, use.start()) + 1, f"{use[0]}: libvirt may be used only in postinstall/libvirt/"
    if not use and name in LIBVIRT_USERS:
        yield 1, "no longer uses libvirt: remove it from LIBVIRT_USERS in tests/lint/rooms.py"

def statements(text: str) -> list[str]:
    """The top-level statements of C source. Brackets are emptied, and the line breaks are kept."""
    def blank(match: re.Match[str]) -> str:
        return "\n" * match[0].count("\n")

    comments_and_literals = r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\n])+'|"(?:\\.|[^"\n])*["]"""
    code = re.sub(r"^#(?:\\\n|[^\n])*", blank, re.sub(comments_and_literals, blank, text, flags=re.S), flags=re.M)
    top, depth = "", 0
    for token in re.findall(r"[][(){}]|[^][(){}]+", code):
        depth -= token in ")]}"
        top += "\n" * token.count("\n") if depth else token
        depth += token in "([{"
    top = re.sub(r"\b(?:RF_[A-Z_]+|__attribute__|_Static_assert)\(\s*\)", blank, top)
    return re.sub(r"(\)\s*\{\s*\})", r"\1;", top).split(";")

def external_names(text: str) -> Iterator[tuple[int, str, bool]]:
    """Yields the line and name of each function and object that is not static, and whether it is defined there."""
    line = 1
    for statement in statements(text):
        words = set(re.findall(r"\w+", statement))
        names = re.finditer(r"(?:[\w}][\s*]+|,[\s*]*)(\w+)\s*(?=[(\[=,]|$)", statement)
        is_type = re.fullmatch(r"\s*(?:struct|union|enum)\s+\w+\s*", statement)
        for match in () if is_type or words & {"static", "typedef"} else names:
            defined = "{" in statement if "(" in statement else "extern" not in words
            yield line + statement.count("\n", 0, match.start(1)), match[1], defined
        line += statement.count("\n")

@functools.cache
def declaring_headers() -> dict[str, list[pathlib.Path]]:
    headers: dict[str, list[pathlib.Path]] = {}
    for path in sorted(path for room in ROOMS for path in (TOP / room).rglob("*.h")):
        for _, name, _ in external_names(path.read_text(encoding="utf-8")):
            headers.setdefault(name, []).append(path)
    return headers

def definition_rules(path: pathlib.Path, text: str) -> Iterator[tuple[int, str]]:
    if path.suffix != ".c" or path.relative_to(TOP).parts[0] not in ROOMS:
        return
    for number, name, defined in external_names(text):
        if not defined or any(fnmatch.fnmatchcase(name, pattern) for pattern in DEFINED_ELSEWHERE):
            continue
        for header in declaring_headers().get(name, []):
            if header.parent != path.parent:
                yield number, f"{name} is declared in {header.relative_to(TOP)}; define it in that folder"

@functools.cache
def included_modules(module: pathlib.Path) -> frozenset[pathlib.Path]:
    """The other modules of its folder that a module's .c and .h include. A module is a path without a suffix."""
    texts = (path.read_text(encoding="utf-8") for path in map(module.with_suffix, (".c", ".h")) if path.exists())
    names = (TOP / name for text in texts for name in re.findall(r'#include "([^"]+)\.h"', text))
    return frozenset(name for name in names if name.parent == module.parent and name != module)


def cycle_rules(path: pathlib.Path) -> Iterator[tuple[int, str]]:
    if str(path.parent.relative_to(TOP)) not in WITHOUT_CYCLES or path.suffix != ".c":
        return
    reached: set[pathlib.Path] = set()
    pending = set(included_modules(path.with_suffix("")))
    while pending:
        reached |= pending
        pending = {other for module in pending for other in included_modules(module)} - reached
    if path.with_suffix("") in reached:
        yield 1, "this file is in a cycle of includes"


def idiom_rules(path: pathlib.Path, text: str) -> Iterator[tuple[int, str]]:
    name = str(path.relative_to(TOP))
    for pattern, owners, remedy in REPLACED_IDIOMS if name.startswith(tuple(ROOMS)) else ():
        for match in () if name.startswith(owners) else re.finditer(pattern, text):
            yield text.count("\n", 0, match.start()) + 1, remedy


def size_rules(path):
    """Reported once per folder, at its first file."""
    sources = sorted(path.parent.glob("*.c"))
    if len(sources) > FOLDER_FILES and path == sources[0]:
        yield 1, f"this folder holds {len(sources)} .c files; split it by job"

def text_rules(path, text):
    lines = text.splitlines()
    if not any(SPDX in line for line in lines[:3]):
        yield 1, f"no `{SPDX}` on top"
    if len(lines) > FILE_LINES and not path.name.startswith("po."):  # Cockpit loads one catalogue per language
        yield FILE_LINES, f"{len(lines)} lines; is there a second thing in it?"
    for number, line in enumerate(lines, 1):
        if re.search(r"\bgoto\b", re.sub(r'/\*.*?\*/|//.*|"(\\.|[^"])*"', "", line)) and path.suffix in (".c", ".h"):
            yield number, "goto: a scope guard does it better"
        if line.rstrip() != line:
            yield number, "blanks at the end of the line"
        if "\t" in line and path.suffix in (".c", ".h", ".py"):
            yield number, "a tab"

def contract_rules(path, text):
    """Every prototype of a header stands under a comment (its own, or that of the group it follows without a blank line)."""
    if path.suffix != ".h" or path.relative_to(TOP).parts[0] not in ROOMS:
        return
    covered = False
    depth = 0
    for number, line in enumerate(text.splitlines(), 1):
        stripped = line.strip()
        if not stripped:
            covered = False
        if "*/" in stripped or stripped.startswith("/*"):
            covered = True
        if depth == 0 and re.match(r"^(?!static|typedef|#|extern|struct [^(]*\{|RF_GUARD|_Static)[a-z][\w \*]*\b\w+\(", line) and not covered:
            if not re.search(r"\b\w+_(free|clear|name)\(", line):
                yield number, "a prototype without a contract"
        depth += line.count("{") - line.count("}")

def function_lengths(paths):
    if not shutil.which("ctags"):
        print("skipped: lengths of functions (no ctags)")
        return
    out = subprocess.run(["ctags", "--output-format=json", "--kinds-C=f", "--fields=+ne", "-f", "-", *map(str, paths)],
                         capture_output=True, text=True).stdout
    for row in out.splitlines():
        try:
            tag = json.loads(row)
            length = tag["end"] - tag["line"] + 1
        except (ValueError, KeyError):
            continue
        if length > FUNCTION_LINES:
            yield pathlib.Path(tag["path"]), tag["line"], f"{tag['name']} has {length} lines"

def main():
    found = 0
    paths = [pathlib.Path(name).resolve() for name in sys.argv[1:]] or tracked("*.c", "*.h", "*.py", "*.sh", "Makefile")
    sources = [path for path in paths if path.suffix in (".c", ".h")]
    for path in paths:
        text = path.read_text(encoding="utf-8")
        rules = [text_rules(path, text)]
        if path in sources:
            rules += [include_rules(path, text), contract_rules(path, text), libvirt_rules(path, text), size_rules(path),
                      definition_rules(path, text), cycle_rules(path), idiom_rules(path, text)]
        for rule in rules:
            for number, what in rule:
                print(f"{path.relative_to(TOP)}:{number}: {what}")
                found += 1
    for path, number, what in function_lengths([p for p in sources if p.suffix == ".c"]):
        print(f"{path.relative_to(TOP)}:{number}: {what}")
        found += 1
    print(f"rooms: {len(sources)} files, {found} violations")
    return 1 if found else 0

if __name__ == "__main__":
    sys.exit(main())
