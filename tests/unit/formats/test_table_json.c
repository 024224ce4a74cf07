/* The rows of look-up tables as JSON and CSV. */
#include <cluster/tables.h>
#include <formats/labels.h>
#include <formats/table_rows.h>

#include <base/text.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_table_json_reads_every_kind_of_member(void **state)
{
    (void)state;
    struct arena arena = {0};
    Oneid__V1__TableWrite w;
    const char *body = "{\"dry_run\":true,\"rows\":[{\"key\":6901234567892,\"price\":12.50,"
                       "\"brand\":null,\"items\":[[\"D1\",0.8],\"N2\"],\"none\":[],"
                       "\"updated\":\"1970-01-01T00:00:01Z\",\"if_version\":0},"
                       "{\"key\":\"N2\",\"delete\":true}]}";
    assert_int_equal(table_rows_read_write(bytes_of_str(body), &arena, &w, NULL), ERR_OK);
    const Oneid__V1__TableRow *row = w.rows[0];
    assert_true(w.trial && w.n_rows == 2 && w.rows[1]->removed && !w.rows[1]->compares);
    assert_string_equal(row->key, "6901234567892");
    assert_true(row->compares && row->version == 0 && row->updated_ms == 1000);
    assert_int_equal(row->n_cells, 4);
    assert_string_equal(table_rows_cell(row, "price")->text, "12.5");
    assert_true(table_rows_cell(row, "brand")->clears && table_rows_cell(row, "none")->clears);
    Oneid__V1__TableItem **items = table_rows_cell(row, "items")->items;
    assert_true(items[0]->weighted && items[0]->weight == 800000 && !items[1]->weighted);
    arena_close(&arena);
}

static void test_table_json_says_where_a_body_is_wrong(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {"", "the body: expected"},
        {"[]", "the body: expected"},
        {"{\"rows\":[],\"replace\":true}", "the body: expected"},
        {"{\"rows\":[],\"dry_run\":\"true\"}", "the body: expected"},
        {"{\"rows\":[{\"key\":\"a\",\"key\":\"b\"}]}", "the body is not JSON"},
        {"{\"rows\":[{\"key\":\"a\\u0000b\"}]}", "the body is not JSON"},
        {"{\"rows\":[{\"key\":\"a\"},7]}", "row 2: expected an object"},
        {"{\"rows\":[{\"name\":\"a\"}]}", "row 1: expected an object"},
        {"{\"rows\":[{\"key\":\"\"}]}", "row 1: 'key': "},
        {"{\"rows\":[{\"key\":1.5}]}", "row 1: 'key': "},
        {"{\"rows\":[{\"key\":\"a\",\"b\":true}]}", "row 1: 'b': "},
        {"{\"rows\":[{\"key\":\"a\",\"b\":1e300}]}", "row 1: 'b': "},
        {"{\"rows\":[{\"key\":\"a\",\"b\":[[\"c\"]]}]}", "row 1: 'b': "},
        {"{\"rows\":[{\"key\":\"a\",\"b\":[[\"c\",\"1\"]]}]}", "row 1: 'b': "},
        {"{\"rows\":[{\"key\":\"a\",\"b\":[[\"c\",1,2]]}]}", "row 1: 'b': "},
        {"{\"rows\":[{\"key\":\"a\",\"updated\":\"soon\"}]}", "row 1: 'updated': "},
        {"{\"rows\":[{\"key\":\"a\",\"if_version\":null}]}", "row 1: 'if_version': "},
        {"{\"rows\":[{\"key\":\"a\",\"version\":3}]}", "row 1: 'version': "},
        {"{\"rows\":[{\"key\":\"a\",\"delete\":1}]}", "row 1: 'delete': "},
        {"{\"rows\":[{\"key\":\"a\",\"delete\":true,\"b\":1}]}", "row 1: a row that is deleted"},
    };
    struct arena arena = {0};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        Oneid__V1__TableWrite w;
        struct error err;
        assert_int_equal(table_rows_read_write(bytes_of_str(CASES[i][0]), &arena, &w, &err),
                         ERR_INVALID);
        if (!text_begins_with(bytes_of_str(err.msg), CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], err.msg);
    }
    arena_close(&arena);
}

static void test_table_csv_guards_texts_but_no_numbers(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct buf out = {0};
    Oneid__V1__TableCell name = {.name = "name", .type = CELL_TEXT, .text = "=1+1"},
                         price = {.name = "price", .type = CELL_NUMBER, .number = -1500000},
                         day = {.name = "day", .type = CELL_DATE, .number = 1},
                         items = {.name = "items", .type = CELL_LIST}, brand = {.name = "brand"};
    Oneid__V1__TableCell *cells[] = {&name, &price, &day, &items, &brand};
    Oneid__V1__TableRow row = {.key = "007", .cells = cells, .n_cells = 4}, *rows = &row;
    const Oneid__V1__TablePage page = {.rows = &rows, .n_rows = 1};
    const Oneid__V1__TableSizes__Table table = {.columns = cells, .n_columns = 5};
    assert_true(table_rows_read_list(bytes_of_str("[[\"D1\", 0.80], 7]"), &arena, &items));
    table_rows_write_head(&out, &(struct export_plan){0}, &table);
    table_rows_write_page(&out, &(struct export_plan){0}, &table, &page);
    table_rows_write_page(&out, &(struct export_plan){.for_excel = true}, &table, &page);
    buf_put_u8(&out, 0);
    assert_string_equal((const char *)out.data,
                        "key,name,price,day,items,brand\r\n"
                        "007,'=1+1,-1.5,1970-01-02,\"[[\"\"D1\"\",0.8],\"\"7\"\"]\",\r\n"
                        "\"=\"\"007\"\"\",\"=\"\"=1+1\"\"\",-1.5,1970-01-02,"
                        "\"[[\"\"D1\"\",0.8],\"\"7\"\"]\",\r\n");
    buf_free(&out);
    arena_close(&arena);
}

static void test_labels_belong_to_the_first_field_of_a_measure(void **state)
{
    (void)state;
    assert_true(text_is(labels_field_of("store at 30d ago"), "store"));
    assert_true(text_is(labels_field_of("order.shop(30d)"), "order.shop"));
    assert_true(text_is(labels_field_of("coalesce(last(order.shop, 30d), store)"), "order.shop"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_table_json_reads_every_kind_of_member),
        cmocka_unit_test(test_table_json_says_where_a_body_is_wrong),
        cmocka_unit_test(test_table_csv_guards_texts_but_no_numbers),
        cmocka_unit_test(test_labels_belong_to_the_first_field_of_a_measure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
