# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the keytab's key version (kvno) equal to that of the computer account.

adcli does not read the version after it has changed the password: it adds one to the previous version. If the domain
controller counted further, `adcli testjoin` still passes, but sssd finds no key for its tickets and every login fails.
"""
import os
import re
import sys
import tempfile

sys.path.insert(0, "/usr/lib/richtfest")
import guest

PATH = "/etc/krb5.keytab"
PASSWORD_CHANGES = 3


def output_of(*argv: str) -> str:
    """Ends the script with "try again" if the command fails."""
    status, output, error = guest.ask(*argv, env=dict(os.environ, LC_ALL="C"))
    if status:
        guest.later(f"cannot check the keytab: {argv[0]}: {error}")
    return output


def has_current_key(domain: dict) -> bool:
    """Whether the keytab has the key version that the domain controller puts into this computer's tickets."""
    principal = f"{domain['computer'].upper()}$@{domain['realm']}"
    with tempfile.TemporaryDirectory(dir="/run") as folder:
        cache = f"FILE:{folder}/tickets"
        output_of("kinit", "-k", "-t", PATH, "-c", cache, principal)
        version = output_of("kvno", "-c", cache, principal).split()[-1]
    return version in re.findall(rf"^\s*(\d+) {re.escape(principal)}$", output_of("klist", "-k", PATH), re.M)


def repair(domain: dict) -> None:
    """Changes the computer's password until the versions agree. Needs a joined computer."""
    for _ in range(PASSWORD_CHANGES):
        if has_current_key(domain):
            return
        guest.say("the keytab lacks the computer account's key version; changing the computer's password")
        output_of("adcli", "update", "--computer-password-lifetime=0", "--domain=" + domain["zone"],
                  "--domain-controller=" + domain["fqdn"])
    if not has_current_key(domain):
        guest.later("the keytab still lacks the computer account's key version")
