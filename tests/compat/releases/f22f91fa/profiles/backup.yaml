# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A mirrored server with nightly off-site backups. docs/how-to/backup.md describes the steps after the installation.
# The keys are explained in ../musterkunde.yaml and docs/reference/profile.md.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT with your own public key. The installer rejects this one.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 6
  memory: 24 GB
  storage: 4 TB
  kvm: true

network:
  uplink:
    match: {carrier: true}
  guests:
    subnet: 10.20.0.0/24

storage:
  disks:
    match: {size: ">= 1 TB"}
    count: 2
  level: raid1
  foreign: refuse

guests:
  - name: dc1
    recipe: active-directory
    memory: 2 GB
    disk: 40 GB
    settings:
      realm: AD.MUSTERKUNDE.EXAMPLE
  - name: app
    recipe: debian
  - name: scratch
    recipe: debian
    backup: false

backup:
  repository: rest:https://backup.msp.example/musterkunde # or s3:…, sftp:…, /a/path
  at: "02:00"
  prune: elsewhere # the server is append-only; otherwise use `node` and `keep`
  # keep: {daily: 7, weekly: 4, monthly: 12}
  test: weekly

# Failed and overdue backups are reported here.
# report:
#   url: https://hooks.msp.example/richtfest
