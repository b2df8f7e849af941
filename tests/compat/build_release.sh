#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Builds a release from git history, in build/releases/COMMIT. The other arguments go to its Makefile:
#
#     tests/compat/build_release.sh cb1405d8 all                  build/releases/cb1405d8/build/richtfest
#     tests/compat/build_release.sh cb1405d8 iso RECIPE=debian    build/releases/cb1405d8/build/richtfest.iso
set -eu
release=$1
shift
cd "$(dirname "$0")/../.."
target=build/releases/$release
if [ ! -e "$target/.commit-$release" ]; then
    if ! git cat-file -e "$release^{commit}"; then
        echo "cannot build release $release: this tree lacks that commit; use a full git clone" >&2
        exit 2
    fi
    rm -rf "$target"
    mkdir -p "$target"
    git archive "$release" | tar -x -C "$target"
    touch "$target/.commit-$release"
fi
# A build prunes its cache, so the release must not share one with the current version.
exec make -C "$target" BUILD=build CACHE=build/cache "$@"
