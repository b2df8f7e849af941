richtfest: 1
node:
  id: field-1
  hostname: n1.field.example
  admins:
    - name: ops
      ssh_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me]
requires: {storage: 4 TB}
storage: {level: single, foreign: {wipe: [A]}}
