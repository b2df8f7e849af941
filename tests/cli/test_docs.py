# SPDX-License-Identifier: GPL-3.0-or-later
"""What the pages say against what there is: links, options of commands, profiles, the recipes' settings."""
import base64
import copy
import functools
import json
import re
import ssl

import pytest
import yaml
from test_commands import PROFILE, TOP, run

PAGES = sorted([*TOP.glob("*.md"), *(TOP / "docs").glob("**/*.md")])
RECIPES = TOP / "postinstall/recipes"
WRITE_A_RECIPE = "write-a-recipe.md"  # its recipe is there only while tests/cli/test_how_to.py runs
by_name = pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)


def anchors(page):
    """What a heading is called in a link, as GitHub does it."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(), re.M)
    return [re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings]


@by_name
def test_links_lead_somewhere(page):
    for link in re.findall(r"\]\(([^)\s]+)\)", page.read_text()):
        path, _, anchor = link.partition("#")
        if path.startswith("http"):
            continue
        target = (page.parent / path).resolve() if path else page
        assert target.exists(), link
        assert not anchor or anchor in anchors(target), link


@functools.cache
def help_of(command):
    return run("help", *command.split()).stdout


@by_name
def test_commands_have_the_options_that_are_written(page):
    words = "|".join(sorted((row["name"] for row in json.loads(run("manual", "commands").stdout)), key=len,
                            reverse=True))
    wrong = []
    for command, rest in re.findall(rf"(?:richtfest |`)({words})\b([^`#|>;\n]*)", page.read_text()):
        wrong += [(command, option) for option in re.findall(r"(?<![\w-])--[a-z\d-]+", rest.split(" -- ")[0])
                  if option != "--help" and not re.search(rf"{option}(?![\w-])", help_of(command))]
    assert not wrong


def with_snippet(snippet):
    """The sample customer's profile, with what a page writes in its place."""
    part = yaml.safe_load(snippet)
    part = {"guests": part} if isinstance(part, list) else part
    part = {"storage": part} if "encryption" in part else part
    whole = copy.deepcopy(yaml.safe_load(PROFILE.read_text()))
    for key, value in part.items():
        if key == "guests":
            names = [guest["name"] for guest in value]
            value = [guest for guest in whole["guests"] if guest["name"] not in names] + value
        whole[key] = {**whole[key], **value} if isinstance(value, dict) and key in whole else value
    return yaml.safe_dump(whole, sort_keys=False)


@pytest.mark.parametrize("page", [page for page in PAGES if page.name != WRITE_A_RECIPE], ids=lambda page: page.name)
def test_profiles_are_valid(page):
    for snippet in re.findall(r"^ *```yaml\n(.*?)^ *```$", page.read_text(), re.M | re.S):
        certificate = base64.b64encode(ssl.create_default_context().get_ca_certs(binary_form=True)[0]).decode()
        snippet = re.sub(r"(CERTIFICATE-----\s+)…", rf"\g<1>{certificate}", snippet)
        whole = with_snippet(re.sub(r"(sha256: )\w+…", rf"\g<1>{'a' * 64}", snippet))
        done = run("check", "-", stdin=whole)
        assert done.returncode == 0, f"{snippet}\n{done.stderr}"


def default_of(setting):
    """The second column: what counts where the profile says nothing."""
    if setting.get("required"):
        return "required"
    if "first_label_of" in setting:
        return f"the first part of `{setting['first_label_of']}`"
    if "default" not in setting:
        return "none"
    return f"`{str(setting['default']).lower()}`" if isinstance(setting["default"], bool) else f"`{setting['default']}`"


def settings_table(recipe):
    """The table of docs/reference/settings.md for one recipe."""
    rows = ["| setting | default | |", "|---|---|---|"]
    for name, setting in recipe["settings"].items():
        title = re.sub(r"__\w+__|\{\w+\}", r"`\g<0>`", setting["title"])  # underscores alone would make it bold
        title += f" ({setting['min']} to {setting['max']})" if "min" in setting else ""
        title += ": " + ", ".join(f"`{choice}`" for choice in setting["choices"]) if "choices" in setting else ""
        rows.append(f"| `{name}` | {default_of(setting)} | {title} |")
    return "\n".join(rows) + "\n"


@pytest.mark.parametrize("path", sorted(RECIPES.glob("*/recipe.yaml")), ids=lambda path: path.parent.name)
def test_the_settings_of_each_recipe_are_written_down(path):
    page = (TOP / "docs/reference/settings.md").read_text()
    recipe = yaml.safe_load(path.read_text())
    assert f"\n## `{path.parent.name}`: {recipe['title']}\n" in page
    least = recipe["minimums"]
    assert f"at least {least['cores']} core, {least['memory']} and a disk of {least['disk']}" in page.split(f"`{path.parent.name}`:")[1].split("\n## ")[0]
    if recipe.get("settings"):
        assert settings_table(recipe) in page
