# A part of the Makefile: how tests are built and run, and the runs beyond `make test`.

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
# With MIXED=1, some nodes of the chaos test run RELEASED.
MIXED ?=
# Arguments for pytest in `make test-interop`, such as -k grpc.
INTEROP ?=

# Tests are built without what only debuggers and editors need. `TEST_FLAGS=` brings that back.
# SwiftPM 6.3 fails to build tests with --disable-index-store, so the index is only kept small.
TEST_FLAGS ?= --disable-xctest -debug-info-format none \
    -Xswiftc -index-ignore-system-modules -Xswiftc -index-ignore-clang-modules \
    -Xswiftc -use-ld=lld
# With OPTIMISED=1, Core and the simulator are optimised. That build runs many rounds sooner, and
# the unoptimised one follows an edit sooner.
OPTIMISED = 1
test test-only test-fast: OPTIMISED =
try-build: override OPTIMISED =
# CI never edits, so it sets WHOLE_CORE=1, which optimises across files.
CORE_TRAITS = OptimisedCore$(WHOLE_CORE:1=,WholeCore)
TEST_FOLDER = $(if $(OPTIMISED),.build-all,$(TRIAL))
# SwiftPM's command $(1) in the build of the tests, with the test targets $(2).
# SwiftPM 6.3 passes the traits of a package in random order, and builds it anew if that changes.
in_tests = DISCOVERY_TARGETS='$(2)' SWIFT_DETERMINISTIC_HASHING=1 $(call swiftpm,$(1)) \
    $(TRAITS) $(if $(OPTIMISED),--traits $(CORE_TRAITS)) $(WARNINGS) $(TEST_FLAGS) $(SANITIZER) \
    --scratch-path $(TEST_FOLDER)
# The arguments of quietly.sh that build the test targets $(1), and the command that runs them.
building = Building "$(call in_tests,build,$(1)) --product discoveryPackageTests"
testing = $(call in_tests,test,$(1)) --skip-build

TEST_TARGETS := $(notdir $(wildcard Tests/*Tests Tests/Simulation/*Tests))
SLOW_TESTS := EndToEndTests ClientIntegrationTests
QUICK_TESTS := $(filter-out $(SLOW_TESTS),$(TEST_TARGETS))

# The program of the system tests. `BUILD_PROGRAM=` takes it as it is.
PROGRAM = $(TEST_FOLDER)/debug/discovery
BUILD_PROGRAM = $(call in_tests,build) --product discovery
QUIETLY := Tests/Scripts/quietly.sh
RUN_INTEROP = DISCOVERY_PROGRAM='$(abspath $(PROGRAM))' \
    INTEROP_TOOLS='$(abspath .build-interop)' Tests/System/Interop/run.sh

# The test target of NAME, and its suite.
ONLY = $(firstword $(subst ., ,$(NAME)))
SUITE = $(word 2,$(subst /, ,$(subst ., ,$(NAME))))
CHECK_NAME = $(if $(filter $(ONLY),$(TEST_TARGETS)),,$(error NAME must begin with a test target, \
    as in NAME=CoreTests.PollTests. There are $(TEST_TARGETS)))
# A new declaration in Core recompiles all its tests, so the files of the other suites are left out.
CORE_SUITES = $(patsubst Tests/CoreTests/%,%,$(wildcard Tests/CoreTests/*/*Tests.swift))
OTHER_SUITES = $(if $(and $(filter CoreTests,$(ONLY)),$(filter %/$(SUITE).swift,$(CORE_SUITES))), \
    $(filter-out %/$(SUITE).swift,$(CORE_SUITES)))
test-only: export DISCOVERY_OTHER_SUITES = $(OTHER_SUITES)
# In the folder of `make test`, the files that are left out would later be compiled anew.
ifneq ($(strip $(OTHER_SUITES)),)
test-only: TEST_FOLDER = .build/suite
endif
test-only: export FILTER = $(patsubst $(ONLY).%,%,$(NAME))

# These tell "at once" from "late", so they run apart from the others.
TIMED_TESTS := ^(EndToEndTests\.EndToEndTests/|HTTPTests\.|SmokeTests\..*/MainJobTests)
# These mostly wait, so several run at the same time.
WAITING_TESTS := ^(EndToEndTests\.SideBySideTests/|SmokeTests\.|Client(Integration|Tests\.Curl))
WIDTH := SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH
# The arguments of quietly.sh that run all tests that are built, with the command $(1).
# Without a width, Swift Testing begins all tests at once, and reports none until most have run.
passes = "Unit tests and simulations" "$(WIDTH)=$${$(WIDTH):-8} \
    $(1) --skip '$(TIMED_TESTS)' --skip '$(WAITING_TESTS)'" \
    "End-to-end tests" "$(1) --filter '$(WAITING_TESTS)' --skip '$(TIMED_TESTS)'" \
    "Timing tests" "$(1) --filter '$(TIMED_TESTS)'"

test-fast test-only: export $(WIDTH) ?= 8
test-all asan tsan fuzz: export ALL_ROUNDS = 1
test-all asan tsan: export ALL_SETTINGS = 1

## Further tests

# Run the part of `make test` that needs neither sockets nor whole clusters.
test-fast: deps
	@$(QUIETLY) $(call building,$(QUICK_TESTS)) "Unit tests" "$(call testing,$(QUICK_TESTS)) \
	    --skip '$(TIMED_TESTS)' --skip '$(WAITING_TESTS)' --skip '^SimulationTests\.'"

# Run EndToEndTests and ClientIntegrationTests, which `make test` does not build.
test-slow: deps
	@$(QUIETLY) $(call building,$(SLOW_TESTS)) $(call passes,$(call testing,$(SLOW_TESTS)))

# Run all Swift tests with all their rounds, and repeat the protocols' tests behind `forward`.
test-all: deps
	@[ -e $(PROGRAM) ] || echo "On two cores the first run takes 15 to 35 minutes."
	@$(QUIETLY) $(call building,$(TEST_TARGETS)) $(call passes,$(call testing,$(TEST_TARGETS)))

# Build all Swift tests, and run none.
build-tests: deps
	@echo "Building all tests"
	@$(call in_tests,build,$(TEST_TARGETS)) --product discoveryPackageTests --quiet

# Upgrade real clusters from RELEASED and go back, under load.
test-upgrade: deps
	@program=$$($(LAST_RELEASED)) && export DISCOVERY_RELEASED=$$program && \
	    $(QUIETLY) $(call building,EndToEndTests) \
	    "From $$program" "$(call testing,EndToEndTests) --filter RollingUpgradeTests"

# Run the tests in Python, with foreign programs and in network namespaces. Needs root.
test-interop: deps .build-interop/installed
	$(BUILD_PROGRAM)
	$(RUN_INTEROP) $(INTEROP)

# Repeat some tests in Python with further clients and seeds, and with RELEASED. Needs root.
test-repeats: deps .build-interop/installed
	$(BUILD_PROGRAM)
	other=$$($(LAST_RELEASED)) && export DISCOVERY_RELEASED=$$other && $(RUN_INTEROP) -m release

# Judge five real nodes under partitions, pauses and kills, for CHAOS_SECONDS. Needs root.
chaos: deps .build-interop/installed
	$(BUILD_PROGRAM)
	other=$(if $(MIXED),$$($(LAST_RELEASED))) && \
	    DISCOVERY_PROGRAM=$(PROGRAM) DISCOVERY_RELEASED=$$other INTEROP_TOOLS=.build-interop \
	    Tests/System/Chaos/run.sh --seconds $(CHAOS_SECONDS) $(if $(SEED),--seed $(SEED))

.build-interop/installed: Tests/System/Interop/install.sh
	$(APT_INSTALL) bind9-dnsutils curl dnsmasq-base haproxy iproute2 libfaketime luajit \
	    jq nftables nginx-light nodejs python3-dnspython python3-pip python3-pytest \
	    python3-pytest-xdist python3-yaml unbound wrk
	Tests/System/Interop/install.sh '$(abspath .build-interop)'

# Build a program with the Swift library outside the checkout, and run it against a node.
test-example: deps
	$(BUILD_PROGRAM)
	SWIFT='$(SWIFT)' Tests/System/library.sh '$(abspath $(PROGRAM))'

test-integrations: TRAITS =
test-integrations: OPTIMISED =
test-integrations: TEST_FOLDER = .build-integrations
# Test the Swift library with its packages, and the Hummingbird example. Needs the internet.
test-integrations: deps
	@$(QUIETLY) $(call building,ClientTests ClientIntegrationTests) \
	    "The library" "$(WIDTH)=8 $(call testing,ClientTests ClientIntegrationTests)"
	$(call in_tests,test) --package-path Tests/Examples/Web

# Test the manifest and the scripts of the build.
test-build: deps
	@command -v python3 >/dev/null || $(APT_INSTALL) python3
	SWIFT='$(SWIFT)' python3 -B Tests/System/test_build.py

# Install into an empty folder, and look whether all of it is there and works.
install-check:
	Tests/System/install.sh

# Run all that CI runs. A pull request needs only `make test`.
ci:
	.ci/run

## Simulations, fuzzers and sanitizers

# Run SEEDS whole clusters in one thread each, from seed FROM on.
simulate: deps
	$(BUILD_RELEASE) --product simulate $(BUILD_FLAGS)
	.build/release/simulate --from $(FROM) --seeds $(SEEDS)

# Break the core on purpose in many ways, and see that the simulator finds each.
mutations: deps
	Tests/Simulation/Mutations/mutate.sh

# Run the fuzz tests for FUZZ_SECONDS each, from SEED or from a new seed.
fuzz: deps
	@# The tests would take their default seed instead of a mistyped one.
	@case '$(FUZZ_SEED)' in *[!0-9]*) echo 'SEED must be a number.' >&2; exit 1; esac
	seed=$(FUZZ_SEED); FUZZ_SECONDS=$(FUZZ_SECONDS) \
	    CONFIG_FUZZ_SEED=$$seed WIRE_FUZZ_SEED=$$seed HTTP_FUZZ_SEED=$$seed \
	    FOREIGN_FUZZ_SEED=$$seed FILTER_FUZZ_SEED=$$seed \
	    $(call in_tests,test,$(TEST_TARGETS)) --filter '[Ff]uzz'

# Run libFuzzer on the parsers of files, filters and replication messages for FUZZ_SECONDS.
fuzz-files: deps
	SWIFT=$(SWIFT) Tests/Scripts/fuzz.sh $(FUZZ_SECONDS)

# A sanitizer's report needs line numbers, and no other debug information.
LINE_NUMBERS = $(if $(TEST_FLAGS),-Xswiftc -gline-tables-only -Xcc -gline-tables-only)
asan: SANITIZER = --sanitize=address $(LINE_NUMBERS)
asan: TEST_FOLDER = .build-asan
tsan: SANITIZER = --sanitize=thread $(LINE_NUMBERS)
tsan: TEST_FOLDER = .build-tsan
TOOLCHAIN = $(dir $(realpath $(shell command -v $(SWIFT))))
# Sanitized nodes are slow: with more tests at once, these would miss their deadlines.
asan tsan: export $(WIDTH) = 3

# Run all tests under AddressSanitizer.
asan: deps
	$(call in_tests,build,$(TEST_TARGETS)) --build-tests
	@# Tests end with nodes and loops that still run, so leaks are not reported.
	export ASAN_OPTIONS=detect_leaks=0; \
	    $(QUIETLY) $(call passes,$(call testing,$(TEST_TARGETS)))

# Run all tests but the simulator's, which has one thread, under ThreadSanitizer.
tsan: deps
	rm -rf .build-tsan/reports && mkdir -p .build-tsan/reports
	'$(TOOLCHAIN)clang' -Wall -Werror -fPIC -c Tests/Scripts/tsan-mutex.c -o .build-tsan/mutex.o
	$(call in_tests,build,$(TEST_TARGETS)) --build-tests \
	    -Xlinker '$(CURDIR)/.build-tsan/mutex.o'
	@# Reports go to files, because a node that a test kills has no exit code to show them.
	@# The sanitizer's own record of calls overflows in the test of a key with 100,000 levels.
	@# Its node is too slow to fill the memory with polls for unknown apps before these polls end.
	@# It maps a file that a limit on the size of files cuts, and it blocks signals in a handler.
	export TSAN_OPTIONS="log_path='$(CURDIR)/.build-tsan/reports/process' \
	    external_symbolizer_path='$(TOOLCHAIN)llvm-symbolizer'"; \
	    $(QUIETLY) $(call passes,$(call testing,$(TEST_TARGETS)) \
	        --skip '^SimulationTests\.|a key of any depth|greedy polls for unknown apps' \
	        --skip 'an audit file without room|with a backtrace of each thread'); \
	    status=$$?; ! grep -r 'ThreadSanitizer' .build-tsan/reports && exit $$status
