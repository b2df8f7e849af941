/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/stack.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/compose_stack.h"

json_t *rf_description_with_stack(const struct rf_node_guest *guest)
{
    json_t *description = rf_description(guest);
    rf_autojson json_t *stack = rf_stack_of(guest->node->profile, guest->asked, guest->recipe);
    json_t *directories = json_object_get(json_object_get(stack, "directories"), guest->asked->name);
    if (directories)
        json_object_set(description, "directories", directories);
    if (!stack || guest->asked->joins)
        return description;
    json_object_del(stack, "directories");
    json_object_del(stack, "warnings"); /* a reworded warning must not reconfigure the guest */
    /* As text, because cloud-init adds an alias for each key with a hyphen or a dot. */
    rf_autofree char *text = json_dumps(stack, JSON_COMPACT);
    json_object_set_new(description, "stack", json_string(text));
    return description;
}
