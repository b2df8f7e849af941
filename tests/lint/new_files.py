#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lints every C, Python, shell and JavaScript file that exempt.txt does not list. Needs no git history.

cppcheck is left to `make lint`, which runs it on all sources.

Exit status 1: a linter found a problem. Exit status 2: a linter is not installed.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
BUILD = os.environ.get("BUILD", "build")
NPM_PROGRAMS = f"{BUILD}/lint/node_modules/.bin"  # installed by `make lint-new`
SUFFIXES = {".c": "c", ".h": "c", ".py": "python", ".sh": "shell", ".js": "javascript"}
GUEST_LIBRARY = "image/data/guest-root/usr/lib/richtfest"
MYPY = [
    "mypy", "--disallow-untyped-defs", "--follow-imports=silent", "--ignore-missing-imports", "--no-error-summary",
    "--scripts-are-modules", f"--cache-dir={BUILD}/mypy",
]


def all_files() -> Iterator[Path]:
    """Yields the project's files, relative to its top directory."""
    if Path(".git").exists():
        listing = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], text=True)
        yield from map(Path, listing.split("\0"))
        return
    for entry in Path().iterdir():
        if entry.name not in ("build", BUILD):
            yield from entry.rglob("*") if entry.is_dir() else [entry]


def language(path: Path) -> str | None:
    """Returns "c", "python", "shell" or "javascript", by suffix or interpreter line."""
    if path.is_symlink() or not path.is_file():
        return None
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as file:
        match = re.match(rb"#!.*\b(?:(python)3?|(?:ba|da)?sh)\b", file.readline(200))
    if not match:
        return None
    return "python" if match[1] else "shell"


def checks(paths: list[Path]) -> Iterator[tuple[list[str], list[Path]]]:
    """Yields each linter's command and the files that it applies to."""
    c, python, shell = ([path for path in paths if language(path) == name] for name in ("c", "python", "shell"))
    yield ["ruff", "check", "--quiet", "--no-cache"], python
    yield ["shellcheck"], shell
    sources = [path for path in python if path.parts[0] != "tests"]
    for directory in sorted({path.parent for path in sources}):  # module names are unique only within one
        yield MYPY, [path for path in sources if path.parent == directory]
    javascript = [path for path in paths if language(path) == "javascript"]
    yield [f"{NPM_PROGRAMS}/eslint", "--config", f"{BUILD}/lint/eslint.config.js"], javascript
    yield [f"{NPM_PROGRAMS}/tsc", "--project"], [Path("tests/lint/tsconfig.json")]
    yield ["clang-format", "--dry-run", "-Werror"], c
    yield [sys.executable, "tests/lint/rooms.py"], c + python + shell + javascript


def main() -> int:
    os.chdir(TOP)
    os.environ["MYPYPATH"] = GUEST_LIBRARY
    exempt = set(Path("tests/lint/exempt.txt").read_text(encoding="utf-8").splitlines())
    paths = sorted(path for path in all_files() if str(path) not in exempt and language(path))
    commands = [[*command, *map(str, files)] for command, files in checks(paths) if files]
    missing = sorted({command[0] for command in commands if not shutil.which(command[0])})
    if missing:
        print(f"lint-new: not in PATH: {', '.join(missing)}. Install ruff with pipx or from conda-forge, "
              "and the others with: tests/deps.sh tests/lint/packages.txt", file=sys.stderr)
        return 2
    failures = sum(subprocess.run(command, check=False).returncode != 0 for command in commands)
    print(f"lint-new: {len(paths)} files, {failures} of {len(commands)} checks failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
