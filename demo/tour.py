# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole sample customer with native guests, on a node in a container: `make tour`.

    python3 -m demo.tour start     starts it, or shows the one that runs; ends with the URLs and a login
    python3 -m demo.tour stop      ends it and deletes its data; also ends the server of `make run`
    python3 -m demo.tour running   exit status 0 if it runs, otherwise 1

RUN_GUESTS=apps starts only the domain controller, the CRM and Nextcloud.
"""

import contextlib
import datetime
import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from demo import access, guests, run
from demo.show import View, clock
from demo.site import Site
from richtfest_lab import background, host
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.guests.recipe_lab import lacking_artefacts
from richtfest_lab.inputs.keys import Key
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes.reports import is_news, run_ends

SITE = Site(f"{run.SITE.folder}-tour")
NODE = pathlib.Path(SITE.path("node"))
STATE = NODE / "upper/var/lib/richtfest"
ADMIN, ADMIN_FILE = "jiku", "admins/jiku.age"
STOP_SECONDS = 120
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

    if os.path.exists(SITE.folder):
        raise LabError(f"an earlier tour has ended, and left its data in {run.short(SITE.folder)}; `make stop` deletes "
                       "that, and `make tour` then starts a new one")
    if os.environ.get("RUN_PROFILE"):
        raise LabError("the tour shows only the sample customer; unset RUN_PROFILE")
    size = os.environ.get("RUN_GUESTS") or "all"
    if not (wanted := {"all": list(RECIPES), "apps": list(guests.APPS_MEMORY)}.get(size)):
        raise LabError(f"RUN_GUESTS={size}: the tour takes all or apps")
    check_host()
    program, cgroup = run.build_file("richtfest", "RF_PROGRAM"), own_cgroup()
    lacking = lacking_artefacts(program, "nextcloud")
    names = [name for name in wanted if name != "cloud" or not lacking]
    os.makedirs(SITE.folder, mode=0o700)
    with open(SITE.path("tour.log"), "wb") as log:
        server = subprocess.Popen([sys.executable, "-m", "demo.tour", "serve", program, *names], cwd=run.ROOT,
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    state = {"since": time.time(), "server": background.identity(server.pid), "cgroup": str(cgroup), "lacking": lacking}
    SITE.save(state)
    return state


def follow(state: dict[str, Any]) -> dict[str, Any] | None:
    """Shows the node's steps until a run has succeeded, or the newest one has failed. The node repeats a run that
    fails. Returns that run's last event, or None if the node has ended."""
    view, offset, newest, failure = View(state["since"]), 0, None, None
    try:
        while running():
            events, offset = SITE.read_events(offset)
            for event in events:
                if event.get("step") and not is_news(event):
                    newest, failure = event["run"], None
                    view.event(event, event_time(event))
                elif event.get("run") == newest and run_ends(event):
                    if event["state"] == "done":
                        return event
                    failure = event
            if failure:
                return failure
            view.tick("Waiting for the node's next step" if newest else "Starting the node")
            time.sleep(0.3)
        return None
    finally:
        view.close()


def event_time(event: dict[str, Any]) -> float:
    return datetime.datetime.fromisoformat(event["time"]).timestamp()


def guest_health(pid: int) -> list[dict[str, Any]]:
    """Probes the guests now. As root, because the user may have changed the admin's password."""
    done = subprocess.run(["nsenter", f"--target={pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "env", "-i",
                           "PATH=/usr/sbin:/usr/bin", "richtfest", "status", "--json"], capture_output=True, text=True,
                          check=False)
    try:
        return list(json.loads(done.stdout)["guests"]["guests"])
    except (ValueError, KeyError):
        print(f"Cannot read the node's status: {done.stderr.strip()}")
        return []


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
    key, node = Key(str(NODE)), json.loads(pathlib.Path(SITE.path("node.json")).read_text(encoding="ascii"))
    ports = node["ports"]
    key.ssh(ports["ssh"], "true", user=ADMIN, check=False)  # records the host key for the printed command
    print("\nChecking the guests.", flush=True)
    health = guest_health(node["pid"])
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


@contextlib.contextmanager
def locked() -> Iterator[None]:
    """Excludes another start or stop. It locks a directory, so that no file stays."""
    os.makedirs(parent := os.path.dirname(SITE.folder), exist_ok=True)
    descriptor = os.open(parent, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def start() -> int:
    with locked():
        if state := running():
            print("The tour runs already, with the guests that it was started with. `make stop` ends it.")
        state = state or launch()
    print("No installer runs: the node and its guests are containers on this host's kernel, without RAID.", flush=True)
    last = follow(state)
    if last is None:
        reason = pathlib.Path(SITE.path("tour.log")).read_text(encoding="utf-8").strip()
        raise LabError(f"the node has ended: {reason or 'it was powered off'}\n`make stop` deletes its data.")
    if last["state"] == "failed":
        raise LabError(f"provisioning failed: {last.get('message')}\nThe node's reports are in "
                       f"{run.short(SITE.events)}. It tries again, which `make tour` shows; `make stop` ends it.")
    return tell_result(state, event_time(last))


def remove() -> None:
    if state := SITE.load():
        from demo.tour_node import remove_leftovers
        background.end(state["server"], STOP_SECONDS)
        remove_leftovers(state["server"]["pid"], state["cgroup"])
    shutil.rmtree(SITE.folder)


def stop() -> int:
    """Also the server of `make run`."""
    if not os.path.exists(SITE.folder):
        return int(run.stop())
    if os.geteuid():
        raise LabMissing("stopping the tour needs root; run 'sudo make stop'")
    if os.environ.get("RUN_KEEP"):
        print("The tour is left as it is, because stopping it deletes its data. Unset RUN_KEEP to do that.")
    else:
        with locked():
            remove()
        print("The tour is stopped, and its data is deleted.")
    state = run.SITE.load() or {}
    return int(run.stop()) if any(background.runs(state.get(who)) for who in ("qemu", "web")) else 0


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
        if running():
            print("\nThe tour continues in the background: `make tour` shows it again, and `make stop` ends it.")
        return run.INTERRUPTED
    except (LabMissing, LabError) as error:
        print(f"tour: {error}", file=sys.stderr)
        return run.FAILED
    print((__doc__ or "").strip(), file=sys.stderr)
    return run.USAGE


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
