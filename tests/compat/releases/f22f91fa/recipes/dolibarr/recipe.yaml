# CRM with offers, invoices, contacts, agenda and click-to-dial: Dolibarr. Its code is no part of Debian: it comes as an artefact.
recipe: 1
title: CRM (Dolibarr)

image:
  file: dolibarr.qcow2
  packages:
    - apache2
    - ldap-utils
    - libldap-common
    - mariadb-server
    - php8.4-cli
    - php8.4-curl
    - php8.4-fpm
    - php8.4-gd
    - php8.4-intl
    - php8.4-ldap
    - php8.4-mbstring
    - php8.4-mysql
    - php8.4-opcache
    - php8.4-soap
    - php8.4-xml
    - php8.4-zip
  # The database is made here; the first boot gives it its own identity, names, passwords and the directory.
  build: [/usr/lib/richtfest/dolibarr-build]
  enable: [richtfest-dolibarr-provision.service, richtfest-dolibarr-users.timer]
  remove: [/var/log/apache2/*, /var/log/mysql/*, /var/log/php8.4-fpm.log]

artefacts: [dolibarr]

defaults: {cores: 2, memory: 4 GB, disk: 100 GB}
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
    title: domain group whose members become users
  language:
    type: choice
    choices: [de_DE, de_AT, de_CH, en_GB, en_US, cs_CZ, da_DK, es_ES, fr_CH, fr_FR, it_CH, it_IT, nl_NL, pl_PL, pt_PT, sv_SE, tr_TR, uk_UA]
    title: default language
    default: de_DE
  dial_url:
    type: dial
    places: [__PHONETO__, __PHONEFROM__, __LOGIN__, __PASS__]
    title: >-
      click-to-dial URL, with the placeholders __PHONETO__, __PHONEFROM__ (the user's extension), __LOGIN__ and __PASS__;
      if unset, numbers are tel: links

  country_code:
    type: integer
    title: country calling code for phone numbers that have none
    default: 49
    min: 1
    max: 999

publish:
  host: host
  port: 80
  title: CRM
  body: 64 MB
  warning: >-
    Dolibarr before 24.0 has known vulnerabilities that logged-in users can exploit (CVE-2026-22666, CVE-2026-23500,
    CVE-2026-81728); pin a current release and rebuild the ISO, or upgrade an existing guest
    (docs/how-to/artefacts.md), or use the recipe tryton
  fixed_in: 24.0.0

secrets:
  admin:
    title: password of the CRM's user admin
    length: 20
  callerid:
    title: key with which the telephone system asks who is calling
    length: 32

ports:
  - {protocol: tcp, port: 80, title: web interface}

configure: [/usr/lib/richtfest/dolibarr-provision, "-"]
account: [/usr/lib/richtfest/dolibarr-account]
mail: [/usr/lib/richtfest/dolibarr-mail]

backup:
  paths: [/var/backups/richtfest, /srv/dolibarr, /var/www/dolibarr/htdocs/conf, /etc/richtfest]
  quiesce: [/usr/lib/richtfest/dolibarr-backup, make]
  thaw: [/usr/lib/richtfest/dolibarr-backup, remove]

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-dolibarr-provision.service]}
    - {name: web interface, type: http, port: 80, path: /index.php, status: 200, contains: Dolibarr, host: host, via: guest}
    - {name: login of a user, type: exec, argv: [/usr/lib/richtfest/dolibarr-health, login], secret: directory.probe, seconds: 90}
    - {name: published, type: http, path: /index.php, status: 200, contains: Dolibarr, host: host, via: proxy}
    - {name: login from outside, type: exec, argv: [/usr/lib/richtfest/dolibarr-health, login], host: host, via: proxy,
       secret: directory.probe, seconds: 90}
