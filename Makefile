# SPDX-License-Identifier: GPL-3.0-or-later
# Every entry point of Richtfest. `make help` lists them.

# The source is C23, and GCC 16 is its compiler. It must also compile with Debian 13's GCC 14, which builds the ISO's
# program. Debian 12's own GCC lacks C23, so packages.txt names a substitute.
STANDARD := -std=gnu23
CLANG    := clang-22
ifeq ($(origin CC),default)
CC       := $(or $(shell for cc in gcc gcc-14 $(CLANG); do \
  $$cc $(STANDARD) -E -xc /dev/null >/dev/null 2>&1 && echo $$cc && break; done),no-c23-compiler)
endif
ifeq ($(CC),no-c23-compiler)
CC        = $(error no C23 compiler found: install GCC 16, or run `make deps`)
endif
PKGS     := blkid fdisk libcurl yaml-0.1 libvirt libvirt-qemu jansson uuid libxml-2.0 libcrypto libssl libisofs-1 libidn2 libcrypt zlib
BUILD    ?= build
export BUILD
CFLAGS   ?= -O2 -g
PREFIX   ?= /usr
PYTHON   := /usr/bin/python3
VERSION  := $(shell cat VERSION)
COMMIT    = $(shell sh image/builder/commit.sh)
WARN     := -Wall -Wextra -Werror -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith -Wvla
HARDEN   := -D_FORTIFY_SOURCE=2 -fstack-protector-strong
# Targets that need `deps` first call make again: these are read when make starts, and pkg-config may be missing until then.
CPPFLAGS := -I. -D_GNU_SOURCE -DRF_VERSION='"$(VERSION)"' $(shell pkg-config --cflags $(PKGS) 2>/dev/null)
LIBS     := $(shell pkg-config --libs $(PKGS) 2>/dev/null) -lpthread
MAKEFLAGS += --no-print-directory --no-builtin-rules
# Compiles by all processors, unless make was told how many (-j); what one compiler says stays together.
PARALLEL  = $(if $(filter -j%,$(MAKEFLAGS)),,-j$(shell nproc) --output-sync=target)
ALL_CFLAGS = $(STANDARD) $(CFLAGS) $(WARN) $(HARDEN) -MMD -MP

ROOMS    := base profiles raid postinstall image installer
SOURCES  := $(sort $(shell find $(ROOMS) -name '*.c'))
FORMATTED = $(sort $(shell find $(ROOMS) tests/unit -name '*.[ch]'))
OBJECTS  := $(SOURCES:%.c=$(BUILD)/%.o)
MAIN     := $(BUILD)/installer/cli/main.o
LIBRARY  := $(BUILD)/librichtfest.a
PROGRAM  := $(BUILD)/richtfest
USER_DATA := postinstall/catalog/user-data.j2
ISO      := $(BUILD)/richtfest.iso
# These lack recipes or contain test copies of applications, so they must not replace the ISO that users install from.
TEST_ISO := $(BUILD)/test.iso
LAB_ISO  := $(BUILD)/lab.iso
RUN_ISO  := $(BUILD)/run.iso
# The make variables of the sanitizer build, which serves the unit tests and `make lint`. Optimizing it would take
# longer than running the tests. A test links only the libraries that it uses, because each one slows every fork.
SANITIZE  := -fsanitize=address,undefined -fno-sanitize-recover=all
SANITIZED := BUILD=$(BUILD)/asan CC=$(CLANG) CFLAGS="-O0 -gline-tables-only $(SANITIZE)" HARDEN= \
  LDFLAGS="-fuse-ld=lld -Wl,--as-needed"

help:
	@sed -n 's/^## //p' Makefile

## make run       installs what is missing, builds an ISO, and installs the sample customer in QEMU
##                (RUN_GUESTS=all|apps|controller)
run: deps
	recipes=$$($(PYTHON) -m demo.run recipes) && $(MAKE) iso ISO=$(RUN_ISO) RECIPE=$$recipes
	$(PYTHON) -m demo.run start

## make tour      the whole sample customer in containers, for hosts without nested KVM
tour: deps
	@$(PYTHON) -m demo.tour running || $(MAKE) customer-images
	$(PYTHON) -m demo.tour start

# Fills the cache, from which the tour and the rehearsal take the node's root and the guests' images.
CUSTOMER_RECIPES := active-directory,tryton,terminal-server,nextcloud,file-server,password-portal
COPIES := PYTHONPATH=tests/lab $(PYTHON) -m richtfest_lab.inputs.copies
customer-images: test-iso
	copies=$$($(COPIES)) && $(MAKE) iso IMAGE_OPTIONS="$$copies" \
	  GUESTS_ONLY=$(BUILD)/customer-images RECIPE=$(CUSTOMER_RECIPES)$(MORE_RECIPES) REFRESH=0
	rm -r $(BUILD)/customer-images

## make stop      ends that server and the tour
stop:
	$(PYTHON) -m demo.tour stop

## make run-cluster   installs two nodes in QEMU, joins them and moves a running guest between them
run-cluster: deps
	$(MAKE) iso ISO=$(RUN_ISO) RECIPE=debian
	$(PYTHON) -m demo.cluster

## make all       the program alone: build/richtfest
all: $(PROGRAM)

## make check     the quick tests, without VMs: unit, command line and compatibility
check:
	@$(MAKE) $(PARALLEL) $(PROGRAM) unit-build
	$(PYTHON) tests/all.py check

## make test      make check, the network and core lab tests, and one machine from blank disks to a running guest
# The ISO build often waits for downloads, so the unit tests compile meanwhile.
test: deps
	@tests/deps.sh tests/unit/packages.txt tests/network/packages.txt
	$(MAKE) $(PARALLEL) $(PROGRAM)
	$(MAKE) $(filter -j%,$(PARALLEL)) test-iso unit-build
	$(MAKE) test-images
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py

test-iso:
	$(MAKE) iso ISO=$(TEST_ISO) RECIPE=debian

test-images:
	$(MAKE) iso GUESTS_ONLY=$(BUILD)/test-images RECIPE=active-directory,file-server,password-portal,tryton REFRESH=0

## make machine   one machine from blank disks to a healthy Debian guest, with a slowed clock if there is no KVM
machine: deps
	$(MAKE) test-iso
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py machine

## make failover  a power cut in a cluster with DRBD and Pacemaker, in user-mode Linux
failover: test-iso
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py failover

## make pools     a guest on thin volumes and on shared NFS, in user-mode Linux
pools: test-iso
	@tests/deps.sh tests/lab/nfs-packages.txt
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py pools

## make rehearsal  the sample customer's node in a container: work, backups, faults, alerts, restores (CHAPTER=WORD,
##                 RF_ARTEFACTS=DIR)
rehearsal: deps
	@tests/deps.sh tests/lab/long-packages.txt
	$(MAKE) customer-images MORE_RECIPES=,containers,swarm
	$(PYTHON) -m pytest -v -rs -p no:cacheprovider --durations=0 $(if $(CHAPTER),-k '$(CHAPTER)') \
	  tests/lab/test_rehearsal.py

## make unit | cli | lab-core   parts of make test
unit: unit-build
	$(PYTHON) tests/all.py unit

cli: $(PROGRAM)
	$(PYTHON) tests/all.py cli boot

lab-core: test-iso
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py smoke lab

## make lab-slow  the short lab tests for which make test has no time
lab-slow: test-iso
	$(MAKE) test-images
	RF_ISO=$(TEST_ISO) $(PYTHON) tests/all.py slow

## make lab       all lab tests, including the upgrades from earlier releases (over a day; RF_ARTEFACTS=DIR)
lab: lab-iso
	-$(MAKE) earlier-releases
	$(MAKE) $(BUILD)/tests/unit/raid/test_plan_properties
	RF_CASES=100000 $(BUILD)/tests/unit/raid/test_plan_properties
	RF_RESTORE_GB=200 RF_ISO=$(LAB_ISO) $(PYTHON) -m pytest -q -rs -p no:cacheprovider --resume tests/lab

## make lab-iso   the packages and the ISO of make lab: build/lab.iso, with Ceph, ZFS and the test copies
lab-iso: deps
	@tests/deps.sh $(wildcard tests/lab/*-packages.txt) tests/network/packages.txt
	copies=$$($(COPIES)) && $(MAKE) iso ISO=$(LAB_ISO) WITH=ceph,zfs IMAGE_OPTIONS="$$copies"

## make earlier-releases   what the upgrade tests start from, out of git history (RELEASE=COMMIT: only that ISO)
earlier-releases release-iso:
	set -e; for release in $(or $(RELEASE),f919ad0 cb1405d8 f22f91fa); do \
	  tests/compat/build_release.sh $$release iso RECIPE=debian$$(test $$release != f22f91fa || echo ,active-directory); \
	done
	$(if $(RELEASE),,tests/compat/build_release.sh da8cf7a7 $(filter -j%,$(PARALLEL)) all)

## make recipe-lab RECIPE=NAME   that recipe's image in QEMU with its seed, without a node; its directory beside it (PROFILE= GUEST= RECIPES=DIR KEEP=1)
recipe-lab: $(PROGRAM)
	@$(if $(RECIPE),,echo "make recipe-lab RECIPE=NAME; there are: $$(ls postinstall/recipes | tr '\n' ' ')" >&2; exit 2)
	$(PYTHON) tests/lab/recipe_lab.py $(RECIPE) $(if $(PROFILE),--profile $(PROFILE)) $(if $(GUEST),--guest $(GUEST)) \
	  $(if $(RECIPES),--recipes $(RECIPES)) $(if $(ONCE),--once) $(if $(KEEP),--keep)

## make iso       build/richtfest.iso (MIRROR=URL, SUITE=trixie, CACHE=DIR, RECIPE=NAME,…, ARTEFACTS=DIR, ARTEFACT_MIRROR=URL,
##                SECURITY_MIRROR=URL, NO_SECURITY=1, NO_FIRMWARE=1, REFRESH=0|1, USE_PINS=1, SIGN=SSH-KEY, WITH=ceph,zfs)
iso:
	@$(MAKE) $(PARALLEL) $(PROGRAM)
	$(PROGRAM) image build $(if $(GUESTS_ONLY),--guests-only $(GUESTS_ONLY),--output $(ISO)) \
	  --cache $(or $(CACHE),$(BUILD)/cache) \
	  $(if $(MIRROR),--mirror $(MIRROR)) $(if $(SUITE),--suite $(SUITE)) $(if $(RECIPE),--recipe $(RECIPE)) \
	  $(if $(SECURITY_MIRROR),--security-mirror $(SECURITY_MIRROR)) $(if $(filter 1,$(NO_SECURITY)),--no-security) \
	  $(if $(filter 1,$(NO_FIRMWARE)),--no-firmware) $(if $(filter 1,$(REFRESH)),--refresh) \
	  $(if $(filter 0,$(REFRESH)),--no-refresh) $(if $(SIGN),--sign $(SIGN)) \
	  $(if $(filter 1,$(USE_PINS)),--use-pins) $(if $(WITH),--with $(WITH)) $(IMAGE_OPTIONS) \
	  $(if $(ARTEFACTS),--artefacts $(ARTEFACTS)) $(if $(ARTEFACT_MIRROR),--artefact-mirror $(ARTEFACT_MIRROR))

## make bench     the figures of docs/benchmarks.md (ROWS=quick: only the installation and the 512 MiB run)
bench: deps
	@tests/deps.sh tests/network/packages.txt tests/bench/packages.txt
	$(MAKE) iso
	$(PYTHON) tests/bench/bench.py $(if $(ROWS),--rows $(ROWS))

## make deps      installs the Debian packages of packages.txt and tests/lab/packages.txt that are missing, after saying which
deps:
	@tests/deps.sh

## make lint      formatting, static analysis and the source layout rules
lint:
	@tests/deps.sh packages.txt tests/unit/packages.txt tests/lint/packages.txt
	$(MAKE) lint-now

lint-now:
	clang-format --dry-run -Werror $(FORMATTED)
	$(PYTHON) tests/lint/rooms.py
	cppcheck --quiet --error-exitcode=1 --inline-suppr --std=c11 -I. -DRF_VERSION='"0"' --enable=warning,performance,portability \
	  --suppress=missingIncludeSystem --suppressions-list=tests/lint/cppcheck.txt -j$(shell nproc) $(ROOMS)
	$(MAKE) $(PARALLEL) $(SANITIZED) docs-check

## make lint-new  ruff, shellcheck, mypy, eslint, tsc and the layout rules on the files not in tests/lint/exempt.txt
lint-new: $(BUILD)/lint/installed
	$(PYTHON) tests/lint/new_files.py

$(BUILD)/lint/installed: $(addprefix tests/lint/,package.json package-lock.json eslint.config.js)
	install -D -m 0644 -t $(@D) $^
	npm ci --prefix $(@D) --engine-strict --ignore-scripts --no-audit --no-fund
	touch $@

## make format    rewrites the sources as clang-format wants them
format:
	clang-format -i $(FORMATTED)

## make asan      the same as make unit, which runs under AddressSanitizer and UBSan
asan: unit

## make docs      the generated reference pages
docs docs-check: export RICHTFEST_RECIPES := postinstall/recipes
GENERATED_PAGES := profile commands files preconditions
docs: $(PROGRAM)
	set -e; for page in $(GENERATED_PAGES); do $(PROGRAM) docs $$page >docs/reference/$$page.md; done
	$(PROGRAM) docs profile-schema >docs/reference/profile.schema.json

docs-check: $(PROGRAM)
	@for page in $(GENERATED_PAGES); do $(PROGRAM) docs $$page | cmp -s - docs/reference/$$page.md || \
	  { echo "docs/reference/$$page.md is old: make docs"; exit 1; }; done
	@$(PROGRAM) docs profile-schema | cmp -s - docs/reference/profile.schema.json || \
	  { echo "docs/reference/profile.schema.json is old: make docs"; exit 1; }

## make install   the program, manual, shell completion and all that `image build` needs (DESTDIR= PREFIX=/usr)
install: install-program install-help $(if $(FOR_NODE),install-node-manual,install-workstation)

SHARE = $(DESTDIR)$(PREFIX)/share
ZSH_COMPLETIONS ?= $(PREFIX)/share/zsh/$(if $(filter /usr,$(PREFIX)),vendor-completions,site-functions)
# $(call copy,FILES,DIRECTORY): replaces DIRECTORY. Keeps links and execute bits, but not the checkout's owner and umask.
copy = umask 022 && rm -rf "$(2)" && install -d "$(2)" && \
  tar -cf $(BUILD)/install.$$$$.tar --exclude=__pycache__ --mode=u+rw,go=rX $(1) && \
  tar -xpf $(BUILD)/install.$$$$.tar --no-same-owner -C "$(2)" && rm $(BUILD)/install.$$$$.tar

# The manual links to these files.
EXAMPLES := LICENSE profiles/musterkunde.yaml profiles/examples tests/machines/musterkunde-blank.json

# The ISO's program is compiled for the ISO's own Debian release, so `image build` needs the source tree.
install-workstation: install-program
	$(call copy,--exclude=docs/images Makefile VERSION $(ROOMS) docs,$(SHARE)/richtfest/source)
	umask 022 && echo $(COMMIT) >"$(SHARE)/richtfest/source/COMMIT"
	$(call copy,README.md CHANGELOG.md SECURITY.md CONTRIBUTING.md docs $(EXAMPLES),$(SHARE)/doc/richtfest)

install-node-manual:
	$(call copy,--exclude=docs/images docs $(filter profiles/%,$(EXAMPLES)),$(SHARE)/doc/richtfest)

install-help: $(PROGRAM)
	$(PROGRAM) manual pages "$(SHARE)/man/man1"
	install -d "$(SHARE)/bash-completion/completions" "$(DESTDIR)$(ZSH_COMPLETIONS)"
	umask 022 && $(PROGRAM) manual bash-completion >"$(SHARE)/bash-completion/completions/richtfest"
	umask 022 && $(PROGRAM) manual zsh-completion >"$(DESTDIR)$(ZSH_COMPLETIONS)/_richtfest"

## make deb       the Debian package: build/richtfest_VERSION_amd64.deb
# dh_clean would also delete backup files all over the checkout, including the build cache.
DEB_STAGING := $(addprefix debian/,.debhelper debhelper-build-stamp files richtfest *.substvars *.log)
deb:
	@tests/deps.sh packages.txt debian/packages.txt
	$(MAKE) $(PARALLEL) $(PROGRAM)
	rm -rf $(DEB_STAGING)
	DEB_RULES_REQUIRES_ROOT=no DEB_BUILD_OPTIONS=noautodbgsym debian/rules binary DEB_DIR=$(BUILD)
	rm -rf $(DEB_STAGING)

## make release SIGN=SSH-KEY   the package, the ISO, its bill of materials and signed checksums, in build/richtfest-VERSION
##                (RELEASE_DIR=DIR, and the variables of make iso)
# Whoever downloads the ISO cannot add a kind of pool to it later.
release: WITH ?= ceph,zfs
release: REFRESH ?= 1
release:
	@MAKE="$(MAKE)" sh image/builder/release.sh "$(or $(RELEASE_DIR),$(BUILD)/richtfest-$(VERSION))" "$(SIGN)" \
	  WITH=$(WITH) REFRESH=$(REFRESH)

install-program: $(PROGRAM)
	install -D -m 0755 $(PROGRAM) "$(DESTDIR)$(PREFIX)/bin/richtfest"
	install -d "$(SHARE)/richtfest/guest"
	cp -dR --preserve=mode,timestamps postinstall/recipes $(wildcard image/data/keys) "$(SHARE)/richtfest/"
	install -D -m 0644 $(USER_DATA) "$(SHARE)/richtfest/examples/user-data.j2"
	cp -dR --preserve=mode,timestamps image/data/guest-root/usr/lib/richtfest/. "$(SHARE)/richtfest/guest/"
	chmod -R go=rX "$(SHARE)/richtfest"

$(BUILD)/%.o: %.c VERSION
	@mkdir -p $(@D)
	@echo "  CC -c $<"
	@$(CC) $(CPPFLAGS) $(ALL_CFLAGS) -c $< -o $@

# Only main.o names the commit, so a new commit leaves the library and the unit tests alone.
$(MAIN): CPPFLAGS += -DRF_COMMIT='"$(COMMIT)"'
$(MAIN): $(BUILD)/commit
$(BUILD)/commit: FORCE
	@mkdir -p $(@D)
	@commit=$(COMMIT); echo $$commit | cmp -s - $@ || echo $$commit >$@

# Embedded by the assembler, which -MMD does not track.
$(BUILD)/postinstall/catalog/user_data.o: $(USER_DATA)

$(LIBRARY): $(filter-out $(MAIN),$(OBJECTS))
	@rm -f $@
	@ar rcs $@ $^

$(PROGRAM): $(MAIN) $(LIBRARY)
	@echo "  LD $@"
	@$(CC) $(ALL_CFLAGS) $^ $(LIBS) $(LDFLAGS) -o $@

# One test program per tests/unit/<folder>/test_<file>.c, named after the file that it tests.
UNIT_SOURCES := $(if $(wildcard tests/unit),$(sort $(shell find tests/unit -name 'test_*.c')))
UNIT_TESTS   := $(UNIT_SOURCES:%.c=$(BUILD)/%)

$(UNIT_TESTS): %: %.o $(LIBRARY)
	@echo "  LD $@"
	@$(CC) $(ALL_CFLAGS) $^ $(LIBS) -lcmocka $(LDFLAGS) -o $@

unit-build:
	@tests/deps.sh tests/unit/packages.txt
	@$(MAKE) $(PARALLEL) $(SANITIZED) unit-programs

unit-programs: $(UNIT_TESTS)

## make fuzz      libFuzzer on each parser for five minutes of CPU time (TARGET=NAME, FUZZ_SECONDS=N or RUNS=N)
-include tests/fuzz/fuzz.mk

clean:
	rm -rf $(BUILD)

.PHONY: customer-images FORCE deb install-program install-workstation install-node-manual install-help
.PHONY: machine failover pools rehearsal run-cluster tour check test-iso test-images unit-programs lab-slow release-iso
.PHONY: lab-iso earlier-releases release
.PHONY: help all run stop test unit cli lab-core lab recipe-lab iso bench deps lint lint-now lint-new format asan docs docs-check install unit-build clean
.DEFAULT_GOAL := help
-include $(OBJECTS:.o=.d) $(UNIT_TESTS:=.d)
