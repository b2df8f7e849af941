# SPDX-License-Identifier: GPL-3.0-or-later
"""The customer's server in QEMU, at its real size: `make run` and `make stop`.

    python3 -m demo.run start     starts it, or looks again at one that works already; ends with its status, and leaves it running
    python3 -m demo.run stop      ends it
    python3 -m demo.run recipes   prints the recipes that the ISO needs for the profile

The host decides which guests are installed, unless RUN_GUESTS is all, apps or controller.
RUN_MEMORY="8 GB", RUN_CORES=4, RUN_DISK="500 GB" and RUN_FIRMWARE=bios make it another machine; the profile's `requires`
is adapted, and that is said. RUN_PROFILE=FILE takes another profile, RUN_KEEP=1 starts what is on the disks already.
"""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from typing import Any

import yaml
from demo import access, guests
from demo.guests import emulated
from demo.show import View, clock
from demo.site import Site, Wrong, disk_bytes, memory_mib
from richtfest_lab import background, host
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network import httpd
from richtfest_lab.nodes.node import STATUS_SECONDS
from richtfest_lab.nodes.reports import Reports, handover_of, is_news, passwords_in, run_ends
from richtfest_lab.vm import slow_clock
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, free_port, launch, prepare
from richtfest_lab.vm.qmp import Qmp

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), ".."))
SITE = Site(os.environ.get("RUN_DIR") or os.path.join(ROOT, "run"))
PAGE = "/musterkunde.yaml"
FAILED, USAGE, INTERRUPTED = 3, 64, 130
LONGEST = 3600  # seconds of the server's clock, per guest, after which nobody should wait any longer
ENOUGH = 6 << 30  # bytes of memory that a run with one guest has been seen to touch


def build_file(name, variable):
    """Something that `make run` built."""
    path = os.path.abspath(os.environ.get(variable) or os.path.join(ROOT, os.environ.get("BUILD") or "build", name))
    if not os.path.exists(path):
        raise LabMissing(f"{path} is not there; `make run` builds it")
    return path


def preferred_port(port):
    """A port that is easy to remember, where nobody has it."""
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return port
        except OSError:
            return free_port()


def wanted_machine(text):
    """The machine that the profile requires, but for what the environment says otherwise: (Spec, what was shrunk)."""
    ask = os.environ.get
    cores = int(ask("RUN_CORES") or (host.nesting_cores() if emulated() else text.get("requires.cores")))
    memory = memory_mib("RUN_MEMORY", ask("RUN_MEMORY") or text.get("requires.memory"))
    disk = disk_bytes("RUN_DISK", ask("RUN_DISK") or text.get("requires.storage"))
    firmware = ask("RUN_FIRMWARE") or "uefi"
    if firmware not in ("uefi", "uefi-secure", "bios"):
        raise Wrong(f"RUN_FIRMWARE={firmware}: write uefi, uefi-secure or bios")
    changes = profile.shrink(
        text,
        cores=cores if ask("RUN_CORES") or emulated() else None,
        memory=memory if ask("RUN_MEMORY") else None,
        storage=disk if ask("RUN_DISK") else None,
    )
    changes += guests.fit_cores(text, cores)
    count = int(text.get("storage.disks.count"))
    members = [Disk(f"disk{number}", size=disk, serial=f"RF-RUN-{number}") for number in range(1, count + 1)]
    forwards = {22: preferred_port(2222), 443: preferred_port(8443), 9090: preferred_port(9090)}
    spec = Spec("run", firmware, cores, memory, members, forwards=forwards, balloon=True, slow_clock=True)
    return spec, changes


def setup_events() -> list[dict[str, Any]]:
    """The events of the installation and the provisioning. The node's monitoring reports to the same URL, in runs of
    its own, and raises alerts about guests that are still being set up."""
    events, working, alerting, ended = [], set(), set(), set()
    for event in SITE.read_events()[0]:
        run = event.get("run")
        if is_news(event) or event.get("title") == "Monitoring":
            alerting.add(run)
            continue
        if event.get("step"):
            working.add(run)
        elif run and run_ends(event):
            unrelated = run not in working and (event["state"] == "done" or run in alerting)
            if unrelated or (run, event["state"]) in ended:  # an event may arrive twice
                continue
            ended.add((run, event["state"]))
        events.append(event)
    return events


def waiting_guests(events: list[dict[str, Any]]) -> set[str]:
    """The guests whose download is still missing."""
    waiting = set()
    for event in events:
        kind, _, name = str(event.get("step")).partition("/")
        if waits_for_download(event):
            waiting.add(name)
        elif kind == "health" and event.get("state") in ("done", "skipped"):
            waiting.discard(name)
    return waiting


def waits_for_download(event):
    """Whether a guest's step failed for lack of an artefact. The node sets up the others and tries again later."""
    return (event.get("state") == "failed" and str(event.get("step")).startswith("artefact/")
            and "waiting for artefact" in event.get("message", ""))


def first_failure(events):
    """The first failed event, or None. Waiting for a download is no failure, nor is a run that ends with just that."""
    waiting = False
    for event in events:
        if waits_for_download(event):
            waiting = True
        elif event.get("state") == "failed" and not (waiting and run_ends(event)):
            return event
        elif run_ends(event):
            waiting = False
    return None


def first_runs(count: int) -> list[dict[str, Any]]:
    """The events of that many runs. Later ones come from commands on the node."""
    events = setup_events()
    ends = [index for index, event in enumerate(events) if run_ends(event)]
    return events[:ends[count - 1] + 1] if len(ends) >= count else events


def keep_failure():
    """The logs of a run that failed, or never came to its end, go to run/failed, in the place of those of the one before."""
    needed = 1 if (SITE.load() or {}).get("kept") else 2
    events = first_runs(needed)
    went_well = sum(run_ends(event) for event in events) >= needed and not first_failure(events)
    logs = [path for path in (SITE.events, SITE.console, SITE.path("machine", "qemu.log")) if os.path.exists(path)]
    if went_well or not logs:
        return
    shutil.rmtree(SITE.path("failed"), ignore_errors=True)
    os.makedirs(SITE.path("failed"), mode=0o700)
    for path in logs:
        os.replace(path, SITE.path("failed", os.path.basename(path)))
    print(f"The run before did not come to its end; its logs are kept in {short(SITE.path('failed'))}")


def clean_folder(keep):
    """What an earlier run left goes, but for what RUN_KEEP asks to keep, and for a failure's logs."""
    os.makedirs(SITE.folder, mode=0o700, exist_ok=True)
    keep_failure()
    for name in [] if keep else os.listdir(SITE.folder):
        path = SITE.path(name)
        if os.path.isdir(path) and name != "failed":
            shutil.rmtree(path, ignore_errors=True)
        elif not os.path.isdir(path):
            os.unlink(path)
    for old in (SITE.events, SITE.console):
        if os.path.exists(old):
            os.unlink(old)


def warn(spec, guest_count):
    """What may go wrong on this host, said before it does."""
    if host.emulator()[1]:
        print(f"Warning: {host.emulator()[1]}")
    available = host.memory_available()
    needed, remedy = ENOUGH, 'RUN_MEMORY="4 GB"'
    if guest_count > 1:
        needed, remedy = spec.memory << 20, "RUN_GUESTS=controller"
    if available < needed:
        print(f"Warning: this host has {available / 2**30:.1f} GiB of memory to give; the server may touch about "
              f"{needed >> 30} GiB. {remedy} makes it smaller.")
    free = shutil.disk_usage(os.path.dirname(SITE.folder)).free
    if free < 10 * 10**9:
        print(f"Warning: {free / 1e9:.1f} GB are free at {SITE.folder}; the server's disks may take about 8 GB.")


def emulation_note(spec: Spec) -> str:
    clock_note = f"its clock runs {spec.clock_factor} times slower than the host's, so that its guests boot"
    if spec.cores > host.nesting_cores():
        return f"with {spec.cores} emulated cores the server may panic, so unset RUN_CORES; {clock_note}"
    return f"without KVM the server is stable only with one core, and {clock_note}"


def describe(spec, changes, port):
    """What is about to happen."""
    accelerator = host.accelerator()
    cores = f"{spec.cores} core{'s' if spec.cores > 1 else ''}"
    disks = f"{len(spec.disks)} disks of {spec.disks[0].size / 1e12:g} TB (sparse)"
    print(f"The server: {cores}, {spec.memory / 1024:g} GiB, {disks}, {spec.firmware.upper()}")
    print(f"The host:   {accelerator.name.upper()} ({accelerator.reason})")
    if emulated():
        print(f"Emulated:   {emulation_note(spec)}")
    for change in changes:
        print(f"Adapted:    {change}")
    print(f"Profile:    http://{httpd.GUEST_SEES}:{port}{PAGE}, as the server sees it")
    print(f"Console:    {short(SITE.console)}")


def short(path):
    """A path as a person would type it here."""
    relative = os.path.relpath(path)
    return path if relative.startswith("..") else relative


def start_web(port):
    """The web server, as a process of its own: it goes on when this command ends."""
    with open(SITE.path("web.log"), "ab") as log:
        command = [sys.executable, "-m", "demo.run", "serve", str(port)]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                   env={**os.environ, "PYTHONPATH": ROOT})
    return background.identity(process.pid)


def publish_profile(key: Key, port: int, keep: bool) -> tuple[profile.Profile, Spec]:
    """Writes the signed profile for the web server, and describes its machine. Kept disks keep their guests."""
    path = SITE.path("profile.yaml")
    if keep:
        text, adapted = profile.Profile.load(path), []
        print("Guests:     those on the existing disks, because RUN_KEEP is set")
    else:
        choice = guests.choose()
        text = profile.for_lab(choice.path, key, f"http://{httpd.GUEST_SEES}:{port}/report")
        adapted = guests.adapt(text, choice)
        print(f"Guests:     {choice.explanation}")
    spec, changes = wanted_machine(text)
    warn(spec, len(guests.guests_of(text)))
    describe(spec, adapted + changes, port)
    for name, content in ((path, text.text), (f"{path}.sig", key.sign(text.text))):
        with open(name, "w", encoding="utf-8") as file:
            file.write(content)
    return text, spec


def power_on():
    """Everything up to a running machine; what is there by then is written down."""
    keep = bool(os.environ.get("RUN_KEEP")) and os.path.exists(SITE.path("machine", "disk1.img"))
    iso, program = build_file("run.iso", "RF_ISO"), build_file("richtfest", "RF_PROGRAM")
    host.qemu()
    guests.choose()  # refuses wrong variables before anything is deleted
    clean_folder(keep)
    key = Key(SITE.path("key"))
    port = (SITE.load() or {}).get("web_port") if keep else None
    port = port or free_port()
    text, spec = publish_profile(key, port, keep)
    if not os.path.exists(SITE.path("medium.iso")):
        medium = Iso(iso, SITE.path("medium.iso"), program)
        medium.profile_url(f"http://{httpd.GUEST_SEES}:{port}{PAGE}", "--allowed-signers", f"{key.path}.pub")
    spec.iso = SITE.path("medium.iso")
    prepare(spec, SITE.path("machine"))
    state = {"since": time.time(), "web_port": port, "ssh": spec.forwards[22], "cockpit": spec.forwards[9090],
             "user": text.get("node.admins.0.name"), "kept": keep, "clock_factor": spec.clock_factor,
             "https": spec.forwards[443], "longest": LONGEST * max(1, len(guests.guests_of(text)))}
    state["partial"] = not keep and guests.choose().partial
    state["web"] = start_web(port)
    try:
        state["qemu"] = background.identity(launch(spec, SITE.path("machine"), outlive=True).pid)
    finally:
        SITE.save(state)
    return state


def serve(port):
    """The web server's process: profile out, reports in, handed-over files kept; until the machine is gone."""
    done = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: done.set())

    class Keeping(Reports):
        """Keeps age files as files, which `age` can read."""

        def add(self, events):
            super().add([{**event, "received": time.time()} for event in events])
            for event in events:
                keep_handover(event)

    with httpd.Server(port, reports=Keeping(SITE.events)) as web:
        for suffix in ("", ".sig"):
            with open(SITE.path(f"profile.yaml{suffix}"), encoding="utf-8") as file:
                web.pages[PAGE + suffix] = file.read()
        time.sleep(5)
        while SITE.running() and not done.wait(1):
            pass
    return 0


def keep_handover(event):
    """An age file inside an event becomes run/handover/KIND-NAME.age."""
    whose, text = handover_of(event)
    if not text:
        return
    name = re.sub(r"[^A-Za-z0-9_-]", "_", "-".join(whose))
    os.makedirs(SITE.path("handover"), mode=0o700, exist_ok=True)
    with open(SITE.path("handover", f"{name}.age"), "w", encoding="utf-8") as file:
        file.write(text)


def patience(state: dict[str, Any], seconds: int) -> int:
    """A time limit by the server's clock, in seconds of the host."""
    return seconds * state.get("clock_factor", 1)


def follow(state):
    """Shows what is reported until the node's run has ended. Returns its last event, or a text that says what went
    wrong."""
    view, shown, offset, ended = View(state["since"]), 0, 0, 0
    longest = patience(state, state.get("longest", LONGEST))
    needed = 1 if state["kept"] else 2  # the installer's run and the node's
    try:
        while True:
            arrived, offset = SITE.read_events(offset)
            events = setup_events()[shown:] if arrived else []
            shown += len(events)
            for event in events:
                view.event(event, event_time(event))
                if event.get("state") == "failed" and not waits_for_download(event):
                    return event
                ended += run_ends(event)
                if ended >= needed:
                    return event
            if not events and not SITE.running():
                return "QEMU has ended; see " + short(SITE.path("machine", "qemu.log"))
            if "Kernel panic" in SITE.last_console_line():
                return f"the server's kernel panicked: {SITE.last_console_line()}"
            if time.time() - state["since"] > longest:
                return f"it is not ready after {longest // 60} minutes"
            view.tick(idle_text(shown, ended + 1 == needed))
            time.sleep(0.3)
    finally:
        view.close()


def idle_text(shown: int, installed: bool) -> str:
    """What the server does while it reports no step."""
    if installed:
        return "Waiting for the node's next step"
    return "Waiting for the installer's next step" if shown else "Booting the installer"


def event_time(event):
    """When the report arrived. The server's own time is of no use, because its clock may be slowed."""
    return event.get("received") or time.time()


def tell_failure(outcome):
    """Which step, its message, where to look."""
    print()
    if isinstance(outcome, dict):
        print(f"It failed at: {outcome.get('title') or outcome.get('step') or 'the run itself'}")
        print(f"  {outcome.get('message') or '(without a message)'}")
    else:
        print(f"It failed: {outcome}")
    print(f"The console's log:  {short(SITE.console)}")
    print(f"All reports:        {short(SITE.events)}")
    if SITE.running():
        print("The machine still runs, so that it can be looked at. `make stop` and then `make run` reinstall it.")
    return FAILED


def tell_success(state, ended):
    """The status table, and how to get in."""
    key = Key(SITE.path("key"))
    login = key.login_line(state["ssh"], state["user"], short)
    print("\nChecking the node and its guests.", flush=True)
    status = status_table(state, key)
    print(f"\n{'The server is ready' if status.returncode == 0 else 'The run has ended'}, "
          f"{clock(ended - state['since'])} minutes after power-on.\n")
    print(status.stdout.rstrip() or f"richtfest status over SSH: {status.stderr.strip()}")
    print("\nAdministration:\n")
    print(access.row("Cockpit", f"https://localhost:{state['cockpit']} (user {state['user']}, self-signed certificate)"))
    print(access.row("SSH", login))
    for path in SITE.handover_files():
        print(access.row("passwords", decrypt_command(key, path)))
    print(access.row("stop", "make stop"))
    for line in application_lines(state, key):
        print(line)
    if state.get("partial"):
        print(f"\nThis server lacks some of the sample's guests. {guests.TOUR}.")
    print()
    return 0 if status.returncode == 0 else FAILED


def decrypt_command(key: Key, path: str) -> str:
    return shlex.join(["age", "--decrypt", "--identity", short(key.path), short(path)])


def application_lines(state: dict[str, Any], key: Key) -> list[str]:
    """The applications' URLs, a user's login, and the commands that open them."""
    listed = guests.guests_of(profile.Profile.load(SITE.path("profile.yaml")))
    waiting = waiting_guests(setup_events())
    lines = access.application_rows(listed, waiting)
    if not lines:
        return []
    if found := access.domain_user(listed):
        controller, user = found
        lines += access.login_rows(user, decrypt_command(key, SITE.path("handover", f"guest-{controller}.age")))
    names = [name for guest in listed if guest["name"] not in waiting and (name := guests.public_hostname(guest))]
    if names and "https" in state:
        try:
            lines += access.client_rows(names, state["https"], save_ca(state, key), short(SITE.path("ca.pem")))
        except LabError as error:
            lines += ["", f"Cannot print the browser's command: {error}. `make run` tries again."]
    return ["", "Applications:", "", *lines]


def save_ca(state: dict[str, Any], key: Key) -> str:
    """Saves the node's CA certificate as ca.pem, and returns the certificate of the proxy's intermediate CA."""
    done = sudo(state, key, shlex.join(["cat", *access.CERTIFICATES]))
    found = re.findall(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", done.stdout, re.DOTALL)
    if done.returncode or len(found) < 2:
        raise LabError(f"cannot read the node's certificates: {done.stderr.strip()}")
    with open(SITE.path("ca.pem"), "w", encoding="ascii") as file:
        file.write(found[0])
    return found[1]


def status_table(state, key):
    return sudo(state, key, "richtfest status")


def sudo(state, key, command):
    """Runs a command as root over SSH, which may have only just started."""
    deadline = time.monotonic() + patience(state, 60)
    while True:
        try:
            handed_over = SITE.path("handover", f"admin-{state['user']}.age")
            with open(handed_over, encoding="utf-8") as file:
                password = passwords_in(key.decrypt(file.read()))[0]
            done = key.ssh(state["ssh"], f"sudo -k -S -p '' {command}", user=state["user"], check=False,
                           timeout=patience(state, STATUS_SECONDS), input=f"{password}\n",
                           ConnectTimeout=patience(state, 15), ServerAliveInterval=patience(state, 10))
            if done.returncode != 255:
                return done
        except (LabError, OSError, IndexError) as error:
            done = subprocess.CompletedProcess((), FAILED, "", str(error))
        if time.monotonic() > deadline:
            return done
        time.sleep(3)


def start():
    """make run"""
    state = SITE.running()
    if state and not state["kept"] and first_failure(first_runs(1)):  # after that, guests may hold the user's data
        print("The installation failed; starting again.")
        stop()
        state = None
    if state:
        print("The server runs already; this is how it went so far. (`make stop` ends it.)")
    else:
        state = power_on()
    outcome = follow(state)
    if isinstance(outcome, dict) and not first_failure(first_runs(1 if state["kept"] else 2)):
        return tell_success(state, event_time(outcome))
    return tell_failure(outcome)


def stop():
    """make stop: the plug is pulled, or with RUN_KEEP the power button is pressed first."""
    state = SITE.load()
    if not state or not any(background.runs(state.get(who)) for who in ("qemu", "web")):
        print("Nothing runs.")
        return 0
    if os.environ.get("RUN_KEEP") and background.runs(state.get("qemu")):
        press_power(state)
    for who in ("qemu", "web"):
        background.end(state.get(who))
    if state.get("qemu"):
        slow_clock.clean_up(state["qemu"]["pid"])
    print("The server is stopped.")
    return 0


def press_power(state):
    """Lets the node shut down by itself, for up to two minutes of its clock."""
    try:
        qmp = Qmp(SITE.path("machine", "qmp.sock"), timeout=5)
        qmp.command("system_powerdown")
        deadline = time.monotonic() + patience(state, 120)
        while background.runs(state["qemu"]) and time.monotonic() < deadline:
            time.sleep(0.5)
        qmp.close()
    except LabError as error:
        print(f"Shutting it down: {error}")


def load_yaml(path: str) -> Any:
    with open(path, "rb") as file:
        return yaml.safe_load(file)


def print_recipes() -> int:
    """The value of `make iso RECIPE=`. An ISO needs at least one recipe, and `debian` is the quickest to build."""
    choice = guests.choose()
    try:
        text = profile.Profile.load(choice.path)
        guests.select(text, choice)
        used = {guest["recipe"].lower() for guest in guests.guests_of(text)}
        used = {name for name in used if "image" in load_yaml(f"{ROOT}/postinstall/recipes/{name}/recipe.yaml")}
    except (OSError, yaml.YAMLError, AttributeError, KeyError, TypeError) as error:
        raise Wrong(f"cannot read the guests' recipes from {choice.path}: {error}") from error
    print(",".join(sorted(used)) or "debian")
    return 0


def main(arguments):
    """One command."""
    if arguments[:1] == ["serve"] and len(arguments) == 2:
        return serve(int(arguments[1]))
    command = {"start": start, "stop": stop, "recipes": print_recipes}.get(" ".join(arguments))
    if not command:
        print(__doc__.strip(), file=sys.stderr)
        return USAGE
    try:
        return command()
    except KeyboardInterrupt:
        print("\nNot watching any more.")
        if SITE.running():
            print("The server goes on by itself: `make run` looks at it again, `make stop` ends it.")
        return INTERRUPTED
    except (Wrong, LabMissing, LabError) as error:
        print(f"run: {error}", file=sys.stderr)
        return FAILED


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
