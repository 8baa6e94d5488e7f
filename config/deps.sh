#!/usr/bin/env bash
# Installs Debian packages with apt. On a machine without apt, names them and fails.
# Usage: deps.sh [PACKAGE]...    Without arguments: what a build needs and this machine lacks.
set -euo pipefail

declare -a missing=("$@")
declare -r swift=${SWIFT:-swift}

# Asks the compiler, because each distribution has its own folders.
has_header() {
    g++ -E -x c++ - &>/dev/null <<<"#if !__has_include(<$1>)"$'\n#error\n#endif'
}

if (($# == 0)); then
    if ! command -v "$swift" >/dev/null; then
        echo "Swift 6.3 or newer is needed, and '$swift' is not in PATH." \
            "Install it from https://www.swift.org/install, and run make without sudo." >&2
        exit 1
    fi
    command -v git >/dev/null || missing+=(git ca-certificates)
    command -v g++ >/dev/null || missing+=(g++)
    command -v openssl >/dev/null || missing+=(openssl)
    # `make package` needs dpkg-dev, and works only where dpkg is.
    ! command -v dpkg >/dev/null || command -v dpkg-shlibdeps >/dev/null || missing+=(dpkg-dev)
    has_header event2/http.h || missing+=(libevent-dev)
    has_header sqlite3.h || missing+=(libsqlite3-dev)
    has_header openssl/ssl.h || missing+=(libssl-dev)
    has_header toml++/toml.h || missing+=(libtomlplusplus-dev)
    has_header curl/curl.h || missing+=(libcurl4-openssl-dev)
    has_header zlib.h || missing+=(zlib1g-dev)
    has_header expat.h || missing+=(libexpat1-dev)
    has_header nghttp2/nghttp2.h || missing+=(libnghttp2-dev)
fi
((${#missing[@]} > 0)) || exit 0

if ! command -v apt-get >/dev/null; then
    echo "This machine has no apt. Install what Debian calls: ${missing[*]}" >&2
    command -v g++ >/dev/null || echo "Without g++, installed libraries are not detected." >&2
    exit 1
fi
declare -a as_root=(env)
if ((EUID == 0)); then
    echo "Installing with apt-get: ${missing[*]}" >&2
else
    echo "Installing with sudo apt-get: ${missing[*]}" >&2
    as_root=(sudo env)
fi
"${as_root[@]}" apt-get update
"${as_root[@]}" DEBIAN_FRONTEND=noninteractive \
    apt-get install -y --no-install-recommends "${missing[@]}"
