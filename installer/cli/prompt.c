/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/prompt.h"

#include "base/core/memory.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <termios.h>

static char *read_line(void)
{
    enum { LINE = 1024 };
    char *line = rf_alloc(LINE);
    if (!fgets(line, LINE, stdin))
        line[0] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    return line;
}

static void show_again(struct termios *before)
{
    tcsetattr(STDIN_FILENO, TCSANOW, before);
}

static void let_through(sigset_t *before)
{
    sigprocmask(SIG_SETMASK, before, NULL);
}

/* False: a signal came first. It is only looked at, and so still to come. */
static bool wait_for_line(const sigset_t *held)
{
    rf_autofd int signals = signalfd(-1, held, SFD_CLOEXEC);
    struct pollfd both[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    while (poll(both, RF_COUNT(both), -1) < 0)
        ;
    return !both[1].revents;
}

char *rf_ask_secret(const char *prompt)
{
    static const int ends[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    struct termios before, hidden;
    sigset_t held, others;
    if (tcgetattr(STDIN_FILENO, &before) < 0)
        return read_line();
    sigemptyset(&held);
    for (size_t i = 0; i < RF_COUNT(ends); i++)
        sigaddset(&held, ends[i]);
    sigprocmask(SIG_BLOCK, &held, &others);
    RF_CLEANUP(let_through) sigset_t passed = others; /* after the terminal */
    RF_CLEANUP(show_again) struct termios shown = before;
    hidden = before;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
    fputs(prompt, stderr);
    char *line = wait_for_line(&held) ? read_line() : rf_strdup("");
    fputs("\n", stderr);
    return line;
}

int rf_print_qr_code(rf_runner *runner, const char *text, rf_error **err)
{
    const struct rf_command command = {
        .argv = RF_ARGV("qrencode", "--type=ansiutf8"), .input = text, .input_size = strlen(text), .secret = true};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    fputs(result.out, stdout);
    explicit_bzero(result.out, result.out_size);
    return 0;
}

char *rf_ask(const char *question, unsigned seconds)
{
    fputs(question, stdout);
    fflush(stdout);
    const bool answered = poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, (int)seconds * 1000) > 0;
    char *line = answered ? read_line() : rf_strdup("");
    if (!answered || feof(stdin) || !isatty(STDIN_FILENO))
        puts("");
    line[strcspn(line, " ")] = '\0';
    return line;
}

int rf_add_qr_code(rf_runner *runner, json_t *document, const char *text, rf_error **err)
{
    struct rf_command command = {.argv = RF_ARGV("qrencode", "--type=ascii", "--margin=0"),
                                 .input = text,
                                 .input_size = strlen(text),
                                 .secret = true};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    json_t *rows = json_array();
    for (char *rest = result.out, *row; (row = strsep(&rest, "\n")) && *row;) {
        const size_t width = strlen(row) / 2; /* qrencode prints each module twice */
        for (size_t i = 0; i < width; i++)
            row[i] = row[2 * i] == '#' ? '1' : '0';
        json_array_append_new(rows, json_stringn(row, width));
    }
    explicit_bzero(result.out, result.out_size);
    return json_object_set_new(document, "qr", rows);
}
