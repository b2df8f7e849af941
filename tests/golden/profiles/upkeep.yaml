richtfest: 1
node:
  id: musterkunde-n1
  hostname: n1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example
storage:
  disks: {match: {size: ">= 1 TB"}, count: 2}
  level: raid1
  encryption: {unlock: passphrase}
access:
  ssh: {from: [vpn]}
  cockpit: {from: [0.0.0.0/0, 192.0.2.300, 192.0.2.0/33], rate_limit: 1}
updates: {at: "24:00", window: "Sun 03:00-05:00"}
monitoring:
  email: {server: "smtp://alerts:TOKEN@mail.example", from: a@b.example, to: [c@d.example], user: alerts, tls: false}
  webhooks: [{name: email}, {name: ops}, {name: ops}, {name: "https://hooks.example/TOKEN"}]
