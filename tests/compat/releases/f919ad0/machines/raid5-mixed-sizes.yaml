richtfest: 1
node:
  id: raid5-mixed-sizes
  hostname: raid5-mixed-sizes.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 8 TB}
storage:
  level: raid5
