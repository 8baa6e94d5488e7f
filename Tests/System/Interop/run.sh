#!/bin/sh
# Runs the tests of Interop and Program in a network namespace that has no way out. Needs root, or
# user namespaces. Arguments go to pytest, and the name of a file needs no folder.
set -eu
cd "$(dirname "$0")/.."
for word; do
    shift
    for folder in Interop Program; do
        [ ! -f "$folder/${word%%::*}" ] || word=$folder/$word
    done
    set -- "$@" "$word"
done
tools=${INTEROP_TOOLS:?the folder of install.sh}
export PYTHONPATH="$tools/site-packages" PYTHONDONTWRITEBYTECODE=1 PYTEST_DISABLE_PLUGIN_AUTOLOAD=1
export PATH="$PATH:/usr/sbin:$tools/conda/bin:$PYTHONPATH/bin:$tools/debian/usr/bin"
[ "$(id -u)" = 0 ] || root=--map-root-user
exec unshare ${root:+"$root"} --net sh -ec '
    ip link set lo up
    # Without an address of its own, a bridge takes a new one when a host leaves.
    ip link add bridge0 address 02:00:00:00:00:01 up type bridge
    ip address add 10.77.0.1/24 dev bridge0
    exec /usr/bin/python3 -m pytest -p no:cacheprovider -ra --durations=3 "$@"' - "$@"
