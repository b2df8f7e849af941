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
    title: Kerberos realm, which is the DNS domain in upper case; cannot be changed later
    required: true
  domain:
    type: netbios
    title: short (NetBIOS) name of the domain
    first_label_of: realm
  units:
    type: paths
    title: organisational units (OUs) to create; a path such as Company/Workshop creates nested OUs
  groups:
    type: names
    title: groups to create
    # What every domain has, and a member may let in. (Not Domain Users: everybody is in it, and no search for members finds them.)
    more_groups: [Domain Admins, Enterprise Admins, Schema Admins, Group Policy Creator Owners, DnsAdmins, Administrators,
      Remote Desktop Users, Backup Operators, Print Operators, Server Operators, Account Operators]
    reserved:
      - names: [Domain Users]
        reason: is the primary group of every user and takes no listed members; remove it
      - names: [Administrator, Guest, krbtgt, richtfest-probe, richtfest-stranger]
        reason: is a built-in user of the domain, and users and groups share their names; choose another name
  users:
    type: accounts
    title: initial users; their passwords are generated and delivered encrypted
    groups: groups
    more_groups: [Domain Admins]
    reserved:
      - names: [Administrators, DnsAdmins, DnsUpdateProxy, Guests, IIS_IUSRS, Replicator, Users]
        reason: is a built-in group of the domain, and users and groups share their names; choose another name
  password_length:
    type: integer
    min: 8
    max: 32   # as many as this program's own accounts have
    title: minimum password length
    default: 12
  password_history:
    type: integer
    min: 0
    max: 1024
    title: number of previous passwords that cannot be reused
    default: 24
  password_age_days:
    type: integer
    min: 0
    max: 999
    title: maximum password age in days; with `mail`, users get reminders; 0 disables expiry
    default: 0
  lockout:
    type: integer
    min: 0
    max: 999
    title: failed logins after which an account is locked for 15 minutes; 0 disables lockout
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
probe_account: own   # /usr/lib/richtfest/enrol-probe creates each member's probe accounts
drives: true         # for the Windows logon script

# Changed settings reach a finished guest: this is run with its description on standard input.
configure: [/usr/lib/richtfest/ad-provision, "-"]

# Serves `richtfest user`.
account: [/usr/lib/richtfest/ad-account]

# For password reminders.
mail: [/usr/lib/richtfest/ad-mail]

# Run after a restore or rollback, before the guest is reachable.
after_restore: [/usr/lib/richtfest/ad-restored]

# This guest answers DNS for the zone in this setting: the node forwards the zone's names to it.
zone: realm

# Members reach all of it; peers of the VPN what a laptop that belongs to the domain needs.
ports:
  - {protocol: udp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: tcp, port: 53, title: DNS, to: [members, vpn]}
  - {protocol: udp, port: 88, title: Kerberos, to: [members, vpn]}
  - {protocol: tcp, port: 88, title: Kerberos, to: [members, vpn]}
  - {protocol: udp, port: 123, title: time, to: [members, vpn]}
  - {protocol: tcp, port: 135, title: RPC endpoint mapper, to: [members, vpn]}
  - {protocol: tcp, port: 389, title: LDAP with StartTLS, to: [members, vpn]}
  - {protocol: udp, port: 389, title: CLDAP, to: [members, vpn]}
  - {protocol: tcp, port: 445, title: SMB (sysvol and netlogon), to: [members, vpn]}
  - {protocol: udp, port: 464, title: Kerberos password change, to: [members, vpn]}
  - {protocol: tcp, port: 464, title: Kerberos password change, to: [members, vpn]}
  - {protocol: tcp, port: 636, title: LDAPS, to: [members, vpn]}
  - {protocol: tcp, port: 3268, title: global catalogue, to: [members, vpn]}
  - {protocol: tcp, port: 3269, title: global catalogue over TLS, to: [members, vpn]}
  # The same range as RPC_PORTS in ad-provision.
  - {protocol: tcp, port: 49152-49407, title: "RPC (Netlogon, LSA, SAM)", to: [members, vpn]}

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
