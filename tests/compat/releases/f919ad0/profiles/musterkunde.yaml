# yaml-language-server: $schema=../docs/reference/profile.schema.json
#
# Musterkunde: a rented server with 6 cores, 24 GB of memory and two disks, mirrored, that runs the customer's whole company: logins and
# rights, a CRM, a terminal server for the home office, and (where its download is there) files and calendars. One login for all of it.
# profiles/examples has smaller ones.
#
# Copy this file, change what is the customer's, and check it before you boot anything:
#
#     richtfest check musterkunde.yaml
#
# Every key is explained in docs/reference/profile.md.

# The format of this file. It must come first.
richtfest: 1

# Who the node is.
node:
  # Its identity: names and UUIDs on the disks derive from it. Choose it once and keep it, also when hardware is replaced:
  # disks that carry another id are foreign, and foreign disks are never written to.
  id: musterkunde-n1
  # The full host name, with the domain.
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  # Who may log in: by SSH with these keys. There is no other way in; root has no password.
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT. Nobody has its private half, so the installer refuses it and writes nothing. Write the
        # line of your own public key here; `ssh-keygen -t ed25519` makes one, and it stands in ~/.ssh/id_ed25519.pub.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

# What the machine must have. Checked before anything is touched: on a smaller one nothing is written.
requires:
  cores: 6
  memory: 24 GB
  storage: 4 TB
  kvm: true       # hardware virtualization; some providers have to switch it on

# The uplink is the card with a cable in it and takes its address by DHCP. The guests have a private network of their own.
network:
  uplink:
    match: {carrier: true}
    address: dhcp
  guests:
    subnet: 10.20.0.0/24

# Exactly two disks of 1 TB or more, as a mirror: each holds everything, and the node boots with either.
# Where a third disk matches too, or one of them holds somebody's data, the installer stops and writes nothing; what it says then has the
# line that would consent to wipe them, disk by disk (docs/how-to/dirty-disks.md).
storage:
  disks:
    match: {size: ">= 1 TB"}
    count: 2
  level: raid1
  foreign: refuse

# The virtual machines. They do not reach each other but for what their recipes open; a guest with a `directory` is set up after it
# and takes its logins from there. Generated passwords are handed over, encrypted to the admins' keys.
guests:
  # The directory (Active Directory by Samba). The realm is the customer's domain in capitals; it can't be changed later.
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

  # The terminal server (RDP, through the VPN only). It may open the CRM's port directly.
  - name: ts1
    recipe: terminal-server
    memory: 6 GB
    disk: 100 GB
    directory: dc1
    reach: [crm]
    settings:
      group: ts-users

  # Files, calendars and tasks (Nextcloud). Remove the "#" to have it. Debian does not carry it: where the ISO was built without its download, the
  # node fetches that, and this guest waits meanwhile (docs/how-to/artefacts.md).
  # - name: cloud
  #   recipe: nextcloud
  #   cores: 2
  #   memory: 6 GB
  #   disk: 1 TB
  #   directory: dc1
  #   settings:
  #     host: cloud.musterkunde.example
  #     group: cloud-users

# How people reach it. Published names (`host` above) must lead to this server in the DNS; their certificates come from Let's Encrypt,
# and from the node's own CA as long as that can't be reached. RDP and file shares are reached through the VPN:
# `sudo richtfest vpn show laptop-anna` on the node gives what that laptop needs.
access:
  tls: acme
  vpn:
    endpoint: n1.musterkunde.example
    peers:
      - name: laptop-anna

# Where every step is reported (an HTTP POST each). Remove the "#" and write your own address.
# report:
#   url: https://hooks.msp.example/richtfest
