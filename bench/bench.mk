# A part of the Makefile. README.md, beside this file, describes the benchmarks.

## Benchmarks

# Measure against the baseline and print the report.
bench: profiled bench-load
	bench/.build/release/bench-load all

# Compare the speed of this build with that of RELEASED.
bench-release: last-released profiled bench-load
	@# Without the package's optimisations, the release would lose by a tenth for that alone.
	other=$$($(LAST_RELEASED) profiled) && for scenario in versus paced wake changes crowd; do \
	    bench/.build/release/bench-load $$scenario --other "$$other" || exit; done

# Compare two zones behind slow links with those of RELEASED. Needs root.
bench-zones: last-released build
	@command -v ip >/dev/null && command -v nft >/dev/null && command -v python3 >/dev/null || \
	    $(APT_INSTALL) iproute2 nftables python3
	other=$$($(LAST_RELEASED)) && bench/Zones/run.sh .build/release/discovery "$$other"

# Keep three nodes in production for 30 minutes, and look for wrong lists and leaks.
soak: profiled bench-load
	bench/.build/release/bench-load soak

# Check in a few minutes that the server and the load generator work together.
bench-smoke: build bench-load
	bench/.build/release/bench-load smoke

# Run each benchmark for a moment, so that they cannot rot. Checks answers, not speed.
test-bench: build-bench-tests
	$(BUILD_PROGRAM)
	$(call swiftpm,test) --package-path bench --disable-xctest --skip-build
	bench/.build/debug/bench-load smoke --server '$(abspath $(PROGRAM))'

# Build the unoptimised load generator and its tests.
build-bench-tests: deps
	$(call swiftpm,build) --package-path bench --disable-xctest $(WARNINGS) --build-tests

# Build the load generator.
bench-load: deps
	$(call swiftpm,build) -c release --package-path bench
