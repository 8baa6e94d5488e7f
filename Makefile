# Everything here works on a bare Debian 12 or 13 that has the Swift toolchain and nothing else.
# `make help` shows the comment above each target, under the headings that begin with ##.

## To begin with

# Run a node to try things out, on 127.0.0.1:7171. The next run has what this one was told.
run: trial
	@mkdir -p .build/bin && ln -sf ../trial/release/discovery .build/bin/discovery
	exec .build/bin/discovery serve --store .build/store

# The same without optimisation, which builds quickly. `make test` reuses the build.
try: try-build
	@mkdir -p .build/bin && ln -sf ../trial/debug/discovery .build/bin/discovery
	exec .build/bin/discovery serve --store .build/store

# Run the unit tests, a few simulated clusters, and real processes for the main paths.
test: deps
	@[ -e $(TEST_FOLDER)/debug/discoveryPackageTests.xctest ] || \
	    echo "On two cores the first run takes 5 to 15 minutes."
	@$(QUIETLY) $(call building,$(QUICK_TESTS)) $(call passes,$(call testing,$(QUICK_TESTS)))

# Build one test target, and run a suite or a test of it, such as NAME=CoreTests.PollTests.
test-only: deps
	$(CHECK_NAME)
	@$(QUIETLY) $(call building,$(ONLY)) $(ONLY) "$(call testing,$(ONLY)) --filter \"\$$FILTER\""

# Format the sources.
format:
	$(SWIFT) format --in-place --recursive $(SWIFT_SOURCES)

## Also useful

# Run five nodes in two zones on this machine, until Ctrl-C.
cluster: trial
	@mkdir -p .build/bin && ln -sf ../trial/release/discovery .build/bin/discovery
	exec config/cluster/run.sh $(TRIAL)/release/discovery

# Run the linters and the type checker.
lint: deps lint-tools
	flake8 --max-line-length 100 Tests/System bench/Zones docs/generator
	mypy --strict --cache-dir=/dev/null Tests/System/harness Tests/System/Chaos bench/Zones
	mypy --strict --cache-dir=/dev/null docs/generator
	SWIFT='$(SWIFT)' Tests/Integrations/check.sh
	shellcheck $(call scripts,sh)
	@NODE_PATH=/usr/share/nodejs eslint --no-eslintrc -c Tests/Scripts/eslint.json -f unix \
	    $(call scripts,js)
	$(SWIFT) format lint --strict --recursive $(SWIFT_SOURCES)

# List the targets.
help:
	@awk -F : '/^## / { printf "%s%s:\n", gap, substr($$0, 4); gap = "\n" } \
	    /^[a-z-]+:/ && text != "" { printf "  %-18s %s\n", $$1, text } \
	    { text = /^# / ? substr($$0, 3) : "" }' $(MAKEFILE_LIST)

## Building and installing

PREFIX ?= /usr/local
# CI sets DISCOVERY_STRICT=1. A newer compiler's warning must not stop a user's build.
WARNINGS := $(if $(filter 1,$(DISCOVERY_STRICT)),-Xswiftc -warnings-as-errors)
# With the Swift libraries inside, the program needs no toolchain and calls them directly.
# Link-time optimisation inlines across modules, for 3 to 5 % more requests a second.
# Debug information would add minutes to the build. Backtraces have the functions' names without.
# Never add --lto-partitions: the linker then drops protocol conformances, and the program crashes.
BUILD_FLAGS ?= --static-swift-stdlib --experimental-lto-mode=full -Xswiftc -use-ld=lld \
    -debug-info-format none $(WARNINGS)
# The build folder of `make try`, `make run` and `make test`.
TRIAL := .build/trial
SWIFT ?= swift
# Without the library's trait, SwiftPM fetches no package.
TRAITS := --disable-default-traits
# SwiftPM's command $(1). The flags and paths here are those of the native build system, which is
# not the default from Swift 6.4 on.
swiftpm = $(SWIFT) $(1) --build-system native
BUILD_RELEASE = $(call swiftpm,build) -c release $(TRAITS)
SUDO := $(shell [ "$$(id -u)" = 0 ] || echo sudo)
APT_INSTALL := config/deps.sh
SWIFT_SOURCES := Package.swift Sources Tests bench
# The linters cover all scripts but these. A released program wrote those in Tests/Released.
UNLINTED := Tests/System/install.sh Tests/Simulation/Mutations/mutate.sh config/cluster/run.sh \
    %/site/parts.js Tests/Released/%
scripts = $(filter-out $(UNLINTED), \
    $(shell find Sources Tests bench config docs -name '.build*' -prune -o -name '*.$(1)' -print))
# With FROM_TESTS=1, `make install-check` takes the program of `make test-all` and saves a build.
INSTALLED = $(if $(FROM_TESTS),$(TEST_FOLDER)/debug,.build/release)

# Install the libraries and tools that are missing. Swift itself has to be there.
deps:
	@SWIFT='$(SWIFT)' config/deps.sh

# Build the server with link-time optimisation.
build: deps
	$(BUILD_RELEASE) --product discovery $(BUILD_FLAGS)

# Build an optimised node to try out, without the slow link of `make build`.
trial: deps
	@[ -e $(TRIAL)/release/discovery ] || \
	    echo "On two cores the first build takes 4 to 12 minutes. 'make try' is quicker."
	$(BUILD_RELEASE) --scratch-path $(TRIAL) --product discovery $(WARNINGS) \
	    --static-swift-stdlib -Xswiftc -use-ld=lld -debug-info-format none

# Build the unoptimised node of `make try`.
try-build: deps
	@[ -e $(TRIAL)/debug/discovery ] || echo "On two cores the first build takes 1 to 4 minutes."
	$(BUILD_PROGRAM)

# Install program, man page and shell completions under PREFIX (default /usr/local).
install: $(if $(FROM_TESTS),deps,build)
	mkdir -p .build/share
	$(INSTALLED)/discovery --generate-manual >.build/share/discovery.1
	for shell in bash zsh fish; do $(INSTALLED)/discovery --generate-completion-script $$shell \
	    >.build/share/$$shell || exit 1; done
	@root='$(DESTDIR)$(PREFIX)'; folder=$$root; \
	while [ ! -e "$$folder" ]; do folder=$$(dirname "$$folder"); done; \
	[ -w "$$folder" ] || sudo='$(SUDO)'; \
	[ -z "$$sudo" ] || echo "Installing the program, its man page and its completions" \
	    "under $$root with sudo." >&2; \
	put() { $$sudo install -D -m "$$1" "$$2" "$$root/$$3" && echo "$$root/$$3"; }; \
	put 0755 $(INSTALLED)/discovery bin/discovery && \
	put 0644 .build/share/discovery.1 share/man/man1/discovery.1 && \
	put 0644 .build/share/bash share/bash-completion/completions/discovery && \
	put 0644 .build/share/zsh share/zsh/site-functions/_discovery && \
	put 0644 .build/share/fish share/fish/vendor_completions.d/discovery.fish

# Install the linters that are missing.
lint-tools:
	@command -v flake8 >/dev/null && command -v shellcheck >/dev/null && \
	    command -v mypy >/dev/null && [ -d /usr/lib/python3/dist-packages/dns ] || \
	    $(APT_INSTALL) flake8 shellcheck mypy python3-dnspython
	@command -v eslint >/dev/null || $(APT_INSTALL) eslint

# Remove everything that was built.
clean:
	rm -rf .build .build-* bench/.build

## The manual

MANUAL := python3 -B docs/generator/manual.py

# Write the reference pages from the program, and build the site.
docs: try-build docs-tools
	$(MANUAL) write $(TRIAL)/debug/discovery
	$(MANUAL) site .build/site

# Build the manual as a site with search in .build/site, and check its links. Needs no Swift.
site: docs-tools
	$(MANUAL) site .build/site

# Test the generator, check that the reference pages are up to date, and build the site.
test-docs: deps docs-tools
	$(BUILD_PROGRAM)
	python3 -B -m unittest discover --start-directory docs/generator
	$(MANUAL) check $(PROGRAM)
	$(MANUAL) site .build/site

# Install MkDocs if it is missing.
docs-tools:
	@command -v mkdocs >/dev/null || $(APT_INSTALL) mkdocs

include Tests/tests.mk bench/bench.mk config/release/release.mk

.DEFAULT_GOAL := help
# A target whose name has only letters and hyphens is a command, and no file.
PHONY := $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST))
.PHONY: $(PHONY)
