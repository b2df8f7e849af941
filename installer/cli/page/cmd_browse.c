// SPDX-License-Identifier: GPL-3.0-or-later
/*
 * richtfest backup browse and download: the web page's file browser.
 * The first line printed is {"disks"}. Each line read is {"path" or "name", "disk", "download"}, and is answered with a
 * line as from rf_backup_files, or {"error"}. After a copy, "download" is the argument for `richtfest download`.
 */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/node/backup_command.h"
#include "installer/cli/page/transfer.h"
#include "installer/run/audit.h"
#include "postinstall/backup/open.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/restore/files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <string.h>

enum { IDLE_SECONDS = 600 }; /* restore tests wait for the helper VM */

struct browser {
    const char *guest;
    rf_file_reader *reader;
    struct rf_transfer transfer;
    unsigned downloads;
};

static void browser_close(struct browser *browser)
{
    rf_file_reader_free(browser->reader);
    rf_transfer_close(&browser->transfer);
}

static void print_line(json_t *answer)
{
    json_dumpf(answer, stdout, JSON_COMPACT);
    puts("");
    fflush(stdout);
    json_decref(answer);
}

static json_t *answer_request(struct browser *browser, const json_t *asked)
{
    rf_autoerror rf_error *error = NULL;
    const char *name = rf_json_string(asked, "name"), *path = name ? NULL : rf_json_string(asked, "path") ?: "/";
    rf_autofree char *output = path && rf_json_true(asked, "download")
                                   ? rf_format("%s/%u", browser->transfer.directory, ++browser->downloads)
                                   : NULL;
    const struct rf_files_request request = {path, name, (size_t)rf_json_integer(asked, "disk", 0), output};
    json_t *answer = rf_file_reader_ask(browser->reader, &request, &error);
    if (answer && output) {
        rf_autofree char *message = rf_format("copied %s from a backup of %s", path, browser->guest);
        rf_audit_record(NULL, "backup-download", message);
        json_object_set_new(answer, "download", json_string(output + strlen(RF_TRANSFER_DIR "/")));
    }
    rf_autofree char *why = rf_error_text(error);
    return answer ?: json_pack("{s:o}", "error", json_string(why) ?: json_string("the backup cannot be read"));
}

/* The page waits for each answer, so no request hides in the stream's buffer. */
static json_t *read_request(void)
{
    rf_autofree char *line = NULL;
    size_t capacity = 0;
    struct pollfd input = {STDIN_FILENO, POLLIN, 0};
    const bool waiting = TEMP_FAILURE_RETRY(poll(&input, 1, IDLE_SECONDS * 1000)) > 0;
    return waiting && getline(&line, &capacity, stdin) > 0 ? json_loads(line, 0, NULL) : NULL;
}

static int browse(struct rf_call *call, rf_error **err)
{
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    RF_CLEANUP(browser_close) struct browser browser = {.guest = call->words[0]};
    if (rf_backup_open(&command.backup, RF_BACKUP_READ, err) < 0 || rf_transfer_open(&browser.transfer, err) < 0)
        return -1;
    const json_t *snapshot = rf_backup_choose(&command.backup, browser.guest, call->words[1], err);
    rf_autofree char *scratch = rf_format("%s/output", browser.transfer.directory);
    const uint64_t limit = rf_pool_room_left(call->node.model, RF_MAIN_POOL) / 2; /* the scratch file, and its copy */
    browser.reader =
        snapshot ? rf_file_reader_open(&command.backup, rf_json_string(snapshot, "id"), scratch, limit, err) : NULL;
    if (!browser.reader)
        return -1;
    print_line(json_pack("{s:i}", "disks", (int)rf_file_reader_disks(browser.reader)));
    for (json_t *asked; (asked = read_request()); json_decref(asked))
        print_line(answer_request(&browser, asked));
    return 0;
}

const struct rf_subcommand rf_cmd_backup_browse = {
    RF_HIDDEN_COMMAND("backup browse", "GUEST ID", browse),
    .summary = "answer the web page's requests for files in a backup",
    .words = {2, 2, "expected a guest and a backup"},
    .access = RF_ACCESS_PARTLY,
    .effects = RF_READS_GUEST,
    .outlives_session = true,
};

/* The file is unlinked first, so that a cancelled download leaves nothing. */
static int download(struct rf_call *call, rf_error **err)
{
    if (fnmatch("+([[:alnum:]])/+([0-9])", call->words[0], FNM_EXTMATCH) != 0)
        return rf_wrong_words(call);
    rf_autofree char *path = rf_format(RF_TRANSFER_DIR "/%s", call->words[0]);
    const int fd = open(path, O_RDONLY);
    if (fd >= 0 && unlink(path) == 0 && dup2(fd, STDIN_FILENO) >= 0)
        execlp("cat", "cat", (char *)NULL);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot send %s", path);
}

const struct rf_subcommand rf_cmd_download = {
    RF_HIDDEN_COMMAND("download", "ID", download),
    .summary = "print and delete a file that 'backup browse' has copied",
    .words = {1, 1, "expected the id of a download"},
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_GUEST,
};
