#!/usr/bin/env bash
# Points apt at a Debian mirror, inside the build of an image. Without a URL, changes nothing.
# Usage: sources.sh URL
set -euo pipefail

[ -n "$1" ] || exit 0
rm -f /etc/apt/sources.list.d/*
echo "deb $1 $(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) main" >/etc/apt/sources.list
