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
guests:
  - {name: crm, recipe: debian}
access:
  staff:
    - {name: jiku, role: viewer}
    - {name: root, role: viewer}
    - {name: vera, role: viewer, guests: [crm]}
    - {name: vera, role: operator, guests: [cmr]}
    - {name: otto, role: admin, guests: [crm]}
