#!/usr/bin/env bash
# Prints the absolute path of a released program. A commit is built first, in .build-released.
# Usage: released.sh PROGRAM|COMMIT [TARGET]    TARGET: a target of the release's own Makefile.
set -euo pipefail

fail() { echo "RELEASED: $*" >&2; exit 1; }

declare -r release=${1:?RELEASED names no release} target=${2:-}
declare program=$release
if [[ $release != */* && ! -e $release ]]; then
    declare -r folder=.build-released/$release
    program=$folder/.build/release/discovery
    export DISCOVERY_STRICT=
    if [ ! -e "$program" ]; then
        git cat-file -e "$release^{commit}" 2>/dev/null ||
            fail "$release is neither a file nor a commit of this clone."
        mkdir -p "$folder"
        git archive "$release" | tar -x -C "$folder"
        # Without its trait, a release fetches no package.
        "${SWIFT:-swift}" build -c release --product discovery --package-path "$folder" \
            --build-system native --disable-default-traits >&2 ||
            fail "$release does not build. Give the path of its program instead."
    fi
    [ -z "$target" ] || MAKEFLAGS='' make -C "$folder" "$target" >&2
fi
[[ -f $program && -x $program ]] || fail "$program is not an executable file."
program=$(realpath "$program")
[[ $("$program" --version) == 'discovery '* ]] || fail "$program does not run as discovery."
echo "$program"
