#!/usr/bin/env bash
# Packs the Debian package, and the libraries that it needs, into a container image: a folder in
# the OCI image layout, in .build/image. No Docker is needed for that. Needs root and mmdebstrap.
# Usage: image.sh [URL OF A DEBIAN MIRROR]
set -euo pipefail
cd "$(dirname "$0")/../.."
package=$(find .build -maxdepth 1 -name 'discovery_*.deb' | sort -V | tail -1)
[ -n "$package" ] || { echo "run make package first" >&2; exit 1; }
version=$(dpkg-deb -f "$package" Version)
architecture=$(dpkg-deb -f "$package" Architecture)
# Names without versions: what `libevent-core-2.1-7 (>= 2.1.8)` begins with.
libraries=$(dpkg-deb -f "$package" Depends | sed 's/ ([^)]*)//g; s/ |[^,]*//g; s/, */,/g')

work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
# The program needs the libraries of the release that it was built on. Without a mirror, mmdebstrap
# takes Debian's own, with the security updates.
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
# In Debian 13, base-files has the links /lib and /lib64, through which a program finds its loader.
mmdebstrap --quiet --variant=extract --include="$libraries,base-files,ca-certificates" \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    "$suite" "$work/tree" "$@"
dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$work/tree"
rm -rf "$work"/tree/var/{cache,lib/apt,log} "$work"/tree/usr/share/{doc,locale,man}
# Nobody but the node uses the image, so it needs a user, and the authorities that it trusts.
echo 'discovery:x:10001:10001::/var/lib/discovery:/usr/sbin/nologin' >"$work/tree/etc/passwd"
echo 'discovery:x:10001:' >"$work/tree/etc/group"
mkdir -p "$work"/tree/etc/ssl/certs "$work"/tree/{proc,tmp,var/lib/discovery}
find "$work/tree/usr/share/ca-certificates" -name '*.crt' -exec cat {} + \
    >"$work/tree/etc/ssl/certs/ca-certificates.crt"
chown -R 10001:10001 "$work/tree/var/lib/discovery"
chroot "$work/tree" /usr/bin/discovery --version >/dev/null
tar --sort=name --mtime=@0 --numeric-owner -C "$work/tree" -cf "$work/layer.tar" .

image=.build/image
rm -rf "$image"
mkdir -p "$image/blobs/sha256"
digest() { sha256sum "$1" | cut -d' ' -f1; }
# Moves a file to the name that is its hash, and prints what refers to it.
store() {
    local hash size
    hash=$(digest "$1") size=$(stat -c %s "$1")
    mv "$1" "$image/blobs/sha256/$hash"
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s}' \
        "$2" "$hash" "$size"
}
content=$(digest "$work/layer.tar")
gzip -n "$work/layer.tar"
layer=$(store "$work/layer.tar.gz" layer.v1.tar+gzip)
cat >"$work/config" <<JSON
{"architecture":"$architecture","os":"linux","config":{"User":"10001:10001",
"Entrypoint":["/usr/bin/discovery"],"WorkingDir":"/var/lib/discovery",
"Cmd":["serve","--listen","0.0.0.0:7171","--admin","0.0.0.0:7172","--store","/var/lib/discovery"],
"ExposedPorts":{"7171/tcp":{},"7172/tcp":{}},"Volumes":{"/var/lib/discovery":{}},
"StopSignal":"SIGTERM"},"rootfs":{"type":"layers","diff_ids":["sha256:$content"]}}
JSON
config=$(store "$work/config" config.v1+json)
printf '{"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%s]}' \
    application/vnd.oci.image.manifest.v1+json "$config" "$layer" >"$work/manifest"
manifest=$(store "$work/manifest" manifest.v1+json)
printf '{"schemaVersion":2,"manifests":[%s]}' \
    "${manifest%\}},\"annotations\":{\"org.opencontainers.image.ref.name\":\"$version\"}}" \
    >"$image/index.json"
echo '{"imageLayoutVersion":"1.0.0"}' >"$image/oci-layout"
chown -R --reference=.build "$image"
echo "$image"
