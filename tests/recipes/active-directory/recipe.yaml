# For the tests: like the shipped directory, but it does not change with it.
recipe: 1
title: Active Directory domain controller (Samba)
image: {file: active-directory.qcow2, packages: [samba-ad-dc]}
defaults: {cores: 2, memory: 2 GB, disk: 40 GB}
minimums: {cores: 1, memory: 1 GB, disk: 8 GB}
settings:
  realm: {type: realm, title: the Kerberos realm, required: true}
  domain: {type: netbios, title: the short name of the domain, first_label_of: realm}
  groups: {type: names, title: groups, more_groups: [Domain Admins]}
  password_length: {type: integer, title: the fewest characters of a password, min: 8, max: 32}
  users: {type: accounts, title: first users, groups: groups, more_groups: [Domain Admins]}
secrets:
  administrator: {title: password of the domain's Administrator, length: 20, at_least: password_length}
  probe: {title: password of the account that the node logs in with, length: 32, keep: true}
  user: {title: first password of, length: 14, at_least: password_length, each: users}
serves: directory
zone: realm
configure: [/usr/lib/richtfest/configure, "-"]
ports:
  - {protocol: udp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: tcp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: udp, port: 88, title: Kerberos}
  - {protocol: tcp, port: 88, title: Kerberos}
  - {protocol: tcp, port: 636, title: LDAPS}
  - {protocol: tcp, port: 49152-49407, title: RPC, to: [members, vpn]}
health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: LDAP SRV record, type: dns_srv, service: _ldap._tcp, zone: realm, seconds: 10}
    - {name: Kerberos ticket, type: exec, argv: [/usr/lib/richtfest/health, kerberos], secret: probe, seconds: 90}
    - {name: LDAPS, type: ldaps, port: 636, seconds: 20}
