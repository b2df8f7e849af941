# Richtfest as a guest of Richtfest. The guest installs itself from a customized ISO, as a physical server does.
recipe: 1
title: Richtfest node

fetch: {url: url, sha256: sha256, installer: true}

defaults: {cores: 2, memory: 8 GB, disk: 200 GB}
minimums: {cores: 1, memory: 2 GB, disk: 60 GB}

settings:
  url:
    type: url
    title: URL of a Richtfest ISO that is customized for the inner node
    required: true
  sha256:
    type: sha256
    title: checksum of that ISO
    required: true

ports:
  - {protocol: tcp, port: 22, title: SSH, to: vpn}
  - {protocol: tcp, port: 80, title: HTTP, to: vpn}
  - {protocol: tcp, port: 443, title: HTTPS, to: vpn}
  - {protocol: tcp, port: 9090, title: Cockpit, to: vpn}

# The installer may run SSH too; only the installed node runs Cockpit.
health:
  seconds: 1800
  probes:
    - {name: SSH, type: tcp, port: 22, seconds: 10}
    - {name: Cockpit, type: tcp, port: 9090, seconds: 10}
