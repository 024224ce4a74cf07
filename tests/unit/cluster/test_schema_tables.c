/* The section `tables` of the schema. */
#include "config_rig.h"

#include <cluster/schema_addition.h>
#include <cluster/schema_change.h>
#include <cluster/tables.h>

#include <stdio.h>

#define BASE                                                                                       \
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"                                      \
    "traits: [{name: store, type: enum}, {name: age, type: number}]\n"                             \
    "events: {order: {key: no, fields: {no: text, shop: enum, amount: money}, lines: {sku: enum, " \
    "amount: money}, carry: [shop], entries: true, metrics: [count], keep_days: 9}}\n"
#define TABLES                                                                                     \
    "tables: {shops: {for: [order.shop, store], columns: {lat: number, lon: number}, place: "      \
    "[lat, lon]}, goods: {for: [order.line.sku]}, related: {columns: {items: list}}}\n"

static struct schema_version *open_text(const char *text)
{
    struct schema_version *v = NULL;
    struct error err;
    if (schema_version_open_with(1, bytes_of_str(text), bytes_of_str("coupon"), &v, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return v;
}

static const char *table_of(const struct schema *s, const char *event, const char *field)
{
    const struct schema_field *f = schema_indexed_field_by_name(
        schema_event_by_name(s, bytes_of_str(event)), bytes_of_str(field));
    return f->table ? f->table->name : "";
}

static void test_copies_of_a_field_are_bound_with_it(void **state)
{
    (void)state;
    static const char *const EVENTS[] = {"order",       "order.line", "order.refund", "order.void",
                                         "order.entry", "coupon",     "coupon.use"};
    struct schema_version *v = open_text(BASE TABLES), *bare = open_text(BASE);
    const struct schema *s = schema_version_schema(v);
    for (size_t i = 0; i < sizeof EVENTS / sizeof *EVENTS; i++)
        assert_string_equal(table_of(s, EVENTS[i], "shop"), "shops");
    assert_string_equal(table_of(s, "order.line", "sku"), "goods");
    assert_string_equal(table_of(s, "coupon", "kind"), "");
    const struct schema_table *shops = schema_trait_by_name(s, bytes_of_str("store"))->table;
    assert_string_equal(shops->columns[TABLE_NAME_COLUMN].name, "name");
    assert_string_equal(shops->lon->name, "lon");
    assert_true(shops->is_copied && s->has_copied_tables && s->least_rules == RULES_TABLES);
    assert_false(schema_table_by_name(s, bytes_of_str("related"))->is_copied);
    assert_true(schema_version_schema(bare)->least_rules < RULES_TABLES);
    assert_false(schema_changes_index(schema_version_schema(bare), s, true));
    assert_false(schema_changes_index(s, schema_version_schema(bare), true));
    schema_version_drop(v);
    schema_version_drop(bare);
}

static void test_mistakes_are_named(void **state)
{
    (void)state;
    static const struct mistake CASES[] = {
        {"{t: {for: [age]}}", "'age' is none"},
        {"{t: {for: [order.no]}}", "'order.no' is none"},
        {"{t: {for: [order.line.shop]}}", "Carried fields follow"},
        {"{t: {for: [order.entry.kind]}}", "is none"},
        {"{t: {for: [.]}}", "is none"},
        {"{t: {for: store}}", "a list"},
        {"{t: {for: [store]}, u: {for: [store]}}", "the table 't' is for it already"},
        {"{t: {columns: {key: enum}}}", "every row has 'key'"},
        {"{t: {columns: {name: text}}}", "every row has 'name'"},
        {"{t: {columns: {a: money}}}", "enum"},
        {"{t: {columns: {a: number, b: text}, place: [a, b]}}", "add 'b: number'"},
        {"{t: {columns: {a: number}, place: [a, a]}}", "two different columns"},
        {"{t: {columns: {a: number}, place: [a]}}", "2"},
        {"{t: {colums: {}}}", "columns"},
        {"{T: {}}", "name"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        char text[1024];
        struct schema_version *v = NULL;
        struct error err = {0};
        (void)snprintf(text, sizeof text, BASE "tables: %s\n", CASES[i].section);
        if (schema_version_open(1, bytes_of_str(text), &v, &err) != ERR_CONFIG ||
            !strstr(err.msg, CASES[i].msg))
            fail_msg("%s gave: %s", CASES[i].section, err.msg);
    }
}

static void test_only_a_dropped_column_must_be_asked_for(void **state)
{
    (void)state;
    struct error err;
    struct schema_version *v[3] = {NULL};
    assert_int_equal(schema_version_open(1, bytes_of_str(BASE), &v[0], &err), ERR_OK);
    assert_int_equal(schema_addition_apply(v[0], bytes_of_str(TABLES), &v[1], &err), ERR_OK);
    assert_int_equal(
        schema_addition_apply(v[1], bytes_of_str("tables: {goods: {columns: {brand: enum}}}"),
                              &v[2], &err),
        ERR_OK);
    assert_int_equal(schema_check_change(v[0]->config, v[1]->config, false, &err), ERR_OK);
    assert_int_equal(schema_check_change(v[1]->config, v[2]->config, false, &err), ERR_OK);
    assert_int_equal(schema_check_change(v[2]->config, v[1]->config, false, &err), ERR_CONFLICT);
    assert_non_null(strstr(err.msg, "the column brand goes"));
    assert_int_equal(schema_check_change(v[2]->config, v[1]->config, true, &err), ERR_OK);
    for (size_t i = 0; i < 3; i++)
        schema_version_drop(v[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_copies_of_a_field_are_bound_with_it),
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test(test_only_a_dropped_column_must_be_asked_for)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
