# SPDX-License-Identifier: GPL-3.0-or-later
"""A throwaway admin: an SSH key, and what can be done with it."""

import os
import shlex
import subprocess

from richtfest_lab import host
from richtfest_lab.errors import LabError

# The default key exchange costs OpenSSH 9.2 more CPU time than most of the commands that the tests run.
QUICK_EXCHANGE = "KexAlgorithms=curve25519-sha256"
OPTIONS = (
    "StrictHostKeyChecking=no", "IdentitiesOnly=yes", "IdentityAgent=none", "ConnectTimeout=15", "LogLevel=ERROR",
    "ServerAliveInterval=10", "ServerAliveCountMax=6", QUICK_EXCHANGE,
)
HOST = "127.0.0.1"  # known_hosts records this spelling, which "localhost" does not match


class Key:
    """An ed25519 key pair in a folder; made where it is not there yet."""

    def __init__(self, folder, name="id_ed25519"):
        os.makedirs(folder, exist_ok=True)
        self.path = os.path.abspath(os.path.join(folder, name))
        self.known_hosts = f"{self.path}.known_hosts"
        if not os.path.exists(self.path):
            command = [host.need("ssh-keygen", "openssh-client"), "-q", "-t", "ed25519", "-N", "", "-C", "lab"]
            subprocess.run([*command, "-f", self.path], check=True)
        with open(f"{self.path}.pub", encoding="ascii") as public:
            self.public = public.read().strip()

    def options(self, **more):
        """ssh's options, for ssh and scp."""
        names = [f"{name}={value}" for name, value in more.items()]  # ssh uses an option's first value
        names += [*OPTIONS, f"UserKnownHostsFile={self.known_hosts}"]
        return [word for option in names for word in ("-o", option)] + ["-i", self.path]

    def ssh(self, port, command, user="jiku", timeout=60, check=True, input=None, **options):
        """Runs a command there (text for the remote shell) and returns the finished process, its output as text."""
        argv = ["ssh", *self.options(BatchMode="yes", **options), "-p", str(port), f"{user}@{HOST}", command]
        try:
            done = subprocess.run(argv, capture_output=True, text=True, timeout=timeout, input=input or "", check=False)
        except subprocess.TimeoutExpired:
            raise LabError(f"ssh {command!r}: no end in {timeout} s") from None
        if check and done.returncode != 0:
            raise LabError(f"ssh {command!r}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def login_line(self, port, user, shorten=str):
        """The ssh command for a person; it uses the host key that ssh() has recorded."""
        return shlex.join(["ssh", "-i", shorten(self.path), "-o", f"UserKnownHostsFile={shorten(self.known_hosts)}",
                           "-p", str(port), f"{user}@{HOST}"])

    def scp(self, port, source, target, user="jiku", timeout=300):
        """Copies a file there."""
        argv = ["scp", "-q", *self.options(BatchMode="yes"), "-P", str(port), source, f"{user}@{HOST}:{target}"]
        subprocess.run(argv, check=True, timeout=timeout)

    def sign(self, text):
        """The signature of a profile's text."""
        argv = ["ssh-keygen", "-q", "-Y", "sign", "-n", "richtfest", "-f", self.path]
        return subprocess.run(argv, input=text, capture_output=True, text=True, check=True).stdout

    def decrypt(self, text):
        """What an age file for this key says."""
        argv = [host.need("age", "age"), "--decrypt", "--identity", self.path]
        done = subprocess.run(argv, input=text, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise LabError(f"age: {done.stderr.strip()}")
        return done.stdout
