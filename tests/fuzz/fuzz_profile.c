/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A profile with its recipe settings, as `richtfest check` reads it and as a node reads what is left of it. */
#include "installer/run/inputs.h"
#include "profiles/shared.h"
#include "profiles/yaml/emit.h"
#include "profiles/yaml/yaml.h"
#include "tests/fuzz/fuzz.h"

/* A cluster rewrites profiles, which must not change what they say. */
static void check_rewritten(const rf_profile *profile)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autonode rf_node *tree = rf_yaml_read("fuzz", profile->text, strlen(profile->text), &problems);
    REQUIRE(tree);
    rf_autofree char *text = rf_yaml_emit(tree);
    rf_autoprofile rf_profile *again = rf_check_profile("fuzz", text, strlen(text), &problems);
    REQUIRE(again);
    rf_autofree char *shared = rf_shared_extract(profile->text), *shared_again = rf_shared_extract(text);
    REQUIRE(strcmp(shared, shared_again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = rf_check_profile("fuzz", (const char *)data, size, &problems);
    REQUIRE((profile == NULL) == (problems.count > 0));
    free(rf_problems_text(&problems));
    if (profile)
        check_rewritten(profile);
    else
        rf_profile_free(rf_profile_glean("fuzz", (const char *)data, size, &problems));
    return 0;
}
