# SPDX-License-Identifier: GPL-3.0-or-later
"""Tryton's configuration file, and how to run as its system user."""
import sys
from urllib.parse import quote

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import outgoing_mail

CONFIG = "/etc/tryton/trytond.conf"
BASE = """# Written by Richtfest; changes are overwritten when the guest's settings change.
[web]
root = /usr/share/tryton-sao/www
num_proxies = 1
[database]
uri = postgresql:///
path = /var/lib/tryton
language = de
list = True
default_name = tryton
"""


def people(g):
    """Persons who are not locked, and no account that programs use to search; with a group, only its members, nested ones too. Nobody who is
    called like Tryton's own superuser: who logs in by a name gets the user of that name."""
    only = ("(objectCategory=person)(objectClass=user)(!(userAccountControl:1.2.840.113556.1.4.803:=2))(!(sAMAccountName=svc-*))"
            "(!(sAMAccountName=admin))")
    return f"(&{only}{g.get('group_filter', '')})"


def telephone(g):
    """What the module richtfest reads: the address that dials, and the key of who asks for callers."""
    s = g.get("settings") or {}
    values = {"country_code": s.get("country_code") or 49, "dial_url": s.get("dial_url"), "callerid": g.get("callerid")}
    return "[richtfest]\n" + "".join(f"{name} = {value}\n" for name, value in values.items() if value)


def mail(g: dict) -> str:
    if not (s := outgoing_mail.wanted(g)):
        return ""
    scheme = {"tls": "smtps", "starttls": "smtp+tls", "none": "smtp"}[s["security"]]
    login = f"{quote(s['user'], safe='')}:{quote(s['password'], safe='')}@" if s["user"] else ""
    return f"[email]\nuri = {scheme}://{login}{s['host']}:{s['port']}?timeout=60\nfrom = {s['from']}\n"


def config_text(g):
    d, base = g.get("directory"), BASE + telephone(g) + mail(g)
    if not d:
        return base + "[session]\nauthentications = password\n"
    where, service = quote(d["base_dn"]), quote(d["service_dn"])
    return (base + "[session]\nauthentications = ldap,password\n[ldap_authentication]\n"
            f"uri = {d['uri'].rstrip('/')}/{where}??subtree?{quote(people(g))}?bindname={service}\n"
            f"bind_pass = {g['service_password']}\nuid = sAMAccountName\nactive_directory = False\ncreate_user = True\n")


def write_config(g):
    return guest.put(CONFIG, config_text(g), 0o640, "root", "tryton", restart=True)


def as_tryton(*argv, **more):
    return guest.run("setpriv", "--reuid=tryton", "--regid=tryton", "--init-groups", "--", *argv, cwd="/", **more)
