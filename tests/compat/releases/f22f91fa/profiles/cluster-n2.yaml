# yaml-language-server: $schema=../../docs/reference/profile.schema.json
#
# The second node of the cluster that cluster-n1.yaml founds. It joins unattended with a ticket:
#   on n1:            sudo richtfest cluster ticket musterkunde-n2 --output n2.ticket
#   on a workstation: richtfest image customize --profile cluster-n2.yaml --ticket n2.ticket richtfest.iso
# After the join, the cluster supplies the admins, the guests and the `cluster` section.
richtfest: 1

node:
  id: musterkunde-n2
  hostname: n2.musterkunde.example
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
