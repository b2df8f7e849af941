# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates by the real protocol. A second Caddy is the authority, in a namespace of its own, and must reach the published name on the
node's ports. The node's side is what the program writes: its configuration, unchanged, in a Caddy that finds everything at the node's own
paths, and `richtfest status` beside it."""
import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

import pytest

from caddy import CADDY, NONE, openssl
from house import missing, run

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = TOP / (os.environ.get("BUILD") or "build") / "richtfest"
HOST, AUTHORITY = "crm.musterkunde.example", "ca.musterkunde.example"
HOSTS = {HOST: "203.0.113.1", AUTHORITY: "203.0.113.9"}
DIRECTORY = f"https://{AUTHORITY}:8443/acme/local/directory"
STORED = f"var/lib/richtfest/caddy/certificates/{AUTHORITY}-8443-acme-local-directory/{HOST}/{HOST}"
PATIENCE = 240  # seconds; two attempts at ACME of 45 s each are ordinary, and this machine may have other things to do
SERVER = f"""{{
\tadmin off
\tskip_install_trust
\tauto_https disable_redirects
\tstorage file_system /var/lib/authority
}}
https://{AUTHORITY}:8443 {{
\ttls internal
\tacme_server
}}
"""


class Machine:
    """A namespace, and a folder whose etc, run and var/lib its programs see in the place of this machine's."""

    def __init__(self, name, folder, address):
        self.space, self.folder, self.process = f"rft{os.getpid()}{name}", folder, None
        for path in ("etc/ssl/certs", "run/caddy", "var/lib"):
            (folder / path).mkdir(parents=True, exist_ok=True)
        (folder / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{at} {host}\n" for host, at in HOSTS.items()))
        (folder / "etc/nsswitch.conf").write_text("hosts: files\n")
        self.address = address

    def argv(self, *words):
        binds = " && ".join(f'mount --bind "$0/{path}" /{path}' for path in ("etc", "run", "var/lib"))
        return ["ip", "netns", "exec", self.space, "sh", "-c", f'{binds} && exec "$@"', self.folder, "env", "HOME=/var/lib",
                "XDG_DATA_HOME=/var/lib", "XDG_CONFIG_HOME=/var/lib", *words]

    def start(self, configuration):
        with open(self.folder / "log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(self.argv(*CADDY, "run", "--adapter", "caddyfile", "--config", configuration), stdout=log, stderr=log)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def log(self):
        return (self.folder / "log").read_text()

    def until(self, what, condition):
        """What the condition gives as soon as it gives something."""
        end = time.monotonic() + PATIENCE
        while not (found := condition()):
            assert time.monotonic() < end and self.process.poll() is None, f"{what}:\n{self.log()[-4000:]}"
            time.sleep(0.5)
        return found


class Authority(Machine):
    def start(self, configuration="/etc/Caddyfile"):
        (self.folder / "etc/Caddyfile").write_text(SERVER)
        super().start(configuration)
        self.until("the authority does not answer", lambda: self.shown(self.root, DIRECTORY))

    @property
    def pki(self):
        return self.folder / "var/lib/authority/pki/authorities/local"

    @property
    def root(self):
        return self.pki / "root.crt"

    def shown(self, root, url=f"https://{HOST}/"):
        """The certificate that somebody outside sees there, who trusts this root alone; "" where he does not."""
        done = subprocess.run(self.argv("curl", "--silent", "--max-time", "20", "--output", "/dev/null", "--write-out", "%{certs}",
                                        "--cacert", root, "--capath", "/nowhere", url), capture_output=True, text=True)
        return done.stdout if done.returncode == 0 else ""


class Node(Machine):
    """`richtfest recipe seed --state` writes into the folder what a node's run would."""

    def configure(self, sources=None):
        """A run of the node, as far as the proxy's files go. What it wrote of the issuers."""
        profile = self.folder / "var/lib/richtfest/profile.yaml"
        profile.parent.mkdir(exist_ok=True)
        text = (TOP / "profiles/musterkunde.yaml").read_text()
        assert "  tls: acme\n" in text
        # HOST is the only name in this test's DNS.
        text = re.sub(r"(?m)^  - name: (?!dc1\n|crm\n).*\n    recipe: .*\n(    .*\n)+", "", text)
        if sources:
            text = text.replace("  - name: crm\n", f"  - name: crm\n    public: {{from: {json.dumps(sources)}}}\n")
        profile.write_text(text.replace("  tls: acme\n", f"  tls: acme\n  acme_directory: {DIRECTORY}\n  email: ops@msp.example\n"))
        run(PROGRAM, "recipe", "seed", profile, "crm", "--output", self.folder / "seed.iso", "--state", self.folder, "--proxy")
        lines = (self.folder / "etc/richtfest/proxy/Caddyfile").read_text().split()
        return [lines[i + 1] for i, word in enumerate(lines) if word == "issuer"]

    @property
    def root(self):
        return self.folder / "etc/richtfest/proxy/root.pem"

    def start(self, configuration="/etc/richtfest/proxy/Caddyfile"):
        super().start(configuration)

    def own_ca(self):
        """What `status` says: as JSON, and to a person."""
        done = [subprocess.run(self.argv(PROGRAM, "status", *words), capture_output=True, text=True) for words in (["--json"], [])]
        guest = next(guest for guest in json.loads(done[0].stdout)["guests"]["guests"] if guest["name"] == "crm")
        return guest.get("own_ca", False), "node's CA: no ACME certificate yet" in done[1].stdout


@pytest.fixture
def world(tmp_path):
    """(authority, node), a cable between them, and nothing else."""
    why = missing() or (None if CADDY else NONE) or (None if PROGRAM.exists() else f"{PROGRAM} is not built")
    if why:
        pytest.skip(why)
    with contextlib.ExitStack() as stack:
        machines = []
        for kind, name, host in ((Authority, "ca", AUTHORITY), (Node, "node", HOST)):
            machine = kind(name, tmp_path / name, HOSTS[host])
            run("ip", "netns", "add", machine.space)
            stack.callback(run, "ip", "netns", "del", machine.space)
            stack.callback(machine.stop)
            machines.append(machine)
        authority, node = machines
        run("ip", "-n", node.space, "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", authority.space)
        for machine in machines:
            run("ip", "-n", machine.space, "addr", "add", f"{machine.address}/24", "dev", "eth0")
            for card in ("lo", "eth0"):
                run("ip", "-n", machine.space, "link", "set", card, "up")
        yield authority, node


def trust(node, authority):
    """As `image customize --ca` leaves it on a node."""
    (node.folder / "etc/ssl/certs/ca-certificates.crt").write_bytes(authority.root.read_bytes())


def age(authority, node):
    """The node's certificate as it were had it been issued 60 days ago for 80: due to be renewed, and good for three weeks."""
    folder, stored = authority.folder, node.folder / STORED
    (folder / "index").write_text("")
    (folder / "ca.cnf").write_text(f"[ca]\ndefault_ca=d\n[d]\ndatabase={folder}/index\nnew_certs_dir={folder}\nrand_serial=yes\n"
                                   "default_md=sha256\npolicy=p\nx509_extensions=x\n[p]\norganizationName=optional\n"
                                   f"[x]\nsubjectAltName=DNS:{HOST}\nbasicConstraints=CA:FALSE\nextendedKeyUsage=serverAuth\n")
    begin, end = ((datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days)).strftime("%Y%m%d%H%M%SZ") for days in (-60, 20))
    openssl(folder, "req", "-new", "-key", f"{stored}.key", "-subj", "/O=of old", "-out", "old.csr")
    openssl(folder, "ca", "-batch", "-notext", "-config", "ca.cnf", "-cert", authority.pki / "intermediate.crt", "-keyfile",
            authority.pki / "intermediate.key", "-in", "old.csr", "-startdate", begin, "-enddate", end, "-out", "old.crt")
    pathlib.Path(f"{stored}.crt").write_bytes((folder / "old.crt").read_bytes() + (authority.pki / "intermediate.crt").read_bytes())


def test_a_certificate_comes_by_acme_and_stays(world):
    authority, node = world
    authority.start()
    trust(node, authority)
    assert node.configure() == ["acme", "internal"]
    node.start()
    node.until("no certificate by ACME", lambda: authority.shown(authority.root))
    assert not authority.shown(node.root)
    assert node.configure() == ["acme"]  # the next run: the own CA does not sign for this name any more
    assert node.own_ca() == (False, False)

    node.stop()
    authority.stop()
    age(authority, node)
    node.start()
    node.until("no renewal was tried", lambda: "will retry" in node.log())
    assert "of old" in authority.shown(authority.root)
    assert node.configure() == ["acme"]

    node.stop()
    authority.start()
    node.start()
    node.until("it is not renewed", lambda: "of old" not in (authority.shown(authority.root) or "of old"))


def test_without_the_authority_the_own_ca_signs_and_status_says_so(world):
    authority, node = world
    assert node.configure() == ["acme", "internal"]
    node.start()
    node.until("no certificate at all", lambda: authority.shown(node.root))
    assert node.configure() == ["acme", "internal"]
    assert node.own_ca() == (True, True)

    # What a manual `apply` does once the authority is reachable (postinstall/network/proxy.c).
    authority.start()
    trust(node, authority)
    shutil.rmtree(node.folder / f"var/lib/richtfest/caddy/certificates/richtfest/{HOST}")
    node.stop()
    node.start()
    node.until("ACME was not retried", lambda: authority.shown(authority.root))
    assert node.own_ca() == (False, False)


def test_a_limited_hostname_gets_its_certificate_and_refuses_the_authority(world):
    authority, node = world
    office = "203.0.113.77"
    run("ip", "-n", authority.space, "addr", "add", f"{office}/24", "dev", "eth0")
    authority.start()
    trust(node, authority)
    node.configure([f"{office}/32", "2001:db8::/48", "vpn"])
    node.start()
    node.until("no certificate by ACME", lambda: authority.shown(authority.root))
    curl = ["curl", "--silent", "--cacert", authority.root, "--write-out", " %{http_code}", f"https://{HOST}/"]
    refused = run(*authority.argv(*curl, "--header", f"X-Forwarded-For: {office}")).stdout
    assert refused == f"Forbidden: this site is not available from {HOSTS[AUTHORITY]}. 403"
    assert run(*authority.argv(*curl, "--interface", office)).stdout == " 502"  # there is no guest
