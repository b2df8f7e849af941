# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands' JSON output for a sample customer. test_web_page_contract.py compares it with the real program's."""

import copy
import datetime
import math
import random

NOW, HOUR, GIB = 1772442000, 3600, 1 << 30
GUESTS = (  # name, recipe, GiB of memory, typical CPU load, published
    ("dc1", "active-directory", 2, 6, False), ("crm", "dolibarr", 4, 22, True),
    ("cloud", "nextcloud", 8, 34, True), ("ts1", "terminal-server", 16, 52, False),
)
PROFILE = """richtfest: 1
node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
storage:
  disks: {match: {size: ">= 4 TB"}, count: 2}
  level: raid1
guests:
  - {name: dc1, recipe: active-directory, memory: 2 GiB}
  - {name: crm, recipe: dolibarr, memory: 4 GiB}
"""
NEW_DISK = {"member": 2, "name": "sdc", "identity": "HGST HUS726T4TAL serial V6K9NEW1", "word": "replace"}


def event(age, state, step=None, title=None, message=None, **more):
    time = datetime.datetime.fromtimestamp(NOW - age, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.000Z")
    fields = {"time": time, "state": state, "step": step, "title": title, "message": message, **more}
    return {key: value for key, value in fields.items() if value is not None}


def guest(index, name, recipe, _memory, _cpu, published):
    probes = [{"probe": probe, "state": "ok", "words": words, "checked": NOW - age, "stale": age > 2 * HOUR}
              for probe, words, age in (("guest agent", "answers", 70), ("cloud-init", "done", 80 * HOUR),
                                        ("web interface", "status 200", 70), ("login of a user", "logged in", 1500))]
    return {"name": name, "recipe": recipe, "state": "running", "address": f"10.20.0.{10 + index}", "healthy": True,
            "fqdn": f"{name}.ad.musterkunde.example", "stale": False, "checked": NOW - 70, "probes": probes,
            **({"published": f"{name}.musterkunde.example"} if published else {})}


def job(kind, title, age, message, name=None):
    return {"id": f"{kind}/{name}" if name else kind, "kind": kind, "title": title, "running": False, "overdue": False,
            "success": {"time": NOW - age, "message": message}, **({"guest": name} if name else {})}


def problem(check, subject, message, fails=True):
    return {"key": check.replace("*", subject), "check": check, "subject": subject, "message": message, "fails": fails}


def status():
    disks = [{"member": member, "name": name, "identity": f"HGST HUS726T4TAL serial {serial}", "size": 4 * 10**12,
              "why": None, "well": True, "roles": {"system": "active", "data": "active"}}
             for member, name, serial in ((1, "sda", "V6G4A7KR"), (2, "sdb", "V6G4B2MS"))]
    jobs = [job(kind, f"{title} of {name}", age, message, name) for name, *_ in GUESTS
            for kind, title, age, message in (("backup", "Backup", 7 * HOUR, "412 MB added"),
                                              ("backup-test", "Restore test", 55 * HOUR, "4 probes passed"))]
    return {
        "time": NOW, "healthy": True, "problems": [], "disks": disks, "old_disk": None, "encryption": None,
        "node": {"id": "musterkunde-n1", "hostname": "n1.musterkunde.example", "version": "0.4.0",
                 "uptime": 19.0 * 24 * HOUR, "addresses": "203.0.113.10"},
        "network": {"healthy": True, "problem": None, "warnings": []},
        "smart": [{"name": disk["name"], "passed": True, "temperature": 34, "power_on_hours": 9120} for disk in disks],
        "arrays": [{"name": name, "level": "raid1", "size": size, "members": 2, "working": 2, "state": "clean",
                    "failed": []} for name, size in (("data", 3960 * 10**9), ("system", 34 * 10**9))],
        "storage": {"joining": [], "problems": None},
        "guests": {"libvirt": "reachable", "pool": {"active": True, "size": 3560 * 10**9, "free": 2310 * 10**9},
                   "guests": [guest(index, *entry) for index, entry in enumerate(GUESTS)], "kept": []},
        "last_run": {"state": "done", "failures": []},
        "updates": {"automatic": True, "window": None, "paused": False, "overdue": False, "reboot_required": [],
                    "succeeded": NOW - 5 * HOUR, "installed": ["libssl3t64", "openssl"]},
        "vpn": {"peers": ["anna-laptop", "bernd-phone"]},
        "security": {"ssh_from": None, "cockpit_from": None, "totp": False},
        "backup": {"repository": "rest:https://backup.msp.example/musterkunde", "healthy": True, "key_exported": True,
                   "jobs": [*jobs, job("backup-node", "Backup of the node's identity", 7 * HOUR, "18 kB added")]},
    }


def load_point(age):
    noise = random.Random(age)

    def load(gibibytes, cpu):
        level = (1 + 0.35 * math.sin(age / 500 + cpu)) * noise.uniform(0.75, 1.25)
        return {"cpu": round(cpu * level), "memory": int(gibibytes * GIB * (0.62 + level / 30)),
                "memory_total": gibibytes * GIB}

    guests = {name: {**load(memory, cpu), **{key: noise.randrange(cpu * 10**4, cpu * 10**5)
                                            for key in ("read", "written", "received", "sent")}}
              for name, _, memory, cpu, _ in GUESTS}
    return {"time": NOW - age, "node": load(48, 28), "guests": guests}


def healthy():
    """A document or a list of events for each name that site.js knows."""
    pattern = random.Random(1)
    return {
        "status": status(),
        "sizes": [{"name": name, "cores": 2, "memory": memory * GIB, "disk": 80 * 10**9, "snapshots": 1}
                  for name, _, memory, *_ in GUESTS],
        "history": [load_point(age) for age in range(2 * HOUR, 0, -180)],
        "load": [load_point(0)],
        "events": [event(7 * HOUR, "done", "backup/crm", "Backup of crm", "412 MB added"),
                   event(5 * HOUR, "done", "update", "Install updates", "updated libssl3t64, openssl"),
                   event(HOUR, "done", "snapshot/crm", "Guest crm", "crm: snapshot before-upgrade")],
        "audit": [{"time": NOW - HOUR, "admin": "anna", "message": "richtfest guest snapshot crm"}],
        "profile": {"text": PROFILE, "sha256": "a" * 64, "values": {"node": {"admins": [{"name": "anna"}]}}},
        "snapshots": [{"name": "before-upgrade", "taken": NOW - HOUR}],
        "backups": [{"id": f"{0x4f2a91c7 + day:x}" * 8, "time": NOW - (7 + 24 * day) * HOUR, "size": 12 * 10**9,
                     "guest": "crm"} for day in (1, 0)],
        "vpn": {"configuration": "[Interface]\nPrivateKey = sample\n",
                "qr": ["".join(pattern.choices("01", k=21)) for _ in range(21)]},
        "plan": [{"id": "host", "title": "Set hostname and time zone", "destroys": None, "done": True},
                 {"id": "guest/crm/domain", "title": "Define guest crm", "destroys": None, "done": False}],
        "apply": [event(0, "started", "guest/crm/domain", "Define guest crm"),
                  event(0, "done", "guest/crm/domain", "Define guest crm"),
                  event(0, "done", message="the profile is applied")],
        "snapshot": [event(0, "done", "snapshot/crm", "Guest crm", "crm: snapshot new")],
        "backup": [event(0, "progress", "backup/crm", "Backup of crm", done=3 * 10**9, total=12 * 10**9, unit="bytes"),
                   event(0, "done", "backup/crm", "Backup of crm", "412 MB added")],
        "refusal": {"errors": [{"line": 8, "key": "storage.level", "message": "'raid7' is not a RAID level"}]},
    }


def degraded():
    """Disk 2 has been pulled, and a blank one inserted."""
    answers = healthy()
    found = answers["status"]
    found.update(healthy=False, unhealthy="a disk, an array", storage={"joining": [dict(NEW_DISK)], "problems": None})
    found["disks"][1].update(name=None, identity=None, size=0, well=False, roles={"system": "absent", "data": "absent"},
                             why="the disk is missing or its partition table is unreadable")
    for array in found["arrays"]:
        array.update(state="degraded", working=1)
    found["problems"] = [
        problem("disk/*", "2", f"disk 2 (missing) cannot boot the node on its own: {found['disks'][1]['why']}"),
        *(problem("md/*", name, f"array {name} needs attention: it is degraded, with 1 of 2 members working")
          for name in ("data", "system"))]
    return answers


def rebuilding():
    answers = healthy()
    found = answers["status"]
    found.update(healthy=False, unhealthy="an array", problems=[
        problem("md/*", "data", "array data needs attention: it is rebuilding, with 1 of 2 members working")])
    found["disks"][1]["roles"]["data"] = "rebuilding"
    found["arrays"][0].update(state="rebuilding", working=1,
                              resync={"action": "recover", "percent": 42, "speed": 180 * 10**6, "seconds_left": 12760})
    return answers


def cluster(online=3):
    """Three members, of which the second runs the last guest."""
    answers = healthy()
    own = answers["status"]
    own["cluster"] = {"id": "musterkunde", "healthy": True}
    away = own["guests"]["guests"].pop()
    own["guests"]["elsewhere"] = [{"node": "musterkunde-n2", **{key: away[key] for key in ("name", "recipe")},
                                   "address": away["address"]}]
    own["problems"] = [problem("cluster/*", f"musterkunde-n{number}", "the member is unreachable", fails=False)
                       for number in range(online + 1, 4)]
    nodes = []
    for number, guests in enumerate((own["guests"]["guests"], [away], []), 1):
        report = copy.deepcopy(own)
        report["guests"]["guests"] = guests
        nodes.append({"id": f"musterkunde-n{number}", "endpoint": f"203.0.113.1{number}", "member": True,
                      "leader": number == 1, "drained": False, "cockpit": f"https://203.0.113.1{number}:9090/",
                      **({"state": "online", "healthy": True, "status": report} if number <= online else
                         {"state": "unreachable", "healthy": False, "error": "connection timed out"})})
    placed = [{"name": name, "node": f"musterkunde-n{1 + (name == away['name'])}", "state": "running"}
              for name, *_ in GUESTS]
    answers["cluster"] = {"id": "musterkunde", "node": "musterkunde-n1", "majority": online > 1, "nodes": nodes,
                          "guests": placed}
    return answers


def replicated(online=3):
    """The cluster, whose first node sends crm to the second and keeps the copy of ts1."""
    def copy_of(name, source, standby, age):
        return {"name": name, "source": f"musterkunde-n{source}", "standby": f"musterkunde-n{standby}", "every": 900,
                "running": False, "overdue": False, "time": NOW - age, "success": {"bytes": 48 * 10**6}}

    answers = cluster(online)
    sent, kept = copy_of("crm", 1, 2, 240), copy_of("ts1", 2, 1, 420)
    answers["status"]["replication"] = {"guests": [sent, kept]}
    if online == 1:
        sent["failure"] = {"time": NOW - 60, "message": "cannot reach musterkunde-n2: Connection timed out"}
        answers["status"]["problems"].append({
            "key": "replication/crm", "check": "replication/", "fails": False,
            "message": "the replication of crm from musterkunde-n1 to musterkunde-n2 fails"})
    return answers
