#!/bin/bash
# Records the profile by which the linker optimises the program: links a node that counts its
# branches, and sends it the requests of the benchmark over loopback. The modules are compiled once,
# for this link and for the next.
# Usage: train.sh PROFILE [BUILD FLAG]...
set -euo pipefail
cd "$(dirname "$0")/.."
swift=${SWIFT:-swift}
tools=$(dirname "$(realpath "$(command -v "$swift")")")
profile=$1
shift
mkdir -p "$(dirname "$profile")"
folder=$(realpath "$(dirname "$profile")")
rm -f "$folder"/*.profraw

echo "Building a node that records a profile. On two cores that takes 10 to 20 minutes."
# Only clang writes the variables that mark a profile as one from link time.
"$tools/clang" -x c -c -O2 -flto -fcs-profile-generate -o "$folder/marks.o" - <<<'int marks;'
runtime=$("$tools/clang" -print-file-name="lib/linux/libclang_rt.profile-$(uname -m).a")
"$swift" build --build-system native -c release --product discovery "$@" \
    -Xlinker --lto-cs-profile-generate \
    -Xlinker "$folder/marks.o" -Xlinker -u__llvm_profile_runtime -Xlinker "$runtime"
# The program must not stay where it could be taken for the finished one.
mv .build/release/discovery "$folder/discovery"
"$swift" build --build-system native -c release --package-path bench

echo "Training it, for about a minute."
LLVM_PROFILE_FILE="$folder/%m.profraw" bench/.build/release/bench-load train \
    --server "$folder/discovery"
"$tools/llvm-profdata" merge -o "$profile" "$folder"/*.profraw
echo "The profile is ready. A link with it takes 5 to 10 minutes."
