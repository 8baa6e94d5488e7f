#!/usr/bin/env bash
# Runs the upgrade tests from each given release. If a release is missing, the others are still
# tried, and the run fails. The last line names the untried releases, and is kept in REPORT.
# Usage: upgrades.sh REPORT COMMAND [PROGRAM|COMMIT]...
set -uo pipefail
cd "$(dirname "$0")/../.." || exit

declare -r report=$1 command=$2
shift 2
declare -A tried=()
declare -a untried=()
declare -i status=$(($# == 0))
for release in "$@"; do
    program=$(Tests/Scripts/released.sh "$release") || { status=1 && continue; }
    version=$("$program" --version)
    DISCOVERY_RELEASED=$program Tests/Scripts/quietly.sh "From $version, $program" "$command" ||
        status=1
    tried[${version#discovery }]=1
done

for folder in Tests/Released/[0-9]*; do
    [ -n "${tried[${folder##*/}]:-}" ] || untried+=("${folder##*/}")
done
mkdir -p "$(dirname "$report")"
if ((${#untried[@]} > 0)); then echo "Not tried: upgrades from ${untried[*]}"; fi | tee "$report"
exit "$status"
