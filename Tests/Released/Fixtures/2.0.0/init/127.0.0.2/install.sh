# Do not edit: discovery init derives this file. d51c1914
# Usage: sudo sh install.sh
# Installs this folder for the Debian package, and puts it into effect.
set -eu
cd "$(dirname "$0")"
discovery check-config discovery.toml >/dev/null
to=/etc/discovery
# A node reads its files at any time, so each file is replaced at once.
put() { install -g "$1" -m "$2" "$3" "$to/.new" && mv "$to/.new" "$to/$4"; }
for name in ca.crt node.crt auth.toml; do put root 644 $name $name; done
for name in node.key cluster.token; do put discovery-tls 640 $name $name; done
installed() { sed 's|"{config}/state|"/var/lib/discovery|' discovery.toml; }
settings() { grep -v -e '^#' -e '^nodes =' -e '^zones\.'; }
# A reload is enough for new seeds. The mark outlasts an interruption.
[ "$(installed | settings)" = "$(settings <$to/discovery.toml)" ] || touch $to/.restart
installed | put root 644 /dev/stdin discovery.toml
if [ -e $to/.restart ]; then
    systemctl restart discovery
    rm $to/.restart
else
    systemctl reload-or-restart discovery
fi
