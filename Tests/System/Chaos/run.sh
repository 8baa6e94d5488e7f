#!/bin/sh
# Runs a cluster under seeded faults, in network namespaces that have no way out. Needs root, or
# user namespaces. README.md has the arguments.
set -eu
here=$(dirname "$0")
program=$(realpath -e "${DISCOVERY_PROGRAM:?the program to test}")
released=${DISCOVERY_RELEASED:+$(realpath -e "$DISCOVERY_RELEASED")}
tools=${INTEROP_TOOLS:+$(realpath -e "$INTEROP_TOOLS")}
PYTHONPATH="$here/.." /usr/bin/python3 -B "$here/test_judge.py" --quiet
[ "$(id -u)" = 0 ] || root=--map-root-user
# Variables such as http_proxy, CONSUL_HTTP_ADDR and DISCOVERY_NODES would redirect the clients.
exec env -i PATH="$PATH:/usr/sbin:/sbin" TMPDIR="${TMPDIR:-}" DISCOVERY_PROGRAM="$program" \
    DISCOVERY_RELEASED="$released" INTEROP_TOOLS="$tools" \
    PYTHONPATH="$here/..${tools:+:$tools/site-packages}" \
    unshare ${root:+"$root"} --net /usr/bin/python3 -B "$here/main.py" "$@"
