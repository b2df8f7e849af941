# The customer's compose file, run by Podman. The provider is docker-compose, which uses Podman's socket:
# podman-compose would put every environment variable, and so every password, on a command line.
recipe: 1
title: containers (Podman)

image:
  file: containers.qcow2
  packages: [aardvark-dns, catatonit, docker-compose, nftables, podman]
  enable: [podman.socket, richtfest-containers-provision.service, richtfest-containers.service]
  # richtfest-containers.service starts the containers, and only an admin updates their images.
  mask:
    - netavark-dhcp-proxy.service
    - netavark-dhcp-proxy.socket
    - podman-auto-update.service
    - podman-auto-update.timer
    - podman-restart.service
  # 54 MB that Podman 5 no longer uses
  remove: [/usr/lib/cni/*]

defaults: {cores: 2, memory: 2 GB, disk: 40 GB}
minimums: {cores: 1, memory: 1 GB, disk: 8 GB}

settings:
  host:
    type: host
    title: public hostname of the application; omit it if no service serves HTTP
  compose:
    type: compose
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
    title: variables of the compose file whose values are generated and delivered encrypted
  variables:
    type: values
    title: values of the compose file's other variables
  files:
    type: files
    title: text files beside the compose file, such as an `env_file` or a mounted configuration
  upload_mib:
    type: integer
    min: 1
    max: 1048576
    title: largest upload through the public hostname in MiB; 1024 if unset

publish: {body_of: upload_mib, host: host, port_of: port, title: containers}

secrets:
  variable:
    title: value of the compose variable
    length: 32
    each: passwords

ports:
  - {protocol: tcp, port: 80, title: web application}

configure: [/usr/lib/richtfest/containers-provision, "-"]

backup:
  paths: [/srv/containers, /var/lib/containers/storage/volumes, /etc/richtfest]

health:
  seconds: 1200
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-containers-provision.service]}
    - {name: containers, type: exec, argv: [/usr/lib/richtfest/containers-health, services]}
    - {name: web application, type: http, when: host, port_of: port, path_of: health_path, host: host, via: guest}
    - {name: published, type: http, when: host, path_of: health_path, host: host, via: proxy}
