/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/base64.h"

#include "base/core/memory.h"

#include <openssl/evp.h>
#include <string.h>

char *rf_base64_encode(const void *data, size_t size)
{
    char *text = rf_alloc((size + 2) / 3 * 4 + 1);
    EVP_EncodeBlock((unsigned char *)text, data, (int)size);
    return text;
}

char *rf_base64_decode(const char *text, size_t *ret_size)
{
    if (!text || strlen(text) % 4)
        return NULL;
    const size_t length = strlen(text);
    rf_autofree char *data = rf_alloc(length / 4 * 3 + 1);
    int size = EVP_DecodeBlock((unsigned char *)data, (const unsigned char *)text, (int)length);
    if (length) /* OpenSSL counts the padding as data */
        size -= (text[length - 1] == '=') + (text[length - 2] == '=');
    rf_autosecret char *again = size < 0 ? NULL : rf_base64_encode(data, (size_t)size);
    if (!again || strcmp(again, text) != 0)
        return NULL;
    *ret_size = (size_t)size;
    return RF_STEAL(data);
}
