# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# The first node of a two-node cluster. It founds the cluster because its node.id equals cluster.id.
# cluster-n2.yaml joins it; see docs/how-to/cluster.md. `make run-cluster` installs both in QEMU.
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

# The nodes may be at different providers. Each must reach the others' endpoints.
cluster:
  id: musterkunde-n1
  nodes:
    - {id: musterkunde-n1, endpoint: 192.0.2.1}
    - {id: musterkunde-n2, endpoint: 198.51.100.2}

guests:
  - {name: box, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB, node: musterkunde-n1}
