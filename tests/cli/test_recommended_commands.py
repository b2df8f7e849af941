# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command that a message recommends passes the parser, and each page that it names exists."""

import json
import re

import pytest
from test_commands import TOP, run
from test_docs import anchors
from test_messages import ROOMS, SCRIPTS, literals

QUOTED = re.compile(r"(?:['`]|\bsudo )richtfest ([a-z][^'`\\|>;&(),]*)")
PLACEHOLDER = re.compile(r"%[-.*\d]*[lzj]*[sdu]|\$?\{[^}]*\}|\$\d")


def messages():
    sources = {path: path.read_text() for room in ROOMS for path in (TOP / room).rglob("*.[ch]")}
    macros = dict(re.findall(r'#define (RF_\w+) ("[^"\n]*")(?: */\*|\n)', "".join(sources.values())))
    for path, source in sources.items():
        text = re.sub(r"\bRF_\w+", lambda name: macros.get(name[0], name[0]), source.replace("\\\n", " "))
        yield from ((path, text) for text in literals(re.sub(r'(?<![\\(, ])"\s+"|(?<=\w )"\s+"', "", text)))
    for path in (*SCRIPTS, *(TOP / "image/data/root/usr/share/cockpit").rglob("*.js")):
        yield from ((path, text) for text in literals(re.sub(r'"\s*\n\s*f"', "", path.read_text())))


def test_recommended_commands_pass_the_parser():
    groups = {row["name"].split()[0] for row in json.loads(run("manual", "commands").stdout) if " " in row["name"]}
    found = {line: path.name for path, text in messages() for line in QUOTED.findall(text)}
    wrong = []
    for line, file in found.items():
        words = [re.sub(r"(?<=[a-z])X+$", "", word) for word in PLACEHOLDER.sub("X", line).split()]
        if words[0] == "help" or (words[0] in groups and words[1:2] in ([], ["X"])):
            continue
        # A text may end with the name of an option whose value the reader supplies.
        done = run("manual", "parse", "--", *words)
        if done.returncode and "requires a value" not in done.stderr:
            wrong.append(f"{file}: {line}: {done.stderr}")
    assert len(found) > 100 and not wrong, "".join(wrong)


@pytest.mark.parametrize("line", ["cluster health", "guest start a b", "apply --nodes", "mail login x"])
def test_the_parser_refuses(line):
    assert run("manual", "parse", "--", *line.split()).returncode == 64


def test_messages_name_the_full_path_of_existing_pages():
    found = {match for path, text in messages() if path.suffix in (".c", ".h")
             for match in re.findall(r"([\w/]*)(docs/(?:how-to|reference)/[\w-]+\.md)#?([\w-]*)", text)}
    assert len(found) > 10
    for prefix, page, anchor in found:
        assert prefix == "/usr/share/doc/richtfest/" and anchor in ["", *anchors(TOP / page)], (page, anchor)


@pytest.mark.parametrize(("typed", "meant"), [("user delete", "user retire"), ("user remove", "user retire"),
                                              ("guest restore", "backup restore"), ("guest lsit", "guest list"),
                                              ("ha fenc", None), ("vpn delete", None)])
def test_suggestions_are_neither_internal_nor_of_another_group(typed, meant):
    text = run(*typed.split()).stderr
    assert re.findall(r"did you mean `(.*)`", text) == ([meant] if meant else [])
    assert f"usage: richtfest {typed.split()[0]} COMMAND" in text and "ha fence" not in text


@pytest.mark.parametrize("line", ["verify-boot --mend --repair", "backup check --accept-loss --acknowledge --ac",
                                  "backup restore a --accept-loss --accept-data-loss --accept",
                                  "image build --plan --dry-run", "cluster status --json"])
def test_old_and_new_spellings(line):
    assert run("manual", "parse", "--", *line.split()).returncode == 0
