/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/memory.h"

#include <string.h>

void *rf_alloc(size_t size)
{
    void *memory = calloc(1, size ? size : 1);
    if (!memory)
        abort();
    return memory;
}

void *rf_array_add(void *array_pointer, size_t *count, size_t size)
{
    char **array = array_pointer;
    size_t used = *count;
    if ((used & (used - 1)) == 0) { /* 0, 1, 2, 4, 8 …: the capacity is used up */
        char *larger = reallocarray(*array, used ? used * 2 : 1, size);
        if (!larger)
            abort();
        *array = larger;
    }
    memset(*array + used * size, 0, size);
    *count = used + 1;
    return *array + used * size;
}

char *rf_strdup(const char *text)
{
    char *copy = text ? strdup(text) : NULL;
    if (text && !copy)
        abort();
    return copy;
}

char *rf_format_list(const char *format, va_list args)
{
    char *text = NULL;
    if (vasprintf(&text, format, args) < 0)
        abort();
    return text;
}

char *rf_format(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = rf_format_list(format, args);
    va_end(args);
    return text;
}

/* The capacity is the next power of two, so most calls of realloc(3) change nothing. */
static void append_bytes(char **text, size_t *length, const char *bytes, size_t size)
{
    size_t capacity = 16;
    *length = *text ? *length + strlen(*text + *length) : 0;
    while (capacity <= *length + size)
        capacity *= 2;
    char *longer = realloc(*text, capacity);
    if (!longer)
        abort();
    memcpy(longer + *length, bytes, size);
    *length += size;
    longer[*length] = '\0';
    *text = longer;
}

void rf_append(char **text, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *more = rf_format_list(format, args);
    va_end(args);
    append_bytes(text, &(size_t){0}, more, strlen(more));
}

void rf_append_at(char **text, size_t *length, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *more = rf_format_list(format, args);
    va_end(args);
    append_bytes(text, length, more, strlen(more));
}

char *rf_replace(const char *text, const char *from, const char *to)
{
    char *result = NULL;
    size_t length = 0;
    for (const char *at; (at = strstr(text, from)); text = at + strlen(from)) {
        append_bytes(&result, &length, text, (size_t)(at - text));
        append_bytes(&result, &length, to, strlen(to));
    }
    append_bytes(&result, &length, text, strlen(text));
    return result;
}

void rf_free_secret(char *secret)
{
    if (secret)
        explicit_bzero(secret, strlen(secret));
    free(secret);
}

bool rf_all_zero(const void *bytes, size_t size)
{
    const char *first = bytes;
    return !size || (!*first && memcmp(first, first + 1, size - 1) == 0);
}

bool rf_same(const char *left, const char *right)
{
    return left && right && strcmp(left, right) == 0;
}

bool rf_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}
