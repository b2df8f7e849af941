/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_log.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#define HEAD "/audit.head" /* the link after the last entry, which reveals a truncated log */
#define LINK "{\"previous\":\"%s\",\"number\":%lld"

enum { ROTATE_BYTES = 4 << 20, FILE_MAX = 2 * ROTATE_BYTES, TAIL = 32 << 10 };

struct link {
    char previous[RF_SHA256_HEX];
    json_int_t number;
};

static const struct link first = {"0", 1};

/* Without a JSON parser, because `status` follows the whole chain. */
static bool link_of(const char *line, struct link *ret_link)
{
    char start[128] = "";
    memcpy(start, line, strnlen(line, sizeof(start) - 1));
    return sscanf(start, "{\"previous\":\"%64[0-9a-f]\",\"number\":%15lld", ret_link->previous, &ret_link->number) == 2;
}

/* Whether the line continues the chain at *next, which moves past it. */
static bool follow(const char *line, size_t length, struct link *next)
{
    struct link own = {.number = next->number};
    const bool fits = link_of(line, &own) && own.number == next->number && strcmp(own.previous, next->previous) == 0;
    rf_sha256(line, length, next->previous);
    next->number = own.number + 1;
    return fits;
}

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
static struct link head_of(const char *state, const char *tail)
{
    rf_autofree char *path = rf_format("%s" HEAD, state), *text = rf_read_line(path);
    struct link head = first;
    if (text && !link_of(text, &head))
        head = first;
    for (const char *end; (end = strchr(tail, '\n')); tail = end + 1) {
        struct link next = head;
        if (follow(tail, (size_t)(end - tail), &next))
            head = next;
    }
    return head;
}

static int append(const char *state, int fd, const json_t *entry, rf_error **err)
{
    rf_autofree char *tail = rf_alloc(TAIL + 1), *path = rf_format("%s" HEAD, state);
    const off_t size = lseek(fd, 0, SEEK_END);
    const ssize_t got = pread(fd, tail, TAIL, size > TAIL ? size - TAIL : 0);
    struct link head = head_of(state, tail);
    rf_autofree char *members = json_dumps(entry, JSON_COMPACT | JSON_EMBED);
    rf_autofree char *line =
        rf_format(LINK ",\"time\":%lld,%s}", head.previous, head.number, (long long)time(NULL), members);
    if (dprintf(fd, "%s%s\n", got > 0 && tail[got - 1] != '\n' ? "\n" : "", line) < 0 || fdatasync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write the audit log");
    follow(line, strlen(line), &head);
    rf_autofree char *next = rf_format(LINK "}\n", head.previous, head.number);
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
    if (lseek(fd, 0, SEEK_END) > ROTATE_BYTES && rename(path, older) < 0)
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
    const struct link head = head_of(state, lines + (length > TAIL ? length - TAIL : 0));
    rf_append(&lines, LINK "}\n", head.previous, head.number);
    return RF_STEAL(lines);
}

/* Only a log that is long enough to have been rotated may lack its beginning. */
static struct link start_of(const char *lines)
{
    struct link link = first;
    return strlen(lines) > ROTATE_BYTES && link_of(lines, &link) ? link : first;
}

json_t *rf_audit_entries(const char *lines)
{
    json_t *entries = json_array();
    struct link next = start_of(lines);
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
        const bool fits = follow(lines, (size_t)(end - lines), &next);
        rf_autojson json_t *entry = json_loadb(lines, (size_t)(end - lines), 0, NULL);
        if (!rf_json_string(entry, "action"))
            continue;
        json_object_update_new(entry, json_pack("{s:s,s:o*}", "hash", next.previous, "gap", fits ? NULL : json_true()));
        json_array_append(entries, entry);
    }
    return entries;
}

json_int_t rf_audit_gap(const char *lines)
{
    static const char acknowledged[] = ",\"action\":\"" RF_AUDIT_ACKNOWLEDGED "\"";
    struct link next = start_of(lines);
    json_int_t gap = 0;
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
        if (!follow(lines, (size_t)(end - lines), &next) && !gap)
            gap = next.number > 1 ? next.number - 1 : 1;
        if (gap && memmem(lines, (size_t)(end - lines), acknowledged, strlen(acknowledged)))
            gap = 0;
    }
    return gap;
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

json_t *rf_audit_status(const char *state)
{
    rf_autofree char *lines = rf_audit_read(state, NULL);
    const json_int_t gap = lines ? rf_audit_gap(lines) : 1;
    rf_autofree char *message =
        rf_format("entries of the audit log before number %lld are missing or altered; find the "
                  "cause, then run 'sudo richtfest audit --acknowledge'",
                  gap);
    return json_pack("{s:[o*]}", "problems",
                     gap ? json_pack("{s:s,s:s,s:b}", "key", "audit/gap", "message", message, "fails", true) : NULL);
}
