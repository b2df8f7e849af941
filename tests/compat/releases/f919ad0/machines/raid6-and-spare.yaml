richtfest: 1
node:
  id: raid6-and-spare
  hostname: raid6-and-spare.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 3 TB}
storage:
  disks: {match: {transport: nvme}, count: 4, spares: 1}
  level: raid6
