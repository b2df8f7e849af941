/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_log.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/printable.h"
#include "base/core/units.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

enum { FILE_MAX = 2 * RF_AUDIT_ROTATE_BYTES, TAIL = 32 << 10 };

static int lock(const char *state, int operation, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/audit.lock", state);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | (operation == LOCK_EX ? O_CREAT : 0), 0600);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    TEMP_FAILURE_RETRY(flock(fd, operation));
    return fd;
}

/* A crash or a full disk may have come between an entry and the head, so the head follows the end of the log. */
static struct rf_audit_link head_of(const char *state, const char *tail)
{
    rf_autofree char *path = rf_format("%s" RF_AUDIT_HEAD, state), *text = rf_read_line(path);
    struct rf_audit_link head = rf_audit_first;
    if (text && !rf_audit_link_of(text, &head))
        head = rf_audit_first;
    for (const char *end; (end = strchr(tail, '\n')); tail = end + 1) {
        struct rf_audit_link next = head;
        if (rf_audit_follow(tail, (size_t)(end - tail), &next))
            head = next;
    }
    return head;
}

static char *tail_of(int fd, bool *ret_torn)
{
    char *tail = rf_alloc(TAIL + 1);
    const off_t size = lseek(fd, 0, SEEK_END);
    const ssize_t got = pread(fd, tail, TAIL, size > TAIL ? size - TAIL : 0);
    if (ret_torn)
        *ret_torn = got > 0 && tail[got - 1] != '\n';
    return tail;
}

static int append(const char *state, int fd, const json_t *entry, rf_error **err)
{
    bool torn;
    rf_autofree char *tail = tail_of(fd, &torn), *path = rf_format("%s" RF_AUDIT_HEAD, state);
    struct rf_audit_link head = head_of(state, tail);
    rf_autofree char *members = json_dumps(entry, JSON_COMPACT | JSON_EMBED);
    rf_autofree char *line =
        rf_format(RF_AUDIT_LINK ",\"time\":%lld,%s}", head.previous, head.number, (long long)time(NULL), members);
    if (dprintf(fd, "%s%s\n", torn ? "\n" : "", line) < 0 || fdatasync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write the audit log");
    rf_audit_follow(line, strlen(line), &head);
    rf_autofree char *next = rf_format(RF_AUDIT_LINK "}\n", head.previous, head.number);
    return rf_write_file(path, next, strlen(next), 0600, err);
}

int rf_audit_append(const char *state, const json_t *entry, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_AUDIT_FILE, state), *older = rf_format("%s.1", path);
    rf_autofd int held = lock(state, LOCK_EX, err);
    if (held < 0)
        return -1;
    rf_autofd int fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    if (append(state, fd, entry, err) < 0)
        return -1;
    if (lseek(fd, 0, SEEK_END) > RF_AUDIT_ROTATE_BYTES && rename(path, older) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", path);
    return 0;
}

char *rf_audit_read(const char *state, rf_error **err)
{
    static const char *const suffixes[] = {".1", ""};
    rf_autofd int held = lock(state, LOCK_SH, NULL); /* there is none before the first entry */
    rf_autofree char *lines = rf_strdup("");
    for (size_t i = 0; i < RF_COUNT(suffixes); i++) {
        rf_autofree char *path = rf_format("%s" RF_AUDIT_FILE "%s", state, suffixes[i]), *text = NULL;
        size_t size = 0;
        if (rf_exists(path) && rf_read_file(path, FILE_MAX, &text, &size, err) < 0)
            return NULL;
        for (char *zero = text; size && (zero = memchr(zero, 0, size - (size_t)(zero - text)));)
            *zero = ' '; /* a damaged line must not hide the later ones */
        if (size)
            rf_append(&lines, "%s%s", text, text[size - 1] == '\n' ? "" : "\n");
    }
    const size_t length = strlen(lines);
    const struct rf_audit_link head = head_of(state, lines + (length > TAIL ? length - TAIL : 0));
    rf_append(&lines, RF_AUDIT_LINK "}\n", head.previous, head.number);
    return RF_STEAL(lines);
}

bool rf_audit_repeats(const char *state, const json_t *entry, time_t since)
{
    rf_autofree char *path = rf_format("%s" RF_AUDIT_FILE, state);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    rf_autofree char *tail = tail_of(fd, NULL);
    bool found = false;
    for (char *rest = tail, *line; (line = strsep(&rest, "\n")) && rest;) {
        rf_autojson json_t *logged = json_loads(line, 0, NULL), *merged = json_copy(logged);
        const json_int_t when = rf_json_integer(logged, "time", 0);
        json_object_update(merged, (json_t *)entry);
        found &= json_equal(json_object_get(logged, "action"), json_object_get(entry, "action"));
        found |= when >= since && when <= time(NULL) && json_equal(logged, merged);
    }
    return found;
}

char *rf_audit_entry_text(const json_t *entry)
{
    rf_autofree char *date = rf_date_text(rf_json_integer(entry, "time", 0));
    return rf_printable(rf_format("%5lld  %s  %-10s  %-15s  %-19.19s  %s%s", rf_json_integer(entry, "number", 0), date,
                                  rf_json_string(entry, "admin") ?: "-", rf_json_string(entry, "source") ?: "-",
                                  rf_json_string(entry, "key") ?: "-",
                                  json_object_get(entry, "gap") ? "[AFTER A GAP] " : "",
                                  rf_json_string(entry, "message") ?: ""));
}
