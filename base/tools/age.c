/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/age.h"

#include "base/core/file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"

#include <string.h>

int rf_age_encrypt(rf_runner *runner, const char *directory, const char *recipients, const char *secret,
                   char **ret_armored, rf_error **err)
{
    char unique[RF_UUID_TEXT];
    rf_uuid_random(unique);
    rf_autotemporary char *file = rf_format("%s/recipients.%s", directory, unique);
    if (rf_make_dirs(directory, 0700, err) < 0 || rf_write_file(file, recipients, strlen(recipients), 0600, err) < 0)
        return -1;
    const struct rf_command command = {
        .argv = RF_ARGV("age", "--encrypt", "--armor", "--recipients-file", file),
        .input = secret,
        .input_size = strlen(secret),
    };
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return rf_wrap(err, "cannot encrypt to the admins' keys");
    *ret_armored = RF_STEAL(result.out);
    return 0;
}
