/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kernel command line, including the network arguments. */
#include "installer/run/cmdline.h"
#include "profiles/schema/uplink.h"
#include "profiles/uplink_args.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autofree char *text = fuzz_text(data, size);
    rf_autouplinkargs struct rf_uplink_args args = {0};
    rf_error *error = NULL;
    free(rf_cmdline_value(text, "richtfest.profile"));
    rf_autofree char *kept = rf_cmdline_kept_of(text), *network = rf_uplink_args_filter(kept, true);
    REQUIRE(!*network); /* the node must not apply them a second time */
    if (!fuzz_accepted(rf_uplink_args_parse(text, &args, &error), &error))
        return 0;
    rf_autofree char *description = rf_uplink_describe(&args.uplink);
    REQUIRE(!strchr(description, '\n')); /* the values become lines of networkd's files */
    free(rf_uplink_macs(&args.uplink));
    return 0;
}
