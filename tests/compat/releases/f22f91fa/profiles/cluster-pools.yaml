# A cluster with a shared pool on a server, and one on its members' disks.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti test-only

storage: {disks: {match: {serial: RF-DISK-*}, count: 2}, level: raid1}

cluster:
  id: musterkunde-n1
  nodes:
    - {id: musterkunde-n1, endpoint: 192.0.2.1}
    - {id: musterkunde-n2, endpoint: 192.0.2.2}
    - {id: musterkunde-n3, endpoint: 192.0.2.3}
  pools:
    - {name: shared, kind: nfs, server: 192.0.2.50, path: /export/cluster}
    - {name: fast, kind: ceph, disks: {match: {serial: BULK-*}, count: 2}}

guests:
  - {name: app, recipe: debian, pool: shared}
