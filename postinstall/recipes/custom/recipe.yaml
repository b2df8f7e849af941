# The customer's own system. The guest waits for `richtfest guest import` or `richtfest guest cdrom`.
recipe: 1
title: imported VM or own ISO

fetch: {manual: true}
machine: {firmware: firmware, tpm: tpm, drivers: drivers, clock: clock, hyperv: hyperv, uuid: uuid, nic_name: nic_name}

defaults: {cores: 2, memory: 2 GB, disk: 20 GB}
minimums: {cores: 1, memory: 128 MB, disk: 64 MB}

directory: optional

settings:
  firmware:
    type: choice
    choices: [bios, uefi]
    title: boot firmware
    default: bios
  tpm:
    type: boolean
    title: add a TPM 2.0 and Secure Boot with Microsoft's keys, as Windows requires
    default: false
  drivers:
    type: choice
    choices: [virtio, virtio-scsi, plain]
    title: device models; virtio is faster, but the system must have its drivers
    default: plain
  clock:
    type: choice
    choices: [utc, local]
    title: hardware clock, UTC if unset; Windows expects local time
  hyperv:
    type: boolean
    title: add the Hyper-V enlightenments that speed up Windows
  uuid:
    type: uuid
    title: system UUID in SMBIOS, on which licences may depend
  nic_name:
    type: choice
    choices: [enp1s0, ens18, enp6s18, enp0s3]
    title: the NIC's name in an imported Linux, which its PCI slot decides; enp1s0 if unset
  health:
    type: choice
    choices: [tcp, agent, running]
    title: health check
    default: tcp
  port:
    type: integer
    title: TCP port for the health check
    min: 1
    max: 65535
    default: 22
  host:
    type: host
    title: public hostname under which the guest's port 80 is published
  upload_mib:
    type: integer
    min: 1
    max: 1048576
    title: largest upload through the public hostname in MiB; 1024 if unset

publish: {body_of: upload_mib, host: host, port: 80, title: web site}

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
