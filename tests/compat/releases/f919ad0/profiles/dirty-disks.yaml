# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A rented server that comes with a system of the provider's, or the customer's before, on both disks: they are named, and what lies on
# them is destroyed (docs/how-to/dirty-disks.md). What each block means is explained in ../musterkunde.yaml and docs/reference/profile.md.
richtfest: 1

node:
  id: gebraucht-n1
  hostname: n1.gebraucht.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT by the line of your own public key. Nobody has its private half.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 2
  memory: 4 GB
  storage: 1 TB
  kvm: true

# The serial numbers are those that `richtfest inventory`, or the refusal of the first try, shows. Any other disk stays as it is.
storage:
  disks:
    match: {size: ">= 1 TB"}
  level: raid1
  foreign: {wipe: [S4EVNF0M123456, S4EVNF0M123457]}

guests:
  - name: dc1
    recipe: active-directory
    settings:
      realm: AD.GEBRAUCHT.EXAMPLE
