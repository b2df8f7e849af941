richtfest: 1
node:
  id: raid10-five-far
  hostname: raid10-five-far.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 1 TB}
storage:
  disks: {count: 5}
  level: raid10
  layout: far
