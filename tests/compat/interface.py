#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records a release's interface in releases/COMMIT/interface.json: flags, exit codes, JSON keys and enumerated values.

    tests/compat/interface.py COMMIT SOURCE_TREE/build/richtfest

The commands run on the release's input files, in namespaces that hide this machine's state, disks, network and
processes.
"""

import http.server
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import shape

HERE = Path(__file__).resolve().parent
RELEASES = HERE / "releases"
STATE = Path("/var/lib/richtfest")
SHIPPED_RECIPES = "source/postinstall/recipes"
HIDDEN_COMMANDS = ["docs", "md-event", "uplink", "watch-guests", "watch-logins"]  # units and hooks call these
NODE_COMMANDS = [
    "status", "secrets show", "vpn show laptop", "state export", "verify-boot", "unlock", "guest list",
    "guest console a", "guest snapshot a", "guest rollback a", "guest export a .", "guest import a b",
    "guest resize a 1GB", "guest delete a --with-its-disk", "root list", "root rollback", "root rollback 2",
    "root snapshot", "root prune", "root good", "root deploy none.iso", "apply --node",
]
WRONG_USAGE = ["", "no-such-command", "check", "plan", "apply", "apply --live --node", "guest delete a",
               "status --json --watch"]
# sysfs is mocked, so that every host gives the same result: no disks, one NIC, and later a mirror that is rebuilding.
SYSFS = {
    "devices/system/cpu/online": "0-7", "class/net/eth0/address": "52:54:00:12:34:56", "class/net/eth0/carrier": "1",
    "class/net/eth0/speed": "1000", "class/net/eth0/device/vendor": "0x1af4",
}
ARRAY = {
    "level": "raid1", "raid_disks": "2", "degraded": "1", "array_state": "clean", "sync_action": "recover",
    "sync_completed": "1000 / 4000", "sync_speed": "100", "dev-sda3/slot": "0", "dev-sda3/state": "in_sync",
    "dev-sdb3/slot": "1", "dev-sdb3/state": "spare", "dev-sdc3/slot": "none", "dev-sdc3/state": "faulty",
}
SANDBOX = """set -e
PATH=$PATH:/usr/sbin
for directory in /run /var/lib /sys; do mount -t tmpfs none $directory; done
if [ -e /dev/kvm ]; then mount --bind /dev/null /dev/kvm; fi
ip link set lo up
exec "$@"
"""


def unshare():
    """The command prefix that enters the sandbox."""
    user = ["--map-root-user"] if os.geteuid() else []
    return ["unshare", *user, "--mount", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", SANDBOX, "sh"]


def run(program, *words):
    return subprocess.run([program, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def write_attributes(directory, attributes):
    for name, value in attributes.items():
        write(Path(directory, name), f"{value}\n")


def flags(program):
    """Maps each command to its flags. A flag that takes a value ends in "="."""
    commands = re.findall(r"(?m)^  ([a-z][a-z-]*(?: [a-z]+)?) ", run(program, "help").stdout)
    listed = run(program, "manual", "commands")
    if listed.returncode == 0:
        commands = [row["name"] for row in json.loads(listed.stdout)]
    found = {}
    for command in sorted({*commands, *HIDDEN_COMMANDS} - {"help"}):
        rows = re.findall(r"(?m)^  (--[a-z0-9-]+)( [A-Z]| [a-z]+[|,])?", run(program, "help", *command.split()).stdout)
        found[command] = [name + ("=" if value else "") for name, value in rows]
    return found


def documents(text):
    """The JSON in a command's output: one document, one per line, or none."""
    if not text.startswith(("{", "[")):
        return []
    try:
        return [json.loads(text)]
    except ValueError:
        return [json.loads(line) for line in text.splitlines()]


def seed_documents(path):
    """The JSON files in a seed ISO, where each file starts on a sector boundary."""
    data = path.read_bytes()
    starts = [at for at in range(0, len(data), 2048) if data[at:at + 1] == b"{"]
    return [json.JSONDecoder().raw_decode(data[at:].decode(errors="replace"))[0] for at in starts]


def schema_fields(schema, path=""):
    """Maps each profile key to the words that it accepts."""
    fields = {path: set(map(str, schema.get("enum", [shape.ANY] if schema.get("type") == "string" else [])))}
    children = [(f"{path}.{key}", child) for key, child in schema.get("properties", {}).items()]
    children += [(path, child) for key in ("oneOf", "anyOf") for child in schema.get(key, [])]
    children += [(f"{path}[]", schema["items"])] if "items" in schema else []
    for name, child in children:
        for key, values in schema_fields(child, name).items():
            fields.setdefault(key, set()).update(values)
    return fields


class ReportHandler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.events.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Observer:
    """Runs the cases inside the sandbox, in a scratch directory."""

    def __init__(self, program):
        self.program, self.cases = program, {}
        self.server = http.server.HTTPServer(("127.0.0.1", 0), ReportHandler)
        self.server.events = []
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def note(self, name, fields, **more):
        self.cases[name] = {**more, "fields": {path: sorted(values) for path, values in fields.items()}}

    def command(self, line, label=""):
        """Notes the exit code, the JSON on standard output and the reports."""
        self.server.events.clear()
        done = run(self.program, *shlex.split(line))
        fields = shape.fields(documents(done.stdout)) | shape.fields(self.server.events, "report")
        self.note(f"{label}{line}" or "no arguments", fields, exit=done.returncode, stderr=done.stderr)

    def profiles(self):
        for profile in sorted(Path().glob("profiles/*.yaml")):
            self.command(f"check {profile}")
        write(Path("invalid.yaml"), "richtfest: 1\nno_such_key: 1\n")
        self.command("check invalid.yaml")
        self.command("check none.yaml")
        self.note("profile keys", schema_fields(json.loads(run(self.program, "docs", "profile-schema").stdout)))

    def plans(self):
        for machine in sorted(Path("machines").glob("*.json")):
            own = machine.with_suffix(".yaml")
            self.command(f"plan {own if own.exists() else 'profiles/musterkunde.yaml'} --machine {machine} --json")
        self.command("plan profiles/single.yaml --machine invalid.yaml")

    def recipes(self):
        """The release's recipes stand for those that users have written since."""
        os.environ["RICHTFEST_RECIPES"] = "recipes"
        self.command("recipe list", "old recipes: ")
        for profile in filter(os.path.exists, ("profiles/musterkunde.yaml", "profiles/nextcloud.yaml")):
            self.command(f"plan {profile} --machine machines/musterkunde-blank.json --json", "old recipes: ")
        os.environ["RICHTFEST_RECIPES"] = SHIPPED_RECIPES
        for recipe in sorted(Path("recipes").iterdir()):
            self.command(f"recipe check {recipe}")
        self.command("recipe check profiles")
        self.command("artefact list --json --cache cache --source source")
        self.command("image inspect invalid.yaml")

    def seeds(self):
        """Recipes read the seed's metadata and the enrolment request, so their keys are part of the interface."""
        Path("node").mkdir()
        for guest, more in (("dc1", ""), ("crm", " --enrol crm.enrol --proxy"), ("ts1", " --enrol ts1.enrol")):
            self.command(f"recipe seed profiles/musterkunde.yaml {guest} --output {guest}.iso --state node "
                         f"--describe {guest}.describe{more}")
            fields = {}
            for path in sorted(Path().glob(f"{guest}.*")):
                found = seed_documents(path) if path.suffix == ".iso" else documents(path.read_text())
                fields |= shape.fields(found, path.suffix[1:])
            self.note(f"seed of {guest}", fields)

    def without_a_node(self):
        for line in ["--version", "help", "inventory", *WRONG_USAGE]:
            self.command(line)
        for line in NODE_COMMANDS:
            self.command(line, "not a node: ")

    def own_profile(self):
        """The sample profile with a real admin key, reporting to this process."""
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key"], check=True)
        text = re.sub(r"ssh-ed25519 AAAA\S+ \S+", Path("key.pub").read_text().strip(),
                      Path("profiles/musterkunde.yaml").read_text())
        text = re.sub(r"(?m)^report:\n( .*\n)*", "", text)
        return f"{text}\nreport:\n  url: http://127.0.0.1:{self.server.server_port}/\n"

    def failed_installation(self):
        """The sandbox has no disks, so the installer refuses it."""
        self.command("apply profiles/musterkunde.yaml", "example key: ")
        write(Path("own.yaml"), self.own_profile())
        self.command("apply own.yaml --json", "no disks: ")

    def on_a_node(self):
        write(STATE / "profile.yaml", Path("own.yaml").read_text())
        write(STATE / "machine-id", "0123456789abcdef0123456789abcdef\n")
        write(STATE / "ssh/ssh_host_ed25519_key", Path("key").read_text())
        write(STATE / "handover/dc1.age", "encrypted\n")
        write(STATE / "last_run.json", json.dumps(
            {"at": "2026-01-01T00:00:00Z", "state": "failed", "failures": [{"step": "a", "title": "", "message": ""}]}))
        write_attributes("/sys/block/md999/md", ARRAY)
        for line in ("md-event Fail /dev/md999 /dev/sdc3", "status --json", "status", "secrets show dc1",
                     "secrets show nobody", "guest list --json", "state export state.age"):
            self.command(line, "node: ")
        state = run("age", "--decrypt", "--identity", "key", "state.age").stdout
        self.note("exported state", shape.fields(documents(state)))

    def further_commands(self):
        """The cases for what a release added. The node is gone for those that are not meant for it."""
        lines = re.findall(r"(?m)^[^#\n].*", Path("commands.txt").read_text()) if Path("commands.txt").exists() else []
        for line in lines:
            if line.startswith("node: "):
                self.command(line.removeprefix("node: "), "node: ")
        shutil.rmtree(STATE)
        for line in lines:
            if not line.startswith("node: "):
                self.command(line)


def prepare(release, source):
    """Copies the release's files here. `recipe check` only looks for a recipe's programs, so empty ones will do."""
    shutil.copytree(RELEASES / release, ".", dirs_exist_ok=True)
    for name in Path("recipe-files.txt").read_text().split():
        write(Path("recipes", name), "")
        Path("recipes", name).chmod(0o755)
    Path("source").symlink_to(source)
    os.environ["RICHTFEST_RECIPES"] = SHIPPED_RECIPES
    Path("/sys/block").mkdir()
    write_attributes("/sys", SYSFS)


def observe_in_sandbox(release, program, source):
    if os.listdir("/sys") or os.listdir("/var/lib"):
        sys.exit("--sandboxed is for internal use: it would change this machine")
    os.umask(0o022)
    os.environ["no_proxy"] = "127.0.0.1"
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        prepare(release, source)
        observer = Observer(program)
        for part in (observer.profiles, observer.plans, observer.recipes, observer.seeds, observer.without_a_node,
                     observer.failed_installation, observer.on_a_node, observer.further_commands):
            part()
    return observer.cases


def observe(release, program, source):
    """Maps each case to its "fields" and, for a command, its "exit" code and "stderr"."""
    command = [*unshare(), sys.executable, __file__, "--sandboxed", release, program, source]
    return json.loads(subprocess.check_output(command))


def record(release, program):
    cases = observe(release, program, program.parents[1])
    for case in cases.values():
        case.pop("stderr", None)
    text = json.dumps({"flags": flags(program), "cases": cases}, indent=1)
    text = re.sub(r"(?s)\[\n.*?\n *\]", lambda one: json.dumps(json.loads(one[0])), text)
    (RELEASES / release / "interface.json").write_text(text + "\n")


if __name__ == "__main__":
    if len(sys.argv) == 5 and sys.argv[1] == "--sandboxed":
        json.dump(observe_in_sandbox(*sys.argv[2:]), sys.stdout)
    elif len(sys.argv) == 3:
        record(sys.argv[1], Path(sys.argv[2]).resolve())
    else:
        sys.exit(__doc__)
