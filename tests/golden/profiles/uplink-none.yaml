richtfest: 1
node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  timezone: Europe/Berlin
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example
storage: {level: raid1}
network:
  uplink: {address: none, address6: none, gateway: "fe80::1", bond: {mode: 802.3ad}}
