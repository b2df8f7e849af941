# Network drives for a domain's users.
recipe: 1
title: file server (Samba)

image:
  file: file-server.qcow2
  packages: [btrfs-progs, ldap-utils, libldap-common, libnss-winbind, python3-samba, samba, smbclient, winbind]
  mask: [nmbd.service]
  enable: [richtfest-files-provision.service, smbd.service, winbind.service]
  remove: [/etc/samba/smb.conf]

defaults: {cores: 1, memory: 1 GB, disk: 200 GB}
minimums: {cores: 1, memory: 512 MiB, disk: 8 GB}

directory: required
early_start: true
probe_account: own
serves: drives

settings:
  shares:
    type: shares
    title: shared folders, and the groups that may write or read them; removing a share keeps its files
  home:
    type: boolean
    title: give every user a private folder
    default: false
  home_disk:
    type: integer
    min: 1
    max: 64
    title: disk for the private folders; the first of `data_disks` is disk 2
  home_quota_gb:
    type: integer
    min: 1
    max: 1000000
    title: size limit of each private folder in GB; needs `home_disk`
  admins:
    type: names
    title: groups with full access to all shares, whatever their ACLs; if unset, Domain Admins
  versions_days:
    type: integer
    min: 0
    max: 3650
    title: days for which previous versions are kept on data disks; 0 deletes them
    default: 30
  recycle_days:
    type: integer
    min: 0
    max: 3650
    title: days for which deleted files stay in the recycle bin; 0 disables it
    default: 30
  import_from:
    type: ipv4
    title: old file server behind a site-to-site VPN; the firewall lets this guest reach its SMB port

ports:
  - {protocol: tcp, port: 445, title: SMB, to: [members, vpn]}

configure: [/usr/lib/richtfest/files-provision, "-"]
account: [/usr/lib/richtfest/files-account]
import: [/usr/lib/richtfest/files-import]

backup:
  paths: [/srv, /etc/samba, /etc/richtfest]

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec,
       argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-files-provision.service]}
    - {name: SMB, type: tcp, port: 445, seconds: 10}
    - {name: folders, type: exec, argv: [/usr/lib/richtfest/files-health, folders]}
    - {name: file of a user, type: exec, argv: [/usr/lib/richtfest/files-health, write], secret: directory.probe,
       seconds: 90}
    - {name: stranger refused, type: exec, argv: [/usr/lib/richtfest/files-health, stranger], secret: directory.probe,
       seconds: 90}
