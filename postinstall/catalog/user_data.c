/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/user_data.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <unistd.h>

/* The default is part of the program, so that it is found wherever a recipe is stored. */
extern const char rf_default_user_data[];
__asm__(".pushsection .rodata\n"
        ".globl rf_default_user_data\n"
        "rf_default_user_data:\n"
        ".incbin \"postinstall/catalog/user-data.j2\"\n"
        ".byte 0\n"
        ".popsection\n");

char *rf_recipe_user_data(const rf_recipe *recipe, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/user-data.j2", recipe->directory);
    if (access(path, F_OK) < 0 && errno == ENOENT)
        return rf_strdup(rf_default_user_data);
    char *text = NULL;
    return rf_read_file(path, RF_RECIPE_MAX, &text, NULL, err) < 0 ? NULL : text;
}
