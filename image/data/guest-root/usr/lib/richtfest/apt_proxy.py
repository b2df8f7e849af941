# SPDX-License-Identifier: GPL-3.0-or-later
"""apt's configuration for the profile's network.proxy and network.no_proxy."""
import ipaddress
import re
import subprocess
import urllib.parse


def source_hosts() -> set[str]:
    """The hosts of this guest's apt sources; none if apt cannot parse them."""
    argv = ["apt-get", "indextargets", "--no-release-info", "--format", "$(SITE)"]
    sites = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False).stdout.split()
    return {host for site in sites if (host := urllib.parse.urlsplit(site).hostname)}


def covers(entry: str, host: str) -> bool:
    """Whether a no_proxy entry (a domain, an address or a network) includes the host."""
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry, strict=False)
    except ValueError:
        return f".{host}".endswith("." + entry.lower().lstrip("."))


def configuration(url: str, no_proxy: list[str]) -> str:
    """apt exempts exact hosts only, so domains and networks are expanded to the source hosts within them."""
    hosts = {host for host in source_hosts() if any(covers(entry, host) for entry in no_proxy)}
    direct = sorted(host for host in hosts.union(no_proxy) if re.fullmatch(r"\w[\w.-]*", host))
    quoted = urllib.parse.quote(url, safe="%:/@[]")  # apt.conf cannot escape a quote
    lines = ["// Written by richtfest from network.proxy; changes are overwritten."]
    for scheme in ("http", "https"):
        lines.append(f'Acquire::{scheme}::Proxy "{quoted}";')
        lines += [f'Acquire::{scheme}::Proxy::{host} "DIRECT";' for host in direct]
    return "\n".join(lines) + "\n"
