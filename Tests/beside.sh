#!/bin/bash
# Runs tests that mostly wait, and gives the idle processor time to tests that only compute. The
# output of the computing tests comes last.
# Usage: beside.sh WAITING_FILTER COMPUTING_FILTER COMMAND...
set -uo pipefail
waiting=$1 computing=$2
shift 2
log=$(mktemp)

# Job control gives the job a process group, so that an interrupt can end all of it.
set -m
nice -n 19 "$@" --ignore-lock --filter "$computing" >"$log" 2>&1 </dev/null &
job=$!
set +m
trap 'jobs -r | grep -q . && kill -INT -- "-$job"; rm "$log"' EXIT

"$@" --ignore-lock --filter "$waiting"
status=$?
wait "$job" || status=$?
cat "$log"
exit "$status"
