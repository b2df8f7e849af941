# SPDX-License-Identifier: GPL-3.0-or-later
#
# What recipes need and Debian does not carry. A recipe names entries of this list (`artefacts: [NAME, …]`); the image build
# fetches each once, compares its SHA-256, and unpacks it below /usr/share/richtfest/artefacts/NAME of that recipe's image. What can't be had
# then the node fetches, and the guest waits for it; but not for what its recipe has in `more_artefacts`.
#
#   title, version, licence
#   url         where its publisher has it;  mirrors: further places, tried after it
#   sha256      of the file. `unknown`: nobody has confirmed one yet; it is not fetched until a person writes one here, or lets
#               `richtfest artefact fetch --pin NAME` write down what is to be had
#   pinned      the day of that checksum; `richtfest check` warns about an old pin
#   size        a larger answer is refused
#   format      tar.bz2, tar.gz, tar.xz, zip, file (used as it is);  strip: leading directories that are left out
#   signature   {url, key}: OpenPGP, checked where the key lies in keys/FINGERPRINT.asc beside this file and sqv is installed
#
# Nextcloud and its apps follow their publisher's signed releases; their pins set the major version, and are
# the offline fallback.
# By hand, on a mirror of one's own and in the cache a file is called NAME-VERSION.FORMAT.
manifest: 1
artefacts:
  nextcloud:
    title: Nextcloud server
    version: 34.0.4
    licence: AGPL-3.0-or-later
    url: https://github.com/nextcloud-releases/server/releases/download/v34.0.4/nextcloud-34.0.4.tar.bz2
    mirrors:
      - https://download.nextcloud.com/server/releases/nextcloud-34.0.4.tar.bz2
    # the same in nixpkgs and in an operator's Nomad job
    sha256: 00f226e6364f96e0918ab06157158f66601b8cedc25af777f5ee5a3056f42b83
    pinned: 2026-11-21
    size: 500 MB
    format: tar.bz2
    strip: 1
    signature:
      url: https://github.com/nextcloud-releases/server/releases/download/v34.0.4/nextcloud-34.0.4.tar.bz2.asc
      # nextcloud.com/nextcloud.asc (docs/reference/images.md)
      key: 28806A878AE423A28372792ED75899B9A724937A

  nextcloud-calendar:
    title: Nextcloud app Calendar
    version: 6.6.1
    licence: AGPL-3.0-or-later
    url: https://github.com/nextcloud-releases/calendar/releases/download/v6.6.1/calendar-v6.6.1.tar.gz
    # the same in two operators' Nix flakes, which fetch this file as it is
    sha256: fd6630deec568368784c569ef01c7d9ed8acca1ab6833cf12a2bff5984a3fa7b
    pinned: 2026-11-21
    size: 60 MB
    format: tar.gz
    strip: 1

  nextcloud-contacts:
    title: Nextcloud app Contacts
    version: 8.7.6
    licence: AGPL-3.0-or-later
    url: https://github.com/nextcloud-releases/contacts/releases/download/v8.7.6/contacts-v8.7.6.tar.gz
    # helsinki-systems/nc4nix, 34.json; no second source
    sha256: 078f023490cbb92c1a23a01675e181c472aefacc74d8eed3c17024d4c0a8ccf5
    pinned: 2026-11-21
    size: 20 MB
    format: tar.gz
    strip: 1

  nextcloud-tasks:
    title: Nextcloud app Tasks
    version: 0.18.1
    licence: AGPL-3.0-or-later
    url: https://github.com/nextcloud/tasks/releases/download/v0.18.1/tasks.tar.gz
    # the same in two projects' tests, which download this file and compare it, and in two operators' Nix flakes
    sha256: 0c988d50531c9bfa246e6c31f3f95369adde1629ba70d15194915ab56e24687b
    pinned: 2026-11-21
    size: 20 MB
    format: tar.gz
    strip: 1

  nextcloud-groupfolders:
    title: Nextcloud app Team folders (group folders)
    version: 22.0.6
    licence: AGPL-3.0-or-later
    url: https://github.com/nextcloud-releases/groupfolders/releases/download/v22.0.6/groupfolders-v22.0.6.tar.gz
    # helsinki-systems/nc4nix, 34.json; no second source
    sha256: bfff357b12bbd24257d8d127cf30e83a72256e7659f1cc3e32bd09fe647d2f9b
    pinned: 2026-11-21
    size: 20 MB
    format: tar.gz
    strip: 1

  dolibarr:
    title: Dolibarr ERP and CRM
    version: 22.0.4
    licence: GPL-3.0-or-later
    url: https://github.com/Dolibarr/dolibarr/archive/refs/tags/22.0.4.tar.gz
    # the same in YunoHost's and in Habitat's packaging; its publisher signs nothing
    sha256: bd994ec1fd76ee3e45c504b65b5f610436b2d6f7604a942b74c0c9e1fe37e495
    pinned: 2026-11-21
    size: 200 MB
    format: tar.gz
    strip: 1

  kubernetes:
    title: Kubernetes server binaries
    version: 1.34.3
    licence: Apache-2.0
    url: https://dl.k8s.io/v1.34.3/kubernetes-server-linux-amd64.tar.gz
    # Pin a supported release as docs/how-to/kubernetes.md describes. For this one, its CHANGELOG-1.34.md has only the SHA-512:
    # 6dacc62cf3def4873c680bd308fa88eb0ee857e4ca4e19723921172f7e6d4f7f774ea7742d59fa051807856896affb4fe86e55fc2612e2c3f729e5e10cde3200
    sha256: unknown
    size: 800 MB
    format: tar.gz
    strip: 1

  kubernetes-coredns:
    title: CoreDNS
    version: 1.12.1
    licence: Apache-2.0
    url: https://github.com/coredns/coredns/releases/download/v1.12.1/coredns_1.12.1_linux_amd64.tgz
    # the same in two Dockerfiles and in a PKGBUILD
    sha256: 886206d686363cd7d71c62ac47287692b954da3dfc9bcbffedd80d4b69358001
    pinned: 2027-01-04
    size: 100 MB
    format: tar.gz
