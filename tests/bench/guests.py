# SPDX-License-Identifier: GPL-3.0-or-later
"""Per recipe: from power on with its seed to healthy, beside the floor, which is the same image booted by plain QEMU with an empty seed
until cloud-init has ended. Both without a node; members run beside their directory, as on a node."""
import contextlib
import os
import pathlib
import subprocess
import sys
import time

from richtfest_lab import host
from richtfest_lab.errors import LabError
from richtfest_lab.guests import recipe_lab
from richtfest_lab.guests.guest import Guest
from richtfest_lab.inputs.keys import Key

TOP = pathlib.Path(__file__).resolve().parents[2]
RECIPES = TOP / "postinstall/recipes"
FLOOR_SECONDS = 1200
IMAGES = os.environ.get("RF_GUEST_IMAGES")  # built elsewhere, with all that belongs in them
CHOSEN = os.environ.get("RECIPE", "").replace(",", " ").split()
EMPTY = {"meta-data": "instance-id: floor\nlocal-hostname: floor\n", "user-data": "#cloud-config\n{}\n", "network-config": "version: 2\n"}


def empty_seed(folder):
    """A seed that asks for nothing."""
    folder.mkdir(parents=True)
    for name, text in EMPTY.items():
        (folder / name).write_text(text, encoding="utf-8")
    seed = folder.with_suffix(".iso")
    command = [host.need("xorriso", "xorriso"), "-as", "mkisofs", "-quiet", "-V", "cidata", "-J", "-r", "-o", seed, folder]
    subprocess.run(command, check=True, stderr=subprocess.DEVNULL)
    return seed


def floor(about, folder, images):
    """Seconds from power on to the end of cloud-init, with nothing to be done."""
    guest = Guest(about, folder / "machine", empty_seed(folder / "seed"), images)
    started = time.monotonic()
    guest.start()
    try:
        while True:
            with contextlib.suppress(LabError):  # no agent yet
                if guest.run("/usr/bin/test", "-s", "/run/cloud-init/result.json").status == 0:
                    return time.monotonic() - started
            if time.monotonic() - started > FLOOR_SECONDS or not guest.machine.alive():
                raise LabError(f"the floor of {about['recipe']} was not reached\n{guest.machine.console.tail()}")
            time.sleep(1)
    finally:
        guest.stop()


def measure(lab, name, folder, images):
    """(seconds, those of the floor)"""
    lowest = floor(lab.guest(name).about, folder, images)
    try:
        log = lab.up(name).run("/usr/bin/journalctl", "-q", "-o", "short-monotonic", "-u", "richtfest-*-provision*")
        lab.say(f"{name}:\n{log.out}")
    finally:
        if not lab.guest(name).about.get("zone"):
            lab.down(name)
    return lab.seconds[name], lowest


def print_step(words: str) -> None:
    print(time.strftime("%X"), words, flush=True)


def rows(table, folder, program, steps=False):
    """A row for each recipe, and its ratio to the floor. One that does not come up spoils none of the others."""
    folder = pathlib.Path(folder) / "guests"
    folder.mkdir()
    text = recipe_lab.whole_text(TOP / "profiles/musterkunde.yaml", Key(folder))
    images = pathlib.Path(IMAGES or folder / "images")
    with recipe_lab.RecipeLab(folder / "lab", program, RECIPES, images, text) as lab:
        if steps:
            lab.say = print_step
        for recipe in CHOSEN or sorted(os.listdir(RECIPES)):
            name = lab.named(recipe)
            waits = not IMAGES and recipe in recipe_lab.lacking_artefacts(program, recipe)
            if not name or waits:
                table.add(f"guest of {recipe}", "not measured", f"waiting for artefact {recipe}" if waits else "no guest of it")
                continue
            try:
                if not IMAGES:
                    recipe_lab.build_images(program, images, recipe_lab.recipes_of(text, name), host.CACHE, RECIPES)
                seconds, lowest = measure(lab, name, folder / f"floor-{recipe}", images)
            except LabError as error:
                table.add(f"guest of {recipe}", "failed")
                print(error, file=sys.stderr)
                continue
            table.add(f"guest of {recipe}: power on to healthy", f"{seconds:.0f} s", f"{seconds / lowest:.2f} of the floor, {lowest:.0f} s")
