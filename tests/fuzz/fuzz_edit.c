/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile editor. The input's first line is an edit, and the rest is the text. */
#include "base/core/memory.h"
#include "profiles/edit.h"
#include "profiles/yaml/rewrite.h"
#include "profiles/yaml/yaml.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    rf_autofree char *word = rf_format("%.*s", (int)size, (const char *)data);
    char *text = strchr(word, '\n');
    rf_autoedits struct rf_edits edits = {0};
    rf_autoproblems rf_problems problems = {0};
    if (!text)
        return 0;
    *text++ = '\0';
    rf_autofree char *edited =
        rf_edits_parse(&edits, "", word, NULL) < 0 ? NULL : rf_profile_edit(text, NULL, &edits, NULL);
    if (!edited)
        return 0;
    rf_autonode rf_node *before = rf_yaml_read("", text, strlen(text), &problems);
    rf_autonode rf_node *after = rf_yaml_read("", edited, strlen(edited), &problems);
    REQUIRE(before && after);

    /* Only the section that the edit names may differ. */
    const char *path = edits.items[0].path;
    rf_autofree char *section = rf_format("%.*s", (int)strcspn(path, ".["), path);
    for (const rf_node *child = before->children; child && child < before->children + before->count; child++)
        REQUIRE(rf_same(child->key, section) || child != rf_node_child(before, child->key) ||
                rf_node_same(child, rf_node_child(after, child->key)));
    if (edits.items[0].kind == RF_EDIT_SET && !strchr(path, '['))
        REQUIRE(rf_node_same(rf_node_find(after, path), edits.items[0].value));

    rf_autofree char *undone = rf_yaml_rewrite(edited, before, NULL);
    rf_autonode rf_node *again = undone ? rf_yaml_read("", undone, strlen(undone), &problems) : NULL;
    REQUIRE(!undone || rf_node_same(again, before));
    return 0;
}
