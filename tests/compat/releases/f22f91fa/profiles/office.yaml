# The other keys that this release added, as its manual showed them.
richtfest: 1

node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti test-only
      recipient_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBpj3O/KF9gVyY7RnzBQ+yMFZOjB874/dLfhqCyeA1GT test-only

network:
  uplink: {match: {mac: "52:54:00:12:34:56"}, address: 192.168.178.10/24, gateway: 192.168.178.1, dns: [192.168.178.1]}
  bridges:
    - {name: lan, uplink: true}
    - {name: lab, mac: "52:54:00:12:34:57"}

storage: {disks: {count: 2}, level: raid1}

guests:
  - name: dc1
    recipe: active-directory
    bridge: lan
    lan: {address: 192.168.178.11/24, open: recipe}
    settings: {realm: AD.MUSTERKUNDE.EXAMPLE, groups: [staff]}
  - name: files
    recipe: file-server
    directory: dc1
    bridge: lan
    lan: {address: 192.168.178.12/24, open: recipe}
    settings: {home: true, shares: [{name: Office, write: [staff]}]}
  - {name: router, recipe: custom, bridge: lab, lan: {address: 192.168.20.1/24, router: true}}
  - name: app1
    recipe: swarm
    settings:
      host: app.musterkunde.example
      port: 8080
      compose: |
        services:
          web: {image: "registry.example/web:2.1", ports: ["8080:3000"]}
  - {name: app2, recipe: swarm, joins: app1}
