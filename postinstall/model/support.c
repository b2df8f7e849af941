/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/support.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>

enum { NOTICE_SECONDS = 62 * 24 * 3600, RELEASES_MAX = 1 << 16, COLUMN_EOL = 5, COLUMN_EOL_LTS = 6 };

/* Long-term support uses the same security archive. 0 if the row has no date yet. */
static time_t end_in(char *row)
{
    time_t end = 0;
    const char *cell;
    for (unsigned column = 0; column <= COLUMN_EOL_LTS && (cell = strsep(&row, ",")); column++) {
        struct tm day = {0};
        if (column >= COLUMN_EOL && strptime(cell, "%F", &day))
            end = timegm(&day);
    }
    return end;
}

json_t *rf_debian_support(const char *root)
{
    rf_autofree char *file = rf_format("%s/etc/debian_version", root), *version = rf_read_line(file), *table = NULL;
    rf_autofree char *path = rf_format("%s/usr/share/distro-info/debian.csv", root);
    if (!version || rf_read_file(path, RELEASES_MAX, &table, NULL, NULL) < 0)
        return NULL;
    version[strcspn(version, ".")] = '\0';
    for (char *rest = table, *row; (row = strsep(&rest, "\n"));) {
        const time_t end = rf_starts_with(row, version) && row[strlen(version)] == ',' ? end_in(row) : 0;
        if (end)
            return json_pack("{s:s,s:s,s:I}", "name", "Debian", "version", version, "end_of_support", (json_int_t)end);
    }
    return NULL;
}

char *rf_support_warning(time_t end, time_t now)
{
    char day[32];
    struct tm utc;
    if (end <= 0 || end - NOTICE_SECONDS > now || !gmtime_r(&end, &utc) || !strftime(day, sizeof(day), "%F", &utc))
        return NULL;
    return rf_format("%s its end of support on %s", end <= now ? "reached" : "reaches", day);
}
