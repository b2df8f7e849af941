# SPDX-License-Identifier: GPL-3.0-or-later
"""The Richtfest page in Chromium, on sample output of the commands. RF_SCREENSHOTS=DIR saves pictures."""

import contextlib
import json
import os
import subprocess

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.page import samples
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.container import TOP
from richtfest_lab.page.site import serving

pytestmark = pytest.mark.core
MARKUP = "<img src=x id=injected> $0 $(reboot) \"'"
TABS = {"guests": "crm.musterkunde.example", "guests/crm": "before-upgrade", "storage": "34 °C",
        "nodes": "203.0.113.10", "backups": "4f2a91c7", "updates": "openssl", "events": "Backup of crm",
        "access": "anna-laptop", "profile": "11"}


@pytest.fixture(scope="module")
def session(tmp_path_factory, program):
    folder = tmp_path_factory.mktemp("page")
    commands = json.loads(subprocess.check_output([program, "manual", "commands"]))
    with contextlib.ExitStack() as stack:
        try:
            site, page = stack.enter_context(serving()), stack.enter_context(chromium(folder))
        except LabMissing as missing:
            pytest.skip(str(missing))
        page.downloads = folder / "downloads"
        yield site, page, {command["name"]: command["options"] for command in commands}


@pytest.fixture
def visit(session):
    """Opens the page. Afterwards, each of its calls must be a command of the real program, with its options."""
    site, page, commands = session

    def opened(answers, tab="", **options):
        page.driver.get(site.url(answers, tab, **options))
        page.element(f"#view-{tab.partition('/')[0] or 'overview'}")
        return page

    yield opened
    for words in page.script("return site.calls.map(call => call.words)"):
        words = words[3:] if words[:2] == ["cluster", "run"] else words
        known = commands[words[0] if words[0] in commands else " ".join(words[:2])]
        options = words[:words.index("--")] if "--" in words else words
        assert all(word[2:] in known for word in options if word.startswith("--")), words
    assert page.errors() == []


def changes(page):
    """The command lines that changed something, since the last call."""
    return page.script("""const found = site.calls.filter(call => call.changes && !call.seen);
                          found.forEach(call => { call.seen = true; });
                          return found.map(call => call.words.join(" "))""")


def go(page, tab):
    page.script("location.hash = arguments[0]", f"#/{tab}")
    page.element(f"#view-{tab.partition('/')[0] or 'overview'}")


def poll(page):
    page.script("cockpit.dispatchEvent('visibilitychange')")


def picture(page, name):
    if folder := os.environ.get("RF_SCREENSHOTS"):
        assert page.driver.save_screenshot(os.path.join(folder, f"{name}.png"))


def test_workers_routers_and_trials_are_named(visit):
    answers = samples.healthy()
    first, second, third = answers["status"]["guests"]["guests"][:3]
    first["trial"], second["joins"], third["router"], third["application"] = True, first["name"], True, MARKUP
    page = visit(answers, "guests")
    page.expect("main", "Trial", f"Manager of {second['name']}", f"Worker of {first['name']}", "LAN router",
                f"Shows only {MARKUP}")
    go(page, f"guests/{first['name']}")
    page.expect("#trial", "Serial console Discard")


def test_a_healthy_node_is_shown_without_running_probes(visit):
    page = visit(samples.healthy())
    page.expect("main", "4 of 4 healthy", "checked 1 minute ago", "Restore test: 2 days ago", "In sync", "of 16 GiB",
                "crm: snapshot before-upgrade")
    assert page.text("#verdict") == "Healthy" and not page.text("#problems")
    assert page.element("#guests a[target]").get_attribute("href") == "https://crm.musterkunde.example/"
    assert page.element("#load .rf-line").get_attribute("d").count("L") > 15
    assert ["status", "--json"] not in page.script("return site.calls.map(call => call.words)")
    picture(page, "cockpit")
    for tab, text in TABS.items():
        go(page, tab)
        page.expect("main", text)
        picture(page, tab.replace("/", "-"))
    assert changes(page) == []


def test_the_page_shows_the_programs_problems_and_no_others(visit):
    """The golden file has a problem of every check: tests/unit/installer/engine/test_health_problems.c."""
    def shown(language):
        return visit(answers, language=language).script("""return [...document.querySelectorAll("#problems li")].map(
            item => [item.querySelector("a").textContent, item.lastChild.textContent])""")

    answers = samples.degraded()
    problems = answers["status"]["problems"] = json.loads((TOP / "tests/golden/installer/problems.json").read_text())
    english, german = shown("en"), shown("de")
    assert [message for _, message in german] == [
        problem["message"] for problem in sorted(
            problems, key=lambda problem: not problem["fails"] or problem["check"] == "watch/*/stale")]
    assert [title for (title, _), (translated, _) in zip(english, german, strict=True) if title == translated] == []
    answers["status"]["problems"] = []
    assert shown("en") == []


def test_a_stopped_guest_is_neither_healthy_nor_a_fault(visit):
    answers = samples.healthy()
    answers["status"]["guests"]["guests"][3].update(state="shut off", healthy=False, stopped=True, probes=[])
    page = visit(answers)
    page.expect("#view-overview", "3 of 3 healthy", "ts1 terminal-server Stopped")
    assert not page.script("return document.querySelector('.rf-danger')")


def test_graphs_without_measurements_have_no_scale(visit):
    page = visit({**samples.healthy(), "history": [], "load": []})
    page.expect("#load", "Memory")
    assert [scale.text for scale in page.driver.find_elements("css selector", "#load .rf-scale")] == ["", ""]


def test_old_results_never_look_healthy(visit):
    answers = samples.healthy()
    answers["status"]["healthy"] = False
    answers["status"]["guests"]["guests"][1].update(healthy=False, stale=True, checked=samples.NOW - 7200)
    page = visit(answers)
    page.expect("#guests", "Not checked checked 2 hours ago")
    assert page.text("#verdict") == "Not checked"
    page.wait(lambda: ["status", "--json"] in page.script("return site.calls.map(call => call.words)"), "a check")
    page.script("site.answers.status = arguments[0]", samples.status())
    poll(page)
    page.expect("#verdict", "Healthy")
    for outage in ("site.failing.status = 'no answer'",
                   "site.held = 'status'; const now = Date.now; Date.now = () => now() + 600000"):
        page.script(outage)
        poll(page)
        page.expect("#notices", "out of date")
        assert page.text("#verdict") == "Unknown" and "healthy" not in page.text("main").lower()
        page.script("site.failing = {}")
        if "failing" in outage:
            poll(page)
            page.expect("#verdict", "Healthy")


def test_a_replacement_disk_is_added_only_after_consent_to_that_disk(visit):
    page = visit(samples.degraded())
    page.expect("#problems", "Array data needs attention", "Disk 2 needs attention disk 2 (missing)")
    assert page.text("#verdict") == "Needs attention" and page.text("#array-data").endswith("Degraded Active Missing")
    picture(page, "degraded")
    page.click("Accept disk")
    page.expect("dialog", "sdc: HGST HUS726T4TAL serial V6K9NEW1")
    assert not page.button("Apply")
    page.script("site.answers.status.storage.joining[0].identity = 'another disk'")
    for seen in ("V6K9NEW1", "The plan has changed"):
        page.expect("dialog", seen)
        assert changes(page) == []
        page.click("I have read the warnings")
        page.click("Apply")
    page.finish()
    assert changes(page) == ["apply --json --node"]
    page.script("site.answers.status = arguments[0]", samples.rebuilding()["status"])
    poll(page)
    page.expect("#array-data", "Rebuilding 42 % · 180 MB/s · Time left: 3 hours")


def test_german_and_dark(visit):
    page = visit(samples.rebuilding(), language="de")
    page.expect("main", "4 von 4 in Ordnung", "geprüft vor 1 Minute", "Wiederaufbau 42 %", "3,56 TB", "von 16 GiB")
    for style, dark in (("dark", True), ("light", False)):
        page.script("localStorage.setItem('shell:style', arguments[0]); dispatchEvent(new Event('storage'))", style)
        colour = page.element("#page").value_of_css_property("background-color")
        assert (int(colour.partition("(")[2].split(",")[0]) < 128) == dark
        picture(page, f"german-{style}")


def test_limited_access_shows_health_but_changes_nothing(visit):
    page = visit(samples.cluster(), admin=False)
    page.expect("main", "4 of 4 healthy", "3 of 3 nodes online", "of 8 GiB", "Turn on administrative access")
    go(page, "guests/crm")
    page.expect("#snapshots", "Turn on administrative access")
    assert not any(page.button(label) for label in ("Take snapshot", "Move", "Back up now", "Check now"))
    assert not page.script("return site.calls.some(call => call.superuser)")
    page.script("site.admin = true; site.accessChanged()")
    page.wait(lambda: page.button("Roll back"), "the rollback button")


def test_cluster_move_and_lost_quorum(visit):
    page = visit(samples.cluster(), "guests/ts1")
    page.expect("#details", "Healthy", "musterkunde-n2")
    page.open("Move")
    assert not page.button("Move") and not page.button("musterkunde-n2")
    page.click("musterkunde-n3")
    page.click("Shut the guest down for the move, which keeps its snapshots")
    page.click("Move")
    page.finish()
    assert changes(page) == ["guest move --json --offline -- ts1 musterkunde-n3"]
    page.script("Object.assign(site.answers, arguments[0])", samples.cluster(online=1))
    poll(page)
    go(page, "nodes")
    page.expect("#cluster", "No quorum", "1 of 3 nodes online", "Unreachable connection timed out")
    picture(page, "cluster")
    go(page, "")
    page.expect("#guests", "ts1 terminal-server Unknown musterkunde-n2")
    page.expect("#problems", "Node musterkunde-n2: Unreachable")
    assert page.text("#verdict") == "Warnings"


def test_replication_and_failover(visit):
    page = visit(samples.replicated(), "guests/crm")
    page.expect("#replication", "Up to date", "musterkunde-n1 → musterkunde-n2", "4 minutes ago", "48 MB")
    page.click("Replicate now")
    page.finish()
    page.open("Move")
    page.click("musterkunde-n2")
    page.click("Shut the guest down for the move, which sends only the last changes")
    page.click("Discard the guest's snapshots instead of copying all its data")
    page.click("Move")
    page.finish()
    assert changes(page) == ["guest replicate --json -- crm",
                             "guest move --json --offline --drop-snapshots -- crm musterkunde-n2"]
    go(page, "guests/ts1")
    page.expect("#replication", "musterkunde-n2 → musterkunde-n1")
    assert "Fail over" not in page.text("#replication")  # its host is online
    page.script("Object.assign(site.answers, arguments[0])", samples.replicated(online=1))
    poll(page)
    page.open("Fail over")
    page.expect("dialog", "Everything written in ts1 since", "7 minutes ago")
    assert not page.button("Fail over")
    page.click("I have made sure that musterkunde-n2 is powered off")
    picture(page, "failover")
    page.click("Fail over")
    page.finish()
    assert changes(page) == ["guest failover --json --source-is-off -- ts1"]
    go(page, "guests/crm")
    page.expect("#replication", "Failed", "cannot reach musterkunde-n2")
    picture(page, "replication")
    go(page, "")
    page.expect("#problems", "Replication of crm")
    page.expect("#guests", "Copy on musterkunde-n1: 7 minutes ago")


def test_snapshot_and_rollback_ask_first_and_text_stays_text(visit):
    answers = samples.healthy()
    answers["snapshots"][0]["name"] = answers["events"][0]["message"] = MARKUP
    answers["status"].update(healthy=False, unhealthy="guest crm",
                             problems=[samples.problem("watch/*", "crm", f"web interface: {MARKUP}")])
    answers["status"]["guests"]["guests"][1]["healthy"] = False
    answers["status"]["guests"]["guests"][1]["probes"][2].update(state="broken", words=MARKUP)
    page = visit(answers)
    page.expect("#problems", f"Guest crm: Unhealthy web interface: {MARKUP}")
    page.expect("#events", MARKUP)
    page.open("Snapshot", row="dolibarr")
    page.type(f"--delete {MARKUP}")
    page.click("Take snapshot")
    page.finish()
    assert page.script("return site.calls.find(call => call.changes).words")[-3:] == ["--", "crm", f"--delete {MARKUP}"]
    assert len(changes(page)) == 1 and not page.script("return document.querySelector('#injected')")
    go(page, "guests/crm")
    for answer in ("Cancel", "Roll back"):
        page.open("Roll back")
        page.expect("dialog", "is lost", MARKUP)
        assert changes(page) == []
        page.click(answer)
    page.finish()
    assert changes(page) == [f"guest rollback --json -- crm {MARKUP}",
                             "apply --json --node --unattended --skip-unhealthy"]


def test_backup_progress_and_a_failed_restore(visit):
    page = visit(samples.healthy(), "backups")
    page.script("site.held = 'backup'")
    page.click("Back up", row="crm")
    page.expect("dialog", "3 GB of 12 GB")
    picture(page, "progress")
    page.click("Continue in the background")
    page.expect("#notices", "Back up crm: Running")
    page.script("site.held = null; site.release()")
    page.expect("#notices", "Back up crm: Finished")
    page.click("Show")
    assert "412 MB added" in page.finish() and changes(page) == ["backup run --json -- crm"]
    page.script("site.failing.backup = 'the repository is unreachable'")
    page.open("Restore", row="4f2a91c8")
    assert not page.button("Restore")
    page.type("crm")
    page.click("Restore")
    assert "the repository is unreachable" in page.finish("failed")
    assert changes(page) == ["guest shutdown --json -- crm", f"backup restore --json --at {'4f2a91c8' * 8} -- crm"]


def test_a_live_restore_is_offered_and_shows_its_progress(visit):
    sample = samples.healthy()
    sample["status"]["backup"]["restores"] = [{"guest": "ts1", "done": 10**9, "total": 4 * 10**9, "seconds_left": 600}]
    page = visit(sample, "backups")
    page.expect("#restores", "1 GB of 4 GB")
    picture(page, "live-restore")
    page.open("Restore", row="4f2a91c8")
    page.type("crm")
    page.click("Start at once, and fetch the data in the background")
    page.click("Restore")
    page.finish()
    assert changes(page)[1:] == [f"backup restore --json --at {'4f2a91c8' * 8} --live --unattended -- crm"]


def test_a_profile_is_checked_planned_and_applied(visit):
    page = visit(samples.healthy(), "profile")
    page.edit("raid1", "raid7")
    page.click("Show plan")
    page.expect("#profile", "Line 8: storage.level: 'raid7' is not a RAID level")
    page.edit("raid7", "raid1")
    page.edit("4 GiB", "6 GiB")
    page.script("site.answers.profile.text += '# by a colleague\\n'")
    page.click("Show plan")
    page.expect("dialog", "has changed since you began editing", "+ - {name: crm, recipe: dolibarr, memory: 6 GiB}",
                "- # by a colleague")
    assert page.text("#plan") == "Define guest crm" and not page.button("Apply") and changes(page) == []
    picture(page, "plan")
    page.click("I have read the warnings")
    page.click("Apply")
    assert "the profile is applied" in page.finish() and changes(page) == [f"apply --json --replaces {'a' * 64} -"]
    applied = page.script("return site.calls.find(call => call.changes).input")
    assert applied == samples.PROFILE.replace("4 GiB", "6 GiB")
    page.click("Discard changes")


def test_vpn_code_and_hand_over_document(visit):
    answers = samples.healthy() | {"handover": "<!DOCTYPE html><title>Übergabe</title>"}
    page = visit(answers, "access")
    page.click("Show QR code", row="bernd-phone")
    assert page.element(".rf-qr path").get_attribute("d").count("M") == "".join(answers["vpn"]["qr"]).count("1")
    page.click("Download configuration")
    page.click("Close")
    page.open("Hand-over document")
    page.click("Deutsch")
    page.button("Download").click()  # Chromium allows a second download only after a real click
    for name, text in (("bernd-phone.conf", answers["vpn"]["configuration"]),
                       ("musterkunde-n1-handover-de.html", answers["handover"])):
        file = page.downloads / name
        page.wait(lambda file=file: file.exists() and file.stat().st_size, name)
        assert file.read_text() == text
    assert ["handover", "--language", "de"] in page.script("return site.calls.map(call => call.words)")


def test_users_are_edited_renamed_and_retired_and_groups_changed(visit):
    user = {"name": "anna", "given": "Anna", "surname": "Alt", "mail": "a@test.example", "groups": ["crm-users"],
            "disabled": False, "locked": False, "password_expired": True}
    group = {"name": "hr", "members": [], "used_by": [], "built_in": False}
    page = visit(samples.healthy() | {
        "users": {"users": [user, user | {"name": "max.1", "disabled": True, "retired": True}],
                  "groups": ["crm-users", "hr"], "pending": []},
        "groups": {"groups": [group, group | {"name": "crm-users", "members": [MARKUP], "used_by": ["crm"]}]},
        "user": {"name": "anna", "pending": {}, "manual": [MARKUP]}, "group": {"name": "hr", "pending": {}}}, "users")
    page.expect("#users-dc1", "Password expired", "Retired")
    page.expect("#groups-dc1", MARKUP)
    assert not page.button("Enable", "max.1") and not page.button("Delete", "crm-users")
    picture(page, "users-and-groups")
    erase = "\ue010" + "\ue003" * 4  # End and Backspace
    for opener, row, text, labels in (("Edit", "anna", f"{erase}\tNeu", ["hr", "crm-users", "Save"]),
                                      ("Rename", "anna", "neu", ["Rename"]), ("Retire", "anna", "bernd", ["Retire"]),
                                      ("Retire", "max.1", "bernd", ["Cancel the unfinished handover", "Retire"])):
        page.open(opener, row)
        page.type(text)
        for label in labels:
            page.click(label)
        page.expect("dialog", "Left to do", MARKUP)
        page.click("Close")
    page.open("Add group")
    page.type("--help")
    page.click("Add")
    page.wait(lambda: not page.script("return document.querySelector('dialog')"), "the end of the dialog")
    page.open("Delete", "hr")
    page.click("Delete")
    page.wait(lambda: not page.script("return document.querySelector('dialog')"), "the end of the dialog")
    assert [line.replace(" --json --directory dc1", "") for line in changes(page)] == [
        "user set --surname Neu --clear given --add-groups hr --remove-groups crm-users -- anna",
        "user rename -- anna neu", "user retire --to bernd -- anna", "user retire --cancel-handover -- max.1",
        "group add -- --help", "group remove -- hr"]


def test_users_are_added_disabled_and_imported(visit, tmp_path):
    user = {"name": "anna", "given": MARKUP, "surname": "", "mail": "", "groups": ["crm-users"], "disabled": False,
            "locked": True}
    page = visit(samples.healthy() | {
        "users": {"users": [user, user | {"name": "bernd", "disabled": True}], "groups": ["crm-users"], "pending": []},
        "groups": {"groups": []},
        "user": {"name": "emma", "password": "first-password", "pending": {"ts1": "the guest is off"}},
        "import": {"created": [{"name": "jo", "password": "its-password"}], "existing": [], "groups": [],
                   "problems": [{"line": 3, "message": MARKUP}], "skipped": [], "encoding": "cp850",
                   "columns": [{"column": "Login", "value": "name"}], "ignored": ["Phone"],
                   "notes": [{"message": "no user has an email address"}]}}, "users")
    page.expect("#users-dc1", MARKUP, "Locked out", "Disabled")
    picture(page, "users")
    page.open("Add user")
    page.type("emma\tEmma")
    page.click("crm-users")
    page.click("Add")
    page.expect("dialog", "first-password")
    page.click("Close")
    page.open("Disable", "anna")
    page.click("Disable")
    page.expect("dialog", "have not reached: ts1")
    page.click("Close")
    assert changes(page) == [
        "user add --json --directory dc1 --given Emma --groups crm-users -- emma",
        "user disable --json --directory dc1 -- anna"]
    (tmp_path / "staff.csv").write_bytes(b"J\xf6")
    page.open("Import")
    page.element("input[type=file]").send_keys(str(tmp_path / "staff.csv"))
    page.expect("dialog", MARKUP, "Login → name", "Phone", "cp850", "no user has an email address")
    picture(page, "import")
    assert not page.button("Import")
    page.click("Import the valid rows only")
    page.element("dialog input[type=text]").send_keys("mail=UPN")
    page.wait(lambda: not page.button("Import"), "that the changed columns need a new preview")
    for label in ("Check again", "Import", "Download passwords"):
        page.click(label)
    assert page.script("return [...site.calls.findLast(call => call.changes).input]") == [0x4A, 0xF6]
    assert changes(page)[-1] == "user import --json --directory dc1 --skip-invalid --columns mail=UPN -- -"
    page.wait((page.downloads / "passwords.csv").exists, "the download")
    assert "jo,its-password" in (page.downloads / "passwords.csv").read_text()


def test_the_audit_log_shows_who_acted_and_marks_a_gap(visit):
    answers = samples.healthy()
    answers["audit"][0].update(message=MARKUP, source="198.51.100.7", key="SHA256:" + "k" * 43, gap=True)
    visit(answers, "access").expect("#view-access", "entries are missing", MARKUP, "198.51.100.7", "SHA256:kkk")
