# SPDX-License-Identifier: GPL-3.0-or-later
"""The inputs that each fuzz target starts from, taken from the samples in this source tree where there are any."""

import base64
import hashlib
import json
import re
import runpy
import struct
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]


def files(*patterns):
    return [path.read_bytes() for pattern in patterns for path in sorted(TOP.glob(pattern))]


def profile():
    samples = files("profiles/**/*.yaml", "tests/machines/*.yaml", "tests/compat/releases/*/profiles/*.yaml")
    samples = [re.sub(rb"(?m)^ *#.*\n", b"", sample) for sample in samples]  # mutated comments test nothing
    cases = runpy.run_path(TOP / "tests/cli/profile_cases.py")
    texts = [text.replace("§", others[-1]) for text, _, others in cases["SPELLINGS"].values()]
    texts += [text.replace("§", value) for kind in ("DEPRECATED", "INVALID") for text, value, _ in cases[kind].values()]
    return [*samples, texts[0].encode("utf-16"), *(text.encode() for text in texts if len(text) < 4096)]


def edit():
    words = [b"guests[0].memory=4 GB", b"guests+={name: a, open: [x]}", b"guests[0]=", b"node.admins[0].ssh_keys-=k",
             b'a.b="x\\ny\\n"', b"storage=", b"node.id='a'"]
    texts = [b"node:\n  id: &a n # c\n  admins:\n  - {name: *a, ssh_keys: [k,\n l]}\nguests:\n  - name: |\n      a\n",
             b"storage: &s {a: 1}\r\nguests:\r\n  # c\r\na:\r\n  <<: *s", *files("profiles/examples/single.yaml")]
    return [word + b"\n" + text for word in words for text in texts]


def machine():
    return [json.dumps(json.loads(sample), separators=(",", ":")).encode() for sample in files("tests/machines/*.json")]


def member(level, disks, number, events=7, features=0):
    """The beginning of a version 1 superblock (struct mdp_superblock_1 of the kernel's md_p.h)."""
    block = bytearray(512)
    struct.pack_into("<III", block, 0, 0xA92B4EFC, 1, features)
    struct.pack_into("<IIQII", block, 72, level, 0x102, 1 << 21, 1024, disks)
    struct.pack_into("<I", block, 160, number)
    struct.pack_into("<Q", block, 200, events)
    struct.pack_into("<I", block, 220, disks)
    struct.pack_into(f"<{disks}H", block, 256, *range(disks))
    return bytes(block)


def superblock():
    arrays = [b"".join(member(level, disks, number) for number in range(present))
              for level, disks, present in ((1, 2, 2), (5, 3, 2), (6, 4, 3), (10, 4, 4))]
    return [*arrays, member(5, 4, 0, events=8, features=4) + member(5, 3, 1) + member(5, 3, 2, events=2)]


def region():
    text = (TOP / "profiles/examples/single.yaml").read_text()
    contents = [json.dumps({"format": 1, **members}).encode() for members in (
        {"profile_url": "https://user:secret@profiles.example:8443/n1.yaml?a=b"},
        {"profile": text, "name": "single.yaml", "ca": "-----BEGIN CERTIFICATE-----"},
        {"state_key": "AGE-SECRET-KEY-1", "ticket": "RICHTFEST-TICKET-1."})]
    header = f"RICHTFEST-REGION 01 {len(contents[0]):08} {hashlib.sha256(contents[0]).hexdigest()[:32]} \n"
    return [*contents, header.encode() + contents[0]]


def export():
    """A qcow2 header as `guest export` writes it, an MBR, and an El Torito boot record."""
    qcow2 = struct.pack(">4sIQIIQI", b"QFI\xfb", 3, 0, 0, 16, 40 << 30, 0).ljust(512, b"\0")
    return [qcow2, bytes(510) + b"\x55\xaa", bytes(17 * 2048 + 1) + b"CD001\1EL TORITO SPECIFICATION"]


def appliance():
    """OVAs in three tar dialects, their descriptor, and the first sectors of each disk format."""
    inputs = runpy.run_path(TOP / "tests/lab/richtfest_lab/inputs/appliance.py")
    descriptor, mbr = inputs["ovf"]("a", "b" * 101), bytes(510) + b"\x55\xaa"
    disks = [mbr, b"KDMV", b"vhdxfile", b"conectix".ljust(63, b"\0") + b"\3", bytes(64) + b"\x7f\x10\xda\xbe"]
    archives = [inputs["ova"](descriptor, [("a", mbr), ("b" * (101 if dialect else 1), mbr)], dialect)
                for dialect in range(3)]
    return [*(archive.rstrip(b"\0") for archive in archives), descriptor.encode(),
            *(disk.ljust(512, b"\0") for disk in disks)]


def vzdump():
    config = ("bios: ovmf\nboot: order=scsi1;net0\ncores: 2\nmemory: current=512\nname: a\nostype: win11\n"
              "net0: virtio=52:54:00:12:34:56,tag=2\nide2: local:a.iso,media=cdrom\nscsi0: local:a,size=1G\nscsi1: b\n"
              "smbios1: uuid=00000000-0000-4000-8000-000000000100\n[old]\n#qmdump#map:scsi0:drive-scsi0:local:raw:\n")
    archive = runpy.run_path(TOP / "tests/lab/richtfest_lab/inputs/vma.py")["archive"]
    return [config.encode(), archive({"scsi0": bytes(70000) + b"a", "scsi1": bytes(512)}, config)]


def ticket():
    key = re.search(r"ssh-ed25519 AAAA\S+", (TOP / "profiles/musterkunde.yaml").read_text())[0]
    content = json.dumps({"cluster": "n1", "node": "n2", "leader": "n1", "endpoint": "192.0.2.1", "host_key": key,
                          "seed": base64.b64encode(bytes(range(32))).decode(), "expires": 1800000000}).encode()
    body = base64.b64encode(content)
    return [content, b"RICHTFEST-TICKET-1.%s.%s\n" % (body, hashlib.sha256(body).hexdigest()[:8].encode())]


def fleet():
    request = json.dumps({"richtfest_fleet": 1, "node": "n1", "id": "0" * 36, "expires": 2000, "action": "apply",
                          "payload": "a" * 64, "size": 9, "replaces": "b" * 64}).encode()
    return [request, b"signature\n\n%s\n\n%s\n\npayload" % (hashlib.sha256(request).hexdigest().encode(), request),
            b'{"previous":"0","number":1,"time":5,"action":"login","message":"m"}\n{"previous":"1","number":2}\n']


def cmdline():
    source, = files("tests/unit/profiles/test_uplink_args.c")
    samples = re.findall(rb'"([^"\n]*(?:ip|vlan|bond|nameserver|ifname|BOOTIF|proxy)=[^"\n]*)"', source)
    return [*samples, b'BOOT_IMAGE=/vmlinuz console=ttyS0 ip=dhcp --- richtfest.profile="https://h.example/a b"\n']


def users():
    table = 'sep=;\r\nBenutzername;Vorname;E-Mail;Gruppen;Aktiv\r\njo;X\'4ac3b6\';a@b.example;"Büro,""x""";ja\r\n'
    ldif = (b"dn: cn=a,dc=b\nobjectClass: person\nuid: a\nsn:: SsO2\nmemberOf: CN=g\\2b,\n dc=b\n\n"
            b"dn: cn=h\ncn: h\nmember: cn=a, dc=b\n")
    export = (b"Staff\nName [displayName],UPN,Status,Expires,Proxy addresses,MemberOf\n"
              b'A B,a@b.example,Active,3/4/2030,SMTP:a@b.example+smtp:c@b.example,"CN=g,DC=b CN=h,DC=b"\n')
    nested = (b"dn: uid=a,dc=b\nuid: a\ngidNumber: 7\nshadowExpire: 30000\n\ndn: cn=g,dc=b\nobjectClass: group\n"
              b"gidNumber: 7\nobjectSid:: AQEAAAAAAAUBAgAA\nmemberOf: cn=h,cn=Builtin,dc=b\n\nresult: 0\n")
    return [*(table.encode(encoding) for encoding in ("utf-8-sig", "utf-16", "cp1252")), ldif, export, nested]


def profile_words():
    """The keys and values that the schema knows, as a libFuzzer dictionary."""
    schema = (TOP / "docs/reference/profile.schema.json").read_text()
    words = {*re.findall(r'"([a-z0-9_.-]{2,24})"', schema), "&a ", "*a", "<<: ", " GB", " .. ", ">= ", "\\xc2\\xa0"}
    return "".join(f'"{word}"\n' for word in sorted(words))
