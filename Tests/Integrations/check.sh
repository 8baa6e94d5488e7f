#!/usr/bin/env bash
# Type-checks the code under `#if Integrations` without the trait's packages. The interfaces in this
# folder declare what the project uses of each package. They serve this check alone.
set -euo pipefail
shopt -s globstar
cd "$(dirname "$0")/../.."
modules=$(mktemp -d)
trap 'rm -r "$modules"' EXIT

# The settings that Package.swift calls `strict`.
declare -ra strict=(
    -enable-upcoming-feature ExistentialAny -enable-upcoming-feature MemberImportVisibility
    -enable-upcoming-feature InternalImportsByDefault -strict-memory-safety)

# Usage: check MODULE [FLAG | FILE]...    Later modules can import MODULE.
check() {
    "${SWIFT:-swift}c" -swift-version 6 -package-name discovery -D Integrations -enable-testing \
        -parse-as-library -whole-module-optimization -warnings-as-errors \
        -I Tests/Integrations -I "$modules" \
        -emit-module -emit-module-path "$modules/$1.swiftmodule" -module-name "$@"
}

# Reads only the declarations of a module that has no code under the trait.
outline() {
    check "$@" "${strict[@]}" -Xfrontend -experimental-skip-all-function-bodies
}

for folder in Model JSONAndForms ClientRules; do
    outline Discovery$folder Sources/Discovery/$folder/**/*.swift
done
check DiscoveryClient "${strict[@]}" Sources/Discovery/Client/**/*.swift
check Example Tests/Examples/Client/*.swift

for folder in Core BilibiliNodes Wire; do
    outline Discovery$folder Sources/Discovery/$folder/**/*.swift
done
check DiscoveryTesting "${strict[@]}" Sources/Discovery/Testing/**/*.swift
# TestSupport would need the C libraries, and no test that imports it has code under the trait.
mapfile -t tests < <(grep -L 'import TestSupport' Tests/ClientTests/*.swift)
check ClientTests "${strict[@]}" "${tests[@]}"
