# Files, calendar, contacts and tasks: Nextcloud with MariaDB and Redis. Its code is no part of Debian: it comes as artefacts.
recipe: 1
title: Nextcloud

image:
  file: nextcloud.qcow2
  packages:
    - apache2
    - ldap-utils
    - libldap-common
    - mariadb-server
    - php-apcu
    - php-redis
    - php8.4-bcmath
    - php8.4-bz2
    - php8.4-cli
    - php8.4-curl
    - php8.4-fpm
    - php8.4-gd
    - php8.4-gmp
    - php8.4-intl
    - php8.4-ldap
    - php8.4-mbstring
    - php8.4-mysql
    - php8.4-opcache
    - php8.4-smbclient
    - php8.4-xml
    - php8.4-zip
    - redis-server
  # Nextcloud is installed into its database here; the first boot gives it its own identity, passwords and the directory.
  build: [/usr/lib/richtfest/nextcloud-build]
  enable: [richtfest-nextcloud-provision.service, richtfest-nextcloud-cron.timer]
  remove: [/var/log/apache2/*, /var/log/mysql/*, /var/log/redis/*, /var/log/php8.4-fpm.log, /var/lib/redis/*]

artefacts: [nextcloud]
more_artefacts: [nextcloud-calendar, nextcloud-contacts, nextcloud-tasks, nextcloud-groupfolders]

defaults: {cores: 2, memory: 6 GB, disk: 200 GB}
minimums: {cores: 1, memory: 2 GB, disk: 12 GB}

directory: optional
early_start: true
probe_account: own
drives: true

settings:
  host:
    type: host
    title: public hostname of Nextcloud
    required: true
  group:
    type: text
    title: domain group whose members may log in; it also owns the group folder
  folder:
    type: text
    title: name of a group folder created for all users who may log in
    default: Firma
  language:
    type: choice
    choices: [de, de_DE, en, en_GB, cs, da, es, fr, it, nl, pl, pt_PT, sv, tr, uk]
    title: default language (de is informal German, de_DE is formal)
    default: de
  phone_region:
    type: country
    title: country (ISO 3166) of phone numbers without a country code
    default: DE
  two_factor:
    type: boolean
    title: whether every user must log in with a second factor (TOTP); if unset, Nextcloud's own setting applies
  drives:
    type: boolean
    title: show the domain's network drives, with each user's own rights

publish: {host: host, port: 80, title: Nextcloud, body: 16 GB, dav: /remote.php/dav}

secrets:
  admin:
    title: password of Nextcloud's user ncadmin
    length: 20
  share_probe:
    title: password of the local accounts that test group shares
    length: 32
    keep: true

ports:
  - {protocol: tcp, port: 80, title: "web interface, WebDAV, CalDAV"}

configure: [/usr/lib/richtfest/nextcloud-provision, "-"]
account: [/usr/lib/richtfest/nextcloud-account]
mail: [/usr/lib/richtfest/nextcloud-mail]
after_restore: [/usr/lib/richtfest/nextcloud-restored]

backup:
  paths: [/var/backups/richtfest, /srv/nextcloud, /var/www/nextcloud/config, /etc/richtfest]
  quiesce: [/usr/lib/richtfest/nextcloud-backup, make]
  thaw: [/usr/lib/richtfest/nextcloud-backup, remove]

health:
  seconds: 1200
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-nextcloud-provision.service]}
    - {name: code untouched, type: exec, argv: [/usr/lib/richtfest/nextcloud-health, integrity]}
    - {name: web interface, type: http, port: 80, path: /status.php, status: 200, contains: '"installed":true', host: host, via: guest}
    - {name: login of a user, type: exec, argv: [/usr/lib/richtfest/nextcloud-health, login], secret: directory.probe, seconds: 120}
    - {name: group share, type: exec, argv: [/usr/lib/richtfest/nextcloud-health, share], secret: share_probe,
       seconds: 180}
    - {name: published, type: http, path: /status.php, status: 200, contains: '"installed":true', host: host, via: proxy}
    - {name: login from outside, type: exec, argv: [/usr/lib/richtfest/nextcloud-health, login], host: host, via: proxy,
       secret: directory.probe, seconds: 120}
