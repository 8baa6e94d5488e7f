# Everything here works on a bare Debian 12 or 13 that has the Swift toolchain and nothing else.

PREFIX ?= /usr/local
# CI sets DISCOVERY_STRICT=1. A newer compiler's warning must not stop a user's build.
WARNINGS := $(if $(filter 1,$(DISCOVERY_STRICT)),-Xswiftc -warnings-as-errors)
# With the Swift libraries inside, the program needs no toolchain and calls them directly.
# Link-time optimisation inlines across modules, for 3 to 5 % more requests a second.
# Debug information would add minutes to the build. Backtraces have the functions' names without.
# Never add --lto-partitions: the linker then drops protocol conformances, and the program crashes.
BUILD_FLAGS ?= --static-swift-stdlib --experimental-lto-mode=full -Xswiftc -use-ld=lld \
    -debug-info-format none $(WARNINGS)
# What a training run has counted, and the flags with which the linker optimises by it.
PROFILE := .build/profile/discovery.profdata
PROFILED_FLAGS = $(BUILD_FLAGS) -Xlinker --lto-cs-profile-file=$(abspath $(PROFILE))
# The build folder of `make try`, `make run` and `make test`.
TRIAL := .build/trial
SWIFT ?= swift
# Without the library's trait, SwiftPM fetches no package.
TRAITS := --disable-default-traits
BUILD_RELEASE = $(SWIFT) build -c release $(TRAITS)
SUDO := $(shell [ "$$(id -u)" = 0 ] || echo sudo)
APT_INSTALL := config/deps.sh
SWIFT_SOURCES := Package.swift Sources Tests bench
# The linters cover all scripts but those that release 1.0.0 had already.
OLD_SCRIPTS := Tests/System/install.sh Tests/Simulation/Mutations/mutate.sh config/cluster/run.sh \
    %/site/parts.js
scripts = $(filter-out $(OLD_SCRIPTS), \
    $(shell find Sources Tests bench config -name '.build*' -prune -o -name '*.$(1)' -print))
# The time one fuzz run may take, in seconds.
FUZZ_SECONDS ?= 60
# How many clusters to simulate, and from which seed on.
SEEDS ?= 10000
FROM ?= 1
# How long the chaos test runs, in seconds.
CHAOS_SECONDS ?= 1800
# The seed of the fuzz tests, and the first seed of the chaos test. Without one, each run is new.
SEED ?=
FUZZ_SEED := $(or $(SEED),$(shell date +%s))
# With MIXED=1, some nodes of the chaos test run release 1.2, or the last of RELEASED.
MIXED ?=
# Arguments for pytest in `make test-interop`, such as -k grpc.
INTEROP ?=
# The releases that upgrades start from: commits, or paths of programs. Comparisons take the last.
RELEASED ?= $(if $(MIXED),28647dd8,b72df83 c9872b8 28647dd8 a280235e 0cb44fe1 1dee473f)
LAST_RELEASED = SWIFT='$(SWIFT)' Tests/Scripts/released.sh '$(lastword $(RELEASED))'
UNTRIED := .build-released/untried
# The targets that `make release-check` runs.
PARTS := test-upgrade package-check image-check asan tsan fuzz fuzz-files simulate mutations soak

# Tests are built without what only debuggers and editors need. `TEST_FLAGS=` brings that back.
# SwiftPM 6.3 fails to build tests with --disable-index-store, so the index is only kept small.
TEST_FLAGS ?= --disable-xctest -debug-info-format none \
    -Xswiftc -index-ignore-system-modules -Xswiftc -index-ignore-clang-modules
# SwiftPM's command $(1) for the targets $(2) of Package.swift, with the further flags $(3).
# SwiftPM 6.3 passes the traits of a package in random order, and builds it anew if that changes.
swiftpm = DISCOVERY_TARGETS=$(2) SWIFT_DETERMINISTIC_HASHING=1 \
    $(SWIFT) $(1) $(TRAITS) $(WARNINGS) $(3)
IN_TRIAL = --scratch-path $(TRIAL)
quick = $(call swiftpm,$(1),quick,$(TEST_FLAGS) $(IN_TRIAL))
all = $(call swiftpm,$(1),all,$(TEST_FLAGS) --scratch-path .build-all)
TEST_TARGETS := $(notdir $(wildcard Tests/*Tests Tests/Simulation/*Tests))
# The test target of NAME, and its suite.
ONLY = $(firstword $(subst ., ,$(NAME)))
SUITE = $(word 2,$(subst /, ,$(subst ., ,$(NAME))))
# An edit of Core recompiles all its tests, so the files of the other suites are left out.
CORE_SUITES = $(patsubst Tests/CoreTests/%,%,$(wildcard Tests/CoreTests/*/*Tests.swift))
OTHER_SUITES = $(if $(and $(filter CoreTests,$(ONLY)),$(filter %/$(SUITE).swift,$(CORE_SUITES))), \
    $(filter-out %/$(SUITE).swift,$(CORE_SUITES)))
only = $(call swiftpm,$(1),'$(ONLY) $(OTHER_SUITES)',$(TEST_FLAGS) $(IN_TRIAL))
# The program of the system tests. `BUILD_PROGRAM=` takes the one that `make test-all` has built.
PROGRAM := .build-all/debug/discovery
BUILD_PROGRAM = $(call all,build) --product discovery
QUIETLY := Tests/Scripts/quietly.sh
# A sanitizer's report needs line numbers, and no other debug information.
SANITIZED_FLAGS = $(if $(TEST_FLAGS),$(TEST_FLAGS) \
    -Xswiftc -gline-tables-only -Xcc -gline-tables-only)
asan = $(call swiftpm,$(1),all,$(SANITIZED_FLAGS) --sanitize=address --scratch-path .build-asan)
tsan = $(call swiftpm,$(1),all,$(SANITIZED_FLAGS) --sanitize=thread --scratch-path .build-tsan)
TOOLCHAIN = $(dir $(realpath $(shell command -v $(SWIFT))))

# These tell "at once" from "late", so they run apart from the others.
TIMED_TESTS := ^(EndToEndTests\.EndToEndTests/|HTTPTests\.|SmokeTests\..*/MainJobTests)
# These mostly wait, so several run at the same time.
WAITING_TESTS := ^(EndToEndTests\.SideBySideTests/|SmokeTests\.|Client(Integration|Tests\.Curl))
WIDTH := SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH
# The arguments of quietly.sh that run all tests that are built, with the command $(1).
# Without a width, Swift Testing begins all tests at once, and reports none until most have run.
all_tests = "Unit tests and simulations" "$(WIDTH)=$${$(WIDTH):-8} \
    $(1) --skip '$(TIMED_TESTS)' --skip '$(WAITING_TESTS)'" \
    "End-to-end tests" "$(1) --filter '$(WAITING_TESTS)' --skip '$(TIMED_TESTS)'" \
    "Timing tests" "$(1) --filter '$(TIMED_TESTS)'"

.DEFAULT_GOAL := help
PHONY := help deps build run cluster test test-fast test-bench test-example lint format bench \
    bench-smoke asan tsan fuzz simulate mutations install install-check package image \
    package-check clean test-only test-upgrade fuzz-files soak test-interop chaos bench-release \
    trial profiled image-tools try try-build test-all test-build \
    bench-zones release-check bench-load test-integrations last-released image-check ci \
    draft-release
.PHONY: $(PHONY)

# Prints the comment above each target whose name the pattern $(2) does (~) or does not (!~) match.
describe = awk -F : '/^[a-z-]+:/ && text != "" && $$1 $(1) /^($(2))$$/ \
    { printf "  %-18s %s\n", $$1, text } { text = /^\# / ? substr($$0, 3) : "" }' Makefile
FIRST_TARGETS := run|try|cluster|test|package

# List the targets.
help:
	@echo 'To begin with:'; $(call describe,~,$(FIRST_TARGETS))
	@echo; echo 'Further targets:'; $(call describe,!~,$(FIRST_TARGETS))

# Install the libraries and tools that are missing. Swift itself has to be there.
deps:
	@SWIFT='$(SWIFT)' config/deps.sh

# Build the server with link-time optimisation.
build: deps
	$(BUILD_RELEASE) --product discovery $(BUILD_FLAGS)

# Build the server as it is in the package: optimised by a profile too.
profiled: $(PROFILE)
	$(BUILD_RELEASE) --product discovery $(PROFILED_FLAGS)

$(PROFILE): Package.swift $(shell find Sources -type f) | deps
	SWIFT=$(SWIFT) bench/train.sh $@ $(TRAITS) $(BUILD_FLAGS)

# Links the debug or release program ($(1)) into .build/bin, where the quick start finds it.
publish = mkdir -p .build/bin && ln -sf ../trial/$(1)/discovery .build/bin/discovery

# Build an optimised node to try out, without the slow link of `make build`.
trial: deps
	@[ -e $(TRIAL)/release/discovery ] || \
	    echo "On two cores the first build takes 4 to 12 minutes. 'make try' is quicker."
	$(call swiftpm,build,quick,$(IN_TRIAL)) -c release --product discovery \
	    --static-swift-stdlib -Xswiftc -use-ld=lld -debug-info-format none

try-build: deps
	@[ -e $(TRIAL)/debug/discovery ] || echo "On two cores the first build takes 1 to 4 minutes."
	$(call quick,build) --product discovery

# Run a node to try things out, on 127.0.0.1:7171. The next run has what this one was told.
run: trial
	@$(call publish,release)
	exec .build/bin/discovery serve --store .build/store

# The same without optimisation, which builds quickly. `make test` reuses the build.
try: try-build
	@$(call publish,debug)
	exec .build/bin/discovery serve --store .build/store

# Run five nodes in two zones on this machine, until Ctrl-C.
cluster: trial
	@$(call publish,release)
	exec config/cluster/run.sh $(TRIAL)/release/discovery

# Run the unit tests, a few simulated clusters, and real processes for the main paths.
test: deps
	@[ -e $(TRIAL)/debug/discoveryPackageTests.xctest ] || \
	    echo "On two cores the first run takes 5 to 15 minutes."
	@$(QUIETLY) Building "$(call quick,build) --build-tests" \
	    $(call all_tests,$(call quick,test) --skip-build)
	@echo "'make test-all' adds the other end-to-end tests, the examples,"
	@echo "hundreds of simulated clusters, the slowest unit tests, and all randomised rounds."

test-all asan tsan fuzz: export ALL_ROUNDS = 1

# Build the examples, and run all Swift tests with all their rounds.
test-all: deps
	@[ -e $(PROGRAM) ] || echo "On two cores the first run takes 15 to 35 minutes."
	@$(QUIETLY) Building "$(call all,build) --build-tests" \
	    $(call all_tests,$(call all,test) --skip-build)

# Upgrade three real nodes from each of RELEASED and go back, under load.
test-upgrade: deps
	$(call all,build) --build-tests
	@SWIFT='$(SWIFT)' Tests/Scripts/upgrades.sh $(UNTRIED) \
	    "$(call all,test) --skip-build --filter RollingUpgradeTests" $(RELEASED)

# Run nodes with foreign programs, in network namespaces. Needs root.
test-interop: deps .build-interop/installed
	$(BUILD_PROGRAM)
	DISCOVERY_PROGRAM='$(abspath $(PROGRAM))' \
	    INTEROP_TOOLS='$(abspath .build-interop)' Tests/System/Interop/run.sh $(INTEROP)

# Judge five real nodes under partitions, pauses and kills, for CHAOS_SECONDS. Needs root.
chaos: deps .build-interop/installed
	$(BUILD_PROGRAM)
	other=$(if $(MIXED),$$($(LAST_RELEASED))) && \
	    DISCOVERY_PROGRAM=$(PROGRAM) DISCOVERY_RELEASED=$$other INTEROP_TOOLS=.build-interop \
	    Tests/System/Chaos/run.sh --seconds $(CHAOS_SECONDS) $(if $(SEED),--seed $(SEED))

.build-interop/installed: Tests/System/Interop/install.sh
	$(APT_INSTALL) bind9-dnsutils curl dnsmasq-base haproxy iproute2 libfaketime luajit \
	    nftables python3-dnspython python3-pip python3-pytest python3-yaml unbound
	Tests/System/Interop/install.sh '$(abspath .build-interop)'

# Run each benchmark for a moment, so that they cannot rot. Checks answers, not speed.
test-bench: deps
	$(BUILD_PROGRAM)
	$(SWIFT) test --package-path bench --disable-xctest $(WARNINGS)
	bench/.build/debug/bench-load smoke --server '$(abspath $(PROGRAM))'

# Build a program with the Swift library outside the checkout, and run it against a node.
test-example: deps
	$(BUILD_PROGRAM)
	SWIFT='$(SWIFT)' Tests/System/library.sh '$(abspath $(PROGRAM))'

test-integrations: TRAITS :=
# Test the Swift library with its packages, and the Hummingbird example. Needs the internet.
test-integrations: deps
	@$(QUIETLY) Building "$(call all,build) --build-tests" \
	    "The library" "$(WIDTH)=8 $(call all,test) --skip-build --filter '^Client.*Tests\.'"
	$(call swiftpm,test,,$(TEST_FLAGS)) --package-path Tests/Examples/Web --scratch-path .build-all

# Test the manifest and the scripts of the build.
test-build: deps
	@command -v python3 >/dev/null || $(APT_INSTALL) python3
	SWIFT='$(SWIFT)' python3 -B Tests/System/test_build.py

test-fast test-only: export $(WIDTH) ?= 8

# Run the part of `make test` that needs neither sockets nor whole clusters.
test-fast: deps
	@$(QUIETLY) Building "$(call quick,build) --build-tests" \
	    "Unit tests" "$(call quick,test) --skip-build \
	    --skip '$(TIMED_TESTS)' --skip '$(WAITING_TESTS)' --skip '^SimulationTests\.'"

# Build one test target, and run a suite or a test of it, such as NAME=CoreTests.PollTests.
test-only: export FILTER = $(patsubst $(ONLY).%,%,$(NAME))
test-only: deps
	$(if $(filter $(ONLY),$(TEST_TARGETS)),,$(error NAME must begin with a test target, \
	    as in NAME=CoreTests.PollTests. There are $(TEST_TARGETS)))
	@$(QUIETLY) Building "$(call only,build) --product discoveryPackageTests" \
	    $(ONLY) "$(call only,test) --skip-build --filter \"\$$FILTER\""

# Run the linters and the type checker.
lint:
	@command -v flake8 >/dev/null && command -v shellcheck >/dev/null && \
	    command -v mypy >/dev/null && [ -d /usr/lib/python3/dist-packages/dns ] || \
	    { $(APT_INSTALL) flake8 shellcheck mypy python3-dnspython; }
	flake8 --max-line-length 100 Tests/System Tests/Scripts bench/Zones
	mypy --strict --cache-dir=/dev/null Tests/System/Chaos Tests/Scripts bench/Zones
	python3 Tests/Scripts/integrations.py
	shellcheck $(call scripts,sh)
	@files='$(call scripts,js)'; [ -n "$$files" ] || exit 0; \
	    command -v eslint >/dev/null || { $(APT_INSTALL) eslint; }; \
	    NODE_PATH=/usr/share/nodejs eslint --no-eslintrc -c Tests/Scripts/eslint.json -f unix $$files
	$(SWIFT) format lint --strict --recursive $(SWIFT_SOURCES)

# Format the sources.
format:
	$(SWIFT) format --in-place --recursive $(SWIFT_SOURCES)

last-released: deps
	$(LAST_RELEASED)

bench-load: deps
	$(SWIFT) build -c release --package-path bench

# Measure against the baseline and print the report.
bench: profiled bench-load
	bench/.build/release/bench-load all

# Compare the speed of this build with that of the last of RELEASED.
bench-release: last-released profiled bench-load
	@# Without the package's optimisations, the release would lose by a tenth for that alone.
	other=$$($(LAST_RELEASED) profiled) && for scenario in versus paced wake changes crowd; do \
	    bench/.build/release/bench-load $$scenario --other "$$other" || exit; done

# Compare two zones behind slow links with those of the last of RELEASED. Needs root.
bench-zones: last-released build
	@command -v ip >/dev/null && command -v nft >/dev/null && command -v python3 >/dev/null || \
	    $(APT_INSTALL) iproute2 nftables python3
	other=$$($(LAST_RELEASED)) && bench/Zones/run.sh .build/release/discovery "$$other"

# Keep three nodes in production for 30 minutes, and look for wrong lists and leaks.
soak: profiled bench-load
	bench/.build/release/bench-load soak

# Check in a few seconds that the server and the load generator work together.
bench-smoke: build bench-load
	bench/.build/release/bench-load smoke

# Sanitized nodes are slow: with more tests at once, these would miss their deadlines.
asan tsan: export $(WIDTH) = 3

# Run all tests under AddressSanitizer.
asan: deps
	$(call asan,build) --build-tests
	@# Tests end with nodes and loops that still run, so leaks are not reported.
	export ASAN_OPTIONS=detect_leaks=0; \
	    $(QUIETLY) $(call all_tests,$(call asan,test) --skip-build)

# Run all tests but the simulator's, which has one thread, under ThreadSanitizer.
tsan: deps
	rm -rf .build-tsan/reports && mkdir -p .build-tsan/reports
	'$(TOOLCHAIN)clang' -Wall -Werror -fPIC -c Tests/Scripts/tsan-mutex.c -o .build-tsan/mutex.o
	$(call tsan,build) --build-tests -Xlinker '$(CURDIR)/.build-tsan/mutex.o'
	@# Reports go to files, because a node that a test kills has no exit code to show them.
	@# The sanitizer's own record of calls overflows in the test of a key with 100,000 levels.
	@# Its node is too slow to fill the memory with polls for unknown apps before these polls end.
	@# It maps a file that a limit on the size of files cuts, and it blocks signals in a handler.
	export TSAN_OPTIONS="log_path='$(CURDIR)/.build-tsan/reports/process' \
	    external_symbolizer_path='$(TOOLCHAIN)llvm-symbolizer'"; \
	    $(QUIETLY) $(call all_tests,$(call tsan,test) --skip-build \
	        --skip '^SimulationTests\.|a key of any depth|greedy polls for unknown apps' \
	        --skip 'an audit file without room|with a backtrace of each thread'); \
	    status=$$?; ! grep -r 'ThreadSanitizer' .build-tsan/reports && exit $$status

# Run the fuzz tests for FUZZ_SECONDS each, from SEED or from a new seed.
fuzz: deps
	@# The tests would take their default seed instead of a mistyped one.
	@case '$(FUZZ_SEED)' in *[!0-9]*) echo 'SEED must be a number.' >&2; exit 1; esac
	seed=$(FUZZ_SEED); FUZZ_SECONDS=$(FUZZ_SECONDS) \
	    CONFIG_FUZZ_SEED=$$seed WIRE_FUZZ_SEED=$$seed HTTP_FUZZ_SEED=$$seed \
	    FOREIGN_FUZZ_SEED=$$seed FILTER_FUZZ_SEED=$$seed \
	    $(call all,test) --filter '[Ff]uzz'

# Run libFuzzer on the parsers of files, filters and the exchange for FUZZ_SECONDS.
fuzz-files: deps
	SWIFT=$(SWIFT) Tests/Scripts/fuzz.sh $(FUZZ_SECONDS)

# Run SEEDS whole clusters in one thread each, from seed FROM on.
simulate: deps
	DISCOVERY_TARGETS=all $(BUILD_RELEASE) --product simulate $(BUILD_FLAGS)
	.build/release/simulate --from $(FROM) --seeds $(SEEDS)

# Break the core on purpose in many ways, and see that the simulator finds each.
mutations: deps
	Tests/Simulation/Mutations/mutate.sh

# With FROM_TESTS=1, `make install-check` takes the program of `make test-all` and saves a build.
INSTALLED = $(if $(FROM_TESTS),.build-all/debug,.build/release)

# Install program, man page and shell completions under PREFIX (default /usr/local).
install: $(if $(FROM_TESTS),deps,build)
	mkdir -p .build/share
	$(INSTALLED)/discovery --generate-manual >.build/share/discovery.1
	for shell in bash zsh fish; do $(INSTALLED)/discovery --generate-completion-script $$shell \
	    >.build/share/$$shell || exit 1; done
	@root='$(DESTDIR)$(PREFIX)'; folder=$$root; \
	while [ ! -e "$$folder" ]; do folder=$$(dirname "$$folder"); done; \
	[ -w "$$folder" ] || sudo='$(SUDO)'; \
	put() { $$sudo install -D -m "$$1" "$$2" "$$root/$$3" && echo "$$root/$$3"; }; \
	put 0755 $(INSTALLED)/discovery bin/discovery && \
	put 0644 .build/share/discovery.1 share/man/man1/discovery.1 && \
	put 0644 .build/share/bash share/bash-completion/completions/discovery && \
	put 0644 .build/share/zsh share/zsh/site-functions/_discovery && \
	put 0644 .build/share/fish share/fish/vendor_completions.d/discovery.fish

# Build a Debian package and a tarball, with checksums, for machines without the Swift toolchain.
package: profiled
	BUILD_FLAGS='$(PROFILED_FLAGS)' config/release/debian/package.sh

# Build the Dockerfile without Docker, into .build/image. Calls sudo.
image:
	@command -v buildah >/dev/null || $(APT_INSTALL) buildah
	$(SUDO) env BUILD_IMAGE='$(BUILD_IMAGE)' RUN_IMAGE='$(RUN_IMAGE)' \
	    config/release/oci/image.sh $(MIRROR)

image-tools:
	@for tool in buildah podman crun iptables mmdebstrap; do command -v $$tool >/dev/null || \
	    { $(APT_INSTALL) buildah podman crun netavark aardvark-dns iptables mmdebstrap; break; }; done

# Build the Dockerfile on local base images, and run compose.yaml. Needs root.
image-check: image-tools .build-interop/installed
	PATH='$(abspath .build-interop)/conda/bin':$$PATH SWIFT='$(SWIFT)' Tests/System/image.sh

# Attach the package and the tarball to a draft release of TAG at GitHub.
draft-release: package
	@.build/release/discovery --version | grep -qxF 'discovery $(TAG)' || \
	    { echo "TAG is '$(TAG)', but the program has another version." >&2; exit 1; }
	@command -v gh >/dev/null || $(APT_INSTALL) gh
	cd .build && gh release create '$(TAG)' --draft --notes 'See CHANGELOG.md.' \
	    SHA256SUMS $$(cut -c 67- SHA256SUMS)

# Run all that a change must pass.
ci:
	.ci/run

# Install the package in a bare Debian, and follow the production guide under systemd. Needs root.
package-check: profiled .build-interop/installed
	@command -v debootstrap >/dev/null && command -v lintian >/dev/null && \
	    command -v systemd-nspawn >/dev/null || $(APT_INSTALL) debootstrap lintian systemd-container
	INTEROP_TOOLS='$(abspath .build-interop)' BUILD_FLAGS='$(PROFILED_FLAGS)' \
	    Tests/System/package.sh

# Install into an empty folder, and look whether all of it is there and works.
install-check:
	Tests/System/install.sh

# Run all that a release must pass besides .ci/run. Takes hours. Needs root and git history.
release-check:
	$(if $(strip $(PARTS)),,$(error PARTS names no target))
	$(foreach part,$(filter-out $(PHONY),$(PARTS)),$(error PARTS has $(part), which is no target))
	@# The parts run one by one even with -j, because several judge deadlines.
	@rm -f $(UNTRIED); failed=; for part in $(PARTS); do \
	    $(MAKE) -j1 $$part SEED='$(FUZZ_SEED)' || failed="$$failed $$part"; done; \
	[ ! -e $(UNTRIED) ] || cat $(UNTRIED); \
	[ -z "$$failed" ] || { echo "Some parts failed. Repeat them with:" \
	    "make $@ PARTS='$${failed# }' SEED=$(FUZZ_SEED)" >&2; exit 1; }
	@echo "Passed: $(PARTS)"

# Remove everything that was built.
clean:
	rm -rf .build .build-* bench/.build
