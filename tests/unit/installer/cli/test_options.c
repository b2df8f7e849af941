/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/options.h"
#include "tests/unit/unit.h"

struct asked {
    const char *output, *profile, *profile_url;
    bool json, refresh;
};

static const struct rf_option known[] = {RF_OPTION_TEXT(struct asked, output, "output", "FILE", "where to"),
                                         RF_OPTION_TEXT(struct asked, profile, "profile", "FILE", "embedded"),
                                         RF_OPTION_TEXT(struct asked, profile_url, "profile-url", "URL", "fetched"),
                                         RF_OPTION_FLAG(struct asked, json, "json", "for programs"),
                                         RF_OPTION_FLAG(struct asked, refresh, "refresh", "anew"),
                                         {0}};

/* The words of a command line, which getopt_long may reorder. */
#define ARGV(...) ((char *[]){(char *)"command", __VA_ARGS__, NULL})

static int parse(char **argv, struct asked *asked, char ***ret_words, rf_error **err)
{
    int argc = 0;
    while (argv[argc])
        argc++;
    return rf_options_parse(known, argc, argv, asked, ret_words, err);
}

static void options_stand_anywhere(void **state)
{
    (void)state;
    struct asked asked = {.output = "default", .refresh = true};
    char **words = NULL;
    assert_int_equal(
        parse(ARGV("one", "--json", "two", "--profile=p.yaml", "-", "--", "--three"), &asked, &words, NULL), 4);
    assert_string_equal(words[0], "one");
    assert_string_equal(words[1], "two");
    assert_string_equal(words[2], "-");
    assert_string_equal(words[3], "--three");
    assert_string_equal(asked.output, "default");
    assert_string_equal(asked.profile, "p.yaml");
    assert_null(asked.profile_url);
    assert_true(asked.json);
    assert_true(asked.refresh);
}

static void the_last_one_counts_and_may_be_shortened(void **state)
{
    (void)state;
    struct asked asked = {0};
    char **words = NULL;
    assert_int_equal(parse(ARGV("--output", "a", "--out", "b", "--profile-u", "u"), &asked, &words, NULL), 0);
    assert_string_equal(asked.output, "b");
    assert_string_equal(asked.profile_url, "u");
    assert_null(asked.profile);
    /* and again in the same process: nothing is left of the last call */
    assert_int_equal(parse(ARGV("x", "--json"), &asked, &words, NULL), 1);
    assert_true(asked.json);
}

static void each_slip_is_said(void **state)
{
    (void)state;
    static const struct {
        const char *words[3], *said;
    } rows[] = {
        {{"x", "--profil-url=http://u:pw@h/", "y"}, "unknown option `--profil-url`; did you mean `--profile-url`?"},
        {{"--jsno", "x"}, "unknown option `--jsno`; did you mean `--json`?"},
        {{"x", "--frobnicate"}, "unknown option `--frobnicate`"},
        {{"--pro", "x"}, "option `--pro` is ambiguous; use its full name"},
        {{"x", "-o", "y"}, "unknown option `-o`; only long options (--name) are supported"},
        {{"x", "-oj"}, "unknown option `-o`; only long options (--name) are supported"},
        {{"x", "--output"}, "`--output` requires a value: --output FILE"},
        {{"x", "--output="}, "`--output` requires a value: --output FILE"},
        {{"--output", "", "x"}, "`--output` requires a value: --output FILE"},
        {{"--json=yes", "x"}, "`--json` takes no value"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct asked asked = {0};
        char **words = NULL;
        rf_error *error = NULL;
        char *const *w = (char *const *)rows[i].words;
        assert_int_equal(parse(ARGV(w[0], w[1], w[2]), &asked, &words, &error), -1);
        assert_int_equal(rf_error_code(error), RF_USAGE);
        assert_error(error, rows[i].said);
    }
}

static void a_command_without_options(void **state)
{
    (void)state;
    char **words = NULL;
    rf_error *error = NULL;
    assert_int_equal(rf_options_parse(NULL, 2, ARGV("x"), NULL, &words, NULL), 1);
    assert_string_equal(words[0], "x");
    assert_int_equal(rf_options_parse(NULL, 2, ARGV("--json"), NULL, &words, &error), -1);
    assert_error(error, "unknown option `--json`");
    rf_autofree char *text = rf_options_text(NULL);
    assert_string_equal(text, "");
}

static void help_is_aligned(void **state)
{
    (void)state;
    rf_autofree char *text = rf_options_text(known);
    assert_string_equal(text, "  --output FILE       where to\n"
                              "  --profile FILE      embedded\n"
                              "  --profile-url URL   fetched\n"
                              "  --json              for programs\n"
                              "  --refresh           anew\n");
}

static void a_scan_sees_the_effects_even_in_a_wrong_command_line(void **state)
{
    (void)state;
    static const struct rf_option rows[] = {
        RF_OPTION_TEXT(struct asked, output, "output", "FILE", "where to", .effects = 1),
        RF_OPTION_FLAG(struct asked, refresh, "repair", "anew", .effects = 2),
        RF_OPTION_FLAG(struct asked, refresh, "mend", "same as --repair"),
        RF_OPTION_FLAG(struct asked, json, "list", "only reads", .query = true, .effects = 4),
        RF_OPTION_JSON("for programs"),
        {0}};
    struct rf_options_given given = rf_options_scan(rows, 5, ARGV("--unknown", "word", "--me", "--json"));
    assert_true(given.effects == 2 && given.json && !given.query);
    given = rf_options_scan(rows, 6, ARGV("--output", "--json", "--list", "--", "--repair"));
    assert_true(given.effects == 5 && !given.json && given.query);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_stand_anywhere),
        cmocka_unit_test(a_scan_sees_the_effects_even_in_a_wrong_command_line),
        cmocka_unit_test(the_last_one_counts_and_may_be_shortened),
        cmocka_unit_test(each_slip_is_said),
        cmocka_unit_test(a_command_without_options),
        cmocka_unit_test(help_is_aligned),
    };
    return cmocka_run_group_tests_name("installer/options", tests, NULL, NULL);
}
