#!/usr/bin/env bash
# Builds the Debian package, and installs and starts it in a bare Debian. Does the same with the
# tarball. Then follows the production guide on six machines with systemd, and boots and shuts
# down machines with `forward`. Needs root.
set -euo pipefail
cd "$(dirname "$0")/../.."
for tool in debootstrap lintian systemd-nspawn; do
    command -v $tool >/dev/null || { echo "$tool is missing: apt install $tool" >&2; exit 1; }
done
export DEBFULLNAME='The Discovery authors' DEBEMAIL=discovery@packages.debian.org
package=$(config/release/debian/package.sh | tail -1)
lintian --fail-on error,warning --allow-root "$package"

root=$(mktemp -d)
chmod 0755 "$root"
trap 'umount -lq "$root/proc" || true; rm -rf --one-file-system "$root"' EXIT
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
debootstrap --variant=minbase "$suite" "$root" ${MIRROR:+"$MIRROR"} >/dev/null
mount -t proc proc "$root/proc"
cp "$package" "$root/discovery.deb"
chroot "$root" apt-get install -y --no-install-recommends ./discovery.deb >/dev/null
chroot "$root" discovery check-config /etc/discovery/discovery.toml | tail -1

# Starts a node in the root $1 as the user $2, and registers an instance.
try() {
    # The port is free in a network of its own.
    unshare --net bash -s "$@" <<'SCRIPT'
set -euo pipefail
ip link set lo up
chroot --userspec="$2" "$1" /usr/bin/discovery serve "${@:3}" &
node=$!
trap 'kill $node; wait $node' EXIT
until chroot "$1" /usr/bin/discovery register demo.hello h1 \
    --addr http://10.0.0.1:80 2>/dev/null; do kill -0 $node; sleep 0.1; done
chroot "$1" /usr/bin/discovery fetch demo.hello
SCRIPT
}

try "$root" 0:0 --config /etc/discovery/discovery.toml
echo "package: installed, and serves"

(cd .build && sha256sum --check --quiet SHA256SUMS)
tar -xf "$(awk '/tar.gz$/ { print ".build/" $2 }' .build/SHA256SUMS)" -C "$root/usr/local" \
    --strip-components 1
chroot "$root" /usr/local/bin/discovery check-config /usr/local/share/doc/discovery/discovery.toml |
    tail -1
Tests/System/glibc.sh "$root/usr/local/bin/discovery"
rm "$root/usr/local/bin/discovery"
echo "tarball: runs with the package's libraries"

chroot "$root" apt-get install -y --no-install-recommends \
    curl dbus ifupdown network-manager openssh-server openssl sudo systemd >/dev/null
# A test enables the network manager that it needs.
chroot "$root" systemctl --quiet disable networking NetworkManager
chroot "$root" systemd-analyze verify /lib/systemd/system/discovery-forward-network.service
for unit in /lib/systemd/system/discovery{,-forward}.service; do
    chroot "$root" systemd-analyze verify "$unit"
    chroot "$root" systemd-analyze security --offline=true --threshold=25 "$unit" | tail -1
done

# The machines begin without the package, but with its libraries, because they have no mirror.
chroot "$root" dpkg --purge discovery >/dev/null
chroot "$root" groupdel discovery-tls
rm -rf "$root/var/lib/discovery" "$root/discovery.deb"
umount "$root/proc"
SYSTEMD_ROOT=$root PACKAGE=$PWD/$package DISCOVERY_PROGRAM=/usr/bin/discovery \
    Tests/System/Interop/run.sh -n 0 under_systemd.py
