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
# Most tests wait, so there are more workers than cores. With `-n 0`, one test runs at a time.
exec unshare ${root:+"$root"} --net /usr/bin/python3 -m pytest -p no:cacheprovider -ra \
    --durations=3 -p xdist.plugin -n 8 "$@"
