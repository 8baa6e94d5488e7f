#!/usr/bin/env bash
# Installs into an empty folder, and looks whether program, man page and completions are whole.
set -euo pipefail
cd "$(dirname "$0")/../.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
make install DESTDIR="$folder" PREFIX=/usr

hash zsh fish mandoc python3 2>/dev/null || config/deps.sh zsh fish mandoc python3
INSTALLED_PREFIX=$folder/usr python3 -B Tests/System/test_installed.py
echo "install: all is there"
