#include <formats/clause.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ADVICE "Expected milliseconds since 1970, or ISO 8601 such as 2026-12-15T10:00:00Z"

/* A released sentence for each code that a program decides by, with its arguments. A server of the
 * previous release still sends it. So if you reword its format, keep the old one under a second
 * code for one release, and decide by both. */
static const char *const RELEASED[][3] = {
    {"in_field", "field 12: column 1: unknown trait 'size'", "12|"},
    {"in_table_row", "row 12: column 'price': expected a list of keys", "12|"},
    {"needs_key_role", "export needs a key with the role admin", "export|admin|"},
    {"cluster_needs_upgrade",
     "the cluster has rules 24, which this release does not serve: run 'oneidctl upgrade' once all "
     "its processes have the new release",
     "24|"},
    {"conflict_outranked", "outranked: traits: 'a' keeps another value by its merge policy", ""},
    {"conflict_no_room", "no_room: the person has no room for another tag or element", ""},
    {"conflict_not_open", "not_open: task: the person has no open task of this name", ""},
    {"coupon_kind_ended", "coupon: the kind 'mug' has ended; give another one", "mug|"},
    {"model_lease_taken",
     "'again' is being trained by 'gateway-1'; wait until it ends, or for 30 seconds if that "
     "process was killed",
     "again|gateway-1|30|"},
    {"history_full",
     "the person has 16 MiB of history: look for a key that many people share, or send the event "
     "without its key",
     ""},
    {"row_name_for_key",
     "column 1: this is the name of a row in the table 'guides'; write its key 'g1'",
     "1|guides|g1|"},
    {"opt_out_lost", "the row names nobody. Its opt-out has not counted", ""},
    {"json_one_id_with_ids", "one_id: it counts only in an event without ids", ""},
    {"json_text_mended", "half a character or a NUL in a text: U+FFFD stands there instead", ""},
    {"level_in_earlier_row",
     "grant: another row gives this member a better level or a later end, which counts; give each "
     "member one row",
     ""},
    {"too_many_grants",
     "grant: the person has 2000 grants, which is the limit; look for a sender that repeats them, "
     "or a key that many people share",
     ""},
    {"at_column", "measure: column 7: unknown event 'a'; did you mean 'b'?",
     "7|unknown event 'a'|"},
    {"unknown_name", "column 7: unknown event 'step'; did you mean 'stop'?", "7|event|step|"},
    {"unknown_kind", "column 7: unknown identity namespace", "7|identity namespace|"},
    {"word_event", "event", ""},
    {"expression_over_limit",
     "column 9: expected at most 64 different functions of events in measures",
     "9|64||different functions of events in measures|"},
    {"expression_too_long", "column 1: expected at most 65536 bytes, found 70000", "65536|70000|"},
    {"too_many_terms", "column 9: expected at most 4096 terms", "9|4096|"},
    {"too_many_expanded_terms",
     "column 9: expected at most 50000 terms, including those of saved segments and computed "
     "traits",
     "9|50000|"},
    {"did_you_mean", "column 1: unknown trait 'ctiy'; did you mean 'city'?", "city|"},
    {"unknown_label", "column 3: unknown label: the other side gives a", "3|a|"},
    {"unknown_label_of_many", "column 3: unknown label: the other side gives a, b and more",
     "3|a, b|"},
    {"unknown_period_function",
     "column 1: unknown function; write week_of(d) or quarter_of(d) for the first day", "1|"},
    {"unknown_rounding_function",
     "column 1: unknown function; write floor(x + 0.5) to round, and -floor(-x) to round up", "1|"},
    {"expression_unknown_consent",
     "column 9: unknown consent; declare it under 'consents' in cluster.yml", "9|"},
    {"misspelt_reversal",
     "column 7: unknown event 'refund'; did you mean 'a.refund'? Sums of 'a' are net of it already",
     "7|refund|a.refund|a|"},
    {"misspelt_event_part", "column 3: unknown name 'lines'; did you mean 'a.line'?",
     "3|lines|a|line|"},
    {"misspelt_operand", "column 5: expected a date, found an unknown name; did you mean 'today'?",
     "5|a date|today|"},
    {"misspelt_case_result",
     "column 9: this result is no trait, but the one at column 4 is; did you mean 'a'? Write it",
     "9|4|a|Write it|"},
    {"field_as_trait", "column 1: unknown trait; did you mean order.shop?", "1|order|shop|"},
    {"invisible_character", "column 2: found an invisible character (U+200B); remove it", "200B|"},
    {"unusual_space", "column 2: found a special space (U+00A0); write a plain one",
     "special|00A0|"},
    {"wrong_character", "column 2: found '“' (U+201C); write '\"'", "“|201C|\"|"},
    {"character_needs_quotes", "column 2: found '★' (U+2605); put it in double quotes", "★|2605|"},
    {"event_time_too_early", "ts: 1970-01-21T19:15:36Z is before 2000-01-01 (earliest). " ADVICE,
     "ts|1970-01-21T19:15:36Z|2000-01-01||Expected milliseconds since 1970|"},
    {"event_time_in_future", "ts: about the year 58000 is more than a day from now. " ADVICE,
     "ts|about the year 58000||Expected milliseconds since 1970|"},
    {"choose_sheet", "a.xlsx: several sheets have cells; choose one with --sheet: 'a', 'b'",
     "several sheets have cells|'a'|"},
    {"sheet_needs_workbook", "a.csv: --sheet: this is not a workbook (.xlsx)", ""},
    {"column_passed_over",
     "no column names a person. Passed over 'a. b': masked. Passed over 'c': x", "a. b|masked|"},
};

static bool has(const char *text, const char *code)
{
    return clause_find(bytes_of_str(text), code, NULL);
}

static void test_released_sentences_keep_their_codes(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof RELEASED / sizeof *RELEASED; i++) {
        struct clause c;
        struct buf args = {0};
        if (!clause_find(bytes_of_str(RELEASED[i][1]), RELEASED[i][0], &c))
            fail_msg("%s is not found in: %s", RELEASED[i][0], RELEASED[i][1]);
        for (size_t k = 0; k < CLAUSE_ARGS_MAX && c.args[k].data; k++) {
            buf_put(&args, c.args[k].data, c.args[k].len);
            buf_put_u8(&args, '|');
        }
        buf_put_u8(&args, 0);
        assert_string_equal((const char *)args.data, RELEASED[i][2]);
        buf_free(&args);
    }
}

static void test_only_a_whole_clause_outside_quotes_counts(void **state)
{
    (void)state;
    assert_false(has("", CODE(in_field)));
    assert_false(has("the field 3: busy", CODE(in_field)));
    assert_false(has("field 3 is busy", CODE(in_field)));
    assert_false(has("field x: busy", CODE(in_field)));
    assert_false(has("unknown tag 'a: field 3: b'", CODE(in_field)));
    assert_false(has("no tag 'export needs a key with the role admin'", CODE(needs_key_role)));
    assert_false(has("unknown tag \"a; did you mean 'b'?\"", CODE(did_you_mean)));
    assert_false(has("event type", CODE(word_event)));
}

static void test_a_later_clause_does_not_begin_the_text(void **state)
{
    (void)state;
    struct bytes text = bytes_of_str("by: field 3: field 4: busy");
    struct clause c;
    assert_false(clause_begins(text, CODE(in_field), &c));
    assert_true(clause_find(text, CODE(in_field), &c));
    assert_int_equal(c.from, strlen("by: "));
    assert_int_equal(c.to, strlen("by: field 3"));
}

/* Such a text gets no parts, because the search of all formats gives up. */
static void test_no_rest_hides_the_first_clause(void **state)
{
    (void)state;
    char text[5000] = "field 3: ";
    for (size_t i = strlen("field 3: "); i < sizeof text; i++)
        text[i] = ", "[i % 2];
    assert_true(clause_begins(bytes_of(text, sizeof text), CODE(in_field), NULL));
}

static void test_any_of_several_codes_is_found(void **state)
{
    (void)state;
    static const char *const CODES[] = {CODE(in_field), CODE(did_you_mean), NULL};
    assert_true(clause_find_any(bytes_of_str("busy; did you mean 'a'?"), CODES, NULL));
    assert_false(clause_find_any(bytes_of_str("busy"), CODES, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_released_sentences_keep_their_codes),
        cmocka_unit_test(test_only_a_whole_clause_outside_quotes_counts),
        cmocka_unit_test(test_a_later_clause_does_not_begin_the_text),
        cmocka_unit_test(test_no_rest_hides_the_first_clause),
        cmocka_unit_test(test_any_of_several_codes_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
