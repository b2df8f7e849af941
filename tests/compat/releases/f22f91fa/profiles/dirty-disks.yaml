# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# A rented server with a previous system on both disks. The profile consents to wiping them
# (docs/how-to/dirty-disks.md). The keys are explained in ../musterkunde.yaml and docs/reference/profile.md.
richtfest: 1

node:
  id: gebraucht-n1
  hostname: n1.gebraucht.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        # EXAMPLE KEY: REPLACE IT with your own public key. The installer rejects this one.
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me

requires:
  cores: 2
  memory: 4 GB
  storage: 1 TB
  kvm: true

# Take the serial numbers from `richtfest inventory` or the installer's refusal. Other disks are left untouched.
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
