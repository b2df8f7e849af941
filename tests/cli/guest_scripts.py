# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest's scripts as modules, and guest.py with places of its own."""
import importlib.machinery
import importlib.util
import os
import pathlib
import re
import sys
import types

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
RECIPES = TOP / "postinstall/recipes"
SHARED = TOP / "image/data/guest-root/usr/lib/richtfest"
TRYTON = RECIPES / "tryton/files/usr/lib/python3/dist-packages/trytond/modules/richtfest"


def load(path, name):
    """A script as a module; its last lines, which do the work, are left out."""
    text = re.split(r"^(?:main\(\)|sys\.exit\(main\(\)\)|guest\.health\()", path.read_text(), flags=re.M)[0]
    module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec(name, None))
    sys.path[:0] = [str(SHARED), str(path.parent)]
    try:
        exec(compile(text, str(path), "exec"), module.__dict__)
    finally:
        del sys.path[:2]
    return module


def tryton_module(name):
    """A file of Tryton's module, beside which there is no Tryton."""
    package = types.ModuleType("crm_module")
    package.__path__ = [str(TRYTON)]
    sys.modules["crm_module"] = package
    return importlib.import_module(f"crm_module.{name}")


@pytest.fixture
def guest(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(SHARED)  # guest.py imports some modules only when it needs them
    module = load(SHARED / "guest.py", "guest")
    for name in ("SEED", "PUBLIC", "DONE", "SAID", "LAN", "CA_SOURCE", "CA_BUNDLE", "OWED", "ANSWERS", "LOCALTIME", "TIMEZONE"):
        monkeypatch.setattr(module, name, str(tmp_path / name))
    monkeypatch.setattr(module, "FURTHER_CA", str(tmp_path / "further-{}.crt"))
    monkeypatch.setattr(module, "APT_PROXY", str(tmp_path / "80richtfest-proxy"))
    monkeypatch.setattr(module, "TLS", str(tmp_path / "tls"))
    monkeypatch.setattr(os, "fchown", lambda *_: None)
    before = os.umask(0o022)
    yield module
    os.umask(before)  # the scripts set their own, and other tests come after
