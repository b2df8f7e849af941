/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/error.h"

#include "base/core/memory.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>

struct rf_error {
    enum rf_code code;
    unsigned kinds; /* with those of its causes */
    char *text;
    rf_error *cause;
};

static const struct {
    int errnum;
    enum rf_error_kind kind;
} errno_kinds[] = {{ENOENT, RF_ERROR_ABSENT},   {EACCES, RF_ERROR_DENIED}, {EROFS, RF_ERROR_READ_ONLY},
                   {EPERM, RF_ERROR_READ_ONLY}, {ENOSPC, RF_ERROR_FULL},   {EDQUOT, RF_ERROR_FULL}};

static void push(rf_error **err, enum rf_code code, char *text)
{
    if (!err) {
        free(text);
        return;
    }
    rf_error *link = rf_alloc(sizeof(*link));
    *link = (struct rf_error){.code = code, .kinds = *err ? (*err)->kinds : 0, .text = text, .cause = *err};
    *err = link;
}

int rf_fail(rf_error **err, enum rf_code code, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    push(err, code, rf_format_list(format, args));
    va_end(args);
    return -1;
}

int rf_fail_errno(rf_error **err, enum rf_code code, int errnum, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    rf_fail(err, code, "%s: %s", text, strerror(errnum));
    return rf_error_mark(err, rf_error_kinds_in(strerror(errnum)));
}

int rf_fail_as(rf_error **err, enum rf_code code, const rf_error *cause)
{
    push(err, code, rf_error_text(cause) ?: rf_strdup("unknown error"));
    return rf_error_mark(err, cause ? cause->kinds : 0);
}

int rf_fail_from(rf_error **err, enum rf_code code, const rf_error *cause, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_fail_as(err, code, cause);
    push(err, code, rf_format_list(format, args));
    va_end(args);
    return -1;
}

int rf_error_mark(rf_error **err, unsigned kinds)
{
    if (err && *err)
        (*err)->kinds |= kinds;
    return -1;
}

unsigned rf_error_kinds_in(const char *output)
{
    unsigned kinds = 0;
    for (size_t i = 0; i < RF_COUNT(errno_kinds); i++)
        if (strstr(output, strerror(errno_kinds[i].errnum)))
            kinds |= errno_kinds[i].kind;
    return kinds;
}

bool rf_error_has(const rf_error *err, unsigned kinds)
{
    return err && (err->kinds & kinds);
}

int rf_wrap(rf_error **err, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    push(err, err ? rf_error_code(*err) : RF_FAILED, rf_format_list(format, args));
    va_end(args);
    return -1;
}

enum rf_code rf_error_code(const rf_error *err)
{
    return err ? err->code : RF_OK;
}

char *rf_error_text(const rf_error *err)
{
    if (!err)
        return NULL;
    char *text = rf_strdup(err->text);
    for (const rf_error *link = err->cause; link; link = link->cause)
        rf_append(&text, ": %s", link->text);
    return text;
}

void rf_error_free(rf_error *err)
{
    while (err) {
        rf_error *cause = err->cause;
        free(err->text);
        free(err);
        err = cause;
    }
}
