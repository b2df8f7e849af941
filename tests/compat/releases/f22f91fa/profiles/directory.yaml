# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A mirrored server that runs only a domain controller: minimal and quick to install.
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

# report:
#   url: https://hooks.msp.example/richtfest
