/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * richtfest batch: the steps of one action of the web page, which must not end when the page is closed.
 * Standard input has the line {"commands": [{"words", "input"}], "uploads": [{"name", "size"}]}, and then the uploads.
 * The word {"upload": NAME} becomes that file's path. The files are deleted after the last command.
 */
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "installer/cli/frame.h"
#include "installer/cli/page/upload.h"

#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

static void insert_paths(json_t *words, const char *directory)
{
    for (size_t i = 0; directory && i < json_array_size(words); i++) {
        const char *name = rf_json_string(json_array_get(words, i), "upload");
        if (name)
            json_array_set_new(words, i, json_sprintf("%s/%s", directory, name));
    }
}

/* The command writes to this process's output itself, and is audited like any other. */
static int run_one(const json_t *command, rf_error **err)
{
    const json_t *words = json_object_get(command, "words");
    const char *input = rf_json_field(command, "input");
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_add(&argv, "richtfest");
    for (size_t i = 0; i < json_array_size(words); i++)
        rf_argv_add(&argv, json_string_value(json_array_get(words, i)) ?: "");
    rf_argv_add(&argv, NULL);

    rf_autofd int fd = memfd_create("input", MFD_CLOEXEC);
    if (fd < 0 || pwrite(fd, input, strlen(input), 0) != (ssize_t)strlen(input) || dup2(fd, STDIN_FILENO) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot pass the input on");
    pid_t pid;
    int status;
    const int failure = posix_spawn(&pid, "/proc/self/exe", NULL, NULL, (char *const *)argv.words, environ);
    if (failure || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
        return rf_fail_errno(err, RF_FAILED, failure ?: errno, "cannot run the next command");
    return WIFEXITED(status) ? WEXITSTATUS(status) : RF_FAILED;
}

static int receive(const json_t *uploads, struct rf_transfer *transfer, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    return rf_on_node_open_partly(&node, err) < 0 ? -1 : rf_upload_receive(node.model, uploads, transfer, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    rf_autosecret char *line = NULL;
    rf_autotransfer struct rf_transfer transfer = {0};
    size_t capacity = 0;
    (void)call;
    setbuf(stdin, NULL); /* the uploads are read from the descriptor */
    rf_autojson json_t *request = getline(&line, &capacity, stdin) > 0 ? json_loads(line, 0, NULL) : NULL;
    const json_t *commands = json_object_get(request, "commands"), *uploads = json_object_get(request, "uploads");
    if (!json_is_array(commands))
        return rf_fail(err, RF_USAGE, "expected a line of JSON with \"commands\", each with \"words\"");
    int status = json_array_size(uploads) ? receive(uploads, &transfer, err) : RF_OK;
    for (size_t i = 0; status == RF_OK && i < json_array_size(commands); i++) {
        insert_paths(json_object_get(json_array_get(commands, i), "words"), transfer.directory);
        status = run_one(json_array_get(commands, i), err);
    }
    return status;
}

const struct rf_subcommand rf_cmd_batch = {
    RF_HIDDEN_COMMAND("batch", "", run),
    .summary = "run the commands that standard input lists, until one fails",
    .effects = RF_GIVES_ROOT,
    .outlives_session = true,
};
