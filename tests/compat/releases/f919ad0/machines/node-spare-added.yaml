
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 6
  memory: 24 GB
  storage: 4 TB
  kvm: true       # hardware virtualization; some providers have to switch it on

network:
  uplink:
    match: {carrier: true}
    address: dhcp
  guests:
    subnet: 10.20.0.0/24

storage:
  disks:
    match: {size: ">= 1 TB"}
    count: 2
    spares: 1
  level: raid1
  foreign: refuse

guests:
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

  - name: crm
    recipe: tryton
    memory: 2 GB
    disk: 40 GB
    directory: dc1
    settings:
      host: crm.musterkunde.example
      company: Musterkunde GmbH
      group: crm-users

  - name: ts1
    recipe: terminal-server
    memory: 6 GB
    disk: 100 GB
    directory: dc1
    reach: [crm]
    settings:
      group: ts-users


access:
  tls: acme
  vpn:
    endpoint: n1.musterkunde.example
    peers:
      - name: laptop-anna

