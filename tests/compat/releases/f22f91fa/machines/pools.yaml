# Every kind of pool on a node. machines/pools.json has the disks.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti test-only

storage:
  disks: {match: {serial: RF-DISK-*}, count: 2}
  level: raid1
  pools:
    - {name: bulk, kind: xfs, disks: {match: {serial: BULK-*}, count: 2}, level: raid1}
    - {name: thin, kind: lvm-thin, disks: {match: {serial: THIN-*}, count: 2}, level: raid1}
    - {name: tank, kind: zfs, disks: {match: {serial: TANK-*}, count: 2}, level: raid1}
    - {name: nas, kind: nfs, server: 192.0.2.50, path: /export/n1}
    - {name: share, kind: smb, server: 192.0.2.50, share: guests, user: musterkunde}
    - {name: san, kind: iscsi, server: 192.0.2.51, target: "iqn.2026-01.example.san:guests",
       wwn: "0x60000000000000000e00000000010001"}
    - {name: central, kind: ceph, monitors: [192.0.2.61, 192.0.2.62], ceph_pool: guests, user: musterkunde}

guests:
  - {name: app, recipe: debian, pool: thin, data_disks: [{size: 2 TB, pool: bulk}]}
  - {name: archive, recipe: debian, pool: nas}
