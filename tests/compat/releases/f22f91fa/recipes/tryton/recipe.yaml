# The customer's CRM, from Debian's packages alone: parties and their relationships, sale opportunities, the web client.
recipe: 1
title: CRM (Tryton)

image:
  file: tryton.qcow2
  packages:
    - gunicorn
    - ldap-utils
    - postgresql
    - python3-argon2
    - python3-psycopg2
    - tryton-modules-ldap-authentication
    - tryton-modules-party-relationship
    - tryton-modules-sale-opportunity
    - tryton-sao
    - tryton-server
  # The database with all modules takes minutes on a slow machine: it is made here, and the first boot only fills in names.
  build: [/usr/lib/richtfest/tryton-build]
  mask: [tryton-server.service, tryton-server-worker@.service]
  enable: [richtfest-tryton-provision.service, richtfest-tryton.service, richtfest-tryton-cron.service]
  # PostgreSQL's compiler of queries: 150 MB, of no use for so small a database
  remove:
    - /usr/lib/postgresql/17/lib/bitcode
    - /usr/lib/postgresql/17/lib/llvmjit*
    - /usr/lib/x86_64-linux-gnu/libLLVM*
    - /usr/lib/x86_64-linux-gnu/libz3*
    - /var/log/postgresql/*

defaults: {cores: 2, memory: 2 GB, disk: 20 GB}
minimums: {cores: 1, memory: 1 GB, disk: 8 GB}

directory: optional
early_start: true
probe_account: own

settings:
  host:
    type: host
    title: public hostname of the CRM
    required: true
  company:
    type: text
    title: company name
    default: Company
  group:
    type: text
    title: domain group whose members may log in
  dial_url:
    type: dial
    places: [__PHONETO__, __PHONEFROM__, __LOGIN__]
    title: >-
      click-to-dial URL, with the placeholders __PHONETO__, __PHONEFROM__ (the user's extension) and __LOGIN__; if unset, and for
      users without an extension, numbers are tel: links
  country_code:
    type: integer
    title: country calling code for phone numbers that have none
    default: 49
    min: 1
    max: 999

publish: {host: host, port: 8000, title: CRM, body: 100 MB}

secrets:
  admin:
    title: password of the CRM's user admin
    length: 20
  callerid:
    title: key with which the telephone system asks who is calling
    length: 32

ports:
  - {protocol: tcp, port: 8000, title: web client and JSON-RPC}

configure: [/usr/lib/richtfest/tryton-provision, "-"]
account: [/usr/lib/richtfest/tryton-account]
mail: [/usr/lib/richtfest/tryton-mail]

backup:
  paths: [/var/backups/richtfest, /var/lib/tryton, /etc/richtfest]
  quiesce: [/usr/lib/richtfest/tryton-backup, make]
  thaw: [/usr/lib/richtfest/tryton-backup, remove]

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-tryton-provision.service]}
    - {name: web client, type: http, port: 8000, path: /, status: 200, contains: Tryton, host: host, via: guest}
    - {name: login of a user, type: exec, argv: [/usr/lib/richtfest/tryton-health, login], secret: directory.probe, seconds: 90}
    - {name: published, type: http, path: /, status: 200, contains: Tryton, host: host, via: proxy}
    - {name: login from outside, type: exec, argv: [/usr/lib/richtfest/tryton-health, login], host: host, via: proxy,
       secret: directory.probe, seconds: 90}
