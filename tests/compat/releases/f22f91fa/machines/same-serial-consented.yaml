richtfest: 1
node:
  id: field-1
  hostname: n1.field.example
  admins:
    - name: ops
      ssh_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY example-replace-me]
storage: {level: raid1, foreign: {wipe: ["0x6000000000000001", "0x6000000000000002"]}}
