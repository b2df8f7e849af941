richtfest: 1
node:
  id: vds-1
  hostname: vds-1.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {cores: 4, memory: 8 GB, storage: 50 GB}
storage:
  disks:
    match: {transport: scsi}
    count: 1
  level: single
