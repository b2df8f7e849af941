# SPDX-License-Identifier: GPL-3.0-or-later
"""Profiles as admins write them, each as an edit of one clean profile. § marks the place of the value under test."""

BLOB = "AAAAC3NzaC1lZDI1NTE5AAAAIMfWqgVzXylVIB00tCoGF/PnzSEloAvuEqhEGHs7NOfT"
KEY = f"ssh-ed25519 {BLOB} jiku@msp.example"
SHA256 = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
NBSP, ZERO_WIDTH = "\u00a0", "\u200b"
CLEAN = f"""richtfest: 1
node:
  id: kunde-n1
  hostname: n1.kunde.example
  admins:
    - name: jiku
      ssh_keys:
        - {KEY}
storage:
  level: raid1
"""
PUTTY = "|" + "".join(f"\n          {line}" for line in (
    "---- BEGIN SSH2 PUBLIC KEY ----", 'Comment: "jiku@\\', 'msp.example"', BLOB[:64], BLOB[64:],
    "---- END SSH2 PUBLIC KEY ----"))
REQUIRED = {"active-directory": "realm: AD.KUNDE.EXAMPLE", "tryton": "host: crm.kunde.example",
            "nextcloud": "host: cloud.kunde.example", "dolibarr": "host: crm.kunde.example"}


def instead(value):
    return CLEAN.replace(value, "§", 1)


def plus(text):
    return f"{CLEAN}{text}\n"


def setting(recipe, line):
    lines = [line, *([] if REQUIRED.get(recipe, ":").split(":")[0] in ("", line.split(":")[0]) else [REQUIRED[recipe]])]
    return plus(f"guests:\n  - name: g1\n    recipe: {recipe}\n    settings:\n      " + "\n      ".join(lines))


def directory(line):
    return setting("active-directory", line)


DISK = plus("guests:\n  - name: files\n    recipe: debian\n    disk: §")
BAND = plus("  disks:\n    match:\n      size: §")
MAC = plus("network:\n  uplink:\n    match:\n      mac: §")
SSH_FROM = plus("access:\n  ssh:\n    from: [§]")
MEMBER = directory("groups: [Vertrieb]") + "  - {name: ts1, recipe: debian, directory: §}\n"
BACKUP = plus("backup:\n  repository: rest:https://backup.msp.example/a\n  §")
REPOSITORY = plus("backup:\n  repository: §")
COPY = plus("backup:\n  repository: FIRST\n  copy:\n    repository: §")
WINDOW = plus("updates:\n  window: §")
ALERTS = plus("monitoring:\n  email:\n    server: smtp://msp.example:587\n    from: a@msp.example\n"
              "    to: [b@msp.example]")
UPLINK = plus("network:\n  uplink:\n    address: 192.168.10.2/24\n    gateway: 192.168.10.1\n    dns: [192.168.10.1]")
LAN = UPLINK + """    match: {mac: "52:54:00:12:34:56"}
  bridges: [{name: lan, uplink: true}]
guests: [{name: app, recipe: debian, bridge: lan, lan: {§}}]
"""

# name: (profile, the clean value, other spellings of it)
SPELLINGS = {
    "time": (BACKUP.replace("§", "at: §"), '"03:00"', ['"3:00"', '"03:00:00"', "3:00 Uhr", "3 am"]),
    "evening": (plus("updates:\n  at: §"), '"22:30"', ["22.30 Uhr", "10:30 PM"]),
    "weekend": (WINDOW, "Sat,Sun 03:00-05:00", ["Sa,So 3:00-5:00", "Sat, Sun 03:00-05:00",
                                                "Saturday-Sunday 3am – 5am"]),
    "weekdays": (WINDOW, "Mon,Tue,Wed,Thu,Fri 22:00-00:00", ["Mon-Fri 22:00-24:00"]),
    "date": (plus("delivery:\n  expires: §"), '"2099-01-31"', ["31.01.2099"]),
    "never": (BACKUP.replace("§", "test: §"), "never", ["off"]),
    "S3": (REPOSITORY, "s3:s3.storage.example/a", ["s3://s3.storage.example/a"]),
    "mail server": (ALERTS.replace("smtp://msp.example:587", "§"), "smtp://msp.example:587", ["msp.example:587"]),
    "display name": (ALERTS.replace("a@msp.example", "§"), "a@msp.example", ["Alerts <a@msp.example>"]),
    "one recipient": (ALERTS.replace("[b@msp.example]", "§"), "[b@msp.example]", ["b@msp.example"]),
    "source": (SSH_FROM.replace("[§]", "§"), "[198.51.100.0/24]", ["198.51.100.0/24", "[198.51.100.0/255.255.255.0]"]),
    "named source": (SSH_FROM + "  vpn: {peers: [{name: a}]}\n", "vpn", ["VPN"]),
    "webhook name": (plus("monitoring:\n  webhooks: [{name: §, format: teams}]"), "ops", ["Ops"]),
    "port": (plus("guests: [{name: a, recipe: debian, open: [§]}]"), "tcp/443", ["443/tcp", "TCP/443"]),
    "data disk": (DISK.replace("disk: §", "data_disks: [§]"), "{size: 500 GB}", ["500 GB"]),
    "decimal size": (DISK, "1500 GB", ["1,5 TB", "1500 gb", f"1500{NBSP}GB", "1500  GB", "1.5000 TB", "1500.000 GB"]),
    "binary size": (DISK, "24 GiB", ["24G", "24g", "24Gi"]),
    "size range": (BAND, "1 TB .. 4 TB", ["1 tb..4,0 TB"]),
    "boolean": (plus("requires:\n  kvm: §"), "true", ["True", "TRUE", "yes", "on", '"true"']),
    "tristate": (plus("  disks:\n    match:\n      rotational: §"), "false", ["False", "no"]),
    "integer": (plus("  disks:\n    count: §"), "2", ['"2"']),
    "percentage": (plus("  images: §"), "30%", ["30 %"]),
    "level": (instead("raid1"), "raid1", ["RAID1", "RAID 1", "raid-1", "1"]),
    "transport": (plus("  disks:\n    match: {transport: §}"), "virtio", ["VirtIO"]),
    "consent": (plus("  foreign: §"), "refuse", ["Refuse"]),
    "dhcp": (plus("network:\n  uplink:\n    address: §"), "dhcp", ["DHCP"]),
    "mac": (MAC, '"52:54:00:12:34:56"', ["52-54-00-12-34-56", "5254.0012.3456", "525400123456"]),
    "hostname": (instead("n1.kunde.example"), "srv01.xn--mller-kva.example", ["SRV01.Müller.example."]),
    "guest": (plus("guests: [{name: §, recipe: debian}]"), "dc01", ["DC01"]),
    "guest reference": (MEMBER, "g1", ["G1"]),
    "peer": (plus("access: {vpn: {peers: [{name: §}]}}"), "nb-anna", ["NB-Anna"]),
    "email": (plus("access:\n  email: §"), "IT@kunde.example", ["IT@Kunde.example"]),
    "ssh key": (instead(KEY), KEY, [f'"{KEY}\\n"', KEY.replace(" ", "  ", 1), PUTTY,
                                    ">" + "".join(f"\n          {word}" for word in KEY.split())]),
    "escaped emoji": (instead(KEY), f"{KEY} 🔑", [f'"{KEY} \\ud83d\\udd11"']),
    "empty section": (plus("§"), "", ["guests:", "report:", "access:\n  vpn:\n    peers:", "network: null"]),
    "empty settings": (plus("guests:\n  - name: web\n    recipe: debian\n    §"), "", ["settings:"]),
    "empty users": (directory("§"), "", ["users:"]),
    "empty groups": (directory("users:\n        - name: anna\n          §"), "", ["groups:"]),
    "alias": (directory("groups: §"), "[A, B]\n      users: [{name: anna, groups: [A, B]}]",
              ["&all [A, B]\n      users: [{name: anna, groups: *all}]"]),
    "merge key": (plus("guests:\n  - &first {name: a, recipe: debian, cores: 1}\n  - §\n  - {<<: *first, name: c}"),
                  "{name: b, recipe: debian, cores: 2}", ["{name: b, <<: [{cores: 2}, *first]}"]),
    "realm": (directory("realm: §"), "AD.KUNDE.EXAMPLE", ["ad.kunde.example"]),
    "host setting": (setting("tryton", "host: §"), "crm.xn--mller-kva.example", ["crm.müller.example"]),
    "mail setting": (directory("users: [{name: anna, mail: §}]"), "a@xn--mller-kva.example", ["a@müller.example"]),
    "boolean setting": (setting("terminal-server", "redirection: §"), "false", ["no"]),
    "choice setting": (setting("terminal-server", "language: §"), "de_AT.UTF-8", ["de-at.utf8"]),
    "integer setting": (setting("tryton", "country_code: §"), "43", ["+43", "0043", '"43"']),
    "country setting": (setting("nextcloud", "phone_region: §"), "AT", ["at"]),
    "sha256 setting": (setting("image", "url: https://files.example/a\n      format: raw\n      sha256: §"), SHA256,
                       [SHA256.upper()]),
    "number as text": (setting("tryton", "company: §"), '"4711"', ["4711"]),
    "fraction as text": (setting("tryton", "company: §"), '"1.50"', ["1.50"]),
    "numbers as names": (directory("§"), 'groups: ["2024"]\n      users: [{name: "10042", groups: ["2024"]}]',
                         ["groups: [2024]\n      users: [{name: 10042, groups: [2024]}]"]),
}

# Valid as written. name: (profile, value, what the plan or the guest's settings then contain)
VALID = {
    "every IPv4 source": (SSH_FROM, "0.0.0.0/0", "SSH from 0.0.0.0/0"),
    "SFTP user with a domain": (REPOSITORY, "sftp:backup@kunde.example@nas.example:/a", "kunde.example@nas.example:/a"),
    "SFTP path with a space": (REPOSITORY, "sftp:u1@nas.example:/Backup Server/a", "/Backup Server/a at"),
    "local path with a space": (REPOSITORY, "/mnt/USB Disk/a", "/mnt/USB Disk/a at"),
    "SFTP URL with IPv6": (REPOSITORY, "sftp://u1@[2001:db8::1]/a~", "[2001:db8::1]/a~"),
    "S3 host without a domain": (REPOSITORY, "s3:https://minio/a", "s3:https://minio/a"),
    "copy outside the home": (COPY.replace("FIRST", "sftp:u1@box.example:a"), "sftp:u1@box.example:/a", "copied to"),
    "copy on another port": (COPY.replace("FIRST", "s3:s3.example/a"), "s3:s3.example:9000/a", "copied to"),
    "admin with a dot": (instead("jiku"), "anna.mueller", "anna.mueller"),
    "OUs": (directory("units: [§]"), "Verein e.V., Müller + Partner", '["Verein e.V.", "Müller + Partner"]'),
    "built-in group": (directory("users: [{name: anna, groups: [§]}]"), "Remote Desktop Users", "Remote Desktop Users"),
    "capitals that 0.1.0 accepted": (setting("tryton", "host: §"), "CRM.Kunde.example", '"host": "CRM.Kunde.example"'),
    "quotes inside a text": (setting("tryton", "company: §"), "„Zur Post“ GmbH", "„Zur Post“ GmbH"),
    "backslashes outside of quotes": (setting("tryton", "company: §"), r"\ud83d\udd11", r"\\ud83d\\udd11"),
    "a user's own PBX password": (setting("dolibarr", "dial_url: §"), "http://__LOGIN__:__PASS__@pbx/__PHONETO__",
                                  "__PASS__@pbx"),
}

# Accepted by a release. name: (profile, value, part of the message at the value's position)
DEPRECATED = {
    "repository port": (REPOSITORY, "rest:https://backup.msp.example:80000/a", "between 1 and 65535"),
    "SFTP port": (REPOSITORY, "sftp:u1@box.example:23/backup", "sftp://USER@HOST:23/PATH"),
    "SFTP tilde": (REPOSITORY, "sftp:u1@box.example:~/restic", "relative to the home directory"),
    "SFTP tilde in a URL": (REPOSITORY, "sftp://u1@box.example:23/~/restic", "relative to the home directory"),
    "SFTP with IPv6": (REPOSITORY, "sftp:u1@[2001:db8::1]:/srv/a", '"sftp://u1@[2001:db8::1]//srv/a"'),
    "bucket as host": (REPOSITORY, "s3://kunde-backup/restic", '"s3:HOST/kunde-backup/restic"'),
    "same REST copy": (COPY.replace("FIRST", "rest:https://b.example/a"), "rest:https://B.example:443/a/", "spelling"),
    "same S3 copy": (COPY.replace("FIRST", "s3:s3.example/a/b"), "s3:https://s3.example/a//b", "spelling"),
    "same SFTP copy": (COPY.replace("FIRST", "sftp:u1@b.example:a"), "sftp://u1@b.example:22/./a", "spelling"),
    "same local copy": (COPY.replace("FIRST", "/mnt/a"), "/mnt/b/../a/", "spelling"),
    "STARTTLS on 465": (ALERTS.replace("smtp://msp.example:587", "§"), "smtp://msp.example:465", "smtps://"),
    "network address": (UPLINK.replace("192.168.10.2/24", "§"), "192.168.10.0/24", "is the network address"),
    "overlap": (UPLINK + "  guests: {subnet: §}\nguests: [{name: a, recipe: debian}]\n", "192.168.10.0/24", "overlaps"),
    "the node's address": (LAN.replace("§", "address: §"), "192.168.10.2/24", "address of the node"),
    "ext4 on RAID": (plus("proxmox: {country: de, mailto: a@msp.example, filesystem: §}"), "ext4", "single disk"),
    "mesh port": (plus("cluster: {id: kunde-n1, nodes: [{id: kunde-n1, endpoint: 192.0.2.1}]}\n"
                       "access: {vpn: {port: §}}"), "51902", "mesh uses the ports"),
    "restore from a path": (CLEAN.replace("  admins:", "  restore: §\n  admins:") + "backup: {repository: /mnt/a}\n",
                            f"{{url: 'https://msp.example/a', sha256: {SHA256}}}", "cannot reach the local"),
    "thousands dot": (DISK, "8.000 GB", 'write "8000 GB" or "8 GB"'),
    "thousands dot in requires": (plus("requires:\n  storage: §"), "1.234 GB", 'write "1234 GB" or "1.2340 GB"'),
    "thousands dot in a range": (BAND, '">= 1.000 GB"', "two readings"),
    "admin like a group": (instead("jiku"), "operator", "system account or group"),
    "Domain Users": (directory("groups: [§]\n      users: [{name: anna, groups: [Domain Users]}]"), "Domain Users",
                     "primary group"),
    "user like a built-in group": (directory("users: [{name: §}]"), "users", "built-in group"),
    "group like a built-in user": (directory("groups: [§]"), "Guest", "built-in user"),
    "group like a service account": (directory("groups: [svc-ts1]") + "  - {name: §, recipe: debian, directory: g1}\n",
                                     "ts1", "service account"),
    "typographic quotes": (directory("groups: [§]"), "„Vertrieb Süd“", "U+201E"),
    "trailing space": (directory("groups: [§]"), f"Vertrieb{NBSP}", "non-breaking space (U+00A0) at character 9"),
    "quoted model": (plus("  disks:\n    match:\n      model: §"), "“ST4000”", "U+201C"),
    "dial password": (setting("terminal-server", "dial_url: §"), "http://admin:geheim@pbx/{number}", "not secret"),
    "local system account": (setting("terminal-server", "users: [{name: §}]"), "backup", "system account"),
    "local number": (setting("terminal-server", "users: [{name: §}]"), '"10042"', "useradd"),
    "country name": (setting("nextcloud", "phone_region: §"), "Deutschland", "two-letter"),
    "address as host": (setting("tryton", "host: §"), "192.168.1.10", "is an IP address"),
    "empty SSH sources": (plus("access:\n  ssh:\n    §\n    # - 198.51.100.7"), "from:", "admits everyone"),
    "empty Cockpit sources": (plus("access:\n  cockpit:\n    §\n    totp: true"), "from: ~", "admits everyone"),
    "short prefix": (SSH_FROM, "198.51.100.7/2", "admits all of 192.0.0.0/2"),
    "short IPv6 prefix": (SSH_FROM, '"2001:db8::7/6"', "admits all of 2000::/6"),
    "mapped address": (SSH_FROM, '"::ffff:198.51.100.7"', 'write "198.51.100.7/32"'),
    "mapped scraper": (plus("monitoring:\n  metrics:\n    from: [§]"), '"::ffff:10.0.0.0/104"', 'write "10.0.0.0/8"'),
    "only loopback": (plus("access:\n  ssh:\n    from: §"), '[127.0.0.1, "::1"]', "nobody could log in"),
    "network share": (plus("backup:\n  repository: §"), "//nas/backup", "not a network share"),
}

COMPANY = setting("tryton", "company: §")
ECDSA = ("ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABB" + "BAQE" * 21 + "BAQ=")
BOMB = "".join(f"\n      a{n}: &a{n} [{', '.join([f'*a{n - 1}' if n else 'x'] * 10)}]" for n in range(4))

# name: (profile, value, part of the message in the value's line)
INVALID = {
    "a number as time": (BACKUP.replace("§", "at: §"), "120", "time"),
    "pm at one end": (WINDOW, "Sun 3:00-5:00 pm", "window"),
    "netmask with a gap": (SSH_FROM, "198.51.100.0/255.0.255.0", "address"),
    "thousands comma": (DISK, "8,000 GB", 'write "8000 GB" or "8 GB"'),
    "thousands separators": (DISK, "1.000.000 MB", "thousands separators"),
    "bits": (DISK, "80 Gb", 'for bytes write "80 GB"'),
    "Domain Users unlisted": (directory("users: [{name: anna, groups: [§]}]"), "Domain Users", "primary group"),
    "zero-width space": (DISK, f"24{ZERO_WIDTH} GB", "zero-width space (U+200B) at character 3"),
    "zero-width space in a host": (setting("tryton", "host: §"), f"crm{ZERO_WIDTH}.kunde.example", "U+200B"),
    "space after a colon": (instead("  level: raid1"), f"  level:{NBSP}raid1", "U+00A0"),
    "space after another colon": (instead("  id: kunde-n1"), f"  id:{NBSP}kunde-n1", "U+00A0"),
    "space as indentation": (instead("  id: kunde-n1"), f"{NBSP}{NBSP}id: kunde-n1", "U+00A0"),
    "space as last indentation": (instead("  level: raid1"), f"{NBSP}{NBSP}level: raid1", "U+00A0"),
    "quotes around a range": (BAND, "„>= 1 TB“", "typographic quote (U+201E)"),
    "dash of a list": (instead("- name"), "\u2013 name", "en dash (U+2013)"),
    "full-width letter": (instead("raid1"), "\uff52aid1", "full-width"),
    "code fence": (f"§\n{CLEAN}```\n", "```yaml", "code fence"),
    "colon": (COMPANY, "Müller: Bau", "put the whole value in quotes"),
    "leading quote": (COMPANY, '"Zur Post" GmbH', "put the whole value in quotes"),
    "leading at sign": (COMPANY, "@work GmbH", "put the whole value in quotes"),
    "leading ampersand": (COMPANY, "&Co GmbH", "put the whole value in quotes"),
    "leading asterisk": (COMPANY, "*Stern", "put the whole value in quotes"),
    "colon in a key's comment": (instead(KEY), f"{KEY}: laptop", "put the whole value in quotes"),
    "PuTTY private key": (instead(KEY), "PuTTY-User-Key-File-3: ssh-ed25519", "private key"),
    "PuTTY private key as a block": (instead(KEY), "|\n          PuTTY-User-Key-File-3: ssh-ed25519\n          "
                                     "Encryption: none", "private key"),
    "folded RFC 4716 key": (instead(KEY), ">" + PUTTY[1:], "ssh-keygen -i"),
    "user with an umlaut": (directory("users: [{name: §}]"), "Jürgen", "a to z; for example 'juergen'"),
    "admin with an umlaut": (instead("jiku"), "Özdemir", 'a to z; write "oezdemir"'),
    "time zone": (instead("  admins:"), "  timezone: europe/berlin\n  admins:", '"Europe/Berlin"'),
    "range with a dash": (BAND, "1 TB - 5 TB", '"1 TB .. 5 TB"'),
    "range with a symbol": (BAND, "≥ 1 TB", '">= 1 TB"'),
    "no key for age": (instead(f"name: jiku\n      ssh_keys:\n        - {KEY}"), f"{{name: a, ssh_keys: [{ECDSA}]}}",
                       "ssh-ed25519 or ssh-rsa"),
    "subnet without guests": (plus("network: {guests: {subnet: §}}"), "10.20.0.0/29", "/16 to /27"),
    "empty encryption": (plus("  §"), "encryption:", "unlock"),
    "empty access group": (setting("tryton", "§"), "group:", "has no value"),
    "too many users": (directory("users: §"), f"[{', '.join(['{name: a}'] * 1001)}]",
                       "guests[0].settings.users: has more than 1000 entries"),
    "alias bomb": (directory(f"x: 1{BOMB}\n      y: §"), f"[{', '.join(['*a3'] * 10)}]", "aliases expand to more than"),
    "recursive alias": (directory("groups: §"), "&all [*all]", "no anchor"),
}

# Refused by an editor that uses the JSON Schema, too.
AGAINST_THE_SCHEMA = {
    "unknown recipe": plus("guests: [{name: a, recipe: nextclod}]"),
    "missing settings": plus("guests: [{name: a, recipe: active-directory}]"),
    "missing setting": directory("realm: A.B").replace("realm: A.B", "groups: [a]"),
    "unknown setting": directory("user: [{name: anna}]"),
    "unknown key of a user": directory("users: [{name: anna, email: a@b.example}]"),
    "setting out of range": directory("lockout: 1000"),
    "unknown choice": setting("nextcloud", "language: german"),
    "thousands dot": DISK.replace("§", "8.000 GB"),
    "bits": DISK.replace("§", "80 Gb"),
    "address as host": setting("tryton", "host: 192.168.1.10"),
}


def large(users, guests, peers):
    """A domain with this many users in six groups each, member guests, and VPN peers."""
    groups = [f"abteilung-{number}" for number in range(50)]
    lines = [CLEAN + "network: {guests: {subnet: 10.20.0.0/22}}", "guests:", "  - name: dc1",
             "    recipe: active-directory", "    settings:", "      realm: AD.KUNDE.EXAMPLE",
             f"      groups: [{', '.join(groups)}]", "      users:"]
    for n in range(users):
        lines += [f"        - name: user{n}", "          given: Annemarie", f"          surname: Mustermann-{n}",
                  f"          mail: annemarie.mustermann-{n}@kunde.example", "          groups:",
                  *(f"            - {groups[(n + k) % 50]}" for k in range(6))]
    for n in range(guests - 1):
        lines += [f"  - name: crm{n}", "    recipe: tryton", "    directory: dc1", "    memory: 2 GB",
                  f"    settings: {{host: crm{n}.kunde.example, group: {groups[n % 50]}}}"]
    lines += ["access:", "  vpn:", "    subnet: 10.21.0.0/22", "    peers:"]
    return "\n".join([*lines, *(f"      - name: laptop-{n}" for n in range(peers))]) + "\n"
