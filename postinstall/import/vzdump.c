/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/vzdump.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/run/child.h"
#include "postinstall/import/jail.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

enum { MAGIC_BYTES = 4, NOT_STARTED = 127 };

static const struct compression {
    const char *magic, *program;
} compressions[] = {{"\x28\xb5\x2f\xfd", "zstd"},
                    {"P*M\x18", "zstd"} /* from pzstd */,
                    {"\x1f\x8b\x08", "gzip"},
                    {"\x89LZO", "lzop"}};

struct rf_vzdump {
    int file;
    const char *program; /* NULL: not compressed */
    struct rf_child child;
    rf_vma *archive;
};

RF_GUARD(rf_vzdump, rf_vzdump_free);

void rf_vzdump_free(rf_vzdump *backup)
{
    if (!backup)
        return;
    rf_vma_free(backup->archive);
    rf_child_close(&backup->child);
    rf_guard_fd(&backup->file);
    free(backup);
}

/* It reads the open file, so the jail needs no access to that. */
static int start_decompressor(rf_vzdump *backup, rf_error **err)
{
    const struct rf_jail jail = {0};
    struct rf_command jailed = {0};
    rf_jail_confine(&jail, &jailed);
    const struct rf_child_command command = {.argv = RF_ARGV(backup->program, "-dc"),
                                             .stream = true,
                                             .input = backup->file,
                                             .confine = jailed.confine,
                                             .confinement = &jail};
    if (lseek(backup->file, 0, SEEK_SET) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the backup");
    return rf_child_start(&command, &backup->child, err);
}

/* Waits for its end. */
static int check_decompressor(rf_vzdump *backup, rf_error **err)
{
    if (!backup->program || !rf_child_wait(&backup->child, -1) || !backup->child.status)
        return 0;
    rf_autofree char *log = rf_child_text(backup->child.log);
    char *message = log + strspn(log, "\n");
    message[strcspn(message, "\n")] = '\0';
    if (backup->child.status == NOT_STARTED)
        return rf_fail(err, RF_FAILED, "cannot run %s; install the package %s", backup->program, backup->program);
    if (strstr(message, strerror(ENOTTY))) /* lzop prints a stale errno at an early end of its input */
        return rf_fail(err, RF_FAILED, "the file is truncated; copy it again");
    return rf_fail(err, RF_FAILED, "the file is truncated or damaged (%s); copy it again", rf_printable(message));
}

/* Returns 1 if the decompressed file begins like an archive. */
static int holds_archive(rf_vzdump *backup, rf_error **err)
{
    char magic[MAGIC_BYTES] = "";
    if (start_decompressor(backup, err) < 0)
        return -1;
    const bool empty = TEMP_FAILURE_RETRY(read(backup->child.out, magic, sizeof(magic))) <= 0;
    if (empty && check_decompressor(backup, err) < 0)
        return -1;
    rf_child_close(&backup->child);
    return memcmp(magic, RF_VMA_MAGIC, sizeof(magic)) == 0;
}

int rf_vzdump_open(const char *path, rf_vzdump **ret_backup, rf_error **err)
{
    RF_CLEANUP(rf_guard_rf_vzdump) rf_vzdump *backup = rf_alloc(sizeof(*backup));
    char magic[MAGIC_BYTES] = "";
    backup->file = open(path, O_RDONLY | O_CLOEXEC);
    if (backup->file < 0 || pread(backup->file, magic, sizeof(magic), 0) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    for (size_t i = 0; i < RF_COUNT(compressions); i++)
        if (memcmp(magic, compressions[i].magic, strlen(compressions[i].magic)) == 0)
            backup->program = compressions[i].program;
    const int found = backup->program ? holds_archive(backup, err) : memcmp(magic, RF_VMA_MAGIC, sizeof(magic)) == 0;
    if (found <= 0)
        return found;
    if (backup->program && start_decompressor(backup, err) < 0)
        return -1;
    backup->archive = rf_vma_open(backup->program ? backup->child.out : backup->file, err);
    *ret_backup = backup->archive ? RF_STEAL(backup) : NULL;
    return *ret_backup ? 1 : -1;
}

const rf_vma *rf_vzdump_archive(const rf_vzdump *backup)
{
    return backup->archive;
}

int rf_vzdump_read(rf_vzdump *backup, rf_vma_sink *sink, void *data, rf_error **err)
{
    return rf_vma_read(backup->archive, sink, data, err) < 0 ? -1 : check_decompressor(backup, err);
}
