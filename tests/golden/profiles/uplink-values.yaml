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
    address: 203.0.113.10
    gateway: 203.0.113.256
    address6: 203.0.113.10/24
    gateway6: "fe80::1/64"
    extra_addresses: [198.51.100.7/33, 224.0.0.1]
    dns: [dns.example, 127.0.0.53]
    ntp: ["time.example\nDHCP=yes", 1.2.3]
    mtu: 576
    vlan: 4095
    bond: {members: [eth0], mode: lacp}
  proxy: http://user:se"cret@proxy.example:3128
  no_proxy: ["a,b"]
