richtfest: 1
node:
  id: raid10-four-4kn
  hostname: raid10-four-4kn.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
requires: {storage: 3 TB}
storage:
  level: raid10
