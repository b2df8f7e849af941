# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# The founder of a cluster of two rented servers, each of which keeps a copy of the other's guest.
# It needs neither a witness nor a watchdog. cluster-n2.yaml joins it; see docs/how-to/replication.md.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: replace it with your own public key.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 2
  memory: 3 GB

storage:
  disks:
    match: {size: ">= 100 GB"}
    count: 2
  level: raid1
  foreign: refuse

cluster:
  id: musterkunde-n1
  nodes:
    - {id: musterkunde-n1, endpoint: 192.0.2.1}
    - {id: musterkunde-n2, endpoint: 198.51.100.2}
  bandwidth: 10 MB # per second, for all of a node's transfers together

guests:
  - name: box
    recipe: debian
    cores: 1
    memory: 512 MB
    disk: 8 GB
    node: musterkunde-n1
    replicate: {to: musterkunde-n2, every: 15min}
  - name: archive
    recipe: debian
    cores: 1
    memory: 512 MB
    disk: 8 GB
    data_disks: [{size: 20 GB}]
    node: musterkunde-n2
    replicate: {to: musterkunde-n1, every: 6h, bandwidth: 2 MB}
