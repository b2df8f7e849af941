# The sections that no example profile of this release has, as its manual showed them.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti test-only

requires:
  cores: 6
  memory: 24 GB
  storage: 4 TB
  kvm: true

network:
  uplink:
    match: {carrier: true}
  guests:
    subnet: 10.20.0.0/24

storage:
  disks:
    match: {size: ">= 1 TB"}
    count: 2
  level: raid1
  foreign: refuse

guests:
  - name: app
    recipe: containers
    settings:
      host: app.musterkunde.example
      port: 8080
      health_path: /health
      passwords: [DB_PASSWORD]
      compose: |
        services:
          web: {image: "registry.example/web:2.1", ports: ["8080:3000"]}
  - name: erp
    recipe: custom
    memory: 8 GiB
    disk: 80 GiB
    data_disks: [{size: 500 GiB}]
    settings: {firmware: uefi, port: 3389}

access:
  fleet: true
  passwordless_export: false
  ssh: {from: [198.51.100.0/24, "2001:db8:1::/48", vpn], rate_limit: 30}
  cockpit: {from: [vpn], totp: true}
  vpn: {endpoint: n1.musterkunde.example, peers: [{name: laptop-anna}]}

monitoring:
  email:
    server: smtp://mail.msp.example:587
    user: alerts@msp.example
    from: alerts@msp.example
    to: [ops@msp.example]
  webhooks: [{name: ops, format: slack}]
  heartbeat: https://hc.msp.example/ping/5f0c1d2e
  metrics: {from: [198.51.100.5]}

backup:
  repository: rest:http://backup.msp.example/musterkunde
  prune: elsewhere
  every: 1h
  restore: live
  keep: {yearly: 2}
  copy: {repository: "rest:http://offsite.msp.example/musterkunde"}

proxmox: {country: de, mailto: ops@msp.example}
