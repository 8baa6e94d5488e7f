#!/usr/bin/env bash
# Builds the Dockerfile, and runs compose.yaml with podman. The base images are made here from
# Debian's packages and this machine's toolchain, so nothing is pulled. Needs root.
set -euo pipefail
cd "$(dirname "$0")/../.."

# The containers get a network, mounts and processes of their own, which end with this script.
if [ "${1:-}" = inside ]; then
    ip link set lo up
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mount -t tmpfs run /run
    export DOCKER_HOST=unix:///run/podman.sock
    podman system service --time 0 "$DOCKER_HOST" &
    until [ -S /run/podman.sock ]; do sleep 0.1; done
    exec python3 -B Tests/System/test_demo.py
fi

work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
# These settings work without systemd, and on machines with both versions of cgroups.
cat >"$CONTAINERS_CONF" <<TOML
containers = {cgroups = "disabled", log_driver = "k8s-file"}
engine = {cgroup_manager = "cgroupfs", events_logger = "file", tmp_dir = "$work/state"}
network = {network_backend = "netavark", network_config_dir = "$work/networks"}
TOML
echo "storage = {driver = 'overlay', graphroot = '$work/images', runroot = '$work/run'}" \
    >"$CONTAINERS_STORAGE_CONF"

toolchain=$(realpath "$(dirname "$(realpath "$(command -v "${SWIFT:-swift}")")")/..")
mmdebstrap --quiet --variant=minbase bookworm "$work/base.tar" ${MIRROR:+"$MIRROR"}
podman import --quiet "$work/base.tar" localhost/debian
# As in Swift's official image: the toolchain, and the packages that it needs.
buildah build --quiet --isolation chroot --tag localhost/swift --file - "$toolchain" <<'DOCKERFILE'
FROM localhost/debian
RUN apt-get update && apt-get install -y --no-install-recommends binutils ca-certificates gcc git \
    libcurl4-openssl-dev libedit-dev libncurses-dev libsqlite3-dev libstdc++-12-dev libxml2-dev \
    pkg-config tzdata uuid-dev
COPY . /opt/toolchain
ENV PATH=/opt/toolchain/bin:/usr/sbin:/usr/bin
DOCKERFILE

BUILD_IMAGE=localhost/swift RUN_IMAGE=localhost/debian TARGET=build \
    config/release/oci/image.sh ${MIRROR:+"$MIRROR"}
podman tag "$(podman images --quiet localhost/discovery)" discovery:demo
unshare --net --mount --pid --cgroup --mount-proc --kill-child "$0" inside
