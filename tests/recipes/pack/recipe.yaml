# For the tests: a recipe with workers.
recipe: 1
title: A manager or a worker
image: {file: pack.qcow2}
defaults: {memory: 512 MB, disk: 4 GB}
join: [/usr/lib/richtfest/join]
ports:
  - {protocol: tcp, port: 80, title: web}
  - {protocol: udp, port: 4789, title: overlay, to: peers}
health:
  probes:
    - {name: guest agent, type: agent}
    - {name: workers, type: exec, role: manager, argv: [/bin/true]}
    - {name: member, type: exec, role: worker, argv: [/bin/true]}
