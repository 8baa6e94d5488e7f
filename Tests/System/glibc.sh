#!/usr/bin/env bash
# Fails if a program needs a newer glibc than 2.34, which RHEL 9 and Amazon Linux 2023 have. Only a
# build on Debian 12 promises that. Usage: glibc.sh PROGRAM
set -euo pipefail

grep -qx VERSION_CODENAME=bookworm /etc/os-release || exit 0
symbols=$(objdump -T "$1")
if grep -E 'GLIBC_2\.(3[5-9]|[4-9][0-9])' <<<"$symbols"; then
    echo "error: these symbols of $1 need a newer glibc than 2.34" >&2
    exit 1
fi
