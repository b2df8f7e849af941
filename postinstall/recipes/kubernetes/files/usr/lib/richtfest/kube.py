# SPDX-License-Identifier: GPL-3.0-or-later
"""Paths, programs and the API of this guest's Kubernetes cluster."""

import base64
import functools
import http.client
import json
import os
import re
import ssl
import subprocess
from typing import Any

import guest

Json = dict[str, Any]
TREE, DNS_TREE = guest.ARTEFACTS + "/kubernetes", guest.ARTEFACTS + "/kubernetes-coredns"
STATE = "/etc/richtfest/kubernetes"
CONFIGURATION = STATE + "/kubeadm.yaml"
INITIALISED = STATE + "/initialised"
KUBERNETES = "/etc/kubernetes"
ADMIN, CA = KUBERNETES + "/admin.conf", KUBERNETES + "/pki/ca.crt"
CACHE = "/var/cache/richtfest-kubectl"
MANAGER = "richtfest"  # the field manager of all objects that the recipe applies
API_PORT = 6443


class Failure(RuntimeError):
    """A program or the API has failed; another attempt may succeed."""


class Refused(Failure):
    """The profile must be corrected."""


def program(name: str, tree: str = TREE) -> str:
    return f"{tree}/server/bin/{name}"


def run(*argv: str, given: str = "") -> str:
    """Returns the standard output. A failure has the end of the standard error, and never the input."""
    done = subprocess.run(argv, input=given, capture_output=True, text=True, check=False)
    if done.returncode:
        lines = [line for line in done.stderr.splitlines() if not re.match(r"[IW]\d{4} |Warning: |To see the ", line)]
        text = re.sub(r", got &.*", "", "\n".join(lines))  # the API server quotes a mistyped value, also of a Secret
        cause = " ".join(text.split())[-700:] or f"exit status {done.returncode}"
        raise Failure(f"{os.path.basename(argv[0])}: {cause}")
    return done.stdout


def kubectl(*words: str, given: str = "") -> str:
    return run(program("kubectl"), f"--kubeconfig={ADMIN}", f"--cache-dir={CACHE}", *words, given=given)


def ask_once(*argv: str) -> str:
    """These programs start slowly. An upgrade replaces them with other inodes."""
    return _answer(os.stat(argv[0]).st_ino, *argv)


@functools.cache
def _answer(_inode: int, *argv: str) -> str:
    return run(*argv)


def version(tree: str = TREE) -> str:
    """Such as v1.34.3."""
    return ask_once(program("kubeadm", tree), "version", "--output=short").strip()


def dns_version(tree: str = DNS_TREE) -> str:
    """Such as 1.12.1."""
    return ask_once(tree + "/coredns", "-version").split()[0].removeprefix("CoreDNS-")


def kubeconfig_value(text: str, key: str) -> str:
    if not (found := re.search(rf"^ +{key}: (\S+)$", text, re.M)):
        raise Failure(f"a kubeconfig file in {KUBERNETES} is missing or lacks {key}")
    return found[1]


class Api:
    """One connection as the cluster's administrator. It starts much faster than kubectl."""

    def __init__(self, host: str | None = None, port: int = API_PORT) -> None:
        text = guest.get(ADMIN) or ""
        context = ssl.create_default_context(cafile=CA)
        with open(os.memfd_create("client"), "wb", buffering=0) as pem:
            for key in ("client-certificate-data", "client-key-data"):
                pem.write(base64.b64decode(kubeconfig_value(text, key)))
            context.load_cert_chain(f"/proc/self/fd/{pem.fileno()}")
        self.connection = http.client.HTTPSConnection(host or guest.public()["address"], port, context=context,
                                                      timeout=guest.PATIENCE)

    def open(self, method: str, path: str, body: Json | None = None) -> http.client.HTTPResponse:
        try:
            self.connection.request(method, path, json.dumps(body) if body else None,
                                    {"Content-Type": "application/json"})
            response = self.connection.getresponse()
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"cannot reach the API server at {self.connection.host}: {error}") from None
        if response.status >= http.HTTPStatus.BAD_REQUEST:
            text = response.read().decode(errors="replace")
            cause = json.loads(text)["message"] if text.startswith("{") else ", ".join(re.findall(r"\[-\](.*)", text))
            raise Failure(f"{method} {path}: status {response.status}: {cause or text[:200]}")
        return response

    def request(self, method: str, path: str, body: Json | None = None) -> Json:
        answer: Json = json.load(self.open(method, path, body))
        return answer

    def get(self, path: str) -> Json:
        return self.request("GET", path)

    def items(self, path: str) -> list[Json]:
        return list(self.get(path)["items"])


def name_of(item: Json) -> str:
    return "/".join(filter(None, (item["metadata"].get("namespace"), item["metadata"]["name"])))


def is_applied_by_us(item: Json) -> bool:
    return any(entry.get("manager") == MANAGER for entry in item["metadata"].get("managedFields", []))
