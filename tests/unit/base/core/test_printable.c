/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "tests/unit/unit.h"

static void controls_are_replaced_and_text_stays(void **state)
{
    (void)state;
    static const struct {
        const char *text, *shown;
    } rows[] = {
        {"", ""},
        {"Grüße € 日本 שלום 🙂", "Grüße € 日本 שלום 🙂"},
        {"a\033[2J\r\n\t\177z", "a [2J    z"},
        {"a\xc2\x9bz\xc2\x85\xc2\xa0", "a?z?\xc2\xa0"},
        {"a\xe2\x80\xaez\xe2\x80\xac \xe2\x81\xa6z\xe2\x81\xa9 \xe2\x80\x8f\xd8\x9c\xe2\x80\xa8", "a?z? ?z? ???"},
        {"f\xfcr \x9b \xc0\x9b \xed\xa0\x80 \xf4\x90\x80\x80 \xe2\x82", "f?r ? ?? ??? ???? ??"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *text = rf_strdup(rows[i].text);
        assert_string_equal(rf_printable(text), rows[i].shown);
    }
}

static void lines_keep_their_layout(void **state)
{
    (void)state;
    char text[] = "one\n\ttwo\r\033\xc2\x9b";
    assert_string_equal(rf_printable_lines(text), "one\n\ttwo  ?");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(controls_are_replaced_and_text_stays),
        cmocka_unit_test(lines_keep_their_layout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
