# yaml-language-server: $schema=../docs/reference/profile.schema.json
#
# Sample customer: a rented server with 6 cores, 24 GB of memory and two mirrored disks. It runs a domain controller,
# a CRM, a terminal server, Nextcloud, network drives and a password portal, all with one login.
# Smaller profiles are in profiles/examples.
#
# Copy this file, enter the customer's values, and validate it before booting:
#
#     richtfest check musterkunde.yaml
#
# Every key is explained in docs/reference/profile.md.

# The profile format version.
richtfest: 1

# The node's identity and administrators.
node:
  # Names and UUIDs on the disks derive from the id. Keep it even when hardware is replaced:
  # disks with another id are foreign and are not written to without consent.
  id: musterkunde-n1
  # The fully qualified host name.
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  # The only accounts that can log in, by SSH with these keys. root has no password.
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT. It has no private key, so the installer rejects it and writes nothing. Paste your
        # own public key here; `ssh-keygen -t ed25519` creates one in ~/.ssh/id_ed25519.pub.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

# Minimum hardware. On a smaller machine the installer stops before writing anything.
requires:
  cores: 6
  memory: 24 GB
  storage: 4 TB
  kvm: true       # hardware virtualization; some providers must enable it first

# The uplink is the NIC with a link; the guests have their own private network. Without an address here,
# the node keeps the network settings of the installer: DHCP, unless it was booted with ip=.
# Static example: address: 203.0.113.10/32, gateway: 203.0.113.1, dns: [203.0.113.53]
network:
  uplink:
    match: {carrier: true}
  guests:
    subnet: 10.20.0.0/24

# Exactly two disks of 1 TB or more, mirrored; the node boots from either.
# If a third disk matches, or a disk holds foreign data, the installer stops and writes nothing. For foreign data it
# prints the consent line that allows wiping those disks (docs/how-to/dirty-disks.md).
storage:
  disks:
    match: {size: ">= 1 TB"}
    count: 2
  level: raid1
  foreign: refuse

# The virtual machines, isolated from each other by default. A guest with a `directory` is provisioned after that
# domain controller and uses its accounts. Generated passwords are delivered encrypted to the admins' keys.
guests:
  # The domain controller (Samba AD). The realm is the customer's domain in upper case and cannot change later.
  - name: dc1
    recipe: active-directory
    memory: 2 GB
    disk: 40 GB
    settings:
      realm: AD.MUSTERKUNDE.EXAMPLE
      units: [Musterkunde, Musterkunde/Werkstatt]
      groups: [ts-users, crm-users, cloud-users]
      users:
        - name: anna
          given: Anna
          surname: Muster
          mail: anna@musterkunde.example
          groups: [ts-users, crm-users, cloud-users]
        - name: bernd
          given: Bernd
          surname: Beispiel
          groups: [crm-users]

  # The CRM (Tryton, all from Debian), at https://crm.musterkunde.example.
  - name: crm
    recipe: tryton
    memory: 2 GB
    disk: 40 GB
    directory: dc1
    settings:
      host: crm.musterkunde.example
      company: Musterkunde GmbH
      group: crm-users

  # The terminal server (RDP, through the VPN only). It may connect to the CRM's port directly.
  - name: ts1
    recipe: terminal-server
    memory: 6 GB
    disk: 100 GB
    directory: dc1
    reach: [crm]
    settings:
      group: ts-users

  # Files, calendars and tasks (Nextcloud). Debian does not package it. If the ISO was built without the download,
  # the node fetches it; until then this guest waits and the others are set up (docs/how-to/artefacts.md).
  - name: cloud
    recipe: nextcloud
    cores: 2
    memory: 6 GB
    disk: 1 TB
    directory: dc1
    settings:
      host: cloud.musterkunde.example
      group: cloud-users

  # Network drives (Samba), on the terminal server's desktop and on Windows through the VPN.
  - name: files
    recipe: file-server
    disk: 20 GB
    data_disks: [{size: 480 GB}]    # previous versions and quotas need a data disk
    directory: dc1
    settings:
      shares:
        - {name: Office, write: [ts-users], read: [crm-users], disk: 2}
      home: true
      home_disk: 2

  # Users change their password here, and must do so after `richtfest user add` and `richtfest user reset`.
  - name: password
    recipe: password-portal
    directory: dc1
    settings:
      host: password.musterkunde.example

# External access. Public hostnames (`host` above) must resolve to this server. Their certificates come from Let's
# Encrypt, or from the node's own CA while that is unreachable. RDP and file shares require the VPN:
# `sudo richtfest vpn show laptop-anna` on the node prints that laptop's configuration.
access:
  tls: acme
  vpn:
    endpoint: n1.musterkunde.example
    peers:
      - name: laptop-anna
        user: anna    # `richtfest user disable anna` also drops this device

# The CRM and Nextcloud send mail through the customer's provider. `sudo richtfest mail login` stores the password.
mail:
  server: smtp://mail.musterkunde.example:587
  user: office@musterkunde.example
  from: office@musterkunde.example

# To receive every event as an HTTP POST, uncomment these lines and enter your URL.
# report:
#   url: https://hooks.msp.example/richtfest
