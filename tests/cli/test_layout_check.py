# SPDX-License-Identifier: GPL-3.0-or-later
"""tests/lint/rooms.py finds a definition outside the folder of its header."""
import pathlib
import shutil
import subprocess
import sys

import pytest

CHECK = pathlib.Path(__file__).resolve().parents[1] / "lint/rooms.py"
SPDX = "/* SPDX-License-Identifier: GPL-3.0-or-later */\n"
HEADER = """/* Contract. */
int rf_say(const char *format,
           ...) RF_PRINTF(1, 2);
extern const struct rf_ops rf_first,
    rf_second;
extern const char *const rf_names[];
"""


def check(top, folder, source):
    """The violations of a tree with HEADER in postinstall/cluster and `source` in `folder`."""
    for name, text in {"cluster/a.h": HEADER, f"{folder}/b.c": source}.items():
        path = top / "postinstall" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(SPDX + text)
    (top / "tests/lint").mkdir(parents=True, exist_ok=True)
    result = subprocess.run([sys.executable, shutil.copy(CHECK, top / "tests/lint"), path],
                            capture_output=True, text=True, check=False)
    found = [line for line in result.stdout.splitlines() if line.startswith("postinstall/")]
    assert (result.returncode, result.stderr) == (bool(found), "")
    return found


@pytest.mark.parametrize(("name", "source"), [
    ("rf_say", "int rf_say(const char *format,\n           ...)\n{\n    return *format == '}';\n}\n"),
    ("rf_second", 'const struct rf_ops rf_second = {.kind = "a;"};\n'),
    ("rf_names", "const char *const rf_names[] = {NULL};\n"),
])
def test_a_definition_belongs_in_the_folder_of_its_header(tmp_path, name, source):
    source = "static void before(void)\n{\n}\n" + source
    assert check(tmp_path, "cluster", source) == []
    assert check(tmp_path, "ha", source) == [
        f"postinstall/ha/b.c:5: {name} is declared in postinstall/cluster/a.h; define it in that folder"]


def test_uses_are_not_definitions(tmp_path):
    source = 'const struct rf_ops *ops = &rf_first;\nint own(void)\n{\n    return rf_say("%s", rf_names[0]);\n}\n'
    assert check(tmp_path, "ha", source) == []
