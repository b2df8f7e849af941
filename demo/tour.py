# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole sample customer with native guests, on a node in a container: `make tour`.

    python3 -m demo.tour start     starts it, or shows the one that runs; ends with the URLs and a login
    python3 -m demo.tour stop      ends it and deletes its data
    python3 -m demo.tour running   exit status 0 if it runs, otherwise 1

RUN_GUESTS=apps starts only the domain controller, the CRM and Nextcloud.
"""

import datetime
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time
from typing import Any

from demo import access, guests, run
from demo.show import View, clock
from demo.site import Site
from richtfest_lab import background, host
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.guests.recipe_lab import lacking_artefacts
from richtfest_lab.inputs.keys import Key
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes.reports import is_news, passwords_in, run_ends

SITE = Site(f"{run.SITE.folder}-tour")
NODE = pathlib.Path(SITE.path("node"))
STATE = NODE / "upper/var/lib/richtfest"
ADMIN, ADMIN_FILE = "jiku", "admins/jiku.age"
LONGEST, STATUS_SECONDS, STOP_SECONDS = 1800, 300, 120
CLIENTS = {"ts1": ("desktop", "127.0.0.1:{} in any RDP client"),
           "files": ("drives", "smb://127.0.0.1:{}/Office in a file manager, with the domain AD")}
MEMORY, DISK = 4 << 30, 10 * 10**9


def running() -> dict[str, Any] | None:
    state = SITE.load()
    return state if state and background.runs(state["server"]) else None


def check_host() -> None:
    if os.geteuid():
        raise LabMissing("the tour needs root; run 'sudo make tour'")
    if (available := host.memory_available()) < MEMORY:
        print(f"Warning: {available / 2**30:.1f} GiB of memory are free; the tour needs about {MEMORY >> 30}.")
    if (free := shutil.disk_usage(os.path.dirname(SITE.folder)).free) < DISK:
        print(f"Warning: {free / 1e9:.1f} GB are free at {SITE.folder}; the tour needs about {DISK // 10**9}.")


def launch() -> dict[str, Any]:
    # These need the lab's packages, which `make stop` must not.
    from richtfest_lab.benches.container import own_cgroup
    from richtfest_lab.nodes.customer import RECIPES

    check_host()
    size = os.environ.get("RUN_GUESTS") or "all"
    if not (wanted := {"all": list(RECIPES), "apps": list(guests.APPS_MEMORY)}.get(size)):
        raise LabError(f"RUN_GUESTS={size}: the tour takes all or apps")
    program, cgroup = run.build_file("richtfest", "RF_PROGRAM"), own_cgroup()
    lacking = lacking_artefacts(program, "nextcloud")
    names = [name for name in wanted if name != "cloud" or not lacking]
    remove()
    os.makedirs(SITE.folder, mode=0o700)
    with open(SITE.path("tour.log"), "wb") as log:
        server = subprocess.Popen([sys.executable, "-m", "demo.tour", "serve", program, *names], cwd=run.ROOT,
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    state = {"since": time.time(), "server": background.identity(server.pid), "cgroup": str(cgroup), "lacking": lacking}
    SITE.save(state)
    return state


def follow(state: dict[str, Any]) -> dict[str, Any] | None:
    """Shows the steps of the node's first run, and returns its last event. None if the node has ended."""
    view, offset, first = View(state["since"]), 0, None
    try:
        while running():
            events, offset = SITE.read_events(offset)
            for event in events:
                if event.get("step") and not is_news(event):
                    first = first or event["run"]
                if event.get("run") == first and run_ends(event):
                    return event
                if event.get("run") == first and event.get("step"):
                    view.event(event, event_time(event))
            if time.time() - state["since"] > LONGEST and not events:
                return {"state": "failed", "message": f"it is not ready after {LONGEST // 60} minutes"}
            view.tick("Waiting for the node's next step" if first else "Starting the node")
            time.sleep(0.3)
        return None
    finally:
        view.close()


def event_time(event: dict[str, Any]) -> float:
    return datetime.datetime.fromisoformat(event["time"]).timestamp()


def guest_health(key: Key, port: int) -> list[dict[str, Any]]:
    """Probes the guests now."""
    done = key.ssh(port, "sudo -k -S -p '' richtfest status --json", user=ADMIN, check=False, timeout=STATUS_SECONDS,
                   input=passwords_in(key.decrypt(handover(ADMIN_FILE).read_text(encoding="ascii")))[0] + "\n")
    try:
        return list(json.loads(done.stdout)["guests"]["guests"])
    except (ValueError, KeyError) as error:
        raise LabError(f"cannot read the node's status over SSH: {done.stderr.strip()}") from error


def handover(name: str) -> pathlib.Path:
    return STATE / "handover" / name


def health_row(guest: dict[str, Any]) -> str:
    failing = [f"{probe['probe']}: {probe['words']}" for probe in guest.get("probes", []) if probe["state"] != "ok"]
    verdict = "healthy" if guest["healthy"] else f"NOT healthy ({next(iter(failing), guest['state'])})"
    return access.row(guest["name"], f"{guest['recipe']:<17} {verdict}")


def application_lines(state: dict[str, Any], key: Key, ports: dict[str, int]) -> list[str]:
    listed = guests.guests_of(Profile.load(STATE / "profile.yaml"))
    published = [guest for guest in listed if guests.public_hostname(guest)]
    lines = access.application_rows(published, set())
    if state["lacking"]:
        lines.append(access.row("Nextcloud", f"is left out, because the build could not download "
                                             f"{', '.join(state['lacking'])} (docs/how-to/artefacts.md)"))
    lines += [access.row(label, text.format(ports[name])) for name, (label, text) in CLIENTS.items() if name in ports]
    if found := access.domain_user(listed):
        lines += access.login_rows(found[1], run.decrypt_command(key, str(handover(f"{found[0]}.age"))))
    authority, intermediate = (NODE / "upper" / path.lstrip("/") for path in access.CERTIFICATES)
    shutil.copyfile(authority, SITE.path("ca.pem"))
    return lines + access.client_rows([guest["settings"]["host"] for guest in published], ports["https"],
                                      intermediate.read_text(encoding="ascii"), run.short(SITE.path("ca.pem")))


def tell_result(state: dict[str, Any], ended: float) -> int:
    key, ports = Key(str(NODE)), json.loads(pathlib.Path(SITE.path("ports.json")).read_text(encoding="ascii"))
    print("\nChecking the guests.", flush=True)
    health = guest_health(key, ports["ssh"])
    healthy = bool(health) and all(guest["healthy"] for guest in health)
    print(f"\nThe tour was ready after {clock(ended - state['since'])} minutes.\n" if healthy else
          "\nThe tour runs, but not every guest is healthy.\n")
    print(*map(health_row, health), sep="\n")
    print("\nThe node reports its two disks as missing, because a container has none.\n\nAdministration:\n")
    print(access.row("Cockpit", f"https://localhost:{ports['cockpit']} (user {ADMIN}, self-signed certificate)"))
    print(access.row("SSH", key.login_line(ports["ssh"], ADMIN, run.short)))
    print(access.row("password", run.decrypt_command(key, str(handover(ADMIN_FILE)))))
    print(access.row("stop", "make stop"))
    print("\nApplications:\n", *application_lines(state, key, ports), "", sep="\n")
    return 0 if healthy else run.FAILED


def start() -> int:
    state = running()
    if state:
        print("The tour runs already. `make stop` ends it.")
    state = state or launch()
    print("No installer runs: the node and its guests are containers on this host's kernel, without RAID.", flush=True)
    last = follow(state)
    if last is None:
        reason = pathlib.Path(SITE.path("tour.log")).read_text(encoding="utf-8").strip()
        raise LabError(f"the node has ended: {reason or 'it was powered off'}\n`make tour` starts a new one.")
    if last["state"] == "failed":
        raise LabError(f"provisioning failed: {last.get('message')}\nThe node's reports are in "
                       f"{run.short(SITE.events)}. `make stop` and then `make tour` start again.")
    return tell_result(state, event_time(last))


def remove() -> bool:
    """Returns whether there was a tour."""
    if not os.path.exists(SITE.folder):
        return False
    if state := SITE.load():
        from demo.tour_node import remove_leftovers
        background.end(state["server"], STOP_SECONDS)
        remove_leftovers(state["server"]["pid"], state["cgroup"])
    shutil.rmtree(SITE.folder)
    return True


def stop() -> int:
    if os.path.exists(SITE.folder) and os.geteuid():
        raise LabMissing("stopping the tour needs root; run 'sudo make stop'")
    if remove():
        print("The tour is stopped, and its data is deleted.")
    return 0


def serve(program: str, names: list[str]) -> int:
    from demo import tour_node
    tour_node.serve(SITE, program, names)
    return 0


def main(arguments: list[str]) -> int:
    commands = {"start": start, "stop": stop, "running": lambda: int(not running())}
    try:
        if arguments[:1] == ["serve"]:
            return serve(arguments[1], arguments[2:])
        if command := commands.get(" ".join(arguments)):
            return command()
    except KeyboardInterrupt:
        print("\nThe tour continues in the background: `make tour` shows it again, and `make stop` ends it.")
        return run.INTERRUPTED
    except (LabMissing, LabError) as error:
        print(f"tour: {error}", file=sys.stderr)
        return run.FAILED
    print((__doc__ or "").strip(), file=sys.stderr)
    return run.USAGE


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
