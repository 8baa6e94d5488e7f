#!/usr/bin/env bash
# Fuzzes the parsers of files, filters and the replication protocol with libFuzzer and
# AddressSanitizer, for $1 seconds. The corpus and any input that has failed stay in .build-fuzz.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=.build-fuzz

DISCOVERY_TARGETS=fuzz-files "${SWIFT:-swift}" build --scratch-path "$PWD/$scratch" \
    --build-system native --disable-default-traits --product fuzz-files \
    --sanitize=address --sanitize=fuzzer -Xswiftc -parse-as-library

mkdir -p $scratch/corpus
cp config/schedulers/example.json Tests/Released/*/auth.toml $scratch/corpus
grep -v '^#' config/discovery.toml >$scratch/corpus/discovery.toml
printf '{{each a}}\n{{host}}:{{port}} {{meta x}}\n{{end}}\n' >$scratch/corpus/template
printf %s 'not (a in Tags or "/Meta/a" != "\x61") and Port == 80 or Checks.Up == true' \
    >$scratch/corpus/comparisons
printf %s 'any Checks as i, c { all c.Tags as t { t is not empty and Meta["a"] matches b } }' \
    >$scratch/corpus/loops
printf %s '(?i)^(?P<n>a|[^b-d[:digit:]\W]){1,3}?\b\x{e9}*\Q.\E$' >$scratch/corpus/pattern
# A deregistration in each version of the replication protocol.
printf '\1\1\1\0\0\0\0\0\0\0\1\1e\1a\1z\1h%016d\0\0' 0 >$scratch/corpus/version1
printf '\2\n\16\32\14\n\10\1e\1a\1z\1h2\0' >$scratch/corpus/version2
# A heartbeat by digest, and a compressed message.
printf '\2\n\13\42\11%08d\1' 0 >$scratch/corpus/digest
gzip <$scratch/corpus/version2 >$scratch/corpus/compressed
# Two requests of ADS, and the frames of a healthy gRPC server.
type=type.googleapis.com/envoy.config
printf '\22\6\62\4gRPC\32\3e/a\42\65%s\377\n\0019\32\3e/a\42\102%s' $type.listener.v3.Listener \
    $type.endpoint.v3.ClusterLoadAssignment >$scratch/corpus/ads
{
    printf '\0\0\0\4\0\0\0\0\0\0\0\1\1\4\0\0\0\1\210\0\0\7\0\0\0\0\0\1\0\0\0\0\2\10\1'
    printf '\0\0\17\1\5\0\0\0\1\0\13grpc-status\0010'
} >$scratch/corpus/grpc

exec $scratch/debug/fuzz-files $scratch/corpus -max_total_time="$1" -max_len=2048 -timeout=10 \
    -artifact_prefix=$scratch/
