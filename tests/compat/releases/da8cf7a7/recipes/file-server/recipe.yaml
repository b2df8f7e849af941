# Network drives for a domain's users.
recipe: 1
title: file server (Samba)

image:
  file: file-server.qcow2
  packages: [ldap-utils, libldap-common, libnss-winbind, samba, smbclient, winbind]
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
  recycle_days:
    type: integer
    min: 0
    max: 3650
    title: days for which deleted files stay in the recycle bin; 0 disables it
    default: 30

ports:
  - {protocol: tcp, port: 445, title: SMB, to: [members, vpn]}

configure: [/usr/lib/richtfest/files-provision, "-"]
account: [/usr/lib/richtfest/files-account]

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
