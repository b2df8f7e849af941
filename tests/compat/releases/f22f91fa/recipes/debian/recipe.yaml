# A plain Debian: the admins' keys, the node's CA, this guest's certificate. For whatever has no recipe of its own.
recipe: 1
title: Debian

image:
  file: debian.qcow2
  packages: [ldap-utils, libldap-common]
  enable: [richtfest-debian-provision.service]

defaults: {cores: 1, memory: 1 GB, disk: 20 GB}
minimums: {cores: 1, memory: 512 MB, disk: 4 GB}

settings:
  host:
    type: host
    title: public hostname under which the guest's `port` is published
  port:
    type: integer
    title: port for plain HTTP, 80 if unset
    min: 1
    max: 65535
  upload_mib:
    type: integer
    min: 1
    max: 1048576
    title: largest upload through the public hostname in MiB; 1024 if unset

publish: {body_of: upload_mib, host: host, port_of: port, title: web site}

directory: optional

configure: [/usr/lib/richtfest/debian-provision, "-"]

health:
  seconds: 600
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-debian-provision.service]}
    - {name: SSH, type: tcp, port: 22, seconds: 10}
