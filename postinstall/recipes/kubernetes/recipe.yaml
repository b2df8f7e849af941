# A Kubernetes cluster of one node, set up by kubeadm, with Debian's containerd and etcd.
recipe: 1
title: Kubernetes

image:
  file: kubernetes.qcow2
  optional: true
  packages: [catatonit, containerd, containernetworking-plugins, etcd-server, iptables, nftables, python3-yaml, runc]
  build: [/usr/lib/richtfest/kubernetes-build]
  enable:
    - containerd.service
    - etcd.service
    - kubelet.service
    - richtfest-kubernetes-certificates.timer
    - richtfest-kubernetes-clients.service
    - richtfest-kubernetes-provision.service
    - richtfest-kubernetes-volumes.service

artefacts: [kubernetes, kubernetes-coredns]

defaults: {cores: 2, memory: 4 GB, disk: 40 GB}
minimums: {cores: 1, memory: 2 GB, disk: 12 GB}

settings:
  manifests:
    type: manifests
    title: Kubernetes objects as YAML documents
    required_with: host
  host:
    type: host
    title: public hostname under which the Service with the node port `port` is published
  port:
    type: integer
    title: "`nodePort` of the Service that serves plain HTTP"
    default: 30080
    min: 30000
    max: 32767
  health_path:
    type: url_path
    title: page that must respond with a status from 200 to 399
    default: /
  passwords:
    type: variables
    title: keys of the Secret `richtfest-passwords`, whose values are generated and delivered encrypted
  upload_mib:
    type: integer
    min: 1
    max: 1048576
    title: largest upload through the public hostname in MiB; 1024 if unset

publish: {body_of: upload_mib, host: host, port_of: port, title: Kubernetes Service}

secrets:
  variable:
    title: value in the Secret richtfest-passwords
    length: 32
    each: passwords

ports:
  - {protocol: tcp, port: 80, title: web application}
  - {protocol: tcp, port: 6443, title: Kubernetes API, to: vpn}

configure: [/usr/lib/richtfest/kubernetes-provision, "-"]
after_restore: [/usr/lib/richtfest/kubernetes-restored]

backup:
  paths: [/srv/kubernetes, /var/lib/etcd, /etc/kubernetes, /etc/richtfest]

health:
  seconds: 1200
  probes:
    - {name: guest agent, type: agent, seconds: 10}
    - {name: cloud-init, type: cloud_init}
    - {name: provisioned, type: exec, argv: [/usr/lib/richtfest/guest-health, provisioned, richtfest-kubernetes-provision.service]}
    - {name: certificates, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, certificates]}
    - {name: Kubernetes node, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, node]}
    - {name: Service network, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, service]}
    - {name: cluster DNS, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, dns]}
    - {name: volumes, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, volumes]}
    - {name: workloads, type: exec, argv: [/usr/lib/richtfest/kubernetes-health, workloads]}
    - {name: web application, type: http, when: host, port_of: port, path_of: health_path, host: host, via: guest}
    - {name: published, type: http, when: host, path_of: health_path, host: host, via: proxy}
