richtfest: 1
node:
  id: nvme-1
  hostname: nvme-1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {cores: 16, memory: 64 GB, storage: 3 TB, kvm: true}
storage:
  disks:
    match: {size: ">= 3 TB", rotational: false, model: "SAMSUNG *", transport: nvme}
    count: 2
  level: raid1
