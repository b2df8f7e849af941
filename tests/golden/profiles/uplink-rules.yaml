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
  uplink:
    match: {mac: "52:54:00:00:00:01"}
    address: 203.0.113.10/32
    address6: none
    gateway6: "fe80::1"
    extra_addresses: [203.0.113.10, "2001:db8::7"]
    bond: {members: ["52:54:00:00:00:0a", "52:54:00:00:00:0A", "52:54:00:00:00:03"]}
  bridges: [{name: lan, uplink: true}, {name: dmz, mac: "52:54:00:00:00:03"}]
