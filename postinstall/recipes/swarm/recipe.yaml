# Docker Swarm with one manager, which deploys the compose file as a stack. Guests with `joins` are its workers.
recipe: 1
title: Docker Swarm

image:
  file: swarm.qcow2
  packages: [docker-cli, docker.io, python3-yaml]
  enable: [containerd.service, docker.service, richtfest-swarm-provision.service]

defaults: {cores: 2, memory: 2 GB, disk: 40 GB}
minimums: {cores: 1, memory: 1 GB, disk: 8 GB}

settings:
  host:
    type: host
    title: public hostname of the application; omit it if no service serves HTTP
  compose:
    type: stack
    title: text of the compose file
    required: true
  port:
    type: integer
    title: port that the compose file publishes for plain HTTP
    default: 80
    min: 1
    max: 65535
  health_path:
    type: url_path
    title: page that must respond with a status from 200 to 399
    default: /
  passwords:
    type: variables
    title: names of Swarm secrets whose values are generated and delivered encrypted
  variables:
    type: values
    title: values of the compose file's variables
  files:
    type: files
    title: text files beside the compose file, for `.env`, `env_file`, `configs` and relative mounts
  upload_mib:
    type: integer
    min: 1
    max: 1048576
    title: largest upload through the public hostname in MiB; 1024 if unset

publish: {body_of: upload_mib, host: host, port_of: port, title: Docker Swarm}

secrets:
  variable:
    title: value of the Swarm secret
    length: 32
    each: passwords

ports:
  - {protocol: tcp, port: 80, title: web application}
  - {protocol: tcp, port: 2377, title: Swarm management, to: peers}
  - {protocol: tcp, port: 7946, title: Swarm discovery, to: peers}
  - {protocol: udp, port: 7946, title: Swarm discovery, to: peers}
  - {protocol: udp, port: 4789, title: overlay networks, to: peers}

configure: [/usr/lib/richtfest/swarm-provision, "-"]
join: [/usr/lib/richtfest/swarm-join]

backup:
  paths: [/var/lib/docker/swarm, /var/lib/docker/volumes, /srv/stack, /etc/richtfest]

health:
  seconds: 1200
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-swarm-provision.service]}
    - {name: Docker, type: exec, argv: [/usr/lib/richtfest/swarm-health, docker]}
    - {name: member of the swarm, type: exec, role: worker, argv: [/usr/lib/richtfest/swarm-health, worker]}
    - {name: workers, type: exec, role: manager, argv: [/usr/lib/richtfest/swarm-health, workers]}
    - {name: services, type: exec, role: manager, argv: [/usr/lib/richtfest/swarm-health, services]}
    - {name: web application, type: http, when: host, role: manager, port_of: port, path_of: health_path, host: host, via: guest}
    - {name: published, type: http, when: host, role: manager, path_of: health_path, host: host, via: proxy}
