#include "statements.h"

#include <cluster/schema_version.h>
#include <oneid/v1/statement.pb-c.h>
#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct names KEYS = {{"shop", "month"}, .n = 2};
enum { AT_OWED = 8 };

static bool add(struct points_sums *s, int shop, const char *month, int64_t amount)
{
    char name[256];
    (void)snprintf(name, sizeof name, "%0255d", shop);
    const struct bytes cells[] = {bytes_of_str(name), bytes_of_str(month)};
    return points_sums_add(s, cells, POINTS_EARNED, amount);
}

static void test_the_most_groups_fit_and_one_more_is_refused(void **state)
{
    (void)state;
    struct points_sums *s = points_sums_open(&KEYS, 2);
    for (int i = 0; i < POINTS_GROUPS_MAX; i++)
        assert_true(add(s, i, "2027-01", 1));
    assert_false(add(s, 0, "2027-02", 1));
    assert_true(add(s, 0, "2027-01", 1));
    assert_int_equal(POINTS_GROUPS_MAX, 500000);
    assert_true(points_sums_finish(s));
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    emit_object(&e, NULL);
    points_sums_emit(&e, s);
    emit_end(&e);
    size_t arrays = 0;
    for (size_t i = 0; i < text.len; i++)
        arrays += text.data[i] == '[';
    assert_int_equal(arrays, 2 + POINTS_GROUPS_MAX);
    text.data[512] = 0;
    assert_non_null(strstr((const char *)text.data, "00\",\"2027-01\",0,2,0,0,0,0,2,0,0]"));
    buf_free(&text);
    points_sums_close(s);
}

static void test_long_keys_are_refused_at_256_mib_with_advice(void **state)
{
    static const char SCHEMA[] = "timezone: UTC\n"
                                 "identities: [{name: member, limit: 1}]\n"
                                 "traits: [{name: points, type: counter, ledger: true}]\n";
    static const struct names BY = {{"source"}, .n = 1};
    static uint8_t key[4 << 20];
    struct schema_version *v;
    struct written *written;
    struct exporter_progress progress = {0};
    struct statements s = {0};
    struct error err;
    (void)state;
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &v, &err), ERR_OK);
    assert_int_equal(written_open(&written, &err), ERR_OK);
    const struct exporter_options o = {
        .counter = "points", .by = &BY, .schema = schema_version_schema(v)};
    assert_int_equal(statements_init(&s, &o, written, &progress, &err), ERR_OK);
    const struct bytes cell = bytes_of(key, sizeof key);
    while (key[0] < 64 && points_sums_add(s.sums, &cell, POINTS_EARNED, 1))
        key[0]++;
    assert_int_equal(key[0], 63);

    Oneid__V1__StatementRow row = {GENERATED(statement_row), .source = {sizeof key, key}};
    Oneid__V1__StatementRow *rows[] = {&row};
    const Oneid__V1__StatementRows all = {GENERATED(statement_rows), .rows = rows, .n_rows = 1};
    struct buf packed = {0}, out = {0};
    generated_pack(&all.base, &packed);
    const struct statements_person person = {
        .one_id = 1, .packed = buf_bytes(&packed), .values = &(struct oneid_value){0}};
    assert_int_equal(statements_take(&s, &person, &out, &err), ERR_USAGE);
    assert_non_null(strstr(err.msg, "choose fewer days with --during"));
    buf_free(&packed);
    statements_close(&s);
    written_close(written);
    schema_version_drop(v);
}

static void test_owed_begins_with_the_amounts_without_a_period(void **state)
{
    (void)state;
    struct points_sums *s = points_sums_open(&KEYS, 2);
    assert_true(add(s, 1, "2027-02", INT64_MAX) && add(s, 1, "2027-01", 20) && add(s, 1, "", 3));
    assert_true(points_sums_finish(s));
    const struct oneid_table *t = points_sums_table(s);
    assert_int_equal(t->rows[0]->values[AT_OWED].integer, 3);
    assert_int_equal(t->rows[1]->values[AT_OWED].integer, 23);
    assert_int_equal(t->rows[2]->values[AT_OWED].integer, INT64_MAX);
    points_sums_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_most_groups_fit_and_one_more_is_refused),
        cmocka_unit_test(test_long_keys_are_refused_at_256_mib_with_advice),
        cmocka_unit_test(test_owed_begins_with_the_amounts_without_a_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
