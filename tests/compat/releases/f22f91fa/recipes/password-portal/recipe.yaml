# A web page on which users change their own password. Its service account has no rights.
recipe: 1
title: password portal (LemonLDAP::NG)

image:
  file: password-portal.qcow2
  packages:
    - ldap-utils
    - libemail-sender-perl
    - libgd-securityimage-perl
    - libio-socket-ssl-perl
    - libio-socket-timeout-perl
    - libldap-common
    - liblemonldap-ng-portal-perl
    - libmime-tools-perl
    - libnet-ldap-perl
    - libplack-middleware-reverseproxy-perl
    - libstring-random-perl
    - libunicode-string-perl
    - starman
  enable: [richtfest-portal-provision.service, richtfest-portal.service]

defaults: {cores: 1, memory: 512 MiB, disk: 8 GB}
minimums: {cores: 1, memory: 512 MiB, disk: 8 GB}

directory: required
early_start: true
probe_account: own
serves: passwords

settings:
  host:
    type: host
    title: public hostname of the portal
    required: true

publish: {host: host, port: 8000, title: Password, body: 1 MB}

configure: [/usr/lib/richtfest/portal-provision, "-"]

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec,
       argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-portal-provision.service]}
    - {name: login page, type: http, port: 8000, path: /, status: 200, contains: LemonLDAP, host: host, via: guest}
    - {name: login of a user, type: exec, argv: [/usr/lib/richtfest/portal-health, login], secret: directory.probe,
       seconds: 60}
    - {name: published, type: http, path: /, status: 200, contains: LemonLDAP, host: host, via: proxy}
