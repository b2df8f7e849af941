# SPDX-License-Identifier: GPL-3.0-or-later
"""What domain members share: the service account, the Kerberos configuration and the computer account's password."""
import base64
import contextlib
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

SERVICE_PASSWORD = "/etc/richtfest/directory-service"


def connect(g: dict) -> None:
    """Sets g["service_password"], which the node sends only when it is new, and waits for the domain controller."""
    g["service_password"] = g["secrets"].get("directory_service") or guest.get(SERVICE_PASSWORD)
    if not g["service_password"]:
        guest.never("the password of the service account was not provided")
    guest.put(SERVICE_PASSWORD, g["service_password"], 0o600)
    guest.wait_for_directory(g)


def configure_kerberos(domain: dict, cache: str = "FILE:/tmp/krb5cc_%{uid}") -> None:
    """It names the KDC, because the firewall admits no other controller that an existing domain's DNS may list."""
    realm, zone = domain["realm"], domain["zone"]
    guest.put("/etc/krb5.conf", f"""[libdefaults]
\tdefault_realm = {realm}
\tdefault_ccache_name = {cache}
\tdns_lookup_realm = false
\trdns = false
\tforwardable = true
[realms]
\t{realm} = {{
\t\tkdc = {domain["fqdn"]}
\t\tkpasswd_server = {domain["fqdn"]}
\t}}
[domain_realm]
\t.{zone} = {realm}
\t{zone} = {realm}
""")


def reset_computer_password(g: dict, password: str) -> None:
    """The service account has this one right, so that an interrupted join can be repeated."""
    domain = g["directory"]
    account = f"(sAMAccountName={guest.ldap_escaped(domain['computer'])}$)"
    if not (found := guest.ldap_search(g, g["service_password"], account, "dn")):
        guest.later(f"the domain has no computer account {domain['computer']} yet")
    secret = base64.b64encode(f'"{password}"'.encode("utf-16-le")).decode()
    path = f"/run/richtfest-ldap.{os.getpid()}"
    try:
        guest.put(path, g["service_password"], 0o600)
        status, _, error = guest.ask(
            "ldapmodify", "-x", "-H", domain["uri"], "-D", domain["service_dn"], "-y", path,
            input=f"dn: {found[0]['dn'][0]}\nchangetype: modify\nreplace: unicodePwd\nunicodePwd:: {secret}\n",
            env=dict(os.environ, LDAPTLS_CACERT=guest.CA_BUNDLE))
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
    if status:
        guest.later(f"cannot reset the computer account's password: {error}")
