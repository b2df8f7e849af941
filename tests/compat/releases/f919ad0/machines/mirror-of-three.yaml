richtfest: 1
node:
  id: mirror-of-three
  hostname: mirror-of-three.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 480 GB}
storage:
  disks: {count: 3}
  level: raid1
