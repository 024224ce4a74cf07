#include <importer/spellings.h>

#include <formats/value.h>
#include <importer/reconcile.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: Asia/Shanghai\n"
    "identities:\n"
    "  - {name: member, limit: 1}\n"
    "  - {name: phone, limit: 3, normalize: phone}\n"
    "events:\n"
    "  order: {key: no, fields: {no: text}, metrics: [count], keep_days: 9}\n";

#define LIST "columns: {m: id member}\n"
#define ORDERS LIST "event: order\ncolumns: {no: field no}\n"
/* A number of three digits with a text in its format, as a workbook's reader writes it. */
#define CELL(text, number) "\001A3:" #number text #number
#define MEMBERS "m\n" CELL("V", 124) "\n" CELL("V", 125) "\n"
#define SALES "m,no\n" CELL("V", 124) "," CELL("S", 700) "\n" CELL("V", 125) "," CELL("S", 701) "\n"

enum { TEXT_MAX = 128 };

struct outcome {
    size_t n_questions;
    bool is_unchecked;
    uint64_t rows;        /* of the stop; 0: there is none */
    char offer[TEXT_MAX]; /* its first choice */
};

static enum error_code read_piece(void *ctx, struct bytes *piece, struct error *err)
{
    struct bytes *unread = ctx;
    (void)err;
    *piece =
        bytes_of(unread->data, unread->len < UNPACK_PIECE_MAX ? unread->len : UNPACK_PIECE_MAX);
    *unread = bytes_of(unread->data + piece->len, unread->len - piece->len);
    return ERR_OK;
}

static struct outcome answer(struct reconcile *r, const char *stored)
{
    struct outcome out = {0};
    for (struct spellings_question q; spellings_next_question(r, &q); out.n_questions++) {
        char wanted[TEXT_MAX];
        struct bytes text = q.event ? q.key : bytes_of_str_of(q.person.value);
        (void)snprintf(wanted, sizeof wanted, "<%.*s>", (int)text.len, (const char *)text.data);
        if (stored)
            *q.answer = strstr(stored, wanted) ? SPELLINGS_PRESENT : SPELLINGS_ABSENT;
    }
    const struct reconciliation *found = reconcile_result(r);
    if (!found)
        abort();
    out.is_unchecked = found->has_unchecked_formats;
    if (found->n_stops > 0) {
        assert_string_equal(found->stops->kind, "formatted_number");
        out.rows = found->stops->sum.rows;
        (void)snprintf(out.offer, sizeof out.offer, "%s", found->stops->choices->yaml);
    }
    return out;
}

/* `stored`: the cluster's identities and keys, as "<124><V125>". NULL: it does not answer. */
static struct outcome check(const char *mapping, const char *file, const char *stored)
{
    struct error err = {0};
    struct schema_version *schema = NULL;
    struct unpack *input = NULL;
    struct table t = {0};
    struct bytes unread = bytes_of_str(file);
    struct unpack_plan plan = {.read = read_piece, .ctx = &unread};
    if (schema_version_open(1, bytes_of_str(SCHEMA), &schema, &err) ||
        unpack_open(&plan, &input, &err) || table_open(&t, input, true, schema, &err))
        fail_msg("%s", err.msg);
    csv_count_rows(t.csv);
    if (table_take_map(&t, "map", bytes_of_str(mapping), true, &err) ||
        table_begin(&t, false, &err) || reconcile_pass(&t, &err))
        fail_msg("%s", err.msg);
    struct outcome out = answer(t.reconcile, stored);
    table_close(&t);
    unpack_close(input);
    schema_version_drop(schema);
    return out;
}

static void test_only_a_plain_number_without_its_shown_one_stops(void **state)
{
    (void)state;
    assert_int_equal(check(LIST, MEMBERS, "").rows, 0);
    assert_int_equal(check(LIST, MEMBERS, "<V124><V125>").rows, 0);
    assert_int_equal(check(LIST, MEMBERS, "<124><V124>").rows, 0);
    assert_int_equal(check(LIST, MEMBERS, "<124><V124><125>").rows, 1);
    assert_int_equal(check(LIST, MEMBERS, "<124><125>").rows, 2);
}

static void test_missing_answers_are_reported_without_a_stop(void **state)
{
    (void)state;
    assert_int_equal(check(LIST, MEMBERS, NULL).rows, 0);
    assert_true(check(LIST, MEMBERS, NULL).is_unchecked);
    assert_false(check(LIST, MEMBERS, "").is_unchecked);
}

static void test_a_settled_spelling_needs_no_question(void **state)
{
    (void)state;
    assert_int_equal(check(LIST, MEMBERS, "").n_questions, 4);
    /* Only the first card is still looked up, with 0 to 13 leading zeros. */
    assert_int_equal(check(LIST "formats: {m: plain}", MEMBERS, "").n_questions, 14);
    assert_int_equal(
        check(LIST "formats: {m: plain}\naccept: {other_zeros m: yes}", MEMBERS, "").n_questions,
        0);
    assert_int_equal(check(LIST "formats: {m: shown}", MEMBERS, "").n_questions, 0);
    const char *phones = "m\n\001A11:13900250001139-0025-0001\n";
    assert_int_equal(check(LIST "columns: {m: id phone}", phones, "").n_questions, 0);
}

static void test_the_offer_keeps_a_column_that_is_stored_as_shown(void **state)
{
    (void)state;
    struct outcome out = check(ORDERS, SALES, "<124>");
    assert_string_equal(out.offer, "formats: {\"m\": \"plain\", \"no\": \"plain\"}");
    out = check(ORDERS, SALES, "<V124><700>");
    assert_string_equal(out.offer, "formats: {\"m\": \"shown\", \"no\": \"plain\"}");
}

static void test_a_large_file_is_sampled_throughout(void **state)
{
    enum { FIRST = 20000, ROWS = 9000, LOWEST = 10000, LOWEST_AT = 777, QUESTIONS_MAX = 4354 };
    static const char *const STORED[] = {
        "<20000>", "<28999>", "<10000>",
        "<23001><23002><23003><23004><23005><23006><23007><23008>"};
    struct buf file = {0};
    (void)state;
    buf_put(&file, "m\n", 2);
    for (int i = 0; i < ROWS; i++) {
        int n = i == LOWEST_AT ? LOWEST : FIRST + i;
        char *end = (char *)buf_reserve(&file, TEXT_MAX);
        file.len += (size_t)snprintf(end, TEXT_MAX, "\001A5:%dV%d\n", n, n);
    }
    for (size_t i = 0; i < sizeof STORED / sizeof *STORED; i++) {
        struct outcome out = check(LIST, (const char *)file.data, STORED[i]);
        assert_int_equal(out.rows, 1);
        assert_in_range(out.n_questions, 1, QUESTIONS_MAX);
    }
    assert_true(check(LIST, (const char *)file.data, "<23001>").is_unchecked);
    buf_free(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_plain_number_without_its_shown_one_stops),
        cmocka_unit_test(test_missing_answers_are_reported_without_a_stop),
        cmocka_unit_test(test_a_settled_spelling_needs_no_question),
        cmocka_unit_test(test_the_offer_keeps_a_column_that_is_stored_as_shown),
        cmocka_unit_test(test_a_large_file_is_sampled_throughout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
