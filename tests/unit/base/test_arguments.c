#include <base/arguments.h>
#include <base/server_options.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { WORDS_MAX = 16, FOR_A = 1, FOR_B = 2 };

struct values {
    bool is_quiet;
    const char *config, *key, *json, *list[2];
    size_t n_list;
    uint32_t limit, small;
    uint64_t large;
    double share;
};

#define AT(name) .field = offsetof(struct values, name)

static const struct argument_row ROWS[] = {
    {"quiet", ARGUMENT_FLAG, AT(is_quiet), .letter = 'q'},
    {NULL, ARGUMENT_TEXT, AT(config), .letter = 'c'},
    {"key", ARGUMENT_TEXT_ONCE, AT(key), FOR_A},
    {"list", ARGUMENT_LIST, AT(list), FOR_A | FOR_B, 2, .count = offsetof(struct values, n_list)},
    {"limit", ARGUMENT_POSITIVE, AT(limit), .max = 9},
    {"small", ARGUMENT_U32, AT(small)},
    {"large", ARGUMENT_U64, AT(large)},
    {"share", ARGUMENT_REAL, AT(share)},
    {"json", ARGUMENT_TEXT_OPTIONAL, AT(json)},
};

static char *argv[WORDS_MAX];
static struct arguments a;
static struct values v;

/* Fills argv with the words of the line, and returns their number. */
static int split(const char *line)
{
    static char text[200];
    char *rest;
    int argc = 0;
    (void)snprintf(text, sizeof text, "program %s", line);
    for (char *w = strtok_r(text, " ", &rest); w; w = strtok_r(NULL, " ", &rest))
        argv[argc++] = w;
    argv[argc] = NULL;
    return argc;
}

/* One letter for each step: Word, Option, Unknown, Missing value, Bad value, Twice. */
static const char *steps_of(enum argument_syntax syntax, const char *line)
{
    static char steps[WORDS_MAX];
    static struct argument_table table = {.rows = ROWS, .n_rows = sizeof ROWS / sizeof *ROWS};
    enum argument_step step;
    size_t n = 0;
    table.syntax = syntax;
    v = (struct values){0};
    arguments_init(&a, &table, split(line), argv, &v);
    do {
        step = arguments_next(&a);
        steps[n++] = "\0WOUMBT"[step];
    } while (step == ARGUMENT_WORD || step == ARGUMENT_OPTION);
    steps[n] = '\0';
    return steps;
}

static void test_each_syntax_has_its_spellings(void **state)
{
    (void)state;
    static const struct {
        const char *line, *steps[3]; /* plain, exact, getopt */
    } CASES[] = {
        {"", {"", "", ""}},
        {"x -q - --key k y", {"WOWOW", "WOWOW", "WOWOW"}},
        {"--key=k", {"U", "O", "O"}},
        {"--key=", {"U", "O", "O"}},
        {"--ke k", {"U", "U", "O"}},
        {"--keys k", {"U", "U", "U"}},
        {"--li 1", {"U", "U", "U"}},
        {"-cfile", {"U", "U", "O"}},
        {"-qc file", {"U", "U", "OO"}},
        {"-x", {"U", "U", "U"}},
        {"--quiet=1", {"U", "B", "U"}},
        {"-q -- -q -- x", {"OU", "OWWW", "OWWW"}},
        {"--", {"U", "", ""}},
        {"--key -- -q", {"OO", "OO", "OO"}},
        {"x --key", {"WM", "WM", "WM"}},
        {"-c", {"M", "M", "M"}},
        {"--key a --key b", {"OT", "OT", "OT"}},
        {"--list a --list b --list c", {"OOB", "OOB", "OOB"}},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        for (enum argument_syntax s = ARGUMENTS_PLAIN; s <= ARGUMENTS_GETOPT_QUIET; s++) {
            const char *steps = steps_of(s, CASES[i].line);
            if (strcmp(steps, CASES[i].steps[s]) != 0)
                fail_msg("'%s' in syntax %d: %s", CASES[i].line, (int)s, steps);
        }
    }
}

static void test_values_reach_their_fields(void **state)
{
    (void)state;
    for (enum argument_syntax s = ARGUMENTS_EXACT; s <= ARGUMENTS_GETOPT; s++) {
        assert_string_equal(steps_of(s, "-c a -c b -q --key=x=y --list -1 --list=2 --limit=9 "
                                        "--small=0 --large=18446744073709551615 --share=.5"),
                            "OOOOOOOOOO");
        assert_string_equal(v.config, "b");
        assert_true(v.is_quiet);
        assert_string_equal(v.key, "x=y");
        assert_int_equal(v.n_list, 2);
        assert_string_equal(v.list[0], "-1");
        assert_string_equal(v.list[1], "2");
        assert_int_equal(v.limit, 9);
        assert_true(v.large == UINT64_MAX);
        assert_true(v.share > 0.49 && v.share < 0.51);
    }
}

static void test_bad_numbers_are_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "--limit=0",  "--limit=10", "--limit=",           "--limit=+1",
        "--limit=1x", "--large=-1", "--small=4294967296", "--large=18446744073709551616",
        "--share=-1", "--share=.",  "--share=1e12",       "--share=nan"};
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_string_equal(steps_of(ARGUMENTS_EXACT, BAD[i]), "B");
}

static void test_an_optional_value_is_no_option(void **state)
{
    (void)state;
    assert_string_equal(steps_of(ARGUMENTS_PLAIN, "--json -q"), "OO");
    assert_null(v.json);
    assert_string_equal(steps_of(ARGUMENTS_PLAIN, "--json file --json"), "OO");
    assert_string_equal(v.json, "file");
}

static void test_a_mistake_names_its_argument(void **state)
{
    (void)state;
    assert_string_equal(steps_of(ARGUMENTS_GETOPT_QUIET, "url -follow"), "WU");
    assert_string_equal(a.typed, "-follow");
    assert_string_equal(steps_of(ARGUMENTS_GETOPT_QUIET, "--ke"), "M");
    assert_string_equal(a.typed, "--ke");
    assert_string_equal(argument_name(a.row).text, "--key");
    assert_string_equal(steps_of(ARGUMENTS_GETOPT_QUIET, "-c"), "M");
    assert_string_equal(argument_name(a.row).text, "-c");
}

static void test_a_command_takes_the_rows_of_its_bits(void **state)
{
    (void)state;
    assert_string_equal(steps_of(ARGUMENTS_EXACT, "-q --list a --key k"), "OOO");
    assert_null(arguments_find_untaken(&a, FOR_A));
    assert_string_equal(arguments_find_untaken(&a, FOR_B)->name, "key");
}

static void test_a_server_needs_its_file_and_id(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "-c f",        "-n 1",         "-c f -n 0", "-c f -n 65536",
        "-c f -n 1 x", "-c f -n 1 -h", "-R",        "-cf -n1 -L loud"};
    struct server_options o;
    assert_true(server_options_parse(split("-n7 -c f -L warn -l log"), argv, 'n', false, &o));
    assert_int_equal(o.id, 7);
    assert_string_equal(o.config, "f");
    assert_string_equal(o.log, "log");
    assert_true(o.has_level && o.level == LOG_LEVEL_WARN);
    assert_true(server_options_parse(split("-R"), argv, 'g', true, &o));
    assert_true(o.lists_routes && !o.has_level);
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_false(server_options_parse(split(BAD[i]), argv, 'n', false, &o));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_syntax_has_its_spellings),
        cmocka_unit_test(test_values_reach_their_fields),
        cmocka_unit_test(test_bad_numbers_are_refused),
        cmocka_unit_test(test_an_optional_value_is_no_option),
        cmocka_unit_test(test_a_mistake_names_its_argument),
        cmocka_unit_test(test_a_command_takes_the_rows_of_its_bits),
        cmocka_unit_test(test_a_server_needs_its_file_and_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
