/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/admin_edit.h"

#include "base/core/memory.h"
#include "profiles/yaml/rewrite.h"

#include <string.h>

static const rf_node *admins_of(const rf_node *root)
{
    const rf_node *node = root ? rf_node_child(root, "node") : NULL;
    return node ? rf_node_child(node, "admins") : NULL;
}

const rf_node *rf_admin_entry(const rf_node *root, const char *name)
{
    const rf_node *admins = admins_of(root);
    for (size_t i = 0; admins && i < admins->count; i++) {
        const rf_node *own = rf_node_child(&admins->children[i], "name");
        if (own && own->text && strcmp(own->text, name) == 0)
            return &admins->children[i];
    }
    return NULL;
}

char *rf_admin_delete(const char *text, const rf_node *root, const rf_node *entry)
{
    rf_autonode rf_node *wanted = rf_alloc(sizeof(*wanted));
    rf_node_assign(wanted, root);
    rf_node *admins = (rf_node *)admins_of(wanted);
    if (admins->count > 1)
        rf_node_remove(admins, &admins->children[entry - admins_of(root)->children]);
    else if (admins_of(root)->flow) /* `[]` would also remove the admins of included files */
        rf_node_remove((rf_node *)rf_node_child(wanted, "node"), admins);
    else
        rf_node_assign(admins, &(rf_node){.text = (char *)"", .plain = true});
    return rf_yaml_rewrite(text, wanted, NULL);
}
