#!/usr/bin/env bash
# A provider of the demo in compose.yaml: a web server that `discovery run` keeps registered.
# Usage: provider.sh APP VERSION
set -euo pipefail

declare -a addresses
read -ra addresses < <(hostname -I)
# Perl is the only language in the image that can listen.
# shellcheck disable=SC2016
declare -r server='
    $SIG{PIPE} = "IGNORE";
    my $listener = IO::Socket::INET->new(LocalPort => 8080, Listen => 64, ReuseAddr => 1) or die;
    while (my $client = $listener->accept) {
        IO::Select->new($client)->can_read(1) and $client->recv(my $request, 4096);
        print $client "HTTP/1.0 200 OK\r\n\r\n@ARGV\n";
    }'
exec discovery run "$1" "$HOSTNAME" --app-version "$2" --addr "http://${addresses[0]}:8080" \
    --check '/ interval=2s' -- perl -MIO::Socket::INET -MIO::Select -e "$server" "$1" "$2"
