richtfest: 1
node:
  id: mirror-missing-one
  hostname: mirror-missing-one.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 480 GB}
storage:
  level: raid1
  missing: 1
