richtfest: 1
node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example
requires: {cores: 6, memory: 24 GB, storage: 4 TB, kvm: true}
network:
  uplink: {match: {carrier: true}, address: dhcp}
  guests: {subnet: 10.20.0.0/24}
storage:
  disks: {match: {size: ">= 1 TB"}, count: 2}
  level: raid1
  foreign: refuse
guests:
  - {name: dc1, recipe: active-directory, memory: 2 GB, disk: 40 GB, settings: {realm: AD.MUSTERKUNDE.EXAMPLE}}
  - {name: cloud, recipe: nextcloud, cores: 2, memory: 6 GB, disk: 2 TB, settings: {host: cloud.musterkunde.example}, directory: dc1}
report: {url: https://hooks.msp.example/richtfest}
