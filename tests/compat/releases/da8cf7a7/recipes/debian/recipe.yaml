# A plain Debian: the admins' keys, the node's CA, this guest's certificate. For whatever has no recipe of its own.
recipe: 1
title: Debian

image:
  file: debian.qcow2
  packages: [ldap-utils, libldap-common]
  enable: [richtfest-debian-provision.service]

defaults: {cores: 1, memory: 1 GB, disk: 20 GB}
minimums: {cores: 1, memory: 512 MB, disk: 4 GB}

directory: optional

configure: [/usr/lib/richtfest/debian-provision, "-"]

health:
  seconds: 600
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-debian-provision.service]}
    - {name: SSH, type: tcp, port: 22, seconds: 10}
