# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A small rented virtual server (VDS) with one disk: no mirror, so keep a backup elsewhere. What each block means is explained in
# ../musterkunde.yaml and docs/reference/profile.md.
richtfest: 1

node:
  id: kleinkunde-n1
  hostname: n1.kleinkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT by the line of your own public key. Nobody has its private half.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 2
  memory: 4 GB
  storage: 60 GB
  kvm: true

# The only disk there is. `count` is 1 for `single`, the network's defaults are DHCP and 10.20.0.0/24 for the guests.
storage:
  level: single

guests:
  - name: dc1
    recipe: active-directory
    settings:
      realm: AD.KLEINKUNDE.EXAMPLE
