# SPDX-License-Identifier: GPL-3.0-or-later
"""A new member's wait for its domain controller, without a guest."""

import types

import pytest
from guest_scripts import RECIPES, load


@pytest.mark.parametrize("listening, awaited", [(False, "domain controller dc1.x"), (True, "the enrolment in dc1.x")])
def test_a_new_member_names_what_it_waits_for(listening, awaited, monkeypatch, capsys):
    guest = load(RECIPES / "tryton/files/usr/lib/richtfest/tryton-provision", "provision").guest
    clock = iter(range(0, 10**6, 100))
    monkeypatch.setattr(guest, "time", types.SimpleNamespace(monotonic=lambda: next(clock), sleep=lambda _: None))
    monkeypatch.setattr(guest, "SEED", __file__)
    monkeypatch.setattr(guest.shutil, "which", lambda name: name)
    monkeypatch.setattr(guest, "port_open", lambda *_: listening)
    monkeypatch.setattr(guest, "ask", lambda *_, **__: (49, "", ""))
    directory = {"fqdn": "dc1.x", "address": "10.20.0.10", "uri": "ldaps://dc1.x", "service_dn": "CN=svc-crm"}
    with pytest.raises(SystemExit):
        guest.wait_for_directory({"directory": directory, "secrets": {"directory_service": "pw"}})
    assert "".join(capsys.readouterr()).rstrip().endswith(f"timed out after 600 s waiting for {awaited}")
