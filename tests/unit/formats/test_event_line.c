#include <formats/event_line.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

struct world {
    struct event_line *reader;
    struct complaint complaint;
};

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    w->reader = event_line_new();
    *state = w;
    return w->reader ? 0 : -1;
}

static int teardown(void **state)
{
    struct world *w = *state;
    event_line_free(w->reader);
    free(w);
    return 0;
}

static const struct oneid_event *read_text(struct world *w, const char *text)
{
    return event_line_read(w->reader, bytes_of_str(text), &w->complaint);
}

static void assert_str(struct oneid_str s, const char *expected)
{
    assert_int_equal(s.len, strlen(expected));
    assert_memory_equal(s.data, expected, s.len);
}

static void test_line_with_everything_becomes_an_event(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e = read_text(
        w, "{\"message_id\":\"m1\",\"ts\":1700000000123,\"source\":\"tmall\","
           "\"ids\":{\"phone\":\"13800138000\",\"openid\":[\"o1\",\"o2\"]},"
           "\"traits\":{\"city\":\"上海\",\"birth\":null,\"year\":1990,\"h\":1.5,\"s\":[\"a\"]},"
           "\"tags\":{\"add\":[\"vip\"],\"remove\":[\"new\",\"x\"]},\"counters\":{\"points\":120},"
           "\"event\":{\"name\":\"order\",\"amount\":99.5,\"category\":\"奶粉\",\"n\":null}} \r");
    assert_non_null(e);
    assert_str(e->message_id, "m1");
    assert_int_equal(e->ts_ms, 1700000000123);
    assert_str(e->source, "tmall");
    assert_int_equal(e->n_ids, 3);
    assert_string_equal(e->ids[0].ns, "phone");
    assert_str(e->ids[0].value, "13800138000");
    assert_string_equal(e->ids[2].ns, "openid");
    assert_str(e->ids[2].value, "o2");
    assert_int_equal(e->n_traits, 5);
    assert_int_equal(e->traits[0].type, ONEID_TEXT);
    assert_str(e->traits[0].text, "上海");
    assert_int_equal(e->traits[1].type, ONEID_NULL);
    assert_int_equal(e->traits[2].type, ONEID_INTEGER);
    assert_int_equal(e->traits[2].integer, 1990);
    assert_int_equal(e->traits[3].type, ONEID_REAL);
    assert_true(e->traits[3].real == 1.5);
    assert_int_equal(e->traits[4].type, ONEID_LIST);
    assert_str(e->traits[4].list[0], "a");
    assert_int_equal(e->n_tags_add, 1);
    assert_int_equal(e->n_tags_remove, 2);
    assert_str(e->tags_remove[1], "x");
    assert_int_equal(e->n_counters, 1);
    assert_string_equal(e->counters[0].name, "points");
    assert_int_equal(e->counters[0].integer, 120);
    assert_string_equal(e->name, "order");
    assert_int_equal(e->n_fields, 3);
    assert_int_equal(e->n_ignored, 0);
    assert_string_equal(e->fields[0].name, "amount");
    assert_str(e->fields[1].text, "奶粉");
}

static void test_numbers_as_identities_are_their_decimal_text(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e = read_text(
        w, "{\"message_id\":\"m\",\"ids\":{\"customer\":[17850,-3],\"phone\":13800138000}}");
    assert_non_null(e);
    assert_int_equal(e->n_ids, 3);
    assert_str(e->ids[0].value, "17850");
    assert_str(e->ids[1].value, "-3");
    assert_str(e->ids[2].value, "13800138000");
}

/* A number that was written with an exponent has perhaps lost digits: it stays one that shows it.
 */
static void test_numbers_with_a_point_as_identities(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e =
        read_text(w, "{\"message_id\":\"1e5\",\"ids\":{\"phone\":13900050001.0,\"a\":7.0},"
                     "\"add\":{\"p\":1}}");
    assert_non_null(e);
    assert_str(e->ids[0].value, "13900050001");
    assert_str(e->ids[1].value, "7");
    e = read_text(w, "{\"message_id\":\"m\",\"ids\":{\"phone\":1.39e10}}");
    assert_non_null(e);
    assert_str(e->ids[0].value, "1.39E+10");
}

static void test_plain_list_of_tags_adds_them(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e =
        read_text(w, "{\"message_id\":\"m\",\"ids\":{\"a\":\"b\"},\"tags\":[\"x\",\"y\"]}");
    assert_non_null(e);
    assert_int_equal(e->n_tags_add, 2);
    assert_int_equal(e->n_tags_remove, 0);
}

struct bad_line {
    const char *text, *reason;
};

#define HEAD "{\"message_id\":\"m\",\"ids\":{\"a\":\"secret\"},"

static void test_add_is_another_name_of_counters(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e = read_text(w, HEAD "\"add\":{\"p\":7},\"counters\":null}");
    assert_non_null(e);
    assert_int_equal(e->n_counters, 1);
    assert_int_equal(e->counters[0].integer, 7);
    assert_null(read_text(w, HEAD "\"add\":{\"p\":7},\"counters\":{\"q\":1}}"));
    assert_non_null(strstr(w->complaint.reason, "give only counters"));
}

static void test_bad_lines_say_what_is_wrong_without_values(void **state)
{
    struct world *w = *state;
    static const struct bad_line LINES[] = {
        {"", "ends too early"},
        {"{\"message_id\":\"m\",\"ids\":{\"a\":\"secret\"}", "ends too early"},
        {"secret", "not JSON"},
        {"[1]", "a JSON object is expected"},
        {"{\"message_id\":\"m\",\"ids\":{\"a\":\"secret\"}} x", "something follows"},
        {"{\"message_id\":\"m\"}", "at least one identity"},
        {"{\"message_id\":\"m\",\"ids\":{}}", "at least one identity"},
        {"{\"message_id\":\"m\",\"ids\":{\"a\":[]}}", "at least one identity"},
        {"{\"message_id\":\"m\",\"ids\":{\"a\":null,\"b\":true}}", "at least one identity"},
        {"{\"ids\":{\"a\":\"secret\"}}", "message_id is missing"},
        {"{\"message_id\":\"\",\"ids\":{\"a\":\"secret\"}}", "message_id is missing"},
        {"{\"message_id\":true,\"ids\":{\"a\":\"secret\"}}", "message_id: a text"},
        {HEAD "\"message_id\":\"n\"}", "twice"},
        {HEAD "\"ts\":true}", "ts: expected milliseconds"},
        {HEAD "\"traits\":{\"t\":1,\"t\":2}}", "twice"},
        {HEAD "\"event\":{\"amount\":1}}", "event: an object with a name"},
        {HEAD "\"event\":{\"name\":\"\"}}", "event: an object with a name"},
        {HEAD "\"counters\":[1]}", "counters: an object"},
        {"{\"ids\":{\"a\":\"secret\"},\"event\":\"login\"}", "message_id is missing"},
        {HEAD "\"event\":7}", "event: an object with a name"},
        {"{\"message_id\":\"m\",\"ids\":\"secret\"}", "ids: an object"},
        {"{\"message_id\":\"m\",\"ids\":{\"a\":\"\xFF\xFE\"}}", "not UTF-8"},
    };
    for (size_t i = 0; i < sizeof LINES / sizeof LINES[0]; i++) {
        if (read_text(w, LINES[i].text))
            fail_msg("taken: %s", LINES[i].text);
        if (!strstr(w->complaint.reason, LINES[i].reason))
            fail_msg("%s: %s", LINES[i].text, w->complaint.reason);
        assert_null(strstr(w->complaint.reason, "secret"));
    }
}

static void test_invalid_fields_are_skipped_and_reported(void **state)
{
    struct world *w = *state;
    static const struct bad_line LINES[] = {
        {HEAD "\"colour\":1}", "unknown key 'colour'"},
        {HEAD "\"co\\nl\xE4\xB8\x8A\":1}", "unknown key 'co?l\xE4\xB8\x8A'"},
        {HEAD "\"source\":{}}", "source: a text"},
        {HEAD "\"traits\":[]}", "traits: an object"},
        {HEAD "\"traits\":{\"t\":true}}", "traits.t: a text"},
        {HEAD "\"traits\":{\"t\":{}}}", "traits.t: a text"},
        {HEAD "\"traits\":{\"t\":[{}]}}", "traits.t: a list of texts"},
        {HEAD "\"tags\":\"x\"}", "tags: a list"},
        {HEAD "\"tags\":{\"put\":[\"x\"]}}", "tags: unknown key 'put'"},
        {HEAD "\"tags\":{\"remove\":[false]}}", "tags.remove: a list"},
        {HEAD "\"add\":[]}", "add: an object"},
        {"{\"message_id\":\"m\",\"ids\":{\"b\":\"x\",\"a\":true}}", "ids.a: a text"},
        {"{\"message_id\":\"m\",\"ids\":{\"b\":\"x\",\"a\":1.5}}", "ids.a: a text"},
        {"{\"message_id\":\"m\",\"ids\":{\"b\":\"x\",\"a\":[[\"secret\"]]}}", "ids.a: a text"},
        {HEAD "\"traits\":{\"t\":\"a\\ud83d\"}}", "half a character"},
    };
    for (size_t i = 0; i < sizeof LINES / sizeof LINES[0]; i++) {
        const struct oneid_event *e = read_text(w, LINES[i].text);
        if (!e || e->n_ignored != 1)
            fail_msg("%s: %s", LINES[i].text, e ? "another number of parts" : w->complaint.reason);
        if (!strstr(e->ignored[0].data, LINES[i].reason))
            fail_msg("%s: %s", LINES[i].text, e->ignored[0].data);
        assert_null(strstr(e->ignored[0].data, "secret"));
        assert_int_equal(e->n_ids, 1);
    }
}

static void test_a_line_of_strange_keys_names_some_of_them(void **state)
{
    struct world *w = *state;
    struct buf line = {0};
    char key[32];
    buf_put(&line, HEAD, strlen(HEAD));
    for (int i = 0; i < 1000; i++) {
        int n = snprintf(key, sizeof key, "%s\"k%d\":0", i ? "," : "", i);
        buf_put(&line, key, (size_t)n);
    }
    buf_put_u8(&line, '}');
    const struct oneid_event *e = event_line_read(w->reader, buf_bytes(&line), &w->complaint);
    assert_non_null(e);
    assert_int_equal(e->n_ignored, 32);
    buf_free(&line);
}

/* Programs cut texts between the halves of a character, and write NULs. */
static void test_invalid_characters_are_replaced(void **state)
{
    struct world *w = *state;
    static const char *const TEXTS[][2] = {
        {"\\u5c0f\\ud83d", "小\xEF\xBF\xBD"},
        {"\\ude00x", "\xEF\xBF\xBDx"},
        {"\\ud83d\\ud83d\\ude00", "\xEF\xBF\xBD\xF0\x9F\x98\x80"},
        {"a\\u0000b", "a\xEF\xBF\xBD"
                      "b"},
        {"\\\\ud83d\\u0000", "\\ud83d\xEF\xBF\xBD"},
    };
    for (size_t i = 0; i < sizeof TEXTS / sizeof TEXTS[0]; i++) {
        char line[200];
        (void)snprintf(line, sizeof line, HEAD "\"traits\":{\"t\":\"%s\"}}", TEXTS[i][0]);
        const struct oneid_event *e = read_text(w, line);
        assert_non_null(e);
        assert_str(e->traits[0].text, TEXTS[i][1]);
    }
    const struct oneid_event *e = read_text(w, HEAD "\"traits\":{\"t\":\"\\ud83d\\ude00\"}}");
    assert_str(e->traits[0].text, "\xF0\x9F\x98\x80");
    assert_int_equal(e->n_ignored, 0);
}

static void test_times_go_to_the_cluster_as_they_are(void **state)
{
    struct world *w = *state;
    assert_int_equal(read_text(w, HEAD "\"ts\":1797349296}")->ts_ms, 1797349296);
    assert_int_equal(read_text(w, HEAD "\"ts\":1797349296420.0}")->ts_ms, 1797349296420);
    assert_int_equal(read_text(w, HEAD "\"ts\":-5}")->ts_ms, -5);
    assert_str(read_text(w, HEAD "\"ts\":0}")->time, "0");
    assert_str(read_text(w, HEAD "\"ts\":\"2026-12-15\"}")->time, "2026-12-15");
    const struct oneid_event *e = read_text(w, HEAD "\"ts\":null}");
    assert_true(e->ts_ms == 0 && e->time.len == 0);
}

static void test_numbers_and_names_stand_for_texts(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e =
        read_text(w, "{\"message_id\":17,\"ids\":{\"a\":\"b\"},\"event\":\"login\"}");
    assert_non_null(e);
    assert_str(e->message_id, "17");
    assert_string_equal(e->name, "login");
    assert_int_equal(e->n_fields + e->n_ignored, 0);
}

#define ORDER "{\"ids\":{\"a\":\"b\"},\"event\":{\"name\":\"order\","

static void assert_flag(const struct oneid_value *v, int64_t expected)
{
    assert_int_equal(v->type, ONEID_INTEGER);
    assert_int_equal(v->integer, expected);
}

static void test_a_version_has_lines_and_flags(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e =
        read_text(w, ORDER "\"void\":true,\"original\":false,\"refund\":true,"
                           "\"lines\":[{\"sku\":\"N1\",\"qty\":2},{}]}}");
    assert_non_null(e);
    assert_int_equal(e->message_id.len + e->n_ignored, 0);
    assert_int_equal(e->n_fields, 3);
    assert_flag(&e->fields[0], 1);
    assert_flag(&e->fields[1], 0);
    assert_flag(&e->fields[2], 1);
    assert_int_equal(e->n_lines, 2);
    assert_str(e->lines[0].fields[0].text, "N1");
    assert_int_equal(e->lines[0].fields[1].integer, 2);
    assert_int_equal(e->lines[1].n_fields, 0);

    e = read_text(w, ORDER "\"refund\":1,\"lines\":{\"sku\":\"N1\"}}}");
    assert_str(e->fields[0].text, "1");
    assert_int_equal(e->n_lines, 1);
    e = read_text(w, ORDER "\"lines\":3}}");
    assert_int_equal(e->fields[0].integer, 3);
    assert_int_equal(e->n_lines, 0);
}

static void test_the_router_judges_unreadable_counters_and_fields(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e = read_text(
        w, ORDER "\"amount\":{\"cny\":1},\"lines\":[{\"qty\":true}]},\"counters\":{\"p\":false}}");
    assert_non_null(e);
    const struct oneid_value *values[] = {e->fields, e->lines[0].fields, e->counters};
    assert_int_equal(e->n_fields + e->lines[0].n_fields + e->n_counters, 3);
    for (size_t i = 0; i < 3; i++)
        assert_true(values[i]->type == ONEID_LIST && values[i]->n_list == 0);
}

/* An order with `n` copies of a line. */
static const struct oneid_event *read_many(struct world *w, const char *line, int n)
{
    struct buf text = {0};
    buf_put(&text, ORDER "\"no\":1,\"lines\":[", strlen(ORDER "\"no\":1,\"lines\":["));
    for (int i = 0; i < n; i++) {
        buf_put(&text, line, strlen(line));
        buf_put_u8(&text, i + 1 < n ? ',' : ']');
    }
    buf_put(&text, "}}", 2);
    const struct oneid_event *e = event_line_read(w->reader, buf_bytes(&text), &w->complaint);
    buf_free(&text);
    return e;
}

static void test_long_numbers_keep_their_digits(void **state)
{
    struct world *w = *state;
    const struct oneid_event *e =
        read_many(w,
                  "{\"a\":9223372036854775807,\"b\":9223372036854775808,\"c\":-1e999,"
                  "\"d\":\"\\\"99999999999999999999\",\"e\":1e-999}",
                  2000);
    assert_non_null(e);
    const struct oneid_value *v = e->lines[1999].fields;
    assert_true(v[0].integer == INT64_MAX);
    assert_str(v[1].text, "9223372036854775808");
    assert_str(v[2].text, "-1e999");
    assert_str(v[3].text, "\"99999999999999999999");
    assert_int_equal(v[4].type, ONEID_REAL);
}

static void test_a_flood_of_values_is_not_parsed(void **state)
{
    struct world *w = *state;
    assert_null(read_many(w, "{}", 100000));
    assert_non_null(strstr(w->complaint.reason, "too many values"));
}

static void test_broken_json_names_the_column(void **state)
{
    struct world *w = *state;
    assert_null(read_text(w, "{\"message_id\" \"m\"}"));
    assert_int_equal(w->complaint.column, 17); /* the end of the word that should not be there */
    assert_null(read_text(w, HEAD "\"ts\":true}"));
    assert_int_equal(w->complaint.column, 0);
}

static void test_deep_nesting_is_refused(void **state)
{
    struct world *w = *state;
    enum { DEEP = 30000 };
    static uint8_t line[DEEP];
    memset(line, '[', sizeof line);
    assert_null(event_line_read(w->reader, bytes_of(line, sizeof line), &w->complaint));
    assert_non_null(strstr(w->complaint.reason, "deep"));
}

static void test_reader_goes_on_after_a_bad_line(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 3; i++) {
        assert_null(read_text(w, "{\"message_id\":"));
        const struct oneid_event *e = read_text(w, "{\"message_id\":\"m\",\"ids\":{\"a\":\"b\"}}");
        assert_non_null(e);
        assert_int_equal(e->n_ids, 1);
        assert_string_equal(w->complaint.reason, "");
    }
}

static void test_line_changes_sets_and_names_current_identities(void **state)
{
    const struct oneid_event *e = read_text(
        *state,
        "{\"message_id\":\"m\",\"current\":{\"phone\":139,\"email\":null},\"ids\":{\"user\":\"u\"},"
        "\"traits\":{\"a\":{\"set\":[]},\"b\":{\"remove\":[\"x\"]},\"c\":{\"set\":[],\"add\":[]}}"
        "}");
    assert_true(e && e->n_ids == 2 && e->n_current == 2 && e->current[1].value.len == 0);
    assert_str(e->ids[1].value, "139");
    assert_true(e->n_traits_replace == 1 && e->n_traits_remove == 1 && e->n_ignored == 1);
    assert_str(e->traits_replace[0], "a");
    assert_str(e->traits_remove[0].list[0], "x");
    e = read_text(*state, "{\"message_id\":\"m\",\"ids\":{\"user\":\"u\"},"
                          "\"traits\":{\"a\":{\"set\":[{\"name\":\"x\"}]}}}");
    assert_true(e && e->n_traits_replace == 0 && e->n_ignored == 1);
}

#define LINE(keys) "{\"message_id\":\"m\",\"ids\":{\"member\":\"a\"}," keys "}"

static void test_consent_and_last_day(void **state)
{
    const struct oneid_event *e = read_text(
        *state, LINE("\"last_day\":\"2027-01-19\",\"consent\":{\"a\":false,\"b.c\":"
                     "{\"given\":true,\"at\":1700000000123,\"proof\":\"form 3\"},"
                     "\"d\":{\"given\":false,\"at\":[],\"proof\":{},\"when\":1},\"e\":null}"));
    assert_str(e->last_day, "2027-01-19");
    assert_int_equal(e->n_consents, 3);
    assert_true(!e->consents[0].is_given && e->consents[0].at.len == 0 && e->consents[1].is_given);
    assert_string_equal(e->consents[1].name, "b.c");
    assert_str(e->consents[1].at, "1700000000123");
    assert_str(e->consents[1].proof, "form 3");
    assert_string_equal(e->consents[2].name, "d");
    assert_str(e->consents[2].at, "?");
    assert_int_equal(e->n_ignored, 3);
    e = read_text(*state, LINE("\"consent\":[],\"last_day\":null"));
    assert_int_equal(e->n_consents + e->last_day.len + e->n_ignored, 0);
}

static void test_an_unreadable_consent_reaches_the_router(void **state)
{
    static const char *const LINES[] = {
        LINE("\"consent\":false"), LINE("\"consent\":[\"a\"]"), LINE("\"consent\":{\"a\":\"no\"}"),
        LINE("\"consent\":{\"a\":{}}"), LINE("\"consent\":{\"a\":{\"given\":1}}")};
    for (size_t i = 0; i < sizeof LINES / sizeof *LINES; i++) {
        const struct oneid_event *e = read_text(*state, LINES[i]);
        assert_int_equal(e->n_consents, 1);
        assert_string_equal(e->consents[0].name, "");
        assert_false(e->consents[0].is_given);
    }
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_line_with_everything_becomes_an_event),
        T(test_line_changes_sets_and_names_current_identities),
        T(test_numbers_as_identities_are_their_decimal_text),
        T(test_numbers_with_a_point_as_identities),
        T(test_add_is_another_name_of_counters),
        T(test_plain_list_of_tags_adds_them),
        T(test_bad_lines_say_what_is_wrong_without_values),
        T(test_invalid_fields_are_skipped_and_reported),
        T(test_a_line_of_strange_keys_names_some_of_them),
        T(test_invalid_characters_are_replaced),
        T(test_times_go_to_the_cluster_as_they_are),
        T(test_numbers_and_names_stand_for_texts),
        T(test_a_version_has_lines_and_flags),
        T(test_the_router_judges_unreadable_counters_and_fields),
        T(test_long_numbers_keep_their_digits),
        T(test_a_flood_of_values_is_not_parsed),
        T(test_broken_json_names_the_column),
        T(test_consent_and_last_day),
        T(test_an_unreadable_consent_reaches_the_router),
        T(test_deep_nesting_is_refused),
        T(test_reader_goes_on_after_a_bad_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
