#!/bin/sh
# Measures replication between two zones, in network namespaces that have no way out. Needs root.
set -eu
here=$(dirname "$0")
exec env -i PATH="$PATH:/usr/sbin:/sbin" PYTHONPATH="$here/../../Tests/System" \
    unshare --net python3 -B "$here/scenarios.py" "$@"
