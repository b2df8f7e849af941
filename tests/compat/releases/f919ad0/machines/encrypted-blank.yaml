richtfest: 1
node:
  id: encrypted-blank
  hostname: encrypted-blank.musterkunde.example
  admins:
    - name: jiku
      ssh_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me
storage:
  disks: {count: 2}
  level: raid1
  encryption: {unlock: tpm2}
