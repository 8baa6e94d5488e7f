#!/usr/bin/env bash
# Breaks the core on purpose, one way at a time, and shows which checker of the simulator finds it.
# Fails if a mutation survives. Arguments: names of mutations, without them all. SEEDS: how many
# clusters each may take. JOBS: how many mutants may run while the next is built.
#
# A mutation is a file beside this one: what it breaks, the file it changes, perhaps arguments of
# the simulator, the text to replace and its replacement. It is applied to a copy, and must fit
# exactly once.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd -P)
root=$(cd "$here/../../.." && pwd -P)
seeds=${SEEDS:-20000}
jobs_max=${JOBS:-$(nproc)}
scratch=${SCRATCH:-$root/.build-mutations}
swift=${SWIFT:-swift}

names=("$@")
if [ ${#names[@]} = 0 ]; then
    for path in "$here"/*.txt; do names+=("$(basename "$path" .txt)"); done
fi

mkdir -p "$scratch/tree"
# Only what differs is copied, so that the next build is a small one.
for path in Package.swift Sources Tests; do
    (cd "$root" && find "$path" -name .build -prune -o -type f -print) | while read -r file; do
        if ! cmp -s "$root/$file" "$scratch/tree/$file"; then
            mkdir -p "$(dirname "$scratch/tree/$file")"
            cp "$root/$file" "$scratch/tree/$file"
        fi
    done
done
# And what is gone is gone from the copy.
(cd "$scratch/tree" && find Sources Tests -type f) | while read -r file; do
    [ -e "$root/$file" ] || rm "$scratch/tree/$file"
done

rm -rf "$scratch/programs" "$scratch/caught"
mkdir "$scratch/programs" "$scratch/caught"

# Builds the copy's simulator as programs/$1. An optimised debug build compiles only the file that
# has changed, and a release build all of Core.
build() {
    if ! "$swift" build --product simulate -Xswiftc -O -debug-info-format none \
        --disable-index-store --package-path "$scratch/tree" --scratch-path "$scratch/build" \
        --build-system native --disable-default-traits >"$scratch/build.log" 2>&1; then
        cat "$scratch/build.log" >&2
        echo "$1: does not compile" >&2
        exit 2
    fi
    cp "$scratch/build/debug/simulate" "$scratch/programs/$1"
}

# The text after a line that says `=== NAME`, up to the next one.
section() { awk -v name="=== $2" '/^=== / { on = $0 == name; next } on' "$1"; }

# Applies the mutation to the copy; its text must be there exactly once.
mutate() {
    local file=$1 old=$2 new=$3 text rest
    text=$(cat "$file" && printf x)
    rest=${text#*"$old"}
    if [ "$rest" = "$text" ] || [ "${rest#*"$old"}" != "$rest" ]; then return 1; fi
    printf %s "${text%%"$old"*}$new${rest%x}" >"$file"
}

line() { printf '%-24s %-18s %8s  %s\n' "$@"; }

# Looks for a seed that the mutant $1 fails and the original passes. Some faults fail the original
# too, and such a seed says nothing about the mutation.
judge() {
    local name=$1 what flags from=1 end result status seed checker
    what=$(sed -n 1p "$here/$name.txt")
    read -ra flags <<<"$(sed -n '/^=== /q; /^--/p' "$here/$name.txt" | tr '\n' ' ')"
    if [ "${flags[0]:-}" = --from ]; then from=${flags[1]} flags=("${flags[@]:2}"); fi
    end=$((from + seeds))
    while ((from < end)); do
        result=$(nice "$scratch/programs/$name" --from "$from" --seeds $((end - from)) --lines 0 \
            --announce "${flags[@]}" 2>&1) && break || status=$?
        seed=$(sed -n 's/^seed \([0-9]*\)$/\1/p' <<<"$result" | tail -1)
        checker=$(sed -n '/^[a-z-]*, [0-9.]* s after the start: /{s/,.*//p;q}' <<<"$result")
        # Swift traps with SIGILL on x86, and with SIGTRAP on Arm.
        if ((status == 132 || status == 133)); then checker='a precondition'; fi
        if [ -z "$seed" ] || [ -z "$checker" ]; then
            line "$name" UNDECIDED "$seed" "The simulator ended with status $status."
            return
        fi
        if "$scratch/programs/original" --from "$seed" --seeds 1 "${flags[@]}" &>/dev/null; then
            mv "$scratch/programs/$name" "$scratch/caught/"
            line "$name" "$checker" "$seed" "$what"
            return
        fi
        echo "$name: seed $seed fails without the mutation too" >&2
        from=$((seed + 1))
    done
    line "$name" SURVIVED $((end - 1)) "$what"
}

# Each judge is a process group, so that its simulator ends with this script.
trap 'for job in $(jobs -pr); do kill -- "-$job"; done' EXIT
export SWIFT_BACKTRACE=enable=no

build original
line mutation 'caught by' seed 'what it breaks'
for name in "${names[@]}"; do
    mutation=$here/$name.txt
    file=$(sed -n 2p "$mutation")
    cp "$scratch/tree/$file" "$scratch/whole"
    if ! mutate "$scratch/tree/$file" "$(section "$mutation" is)" \
        "$(section "$mutation" becomes)"; then
        echo "$name: the text it replaces is not in $file, or more than once" >&2
        exit 2
    fi
    build "$name"
    cp "$scratch/whole" "$scratch/tree/$file"
    while (($(jobs -pr | wc -l) >= jobs_max)); do wait -n || true; done
    set -m
    judge "$name" </dev/null &
    set +m
done
wait
caught=$(find "$scratch/caught" -type f | wc -l)
echo "$caught of ${#names[@]} mutations caught"
[ "$caught" = ${#names[@]} ]
