# A desktop for the home office: RDP to XFCE, with the accounts of the directory.
recipe: 1
title: terminal server (xrdp, XFCE)

image:
  file: terminal-server.qcow2
  packages:
    - adcli
    - adwaita-icon-theme
    - at-spi2-core
    - cifs-utils
    - dbus-user-session
    - evince
    - firefox-esr
    - firefox-esr-l10n-de
    - fonts-crosextra-caladea
    - fonts-crosextra-carlito
    - fonts-dejavu-core
    - fonts-liberation
    - fuse3
    - hunspell-de-de
    - keyutils
    - krb5-user
    - ldap-utils
    - ldb-tools
    - libldap-common
    - libnotify-bin
    - libnss-sss
    - libpam-sss
    - libreoffice-calc
    - libreoffice-gtk3
    - libreoffice-impress
    - libreoffice-l10n-de
    - libreoffice-writer
    - locales
    - mousepad
    - sssd-ad
    - sssd-tools
    - thunar
    - unzip
    - xarchiver
    - xauth   # without it, every user can access every desktop
    - xdg-utils
    - xfce4-notifyd
    - xfce4-panel
    - xfce4-session
    - xfce4-settings
    - xfce4-terminal
    - xfdesktop4
    - xfwm4
    - xorgxrdp
    - xrdp
    - zip
  build: [/usr/lib/richtfest/ts-build]
  mask: [sssd-nss.socket, sssd-pam.socket, sssd-pam-priv.socket, sssd-autofs.socket, sssd-sudo.socket, sssd-ssh.socket, sssd-pac.socket]
  enable: [richtfest-ts-provision.service, xrdp.service, xrdp-sesman.service, sssd.service]
  remove: [/etc/xrdp/rsakeys.ini, /etc/xrdp/cert.pem, /etc/xrdp/key.pem, /etc/krb5.conf]

defaults: {cores: 2, memory: 6 GB, disk: 80 GB}
minimums: {cores: 1, memory: 2 GB, disk: 10 GB}

directory: optional
early_start: true
probe_account: own
drives: true

settings:
  group:
    type: text
    title: domain group whose members may log in; if unset, all domain users may
  users:
    type: accounts
    without_directory: true
    title: local accounts for a guest without a domain controller; their passwords are generated and delivered encrypted
  language:
    type: choice
    choices: [de_DE.UTF-8, de_AT.UTF-8, de_CH.UTF-8, en_GB.UTF-8, en_US.UTF-8]
    title: desktop language
    default: de_DE.UTF-8
  application:
    type: command
    title: command line of the one program that a session shows; if unset, it shows a desktop
  redirection:
    type: boolean
    title: allow drive and clipboard redirection from the client
    default: true
  dial_url:
    type: dial
    places: ["{number}", "{user}"]
    title: click-to-dial URL, with the placeholders {number} and {user}; if unset, a notification shows the number

secrets:
  user:
    title: password of
    length: 14
    each: users

ports:
  - {protocol: tcp, port: 3389, title: RDP, to: vpn}

configure: [/usr/lib/richtfest/ts-provision, "-"]
account: [/usr/lib/richtfest/ts-account]

backup:
  paths: [/home, /etc/richtfest]

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-ts-provision.service]}
    - {name: RDP, type: exec, argv: [/usr/lib/richtfest/ts-health, rdp], seconds: 30}
    - {name: RDP from the node, type: rdp, seconds: 10}
    - {name: desktop of a user, type: exec, argv: [/usr/lib/richtfest/ts-health, desktop], secret: directory.probe, seconds: 180}
    - {name: stranger refused, type: exec, argv: [/usr/lib/richtfest/ts-health, stranger], secret: directory.probe, seconds: 60}
