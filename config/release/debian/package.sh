#!/usr/bin/env bash
# Builds a Debian package, a tarball and their checksums in .build. The Swift libraries are inside
# the program, so the machine that installs it needs no toolchain. DEBFULLNAME and DEBEMAIL say who
# maintains the package. The last line of the output is its path.
set -euo pipefail
cd "$(dirname "$0")/../../.."
root=$(mktemp -d)
chmod 0755 "$root"
trap 'rm -rf "$root"' EXIT
files=$PWD/config/release/debian

# As an argument, the flags win over those that an outer make was given.
make install DESTDIR="$root" PREFIX=/usr ${BUILD_FLAGS:+"BUILD_FLAGS=$BUILD_FLAGS"}
# The symbols stay, so that addr2line can name the functions of a backtrace.
strip --strip-debug "$root/usr/bin/discovery"
install -D -m 0644 "$files/lintian-overrides" "$root/usr/share/lintian/overrides/discovery"
version=$("$root/usr/bin/discovery" --version | cut -d' ' -f2)
maintainer="${DEBFULLNAME:-The Discovery authors} <${DEBEMAIL:-root@localhost}>"
gzip -9n "$root/usr/share/man/man1/discovery.1"

install -D -m 0644 -t "$root/lib/systemd/system" config/debian/*.service
install -D -m 0644 config/debian/discovery.toml "$root/etc/discovery/discovery.toml"
install -D -m 0644 config/discovery.toml "$root/usr/share/doc/discovery/discovery.toml"
install -D -m 0644 LICENSE "$root/usr/share/doc/discovery/copyright"
printf 'discovery (%s) stable; urgency=medium\n\n  * See CHANGELOG.md.\n\n -- %s  %s\n' \
    "$version" "$maintainer" "$(date -R)" | gzip -9n >"$root/usr/share/doc/discovery/changelog.gz"
gzip -9n <CHANGELOG.md >"$root/usr/share/doc/discovery/CHANGELOG.md.gz"
install -d "$root/DEBIAN"
install -m 0755 "$files"/{postinst,prerm,postrm} "$root/DEBIAN"
echo /etc/discovery/discovery.toml >"$root/DEBIAN/conffiles"

# dpkg-shlibdeps looks for a source package around it.
mkdir "$root/debian"
echo 'Source: discovery' >"$root/debian/control"
depends=$(cd "$root" && dpkg-shlibdeps -O usr/bin/discovery 2>/dev/null |
    sed 's/^shlibs:Depends=//')
rm -r "$root/debian"
architecture=$(dpkg --print-architecture)
sed -e "s/@version@/$version/" -e "s/@maintainer@/$maintainer/" \
    -e "s/@architecture@/$architecture/" -e "s/@depends@/$depends/" \
    -e "s/@size@/$(du -sk --apparent-size --exclude DEBIAN "$root" | cut -f1)/" \
    "$files/control" >"$root/DEBIAN/control"

package=.build/discovery_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$root" "$package"

# The package's /usr, for any prefix.
tarball=.build/discovery_${version}_linux_$architecture.tar.gz
tar --sort=name --owner=0 --group=0 --numeric-owner --transform "s/^usr/discovery-$version/" \
    --exclude lintian -C "$root" -czf "$tarball" usr
(cd .build && sha256sum "${package##*/}" "${tarball##*/}" >SHA256SUMS)
printf '%s\n' .build/SHA256SUMS "$tarball" "$package"
