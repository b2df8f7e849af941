# The customer's directory: the first domain controller of a new Active Directory domain, by Samba.
recipe: 1
title: Active Directory domain controller (Samba)

# The guest's disk image, built by `richtfest image build`: these packages, the tree files/, these units.
image:
  file: active-directory.qcow2
  packages:
    - samba-ad-dc
    - samba-ad-provision
    - samba-dsdb-modules
    - samba-vfs-modules
    - winbind
    - krb5-user
    - ldap-utils
    - ldb-tools
    - tdb-tools
    - smbclient
    - bind9-host
    - openssl
    - acl
    - attr
    - chrony
  mask: [smbd.service, nmbd.service, winbind.service]
  enable: [samba-ad-dc.service, richtfest-ad-provision.service]
  remove: [/etc/samba/smb.conf, /etc/krb5.conf]   # provisioning writes them anew and refuses leftovers

defaults: {cores: 2, memory: 2 GB, disk: 40 GB}
minimums: {cores: 1, memory: 1 GB, disk: 8 GB}

settings:
  realm:
    type: realm
    title: the Kerberos realm, which is the DNS domain in capitals; it can't be changed later
    required: true
  domain:
    type: netbios
    title: the short (NetBIOS) name of the domain
    first_label_of: realm
  units:
    type: paths
    title: organisation units that are made; a path like Company/Workshop makes one inside the other
  groups:
    type: names
    title: groups that are made
    # What every domain has, and a member may let in. (Not Domain Users: everybody is in it, and no search for members finds them.)
    more_groups: [Domain Admins, Enterprise Admins, Schema Admins, Group Policy Creator Owners, DnsAdmins, Administrators,
      Remote Desktop Users, Backup Operators, Print Operators, Server Operators, Account Operators]
  users:
    type: accounts
    title: first users; their passwords are generated and handed over
    groups: groups
    more_groups: [Domain Admins]
  password_length:
    type: integer
    min: 8
    max: 32   # as many as this program's own accounts have
    title: the fewest characters of a password
    default: 12
  password_history:
    type: integer
    min: 0
    max: 1024
    title: how many former passwords can't be used again
    default: 24
  password_age_days:
    type: integer
    min: 0
    max: 999
    title: days after which a password that was not changed lets nobody in any more; nobody is warned; 0 is never
    default: 0
  lockout:
    type: integer
    min: 0
    max: 999
    title: wrong passwords until an account is locked for 15 minutes; 0 is never
    default: 10

secrets:
  administrator:
    title: password of the domain's Administrator
    length: 20
    at_least: password_length
  probe:
    title: password of the accounts with which the node looks whether logins work
    length: 32
    keep: true
  user:
    title: first password of
    length: 14
    at_least: password_length
    each: users

# It holds the accounts that other guests ask for: /usr/lib/richtfest/enrol in its image makes room for a member.
serves: directory

# Changed settings reach a finished guest: this is run with its description on standard input.
configure: [/usr/lib/richtfest/ad-provision, "-"]

# This guest answers DNS for the zone in this setting: the node forwards the zone's names to it.
zone: realm

# Members reach all of it; peers of the VPN what a laptop that belongs to the domain needs.
ports:
  - {protocol: udp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: tcp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: udp, port: 88, title: Kerberos, to: [members, vpn]}
  - {protocol: tcp, port: 88, title: Kerberos, to: [members, vpn]}
  - {protocol: udp, port: 123, title: time, to: [members, vpn]}
  - {protocol: tcp, port: 135, title: RPC endpoint mapper}
  - {protocol: tcp, port: 389, title: LDAP with StartTLS, to: [members, vpn]}
  - {protocol: udp, port: 389, title: CLDAP, to: [members, vpn]}
  - {protocol: tcp, port: 445, title: SMB (sysvol and netlogon), to: [members, vpn]}
  - {protocol: udp, port: 464, title: Kerberos password change, to: [members, vpn]}
  - {protocol: tcp, port: 464, title: Kerberos password change, to: [members, vpn]}
  - {protocol: tcp, port: 636, title: LDAPS, to: [members, vpn]}
  - {protocol: tcp, port: 3268, title: global catalogue}
  - {protocol: tcp, port: 3269, title: global catalogue over TLS}

# Samba's own copy of the databases, made while it runs.
backup:
  paths: [/var/backups/richtfest, /etc/samba, /etc/richtfest]
  quiesce: [/usr/lib/richtfest/ad-backup, make]
  thaw: [/usr/lib/richtfest/ad-backup, remove]

# From the inside out; a guest is healthy when all of them say so.
health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-ad-provision.service]}
    - {name: LDAP SRV record, type: dns_srv, service: _ldap._tcp, zone: realm, seconds: 10}
    - {name: Kerberos SRV record, type: dns_srv, service: _kerberos._udp, zone: realm, seconds: 10}
    - {name: Kerberos ticket, type: exec, argv: [/usr/lib/richtfest/ad-health, kerberos], secret: administrator, seconds: 90}
    - {name: LDAPS, type: ldaps, port: 636, seconds: 20}
    - {name: login of a user, type: exec, argv: [/usr/lib/richtfest/ad-health, login], secret: probe, seconds: 90}
