#!/bin/sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Prints the commit of this source tree: 12 digits, with "-dirty" if tracked files were changed, or "unknown".
# Without git, it is read from the file COMMIT, which `git archive` and `make install` fill in.
set -eu
cd -P "$(dirname "$0")/../.."

# Root builds in checkouts of other users, and must not leave an index of its own there.
ask_git() {
    git --no-optional-locks -c "safe.directory=$PWD" "$@" 2>/dev/null
}

if [ -e .git ] && commit=$(ask_git rev-parse --verify HEAD); then
    printf '%.12s%s\n' "$commit" "$(ask_git status --porcelain --untracked-files=no | sed 's/.*/-dirty/;q')"
else
    sed -En 's/^([0-9a-f]{12})[0-9a-f]*(-dirty)?$/\1\2/p' COMMIT 2>/dev/null | grep . || echo unknown
fi
