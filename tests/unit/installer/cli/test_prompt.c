/* SPDX-License-Identifier: GPL-3.0-or-later */
/* At a terminal of its own. */
#include "installer/cli/prompt.h"
#include "tests/unit/unit.h"

#include <pty.h>
#include <signal.h>
#include <sys/wait.h>
#include <termios.h>
#include <utmp.h>

#define PROMPT "Recovery key: "

static bool echoes(int terminal)
{
    struct termios now;
    assert_int_equal(tcgetattr(terminal, &now), 0);
    return now.c_lflag & ECHO;
}

/* Somebody is asked, and types that. Returns the status of who asked: 0 where it got "key". */
static int type(const char *typed)
{
    int person, terminal, status;
    char shown[64] = "";
    assert_int_equal(openpty(&person, &terminal, NULL, NULL, NULL), 0);
    const pid_t asks = fork();
    if (asks == 0) {
        signal(SIGINT, SIG_DFL); /* a shell's background ignores it */
        login_tty(terminal);
        _exit(strcmp(rf_ask_secret(PROMPT), "key") != 0);
    }
    assert_int_equal(read(person, shown, sizeof(shown) - 1), strlen(PROMPT));
    assert_false(echoes(terminal));
    assert_int_equal(write(person, typed, strlen(typed)), strlen(typed));
    assert_int_equal(waitpid(asks, &status, 0), asks);
    assert_true(echoes(terminal));
    close(person);
    close(terminal);
    return status;
}

static void a_key_is_not_shown(void **state)
{
    (void)state;
    assert_int_equal(type("key\n"), 0);
}

static void who_gives_up_sees_again_what_is_typed(void **state)
{
    (void)state;
    const int status = type("ke\x03");
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGINT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_not_shown),
        cmocka_unit_test(who_gives_up_sees_again_what_is_typed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
