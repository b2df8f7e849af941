# SPDX-License-Identifier: GPL-3.0-or-later
"""`make rehearsal`: one story on the sample customer's node, with native guests, real clients and timers.

Each test is a chapter. What it needs from earlier ones is a fixture, so every chapter also runs alone.
The chapters marked `core` need only CORE_GUESTS, and CI runs them."""

import contextlib
import dataclasses
import json
import pathlib
import re
import socket
import time

import pytest

from rehearsal_admin import revoke_an_admin
from rehearsal_compose import publish_a_compose_file
from rehearsal_edit import change_the_crm
from rehearsal_emulated import emulated, roll_back_the_controller, send_a_large_request, use_the_kernels_mounts
from rehearsal_fleet import manage_from_a_workstation
from rehearsal_import import import_and_retire
from rehearsal_keytab import repair_the_keytab
from rehearsal_kubernetes import deploy_to_kubernetes
from rehearsal_move_in import bring_the_old_share, resume_after_a_restore
from rehearsal_office import (PAGE_SECONDS, PORTAL, TEXT, Office, alerted, an_hour_later, assert_has_shared_items,
                              assert_healthy, assert_lost_shared_items, assert_refused, disabled_in_domain,
                              failing_probes, kill_restore, restic, run_backup_timer)
from rehearsal_person import follow_one_person, import_a_spreadsheet
from rehearsal_pool import move_the_drives
from rehearsal_public import limit_the_crm, serve_mail
from rehearsal_second_site import continue_at_second_site
from rehearsal_support import open_cockpit_through_the_vpn, write_a_bug_report
from rehearsal_swarm import HOST as STACK_HOST, serve_a_stack
from rehearsal_trial import change_a_trial
from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.clients import rdp, web
from richtfest_lab.clients.laptop import Laptop
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.copies import Copies, version_of
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.mailbox import PASSWORD, mail_server
from richtfest_lab.network.pki import Authority
from richtfest_lab.network.publisher import Publisher, app_archive
from richtfest_lab.network.relay import relay
from richtfest_lab.network.restic_key import weaken_for
from richtfest_lab.nodes.container_node import ADDRESS, CLIENTS, NO_APT_SOURCES, STATE, in_network
from richtfest_lab.nodes.customer import RECIPES, REPOSITORY, WITHOUT_NEXTCLOUD, customer_node
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.requests import download
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
needs_nextcloud = pytest.mark.skipif(bool(WITHOUT_NEXTCLOUD), reason=WITHOUT_NEXTCLOUD or "")
PROVIDER = CLIENTS[0]
GUESTS = [name for name in RECIPES if name != "cloud" or not WITHOUT_NEXTCLOUD]
CORE_GUESTS = ["dc1", "crm", "files", "password"]
SENDERS = {name: title for name, title in (("crm", "Tryton"), ("cloud", "Nextcloud")) if name in GUESTS}
MAILERS = SENDERS | {"dc1": "The domain controller"}
MONITORING = f"""monitoring:
  email: {{server: "smtp://{PROVIDER}:25", tls: false, from: n1@test.example, to: [ops@test.example]}}
  heartbeat: http://{PROVIDER}:8080/alive
"""
BACKUP = f"backup: {{repository: {REPOSITORY}, test: never}}\n"
PARTY, LETTER, DOCUMENT = "Müller & Söhne GmbH", "/home/anna/offer.txt", "/srv/disk2/shares/office/offer.odt"


@pytest.fixture(scope="module")
def booting(request, program):
    core = all(item.get_closest_marker("core") for item in request.session.items if item.module is request.module)
    try:
        if not core:
            rdp.check_host()
        with customer_node(pathlib.Path(LOGS, "rehearsal"), program, CORE_GUESTS if core else GUESTS,
                           MONITORING + BACKUP) as node:
            ip("-n", node.world, "link", "set", "lo", "up")
            yield node
    except LabMissing as missing:
        pytest.skip(str(missing))


@dataclasses.dataclass
class Provider:
    mail: object
    web: Server
    outbox: object


@pytest.fixture(scope="module")
def provider(booting):
    """Receives the node's alerts and its heartbeat, and the applications' mail."""
    wait_for(lambda: all(booting.path(f"{STATE}/ca/{n}.pem").exists() for n in ("ca", "key")), "the node's CA")
    authority = Authority(booting.folder, "mail").adopt(*(booting.path(f"{STATE}/ca/{n}.pem") for n in ("ca", "key")))
    with mail_server(booting.world, PROVIDER) as mail, contextlib.ExitStack() as stack:
        with in_network(booting.world):
            site = stack.enter_context(Server(8080, address=PROVIDER))
        site.pages["/alive"] = "ok"
        outbox = stack.enter_context(mail_server(booting.world, PROVIDER, 587, authority.issue(PROVIDER)))
        yield Provider(mail, site, outbox)


@pytest.fixture(scope="module")
def node(booting, provider):
    booting.wait_applied()
    return booting


@pytest.fixture(scope="module")
def laptop(node, tmp_path_factory):
    """Anna's, with the configuration that the node prints."""
    with Laptop(node.run("richtfest", "vpn", "show", "laptop-anna").stdout, None, tmp_path_factory.mktemp("vpn"),
                node.world) as connected:
        yield connected


@pytest.fixture(scope="module")
def office(node, laptop):
    with relay(node.world, ADDRESS, 443) as https:
        yield Office(node, https, laptop)


@pytest.fixture(scope="module")
def party(office):
    return office.crm("anna").create("party.party", name=PARTY)


@pytest.fixture(scope="module")
def price_list(office, tmp_path_factory):
    """Anna saves it from her laptop to the Office drive."""
    path = tmp_path_factory.mktemp("laptop") / "prices.txt"
    path.write_text(TEXT)
    assert "putting file" in office.share("anna", "Office", f"put {path} prices.txt")


@pytest.fixture(scope="module")
def letter(node, office, tmp_path_factory):
    if "ts1" not in node.guests:
        return
    folder = tmp_path_factory.mktemp("laptop")
    (folder / "offer.txt").write_text(TEXT)
    with office.desktop(folder) as drive:
        assert office.as_anna("cp", f"{drive}/offer.txt", LETTER).returncode == 0


@pytest.fixture(scope="module")
def employee(node, office, tmp_path_factory):
    """Emma, whom the admin adds on the page. Returns her session in the CRM."""
    node.run("chpasswd", input="jiku:correct horse\n")
    node.allow_plain_cockpit()
    with in_network(node.world), chromium(tmp_path_factory.mktemp("admin"), ADDRESS, PAGE_SECONDS) as page:
        page.log_in(f"http://{ADDRESS}:9090/", "jiku", "correct horse")
        page.enter()
        page.click("Users")
        page.open("Add user")
        page.type("emma\tEmma\tKöhler\temma@musterkunde.example")
        for label in ("cloud-users", "crm-users", "ts-users", "Add"):
            page.click(label)
        first = page.element("#password").text
        page.expect("dialog", PORTAL)
        page.click("Close")
        page.expect("#users-dc1", "Emma Köhler")
        page.driver.save_screenshot(f"{LOGS}/rehearsal-users.png")
    with pytest.raises(Refused):
        Tryton(office.site).login("emma", first)
    office.choose_password("emma", first, tmp_path_factory.mktemp("emma"))
    return office.crm("emma")


@pytest.fixture(scope="module")
def phones(office, employee):
    """Anna shares a file, an appointment and a task with Emma. Returns their sync clients; None without Nextcloud."""
    if "cloud" not in office.node.guests:
        return None
    anna, emma = office.cloud("anna").device(), office.cloud("emma").device()
    anna.upload("offer.txt", TEXT)
    anna.share("offer.txt", "emma")
    anna.make_calendar("office")
    anna.write_item("office", "VEVENT", "meeting", "Meet the buyer")
    anna.write_item("office", "VTODO", "call", "Call the buyer")
    anna.share_calendar("office", "emma")
    return {"anna": anna, "emma": emma}


@pytest.fixture(scope="module")
def departed(node, office, backed_up, tmp_path_factory):
    """Emma is disabled after the backups, at her desktop if there is a terminal server."""
    assert TEXT in office.share("emma", "Office", "get prices.txt -")
    if "ts1" not in node.guests:
        return node.succeed("user", "disable", "emma")
    with office.desktop(tmp_path_factory.mktemp("laptop"), "emma"):
        office.drives("emma")
        node.succeed("user", "disable", "emma")
        assert not node.in_guest("ts1", "pgrep", "--runstates", "D,R,S", "--uid", "emma", check=False).stdout
        assert "emma" not in node.in_guest("files", "smbstatus", "--processes").stdout
        assert "Authentication failure" in node.in_guest("ts1", "su", "emma", "-c", "true", check=False).stdout


@pytest.fixture(scope="module")
def backed_up(node, party, letter, price_list, employee, phones):
    """By the timer, after the users' work."""
    def finished():
        jobs = node.status()["backup"]["jobs"]
        assert not [job for job in jobs if "failure" in job]
        return all("success" in job for job in jobs)

    node.run("richtfest", "backup", "login", input="")
    weaken_for(node, node.path(REPOSITORY))
    node.run("richtfest", "state", "export")
    node.run("systemctl", "start", "richtfest-backup.timer")
    wait_for(finished, "the first backups", 1800, 3)
    # From here on, the chapters decide when the next check is due.
    node.run("systemctl", "stop", "richtfest-backup.timer")
    node.wait_idle("richtfest-backup.service")


@pytest.mark.core
def test_the_node_boots_to_healthy_guests(node, provider):
    assert_healthy(node)
    assert node.run("systemctl", "list-units", "--failed", "--no-legend").stdout == ""
    assert provider.web.asked("/alive")


@pytest.mark.core
def test_simultaneous_status_commands_find_healthy_guests(node):
    assert [failing_probes(node, at_once=4) for _ in range(2)] == [[], []]


@pytest.mark.core
def test_an_admin_without_the_password_reads_health_and_controls_nothing(node):
    def ssh(command):
        with in_network(node.world):
            return node.key.ssh(22, command, check=False, HostName=ADDRESS)

    status = json.loads(ssh("sudo -n richtfest status --json --recorded").stdout)
    assert len(status["guests"]["guests"]) == len(node.guests)
    assert "password is required" in ssh("sudo -n virsh suspend crm").stderr
    assert "authentication" in ssh("virsh --connect qemu:///system suspend crm").stderr
    assert node.virsh("domstate", "crm") == "running"


@pytest.mark.core
def test_users_work_in_the_crm_and_on_a_drive(office, party, price_list):
    assert PARTY in office.parties("bernd")
    assert TEXT in office.share("bernd", "Office", "get prices.txt -")
    assert "NT_STATUS_ACCESS_DENIED" in office.share("bernd", "Office", "mkdir own")


@pytest.mark.core
def test_an_admin_opens_cockpit_through_the_vpn(node, laptop):
    open_cockpit_through_the_vpn(node, laptop)


def test_a_user_works_on_the_desktop(office, letter):
    assert office.as_anna("cat", LETTER).stdout == TEXT


def test_only_the_vpn_leads_to_the_desktop_and_the_drives(node, laptop):
    for guest, port in (("ts1", 3389), ("files", 445)):
        assert laptop.reaches(f"{guest}.ad.musterkunde.example", port)
        with in_network(node.world), pytest.raises(OSError):
            socket.create_connection((ADDRESS, port), 2)


@needs_nextcloud
def test_users_share_a_file_an_appointment_and_a_task(office, phones):
    assert_has_shared_items(phones["emma"])
    assert {"calendar", "contacts", "tasks"} <= {app["id"] for app in phones["anna"].ocs("core/navigation/apps")}
    phones["anna"].upload("Firma/prices.txt", TEXT)
    assert phones["emma"].download("Firma/prices.txt").decode() == TEXT
    assert phones["anna"].save_if_unchanged("notes.txt", TEXT * 100) == 204
    assert not office.cloud("bernd").may()


@needs_nextcloud
def test_nextclouds_login_probe_passes_again_with_the_same_process_id(node):
    """Process IDs repeat after a reboot or a restore."""
    password = json.loads(node.path(f"{STATE}/guests/cloud/kept.json").read_text())["directory_probe"]
    probe = ("unshare", "--pid", "--fork", "/usr/lib/richtfest/nextcloud-health", "login")
    for _ in range(2):
        assert "written and read" in node.in_guest("cloud", *probe, input=password).stdout


def test_a_new_employee_saves_a_document_to_a_drive(node, office, employee, tmp_path):
    (tmp_path / "offer.txt").write_text(TEXT)
    with office.desktop(tmp_path, "emma") as drive:
        drives = office.drives("emma")
        assert office.as_user("emma", "cp", f"{drive}/offer.txt", f"{drives}/Home").returncode == 0
        print(office.as_user("emma", "lowriter", "--convert-to", "odt", "--outdir", f"{drives}/Office",
                             f"{drives}/Home/offer.txt").stdout)
        wait_for(lambda: office.screen.colours() > 200, "the painted desktop", pause=1)
        office.screen.screenshot(f"{LOGS}/rehearsal-desktop.png")
        screens = "for path in /tmp/.X11-unix/X*; do xrandr -d :${path##*X}; done"
        assert "Screen 0" in office.as_user("emma", "sh", "-c", screens).stdout
        assert "Screen 0" not in office.as_user("nobody", "sh", "-c", screens).stdout
        assert "denied" in office.as_anna("ls", node.in_guest("ts1", "readlink", drives).stdout.strip()).stdout
    code = f"import zipfile; print(zipfile.ZipFile('{DOCUMENT}').read('content.xml'))"
    assert TEXT.strip() in node.in_guest("files", "python3", "-c", code).stdout
    assert node.in_guest("files", "cat", "/srv/disk2/home/emma/offer.txt").stdout == TEXT


@pytest.mark.core
def test_a_new_employee_sends_mail_from_the_crm(node, provider, employee, party):
    employee.call("model.ir.email.send", "buyer@elsewhere.example", "", "", "Our offer", "Dear buyer", [],
                  ["party.party", party], [], [], employee.context)
    message = wait_for(lambda: provider.outbox.messages, "the message").pop()
    assert (message["To"], message["Subject"]) == ("buyer@elsewhere.example", "Our offer")


def test_a_changed_mail_password_raises_an_alert(node, provider):
    with alerted(node, provider, lambda _: node.finish("mail", "test", "ops@test.example")) as expect:
        provider.outbox.password = "changed"
        expect(*(f"guest/{name}/mail" for name in MAILERS))
        provider.outbox.password = PASSWORD
    assert sorted(line for line in provider.outbox.take() if "can send mail" in line) == sorted(
        f"{title} on {name}.ad.musterkunde.example can send mail." for name, title in MAILERS.items())


def test_users_are_imported_from_a_spreadsheet(node, office, tmp_path):
    import_a_spreadsheet(node, office, tmp_path)


@pytest.mark.core
def test_the_old_servers_share_moves_in_and_an_open_file_raises_an_alert(node, provider, office):
    bring_the_old_share(node, provider, office)


def test_a_person_is_hired_renamed_and_retired_and_her_namesake_starts_empty(node, office, tmp_path):
    follow_one_person(node, office, tmp_path)
    assert_healthy(node)


@pytest.mark.core
def test_the_timer_backs_everything_up(node, backed_up):
    jobs = {job["id"] for job in node.status()["backup"]["jobs"]}
    assert jobs >= {"backup-node", *(f"backup/{name}" for name in node.guests)}
    for name in node.guests:
        assert "guest-fsfreeze called" in node.in_guest(name, "journalctl", "--unit=qemu-guest-agent").stdout
    assert_healthy(node)


def test_the_timer_boots_and_probes_the_backups(node, backed_up):
    """Each test boots a copy of the controller too, so those of the desktop and the portal are not due."""
    tested, profile, now = ["dc1", "files", *SENDERS], node.path(f"{STATE}/profile.yaml"), int(time.time())
    for name in node.guests.keys() - tested:
        node.path(f"{STATE}/backup/jobs/backup-test.{name}.json").write_text(
            json.dumps({"since": now, "skipped": {"time": now}}))
    before = profile.read_text()
    profile.write_text(before.replace(BACKUP, BACKUP.replace("never", "weekly")))
    run_backup_timer(node)
    jobs = {job["id"]: job for job in node.status()["backup"]["jobs"]}
    profile.write_text(before)  # otherwise the tests are repeated when a later chapter deletes their backups
    assert all("success" in jobs[f"backup-test/{name}"] for name in tested), jobs
    assert all("login of a user" in jobs[f"backup-test/{name}"]["success"]["probes"] for name in SENDERS)
    assert set(node.virsh("list", "--all", "--name").split()) == set(GUESTS)
    assert_healthy(node)


def test_the_checklist_for_going_live_shrinks(node, provider, backed_up):
    def keys():
        return {item["key"] for item in node.json("status", "--recorded")["go_live"]}

    assert "alert-test" in keys()
    node.succeed("alerts", "test")
    assert provider.mail.take()
    assert not keys() & {"alert-test", "backup", "first-backup", "export"}


def test_deleted_snapshots_raise_an_alert(node, provider, backed_up):
    with alerted(node, provider, an_hour_later) as expect:
        node.run("sh", "-ec", f"rm {REPOSITORY}/snapshots/*")
        expect("backup-node/missing", *(f"backup/{name}/missing" for name in GUESTS))
        node.succeed("backup", "check", "--acknowledge")


def test_a_snapshot_from_the_future_raises_an_alert(node, provider, backed_up):
    def snapshots():
        return {path.name for path in node.path(f"{REPOSITORY}/snapshots").iterdir()}

    before = snapshots()
    (saved,) = (job["success"] for job in node.status()["backup"]["jobs"] if job["id"] == "backup/crm")
    with alerted(node, provider, an_hour_later) as expect:
        restic(node, "rewrite", "--new-time", f"{time.gmtime().tm_year + 5}-01-01 12:00:00", saved["snapshot"])
        expect("backup-repository/future")
        restic(node, "forget", *(snapshots() - before))


def test_an_unmounted_repository_raises_an_alert(node, provider, backed_up):
    with alerted(node, provider, an_hour_later) as expect:
        node.run("sh", "-ec", "mkdir /run/unplugged; mount --bind /srv /run/unplugged; umount /srv")
        expect("backup-repository")
        assert not node.path(REPOSITORY).exists()
        node.run("sh", "-ec", "mount --bind /run/unplugged /srv; umount /run/unplugged; rmdir /run/unplugged")


def test_a_full_guest_disk_raises_an_alert(node, provider):
    with alerted(node, provider, lambda _: None) as expect:
        node.in_guest("ts1", "sh", "-ec", "fallocate -l $(($(df --output=avail / | tail -1) - 50000))KiB /var/filler")
        expect("guest/ts1/space")
        node.in_guest("ts1", "rm", "/var/filler")


def test_a_deleted_file_is_restored(node, office, backed_up):
    assert office.as_anna("rm", LETTER).returncode == 0
    node.succeed("backup", "files", "ts1", "--find", LETTER.rpartition("/")[2].upper(), "--output", "/root/offer.txt")
    assert node.path("/root/offer.txt").read_text() == TEXT == download(node, "ts1", LETTER)
    assert office.as_anna("sh", "-c", 'printf %s "$1" >"$2"', "-", TEXT, LETTER).returncode == 0


def test_a_file_on_a_share_with_versions_is_found_in_the_backup(node, backed_up):
    assert "Recycle Bin" in node.succeed("backup", "files", "files", "/shares/office")


@pytest.mark.core
def test_a_disabled_employee_is_refused(node, office, employee, departed):
    assert_refused(office, employee)
    assert "NT_STATUS_ACCOUNT_DISABLED" in office.share("emma", "Office", "ls")
    assert disabled_in_domain(node, "emma") and not node.json("user", "list")["pending"]


@pytest.mark.core
def test_the_file_server_is_restored_with_its_data_disk(node, office, backed_up):
    office.share("anna", "Office", "rename prices.txt too-late.txt")
    assert "NT_STATUS_OBJECT_NAME_NOT_FOUND" in office.share("bernd", "Office", "get prices.txt -")
    said = node.run("richtfest", "guest", "recover", "files", input="2\n").stdout
    assert "No logon servers" not in said + node.succeed("apply", "--node")
    assert TEXT in office.share("bernd", "Office", "get prices.txt -")
    assert "too-late.txt" not in office.share("bernd", "Office", "ls")


def test_an_import_outlasts_a_backup_and_resumes_in_the_restored_file_server(node, provider, backed_up):
    resume_after_a_restore(node, provider)


@needs_nextcloud
def test_nextcloud_is_restored_and_stays_closed_to_the_disabled_employee(node, office, phones, departed):
    assert_lost_shared_items(office, phones)
    phones["anna"].remove("offer.txt")
    for item in ("meeting", "call"):
        phones["anna"].remove_item("office", item)
    node.succeed("guest", "shutdown", "cloud")
    node.succeed("backup", "restore", "cloud")
    node.succeed("apply", "--node")
    assert_lost_shared_items(office, phones)


@needs_nextcloud
def test_nextcloud_gets_a_signed_app_release_and_refuses_a_forged_one(node, provider, phones):
    copies = Copies()
    publisher, installed = Publisher(provider.web, PROVIDER, copies.signing()), version_of(copies.tree("nextcloud"))
    publisher.configure(node.path("/usr/share/richtfest/recipes/nextcloud"))
    publisher.offer_server(installed, b"not downloaded")
    release = publisher.app_release("tasks", "0.99.0", app_archive("tasks", "0.99.0", copies.tree("nextcloud-tasks")))
    node.in_guest("cloud", *NO_APT_SOURCES)
    publisher.offer_app(installed, "tasks", release | {"signature": copies.signing().sign("core", b"forged")})
    code, output = node.finish("guest", "upgrade", "cloud")
    assert code == 2 and "0.99.0 of the app tasks is refused" in output
    publisher.offer_app(installed, "tasks", release)
    output = node.succeed("guest", "upgrade", "cloud")
    assert f"Nextcloud {installed} is the latest" in output and "tasks was upgraded from" in output
    node.in_guest("cloud", "rm", "/var/lib/richtfest/updates.json")  # or the lab's missing APT sources keep alerting
    assert_has_shared_items(phones["anna"])


def test_a_mistaken_rollback_of_the_crm_is_undone(node, office):
    def reloaded():
        """A native guest boots from the snapshot's disk."""
        wait_for(lambda: office.site.ask("GET", "/").status == 200, "the CRM", pause=1)
        return office.parties("bernd")

    node.succeed("guest", "snapshot", "crm", "morning")
    office.crm("anna").create("party.party", name="Afternoon GmbH")
    undo = re.search(r"to undo the rollback, run 'richtfest (.*?)'", node.succeed("guest", "rollback", "crm"))[1]
    assert "Afternoon GmbH" not in reloaded()
    node.succeed(*undo.split())
    assert "Afternoon GmbH" in reloaded()


def test_a_trial_of_the_crm_is_changed_and_production_is_not(node, office, party):
    change_a_trial(node, office, PARTY, "guest", "clone")


def test_the_backup_of_the_crm_runs_beside_production(node, office, backed_up):
    change_a_trial(node, office, PARTY, "backup", "restore")


@pytest.mark.core
def test_an_interrupted_restore_of_the_crm_resumes_and_revives_no_session(node, provider, office, party, employee,
                                                                          departed):
    office.crm("anna").delete("party.party", party)
    assert PARTY not in office.parties("bernd")
    node.succeed("guest", "shutdown", "crm")
    with alerted(node, provider, lambda _: None) as expect:
        kill_restore(node, "crm")
        expect("operation/crm")
        assert "the restore of crm has not finished" in node.virsh("start", "crm", check=False)
        node.succeed("backup", "restore", "crm")
        node.succeed("guest", "start", "crm")
        assert node.virsh("domstate", "crm") == "running"
        node.succeed("apply", "--node")
    assert PARTY in office.parties("bernd")
    assert_refused(office, employee)


@pytest.mark.core
def test_a_bug_report_has_no_secret(node, office, backed_up):
    write_a_bug_report(node, office)


def test_the_crm_is_kept_off_and_starts_again_with_more_memory(node, office, party):
    change_the_crm(node, office, PARTY)


def test_the_crm_is_restored_live_and_keeps_new_records(node, office):
    office.crm("anna").create("party.party", name="Saved GmbH")
    node.run("richtfest", "backup", "login", input="")
    node.succeed("backup", "run", "crm")
    office.crm("anna").create("party.party", name="Too late GmbH")
    node.succeed("guest", "shutdown", "crm")
    node.succeed("backup", "restore", "crm", "--live")
    office.crm("anna").create("party.party", name="New GmbH")
    wait_for(lambda: "backup-restore/crm/live" not in node.problems(), "the rest of the data", 600, 2)
    assert {"Saved GmbH", "Too late GmbH", "New GmbH"} - set(office.parties("bernd")) == {"Too late GmbH"}
    assert_healthy(node)


def test_an_old_server_is_imported_and_retired(node, tmp_path):
    import_and_retire(node, tmp_path)


def test_a_corrected_compose_file_is_published_under_its_hostname(node, office, program):
    publish_a_compose_file(node, office, program)
    assert_healthy(node)


def test_a_swarm_serves_a_stack(node, office, program):
    serve_a_stack(node, web.Site(STACK_HOST, office.site.port, office.site.authority), program)
    assert_healthy(node)


def test_kubernetes_serves_a_deployment_and_its_expiring_certificate_raises_an_alert(node, provider, office, program):
    deploy_to_kubernetes(node, provider, office, program)


def test_a_mail_server_receives_and_sends_on_its_own_addresses(node, provider, program, tmp_path):
    serve_mail(node, provider, program, tmp_path)
    assert_healthy(node)


def test_the_crm_is_limited_to_the_office_and_the_vpn(node, laptop):
    limit_the_crm(node, laptop)


def test_users_find_their_data_after_a_reboot(node, office, party, letter, phones, departed, tmp_path):
    print(node.run("richtfest", "reboot", check=False).stdout)
    assert node.follow_reboot(900)
    node.wait_applied()
    for name in node.guests:
        assert "Reached target poweroff.target" in node.in_guest(name, "journalctl", "--boot=-1", "--lines=50").stdout
    assert PARTY in office.parties("anna")
    if phones:
        assert_lost_shared_items(office, phones)
    with office.desktop(tmp_path) as drive:
        assert office.as_anna("cp", LETTER, f"{drive}/found.txt").returncode == 0
        office.drives("anna")
    assert (tmp_path / "found.txt").read_text() == TEXT
    assert_healthy(node)


def test_the_provider_manages_the_node_from_a_workstation(node, backed_up, program, tmp_path):
    manage_from_a_workstation(node, program, tmp_path)


def test_the_terminal_server_repairs_a_keytab_with_a_wrong_key_version(node, office, tmp_path):
    repair_the_keytab(node, office, tmp_path)


def test_an_emulated_controller_takes_a_large_request_and_is_rolled_back_with_its_memory(node, laptop):
    """Late, because the next `apply` reconfigures the controller and its members."""
    with emulated(node, "dc1"):
        send_a_large_request(node)
        roll_back_the_controller(node, laptop)


def test_an_emulated_terminal_server_mounts_the_drives_with_its_kernel(node, office, tmp_path):
    with emulated(node, "ts1"):
        use_the_kernels_mounts(node, office, tmp_path)


def test_a_former_admins_passwords_and_vpn_keys_stop_working(node, office, backed_up):
    revoke_an_admin(node, office)


def test_the_drives_move_to_a_new_pool_which_then_fills_up(node, provider, office):
    move_the_drives(node, provider, office)


def test_the_crm_continues_from_its_copy_at_a_second_site(node, office, program):
    """The last chapter, because the first node is lost in it."""
    continue_at_second_site(node, office, program)
