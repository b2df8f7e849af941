#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# `make release`: release.sh DIRECTORY KEY MAKE-ARGUMENT...
# Builds the files of a release and signs them with the SSH key. DIRECTORY appears only when it is complete.
set -eu
target=${1%/} key=$2
shift 2
version=$(cat VERSION) build=${BUILD:-build} make=${MAKE:-make}
iso=richtfest.iso # the name that the manual and the commands use
partial=$target.partial

refuse() {
    echo "make release: $1" >&2
    exit 2
}

# With a key in an agent or on a token, KEY is the public key.
public_key() {
    if grep -q 'PRIVATE KEY' "$key"; then ssh-keygen -y -f "$key"; else head -n 1 "$key"; fi | cut -d ' ' -f 1,2
}

[ -n "$key" ] || refuse "a release must be signed; add SIGN=KEY, where KEY is an SSH key"
ssh-keygen -l -f "$key" >/dev/null || refuse "SIGN=$key is not a readable SSH key"
case $(sh image/builder/commit.sh) in
*-dirty | unknown)
    [ "${DIRTY:-}" = 1 ] || refuse "the source tree is not a clean commit; commit the changes, or add DIRTY=1 for a test"
    ;;
esac
[ ! -e "$target" ] || refuse "$target exists; remove it, or choose another RELEASE_DIR"
signer=$(public_key)
[ -n "$signer" ] || refuse "cannot read the public key of $key"

rm -rf "$partial"
mkdir -p "$partial"
trap 'rm -rf "$partial"' EXIT
$make deb
cp "$build/richtfest_${version}_amd64.deb" "$partial"
$make iso "ISO=$partial/$iso" "SIGN=$key" "$@"
rm "$partial/$iso.sha256" "$partial/$iso.json"
"$build/richtfest" image inspect --verify --spdx "$partial/$iso" >"$partial/richtfest.spdx.json"
(cd "$partial" && sha256sum -- richtfest* >SHA256SUMS)
ssh-keygen -q -Y sign -n richtfest-release -f "$key" "$partial/SHA256SUMS"
echo "richtfest $signer" >"$partial/allowed_signers"
cp image/builder/release-readme.txt "$partial/README.txt"
chmod -R u=rwX,go=rX "$partial"
mv -T "$partial" "$target"
echo "The release is in $target. Publish the key's fingerprint separately:"
ssh-keygen -l -f "$key"
