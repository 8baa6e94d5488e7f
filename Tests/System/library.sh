#!/bin/bash
# Builds the guide's program without Swift packages outside the checkout, as a user does, beside a
# package with C targets of its own. Then runs the program against a real node.
# Usage: library.sh PROGRAM
set -euo pipefail

program=$(realpath -e "${1:?usage: library.sh PROGRAM}")
root=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap '{ jobs -pr | xargs -r kill -KILL || :; wait; } 2>/dev/null; rm -rf "$work"' EXIT
# A git hook sets GIT_DIR and GIT_INDEX_FILE, which would lead git back to the checkout.
unset "${!GIT_@}" "${!DISCOVERY_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_ALLOW_PROTOCOL=file

fail() {
    echo "library.sh: $1" >&2
    tail -n 30 "$work"/*.log >&2
    exit 1
}

# Repeats a command until it succeeds. Fails with the message $1 after 30 s.
eventually() {
    local -i end=$((SECONDS + 30))
    until "${@:2}"; do
        ((SECONDS < end)) || fail "$1"
        sleep 0.1
    done
}

# The working tree becomes a release, because SwiftPM has stricter rules for a tagged dependency.
mkdir -p "$work/discovery" "$work/shop/Sources/shop"
tar -c -C "$root" --exclude='.build*' Package.swift Sources Tests | tar -x -C "$work/discovery"
cd "$work/discovery"
git init -q -b main
git add .
git -c user.name=test -c user.email=test@example.invalid commit -q -m Snapshot
git tag 1.999.0

# Many packages have C targets with these names, and SwiftPM refuses a name that occurs twice.
common=(CCrash CExpat CNghttp2 COpenSSL CResolver CSQLite CTOML CZlib)
for name in "${common[@]}"; do
    mkdir -p "$work/other/Sources/$name/include"
    echo "int other_$name(void);" >"$work/other/Sources/$name/include/other.h"
    echo "int other_$name(void) { return 0; }" >"$work/other/Sources/$name/other.c"
done
cat >"$work/other/Package.swift" <<SWIFT
// swift-tools-version:6.3
import PackageDescription
let names = [$(printf '"%s",' "${common[@]}")]
let package = Package(
    name: "other", products: [.library(name: "Other", targets: names)],
    targets: names.map { .target(name: \$0) })
SWIFT

cd "$work/shop"
cp "$root/Tests/Examples/Client/StandaloneShop.swift" Sources/shop
sed -n '/^## Without Swift packages/,$p' "$root/docs/guides/swift.md" |
    sed -n '/^\/\/ swift-tools-version/,/^)/p' |
    sed "s|\"file://.*\"main\"|\"file://$work/discovery\", from: \"1.0.0\"|" >Package.swift
cat >>Package.swift <<'SWIFT'
package.dependencies.append(.package(path: "../other"))
package.targets[0].dependencies.append(.product(name: "Other", package: "other"))
SWIFT
"${SWIFT:-swift}" build --product shop --cache-path "$work/cache" -debug-info-format none \
    --build-system native >"$work/build.log" 2>&1 || fail "the example does not build"
[ "$(ls .build/checkouts)" = discovery ] || fail "SwiftPM has fetched another package"

"$program" serve --listen 127.0.0.1:0 --admin '' --zone local --env dev 2>"$work/node.log" &
eventually "the node does not listen" grep -qs 'listening on' "$work/node.log"
node=$(sed -n 's/.*listening on \([^ ]*\).*/\1/p' "$work/node.log")
export DISCOVERY_NODES=$node DEPLOY_ENV=dev ZONE=local
is_registered() { [[ $("$program" fetch shop --server "$node" 2>&1) == *http://127.0.0.1:8080* ]]; }
has_ended() { ! kill -0 "$shop" 2>/dev/null; }

stdbuf -oL .build/debug/shop >"$work/shop.log" 2>&1 &
shop=$!
eventually "the example does not register" is_registered
"$program" register stock host-1 --addr http://10.0.0.1:8080 --server "$node" \
    >"$work/register.log" 2>&1 || fail "the node refuses stock"
eventually "the example does not find stock" \
    grep -qx '1 of stock, next is http://10.0.0.1:8080' "$work/shop.log"
kill "$shop"
eventually "the example does not end" has_ended
wait "$shop" || fail "the example has ended with status $?"
if is_registered; then fail "the example has not deregistered"; fi
echo "The example without Swift packages registers, finds an instance and deregisters."
