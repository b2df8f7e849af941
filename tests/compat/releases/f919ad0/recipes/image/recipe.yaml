# Any cloud image by URL and checksum: the node fetches it and makes the guest's disk of it. Nothing of ours is in it.
recipe: 1
title: cloud image

# these name settings below
fetch: {url: url, sha256: sha256, format: format}
machine: {firmware: firmware, tpm: tpm, drivers: drivers}

defaults: {cores: 1, memory: 2 GB, disk: 20 GB}
minimums: {cores: 1, memory: 128 MB, disk: 64 MB}

settings:
  url:
    type: url
    title: where the image is
    required: true
  sha256:
    type: sha256
    title: the image's checksum
    required: true
  format:
    type: choice
    choices: [qcow2, raw]
    title: what the image is
    required: true
  firmware:
    type: choice
    choices: [bios, uefi]
    title: what boots it
    default: bios
  tpm:
    type: boolean
    title: a TPM 2.0 and Secure Boot with Microsoft's keys, as Windows wants them
    default: false
  drivers:
    type: choice
    choices: [virtio, plain]
    title: plain for systems without virtio drivers, as Windows is
    default: virtio
  health:
    type: choice
    choices: [tcp, agent, running]
    title: what says that it works
    default: tcp
  port:
    type: integer
    title: the TCP port that answers when it works
    min: 1
    max: 65535
    default: 22
  host:
    type: host
    title: the name under which its port 80 is published

publish: {host: host, port: 80, title: web site}

ports:
  - {protocol: tcp, port: 22, title: SSH, to: vpn}
  - {protocol: tcp, port: 80, title: web site, to: vpn}
  - {protocol: tcp, port: 443, title: web site, to: vpn}
  - {protocol: tcp, port: 3389, title: RDP, to: vpn}

health:
  seconds: 900
  probes:
    - {name: guest agent, type: agent, seconds: 10, when: {health: agent}}
    - {name: port, type: tcp, port_of: port, seconds: 10, when: {health: tcp}}
    - {name: machine, type: running, when: {health: running}}
