/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/emit.h"

#include "base/core/memory.h"

#include <yaml.h>

static int add_scalar(yaml_document_t *document, const char *text, bool plain)
{
    return yaml_document_add_scalar(document, NULL, (const yaml_char_t *)text, -1,
                                    plain ? YAML_PLAIN_SCALAR_STYLE : YAML_SINGLE_QUOTED_SCALAR_STYLE);
}

static int add_node(yaml_document_t *document, const rf_node *node)
{
    if (node->kind == RF_NODE_TEXT)
        return add_scalar(document, node->text, node->plain);
    const bool list = node->kind == RF_NODE_LIST;
    const int id = list ? yaml_document_add_sequence(document, NULL, YAML_BLOCK_SEQUENCE_STYLE)
                        : yaml_document_add_mapping(document, NULL, YAML_BLOCK_MAPPING_STYLE);
    for (size_t i = 0; i < node->count; i++) {
        const int value = add_node(document, &node->children[i]);
        if (list)
            yaml_document_append_sequence_item(document, id, value);
        else
            yaml_document_append_mapping_pair(document, id, add_scalar(document, node->children[i].key, true), value);
    }
    return id;
}

static int collect(void *text, unsigned char *bytes, size_t size)
{
    rf_append(text, "%.*s", (int)size, (const char *)bytes);
    return 1;
}

char *rf_yaml_emit(const rf_node *root)
{
    char *text = NULL;
    yaml_document_t document;
    RF_CLEANUP(yaml_emitter_delete) yaml_emitter_t emitter;
    /* The tree came from libyaml's parser, so only an allocation can fail. */
    if (!yaml_emitter_initialize(&emitter) || !yaml_document_initialize(&document, NULL, NULL, NULL, 1, 1))
        abort();
    yaml_emitter_set_output(&emitter, collect, &text);
    yaml_emitter_set_unicode(&emitter, 1);
    yaml_emitter_set_width(&emitter, -1);
    if (!add_node(&document, root) || !yaml_emitter_dump(&emitter, &document) || !yaml_emitter_close(&emitter))
        abort();
    return text;
}
