# SPDX-License-Identifier: GPL-3.0-or-later
# `make fuzz`. Only the parsers are instrumented; everything else is linked from the ordinary library.
FUZZ_BUILD    := $(BUILD)/fuzz
FUZZ_CC       ?= $(CLANG)
FUZZ_FLAGS    := -O1 -gline-tables-only -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all
FUZZ_TARGETS  := $(or $(TARGET),$(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c)))
FUZZ_PROGRAMS := $(FUZZ_TARGETS:%=$(FUZZ_BUILD)/tests/fuzz/fuzz_%)
FUZZ_SOURCES  := $(filter profiles/% postinstall/catalog/% postinstall/office/rows% postinstall/office/user_file%,$(SOURCES)) \
  $(patsubst %,base/core/%.c,address base64 ip json memory units) \
  $(patsubst %,raid/disk/%.c,arrays consent fit foreign layout level match) raid/plan.c \
  raid/inventory/machine_json.c raid/inventory/superblock.c image/medium/region.c installer/run/cmdline.c \
  postinstall/cluster/keys.c postinstall/cluster/ticket.c installer/fleet/request.c installer/run/audit_log.c \
  installer/run/audit_chain.c \
  postinstall/guest/image_header.c $(patsubst %,postinstall/import/%.c,appliance appliance_pve disk_source ova ovf pve_config vma)
FUZZ_OBJECTS  := $(FUZZ_SOURCES:%.c=$(FUZZ_BUILD)/%.o)

fuzz:
	@tests/deps.sh packages.txt tests/fuzz/packages.txt
	@$(MAKE) $(PARALLEL) fuzz-build
	$(PYTHON) tests/fuzz/run.py $(if $(FUZZ_SECONDS),--seconds $(FUZZ_SECONDS)) $(if $(RUNS),--runs $(RUNS)) $(FUZZ_TARGETS)

fuzz-build: $(FUZZ_PROGRAMS)

$(FUZZ_BUILD)/%.o: %.c
	@mkdir -p $(@D)
	@echo "  CC -c $< (fuzz)"
	@$(FUZZ_CC) $(CPPFLAGS) $(STANDARD) $(WARN) $(FUZZ_FLAGS) -fsanitize=fuzzer-no-link -MMD -MP -c $< -o $@

$(FUZZ_BUILD)/postinstall/catalog/user_data.o: $(USER_DATA)

$(FUZZ_PROGRAMS): %: %.o $(FUZZ_OBJECTS) $(LIBRARY)
	@echo "  LD $@"
	@$(FUZZ_CC) $(FUZZ_FLAGS) -fsanitize=fuzzer $^ $(LIBS) $(LDFLAGS) -o $@

.PHONY: fuzz fuzz-build
-include $(FUZZ_OBJECTS:.o=.d) $(FUZZ_PROGRAMS:=.d)
