# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A small virtual server (VDS) with one disk. There is no redundancy, so keep a backup elsewhere.
# The keys are explained in ../musterkunde.yaml and docs/reference/profile.md.
richtfest: 1

node:
  id: kleinkunde-n1
  hostname: n1.kleinkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT with your own public key. The installer rejects this one.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 2
  memory: 4 GB
  storage: 60 GB
  kvm: true

# `count` defaults to 1 for `single`. The network defaults to DHCP, with 10.20.0.0/24 for the guests.
storage:
  level: single

guests:
  - name: dc1
    recipe: active-directory
    settings:
      realm: AD.KLEINKUNDE.EXAMPLE
