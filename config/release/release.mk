# A part of the Makefile: the package, the image, and what a release must pass.

# The previous release, for upgrades and comparisons: a commit, or the path of a program.
RELEASED ?= fbf8204d
LAST_RELEASED = SWIFT='$(SWIFT)' Tests/Scripts/released.sh '$(RELEASED)'
# The targets that `make release-check` runs.
PARTS := test test-all test-repeats test-upgrade run-check package-check image-check asan tsan \
    fuzz fuzz-files simulate mutations soak
# What a training run has counted, and the flags with which the linker optimises by it.
PROFILE := .build/profile/discovery.profdata
PROFILED_FLAGS = $(BUILD_FLAGS) -Xlinker --lto-cs-profile-file=$(abspath $(PROFILE))

## Packages and releases

# Build a Debian package and a tarball, with checksums, for machines without the Swift toolchain.
package: profiled
	BUILD_FLAGS='$(PROFILED_FLAGS)' config/release/debian/package.sh

# Build the Dockerfile without Docker, into .build/image. Calls sudo.
image:
	@command -v buildah >/dev/null || $(APT_INSTALL) buildah
	$(SUDO) env BUILD_IMAGE='$(BUILD_IMAGE)' RUN_IMAGE='$(RUN_IMAGE)' \
	    config/release/oci/image.sh $(MIRROR)

# Build the server as it is in the package: optimised by a profile too.
profiled: $(PROFILE)
	$(BUILD_RELEASE) --product discovery $(PROFILED_FLAGS)

$(PROFILE): Package.swift $(shell find Sources -type f) | deps
	SWIFT=$(SWIFT) bench/train.sh $@ $(TRAITS) $(BUILD_FLAGS)

run-check: PROGRAM = $(TRIAL)/release/discovery
# Follow the README's quick start with the very program of `make run`. Needs root.
run-check: trial .build-interop/installed
	Tests/System/glibc.sh $(PROGRAM)
	$(RUN_INTEROP) test_quick_start.py -k run-release

# Install the package in a bare Debian, and follow the production guide under systemd. Needs root.
package-check: profiled .build-interop/installed
	@command -v debootstrap >/dev/null && command -v lintian >/dev/null && \
	    command -v systemd-nspawn >/dev/null || $(APT_INSTALL) debootstrap lintian systemd-container
	INTEROP_TOOLS='$(abspath .build-interop)' BUILD_FLAGS='$(PROFILED_FLAGS)' \
	    Tests/System/package.sh

# Build the Dockerfile on local base images, and run compose.yaml. Needs root.
image-check: image-tools .build-interop/installed
	PATH='$(abspath .build-interop)/conda/bin':$$PATH SWIFT='$(SWIFT)' Tests/System/image.sh

# Install the tools that `make image-check` needs.
image-tools:
	@for tool in buildah podman crun iptables mmdebstrap; do command -v $$tool >/dev/null || \
	    { $(APT_INSTALL) buildah podman crun netavark aardvark-dns iptables mmdebstrap; break; }; done

# Build RELEASED, and print the path of its program.
last-released: deps
	$(LAST_RELEASED)

# Run all that a release must pass besides .ci/run. Takes hours. Needs root and git history.
release-check:
	$(if $(strip $(PARTS)),,$(error PARTS names no target))
	$(foreach part,$(filter-out $(PHONY),$(PARTS)),$(error PARTS has $(part), which is no target))
	@# The parts run one by one even with -j, because several judge deadlines.
	@failed=; for part in $(PARTS); do \
	    $(MAKE) -j1 $$part SEED='$(FUZZ_SEED)' || failed="$$failed $$part"; done; \
	[ -z "$$failed" ] || { echo "Some parts failed. Repeat them with:" \
	    "make $@ PARTS='$${failed# }' SEED=$(FUZZ_SEED)" >&2; exit 1; }
	@echo "Passed: $(PARTS)"

# Attach the package and the tarball to a draft release of TAG at GitHub.
draft-release: package
	@.build/release/discovery --version | grep -qxF 'discovery $(TAG)' || \
	    { echo "TAG is '$(TAG)', but the program has another version." >&2; exit 1; }
	@command -v gh >/dev/null || $(APT_INSTALL) gh
	cd .build && gh release create '$(TAG)' --draft --notes 'See CHANGELOG.md.' \
	    SHA256SUMS $$(cut -c 67- SHA256SUMS)
