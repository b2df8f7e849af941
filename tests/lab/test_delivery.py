# SPDX-License-Identifier: GPL-3.0-or-later
"""The live installer's profile sources on a bench: signatures, credentials and the labelled volume."""

import hashlib
import json
import pathlib

import pytest
from richtfest_lab.benches.installation import SIZE, profile_of
from richtfest_lab.benches.workbench import THIN_MEDIUM
from richtfest_lab.faults.powered import QEMU, bench_with
from richtfest_lab.inputs.keys import Key
from richtfest_lab.vm import disks
from richtfest_lab.vm.disks import Disk

pytestmark = pytest.mark.long

HTTP, HTTPS, ELSEWHERE = "http://127.0.0.1:8080", "https://127.0.0.1:8443", "https://127.0.0.1:8444"
MAC = "52:54:00:ab:cd:ef"
FITS = profile_of("single", 1)
# A profile that is accepted ends at this requirement, so nothing is ever installed from it.
TEXT = f"{FITS}requires: {{memory: 900 GB}}\nreport: {{url: '{HTTP}/report'}}\n"
ACCEPTED = "requires.memory"
EMPTY = f"RICHTFEST-REGION 01 00000000 {hashlib.sha256().hexdigest()[:32]}".ljust(63) + "\n"

# Serves /run/www on the bench's loopback. /to/PORT/PATH redirects; each request is logged with its credentials.
SERVER = """
import http.server, json, ssl, threading
class Handler(http.server.SimpleHTTPRequestHandler):
    def log_request(self, *_):
        certificate = isinstance(self.connection, ssl.SSLSocket) and bool(self.connection.getpeercert())
        with open("/run/requests", "a") as log:
            row = [self.server.server_port, self.path, self.headers["Authorization"], certificate]
            print(json.dumps(row), file=log)
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()
    def do_GET(self):
        if not self.path.startswith("/to/"):
            return super().do_GET()
        port, path = self.path[4:].split("/", 1)
        self.send_response(302)
        self.send_header("Location", f"http{'' if port == '8080' else 's'}://127.0.0.1:{port}/{path}")
        self.send_header("Content-Length", "5")
        self.end_headers()
        self.wfile.write(b"moved")
for port in (8080, 8443, 8444):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
    if port != 8080:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain("/run/server.pem")
        context.load_verify_locations("/run/ca.pem")
        context.verify_mode = ssl.CERT_OPTIONAL
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever).start()
open("/run/serving", "w").close()
"""
PREPARE = f"""set -e
ip link set lo up; modprobe dummy; ip link add uplink address {MAC} type dummy; ip link set uplink up
ip address add 192.0.2.2/24 dev uplink; ip route add default via 192.0.2.1
mkdir -p /run/www /run/medium /run/upper /run/work /run/richtfest
mount -t overlay -o lowerdir={THIN_MEDIUM},upperdir=/run/upper,workdir=/run/work medium /run/medium
: >/run/cmdline; mount --bind /run/cmdline /proc/cmdline
"""
# Ends the installer once it has reported the end of a run, which it would otherwise repeat for ever.
RUN = """
events=/run/richtfest/events.jsonl; : >$events; : >/run/requests
richtfest apply --live --medium /run/medium >/dev/null 2>&1 &
until grep -Eq 'nothing was written|installation has stopped|installed; rebooting' $events; do sleep 0.3; done
kill $! 2>/dev/null; wait $! 2>/dev/null; umount /run/richtfest/profile-volume 2>/dev/null; cat $events
"""


def read(*paths):
    return "".join(pathlib.Path(path).read_text() for path in paths)


def region_text(**content):
    body = json.dumps({"format": 2, **content})
    digest = hashlib.sha256(body.encode()).hexdigest()[:32]
    return f"RICHTFEST-REGION 02 {len(body):08} {digest}".ljust(63) + f"\n{body}"


def start(lab, iso, names):
    members = [Disk(name, SIZE) for name in names]
    bench = lab.take(bench_with(lab.kernel, iso, members, lab.path("bench"), pathlib.Path(lab.folder).parent))
    bench.run(PREPARE)
    return bench


def install(bench, region, argument=""):
    """All messages of one run of the live installer."""
    bench.put("/run/medium/richtfest/custom.json", region)
    bench.put("/run/cmdline", f"richtfest.reboot=no {argument}\n")
    return "\n".join(json.loads(line).get("message") or "" for line in bench.run(RUN, 600)[1].splitlines())


def requests(bench):
    return [tuple(json.loads(line)) for line in bench.run("cat /run/requests")[1].splitlines()]


def publish(bench, name, text, signature=None):
    bench.put(f"/run/www/{name}", text)
    if signature:
        bench.put(f"/run/www/{name}.sig", signature)


def check_signatures(bench, key, stranger):
    signers = f"* {key.public}\n"
    expired, bound = (f"{TEXT}delivery: {value}\n" for value in ("{expires: 2020-01-01}", "{machine: {serial: X1}}"))
    cases = {
        ACCEPTED: (TEXT, key.sign(TEXT)),
        "changed after it was signed": (f"{TEXT}#\n", key.sign(TEXT)),
        "not an allowed signer": (TEXT, stranger.sign(TEXT)),
        "accepts only signed profiles": (TEXT, None),
        "the profile expired": (expired, key.sign(expired)),
        "for another machine": (bound, key.sign(bound)),
    }
    for number, (reason, files) in enumerate(cases.items()):
        publish(bench, number, *files)
        said = install(bench, region_text(allowed_signers=signers, profile_url=f"{HTTP}/{number}?x=1"))
        assert reason in said and (ACCEPTED in said) == (reason == ACCEPTED) and "plain HTTP" not in said, said
        if number in (1, 2, 3):
            assert "/report" not in [row[1] for row in requests(bench)], "report.url of an unverified profile was used"

    embedded = region_text(allowed_signers=signers, profile=TEXT, signature=key.sign(TEXT))
    assert "is signed by SHA256:" in install(bench, embedded)
    assert "changed after it was signed" in install(bench, embedded, f"richtfest.profile={HTTP}/1")
    assert "checksum" in install(bench, embedded.replace("900", "901"), f"richtfest.profile={HTTP}/3")
    assert "has no signature" in install(bench, region_text(allowed_signers=signers, profile=TEXT))
    status, said = bench.run("richtfest apply /run/www/3 --medium /run/medium", check=False)
    assert status == 1 and "has no signature" in said

    publish(bench, MAC, TEXT + key.sign(TEXT))
    assert f"{MAC} is signed by" in install(bench, region_text(allowed_signers=signers, profile_url=HTTP + "/{mac}"))
    said = install(bench, region_text(profile_url=f"{HTTP}/3"))
    assert "warning:" in said and "plain HTTP" in said and ACCEPTED in said


def check_credentials(bench, company):
    def fetches(path, argument=""):
        region = region_text(profile_url=HTTPS + path, ca=ca, token="s3cr3t", client_identity=pem)
        said = install(bench, region, argument)
        assert "s3cr3t" not in said
        return said, [(port, *credentials) for port, where, *credentials in requests(bench) if where != "/report"]

    ca, pem = read(company.certificate), read(*company.issue("client"))
    own, other = (8443, "Bearer s3cr3t", True), (8444, None, False)
    for path, argument, expected in [
        ("/to/8443/0", "", [own, own]),
        ("/to/8444/0", "", [own, other]),
        ("/0", f"richtfest.profile={ELSEWHERE}/0", [other]),
    ]:
        said, seen = fetches(path, argument)
        assert ACCEPTED in said and seen == expected, said
    said, seen = fetches("/to/8080/0")
    assert "away from HTTPS" in said and seen == [own]


@pytest.mark.parametrize("kernel", [QEMU], indirect=True)  # user-mode Linux hangs in the first run
def test_signatures_and_credentials(lab, kernel, built_iso, key, company):
    bench = start(lab, built_iso, ["d0"])
    bench.put("/run/server.py", SERVER)
    bench.put("/run/server.pem", read(*company.issue("127.0.0.1")))
    bench.put("/run/ca.pem", read(company.certificate))
    bench.run("cd /run/www; python3 /run/server.py >/run/server.log 2>&1 & until [ -e /run/serving ]; do sleep 1; done")
    check_signatures(bench, key, Key(lab.folder, "stranger"))
    check_credentials(bench, company)
    assert disks.allocated(bench.spec.disks[0].path) == 0


def test_the_labelled_volume(lab, kernel, built_iso, key):
    """Both disks have the same size, so only the volume decides which one is installed."""
    bench = start(lab, built_iso, ["d0", "d1"])
    first, second = (bench.run(f"lsblk -dnpro NAME,SERIAL | sed -n 's/ RF-D{n}$//p'")[1].strip() for n in (0, 1))
    plain, signed = EMPTY, region_text(allowed_signers=f"* {key.public}\n")

    def fill(device, mkfs, text, signature=""):
        bench.run(f"wipefs -aq {device} && {mkfs} {device} && mount {device} /mnt")
        bench.put("/mnt/profile.yaml", text)
        bench.put("/mnt/profile.yaml.sig", signature)
        bench.run(f"umount /mnt; udevadm trigger --settle {device}")

    fat, ext4 = "mkfs.vfat -I -n RICHTFEST", "mkfs.ext4 -q -E lazy_journal_init -T largefile4 -L RICHTFEST"
    fill(first, fat, TEXT)
    assert "fixed, writable disk" in install(bench, plain)
    assert ACCEPTED in install(bench, plain, "richtfest.profile=volume")
    assert "signature is invalid" in install(bench, signed)
    bench.run(f"blockdev --setro {first}")
    assert ACCEPTED in install(bench, plain)
    bench.run(f"blockdev --setrw {first}")

    wipes_itself = profile_of("raid1", 2) + "  foreign: {wipe: [RF-D0]}\n"
    fill(first, fat, wipes_itself, key.sign(wipes_itself))
    assert "in use: mounted at /run/richtfest/profile-volume" in install(bench, signed)
    assert disks.allocated(bench.spec.disks[1].path) == 0

    fill(first, ext4, FITS, key.sign(FITS))
    fill(second, fat, FITS, key.sign(FITS))
    assert "detach or relabel one" in install(bench, signed)

    bench.run(f"blkdiscard -f {second}; udevadm trigger --settle {second}")
    before = disks.checksum(bench.spec.disks[0].path)
    assert "installed; rebooting" in install(bench, signed)
    assert bench.marked() == ["RF-D1"] and disks.checksum(bench.spec.disks[0].path) == before
