/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest batch: the steps of one action of the web page, which must not end when the page is closed. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "installer/cli/frame.h"

#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { REQUEST_MAX = 4 * RF_PROFILE_MAX };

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

static int run(struct rf_call *call, rf_error **err)
{
    rf_autosecret char *text = NULL;
    (void)call;
    if (rf_read_fd(STDIN_FILENO, "standard input", REQUEST_MAX, &text, NULL, err) < 0)
        return -1;
    rf_autojson json_t *commands = json_loads(text, 0, NULL);
    if (!json_is_array(commands))
        return rf_fail(err, RF_USAGE, "expected a JSON array of commands, each with \"words\" and perhaps \"input\"");
    int status = RF_OK;
    for (size_t i = 0; status == RF_OK && i < json_array_size(commands); i++)
        status = run_one(json_array_get(commands, i), err);
    return status;
}

const struct rf_subcommand rf_cmd_batch = {
    RF_HIDDEN_COMMAND("batch", "", run),
    .summary = "run the commands that standard input lists, until one fails",
    .effects = RF_GIVES_ROOT,
    .outlives_session = true,
};
