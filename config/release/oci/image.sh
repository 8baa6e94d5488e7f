#!/usr/bin/env bash
# Builds the Dockerfile with buildah, which needs no daemon, and saves the image in .build/image in
# the OCI layout. The variables BUILD_IMAGE, RUN_IMAGE and TARGET are those of the Dockerfile.
# Usage: image.sh [URL OF A DEBIAN MIRROR]
set -euo pipefail
cd "$(dirname "$0")/../../.."

# buildah takes a short name as Docker does only if the name has this prefix.
usual() { echo "docker://$(sed -n "s/^ARG $1=//p" Dockerfile)"; }

version=$(grep -om1 '[0-9]\+\.[0-9]\+\.[0-9]\+' Sources/Discovery/Platform/Version.swift)
# Only Docker's format has a health check.
buildah build --format docker --isolation chroot --tag "discovery:$version" \
    --build-arg "BUILD_IMAGE=${BUILD_IMAGE:-$(usual BUILD_IMAGE)}" \
    --build-arg "RUN_IMAGE=${RUN_IMAGE:-$(usual RUN_IMAGE)}" \
    --build-arg "TARGET=${TARGET:-profiled}" --build-arg "MIRROR=${1:-}" .
rm -rf .build/image
mkdir -p .build/image
buildah push "localhost/discovery:$version" "oci:.build/image:$version"
chown -R --reference=. .build/image
echo .build/image
