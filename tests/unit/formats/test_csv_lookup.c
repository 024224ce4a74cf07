/* Mappings with `into`, `name_of` and `walk_ins`, and their guesses. */
#include <formats/csv_lookup.h>

#include <cluster/schema_version.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define PLAIN                                                                                      \
    "timezone: UTC\n"                                                                              \
    "traits: [{name: store, type: enum}, {name: name, type: string}]\n"                            \
    "events: {order: {key: [shop, no], fields: {no: text, amount: number, shop: enum},\n"          \
    "                 metrics: [count], lines: {sku: enum, color: enum, qty: number}, keep_days: " \
    "9}}\n"

static const char WITHOUT_TABLES[] = PLAIN "identities: [{name: member, limit: 1}]\n";
static const char SCHEMA[] =
    PLAIN "identities: [{name: member, limit: 1},\n"
          "             {name: receipt, limit: 1000, over_limit: newest, walk_in: true}]\n"
          "tables:\n"
          "  products: {for: [order.line.sku],\n"
          "             columns: {category: enum, brand: enum, price: number, launched: date}}\n"
          "  shops: {for: [order.shop, store], place: [lat, lon],\n"
          "          columns: {region: enum, address: text, lat: number, lon: number}}\n"
          "  guides: {columns: {shop: enum, status: enum}}\n"
          "  related: {columns: {items: list}}\n";

#define PRODUCTS "into: products\ncolumns: {k: key, n: name, p: column price}\n"
#define ORDERS "event: order\ncolumns: {s: field shop, no: field no, m: id member}\n"

static struct schema_version *version, *plain;
static char shown[4096];

static int setup(void **state)
{
    struct error err;
    (void)state;
    if (schema_version_open(1, bytes_of_str(SCHEMA), &version, &err) == ERR_OK &&
        schema_version_open(1, bytes_of_str(WITHOUT_TABLES), &plain, &err) == ERR_OK)
        return 0;
    print_error("%s\n", err.msg);
    return 1;
}

static int teardown(void **state)
{
    (void)state;
    schema_version_drop(version);
    schema_version_drop(plain);
    return 0;
}

__attribute__((format(printf, 1, 2))) static void show(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(shown + strlen(shown), sizeof shown - strlen(shown), fmt, args);
    va_end(args);
}

static void show_lookup(const Oneid__V1__TableRow *row)
{
    show("<%s", row->key);
    for (size_t i = 0; i < row->n_cells; i++) {
        const Oneid__V1__TableCell *c = row->cells[i];
        show(" %s=%s", c->name, c->clears ? "!" : c->text ? c->text : "");
        for (size_t k = 0; k < c->n_items; k++)
            show("(%s %" PRId64 ")", c->items[k]->key, c->items[k]->weight / 1000);
    }
    if (row->updated_ms)
        show(" @%" PRId64, row->updated_ms / 1000);
    show(">");
}

static void show_event(const struct csv_event *e)
{
    const struct oneid_event *v = &e->event;
    show("%s%s", e->is_left_out ? "left out" : "", e->is_walk_in ? "walk-in " : "");
    for (size_t i = 0; i < v->n_ids; i++)
        show("%s:%.*s ", v->ids[i].ns, (int)v->ids[i].value.len, v->ids[i].value.data);
    for (size_t i = 0; i < v->n_traits; i++)
        show("%s=%.*s ", v->traits[i].name, (int)v->traits[i].text.len, v->traits[i].text.data);
    for (size_t i = 0; i < v->n_lines; i++)
        show("+%.*s ", (int)v->lines[i].fields->text.len, v->lines[i].fields->text.data);
    for (size_t i = 0; i < e->n_lookups; i++)
        show_lookup(&e->lookups[i].row);
}

static struct csv *open_text(const char *text, csv_name_cb is_known, const void *ctx,
                             struct csv_row *head)
{
    struct csv *csv;
    struct complaint why;
    assert_int_equal(csv_open(NULL, &csv, NULL), ERR_OK);
    csv_feed(csv, bytes_of_str(text));
    csv_feed(csv, bytes_of(NULL, 0));
    assert_int_equal(csv_find_head(csv, is_known, ctx, head, &why), CSV_ROW);
    return csv;
}

/* The rows with '|' between them, or the mapping's error. */
static const char *read_as(const char *mapping, const char *text, bool clears_empty)
{
    struct column_map map;
    struct csv_events *events;
    struct csv_row row;
    struct complaint why;
    struct error err;
    shown[0] = '\0';
    if (column_map_parse("m", bytes_of_str(mapping), schema_version_schema(version), &map, &err)) {
        show("%s", err.msg);
        column_map_close(&map);
        return shown;
    }
    map.clears_empty = clears_empty;
    struct csv *csv = open_text(text, csv_is_mapped, &map, &row);
    assert_int_equal(csv_events_open(&map, &row, &events, &err), ERR_OK);
    for (size_t n = 0; csv_events_next(events, csv, true, &row, &why) == CSV_ROW; n++) {
        const struct csv_event *e = csv_events_read(events, &row, &why);
        show("%s%s", n ? "|" : "", e ? "" : why.reason);
        if (e)
            show_event(e);
    }
    csv_events_close(events);
    csv_close(csv);
    column_map_close(&map);
    return shown;
}

static const char *read_rows(const char *mapping, const char *text)
{
    return read_as(mapping, text, false);
}

/* `table` NULL: the rows are events. The problem follows the mapping. */
static const char *guess_in(const struct schema_version *v, const char *table, const char *text)
{
    const struct schema *s = schema_version_schema(v);
    const struct schema_table *t = schema_table_by_name(s, bytes_of_str(table));
    struct csv_row head;
    struct buf out = {0};
    char problem[CSV_PROBLEM_MAX];
    struct csv *csv = t ? open_text(text, csv_lookup_is_familiar, t, &head)
                        : open_text(text, csv_is_familiar, s, &head);
    struct csv_sample *sample = csv_sample_open(&head);
    assert_int_equal(csv_sample_take(sample, csv), CSV_END);
    assert_true(t ? csv_lookup_guess(sample, s, t, &out, NULL, problem)
                  : csv_guess(sample, s, bytes_of(NULL, 0), &out, NULL, problem));
    shown[0] = '\0';
    show("%.*s%s", (int)out.len, (const char *)out.data, problem);
    buf_free(&out);
    csv_sample_close(sample);
    csv_close(csv);
    return shown;
}

static const char *read_guessed(const char *table, const char *text)
{
    char mapping[sizeof shown];
    memcpy(mapping, guess_in(version, table, text), sizeof mapping);
    return read_rows(mapping, text);
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("'%s' is not in: %s", part, text);
}

static void test_wrong_mappings_are_refused(void **state)
{
    static const char *const CASES[][2] = {
        {"into: goods\ncolumns: {k: key}", "no such table"},
        {"into: products\ncolumns: {n: name}", "no column has the rows' keys"},
        {"into: products\ncolumns: {k: key, c: column colour}", "has no column 'colour'"},
        {"into: products\ncolumns: {k: key, a: name, b: column name}", "the same place"},
        {"into: products\ncolumns: {k: key, l: key}", "the same place"},
        {"into: products\ncolumns: {k: key, m: id member}", "expected key, name, column"},
        {"into: products\ncolumns: {k: key}\nvalues: {s: {a: void}}", "stands or leave_out"},
        {"into: products\nevent: order\ncolumns: {k: key}", "event"},
        {"columns: {m: id member, k: key}", "add 'into: TABLE'"},
        {"columns: {m: id member}\ndeletes: true", "deletes"},
        {ORDERS "columns: {n: name_of line sku}", "needs the role of another column"},
        {ORDERS "columns: {c: line color, n: name_of line color}", "belongs to no table"},
        {ORDERS "walk_ins: member", "'walk_in: true'"},
        {"columns: {m: id member}\nwalk_ins: receipt", "needs the event's key"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++)
        assert_has(read_rows(CASES[i][0], ""), CASES[i][1]);
}

static void test_keys_lose_what_spreadsheets_add(void **state)
{
    (void)state;
    assert_string_equal(read_rows(PRODUCTS, "k,n,p\n6901234502800.0,a,\n00123,b,\n'0042 ,c,\n"),
                        "<6901234502800 name=a>|<00123 name=b>|<0042 name=c>");
    assert_has(read_rows(PRODUCTS, "k,n,p\n6.9E+12,a,\n"), "k: a spreadsheet has rounded");
    assert_has(read_rows(PRODUCTS, "k,n,p\nNULL,a,1\n"), "k: the key is missing");
    assert_string_equal(read_rows("into: products\ncolumns: {a: skip}\n"
                                  "joined: {k: {of: [a, b], as: key}}",
                                  "a,b\nT1,0\n"),
                        "<T1 0>");
}

static void test_empty_cells_clear_only_on_request(void **state)
{
    static const char TEXT[] = "k,n,p\nA,,\"¥1,299.50\"\nB,#N/A,暂无\n";
    (void)state;
    assert_string_equal(read_rows(PRODUCTS, TEXT), "<A price=1299.5>|<B>");
    assert_string_equal(read_as(PRODUCTS, TEXT, true),
                        "<A name=! price=1299.5>|<B name=! price=!>");
    assert_has(read_rows(PRODUCTS, "k,n,p\nA,a,cheap\n"), "p: not a number");
}

static void test_totals_are_left_out_but_no_brand_of_that_name(void **state)
{
    (void)state;
    assert_string_equal(
        read_rows(PRODUCTS,
                  "b,k,n,p\nTotal,A,oil,1\n,SUM,tea,2\n合计,2,,3\n奶粉 小计,,,3\n,Total,,3\n"),
        "<A name=oil price=1>|<SUM name=tea price=2>|left out|left out|left out");
}

static void test_values_scales_and_times_apply(void **state)
{
    (void)state;
    assert_string_equal(
        read_rows(
            PRODUCTS "columns: {d: column launched, u: updated}\nscale: {p: 0.01}\n"
                     "values: {s: {\"1\": stands, \"0\": leave_out}}\ntimezone: UTC\n",
            "k,n,p,d,u,s\nA,,1250,2024/3/5,2020-01-01 00:00:00,1\nB,,,,,0\nC,,,1900-01-01,,1\n"),
        "<A price=12.5 launched=2024-03-05 @1577836800>|left out|<C>");
    assert_has(read_rows(PRODUCTS "columns: {u: updated}", "k,n,p,u\nA,,,2999-01-01\n"),
               "more than a day from now");
}

static void test_lists_are_json_or_separated(void **state)
{
    static const char MAP[] = "into: related\ncolumns: {k: key, l: column items}";
    (void)state;
    assert_string_equal(read_rows(MAP, "k,l\nA,\"[[\"\"D1\"\",0.8],\"\"N2\"\"]\"\nB,D1; a\\;b;\n"),
                        "<A items=(D1 800)(N2 0)>|<B items=(D1 0)(a;b 0)>");
    assert_string_equal(read_rows(MAP, "{\"k\":\"A\",\"l\":[[\"D1\",0.8],[\"N2\",2],\"X\"]}\n"),
                        "<A items=(D1 800)(N2 2000)(X 0)>");
    assert_has(read_rows(MAP, "k,l\nA,[D1\n"), "l: expected a list");
}

static void test_the_guess_knows_lists_of_products_shops_and_guides(void **state)
{
    (void)state;
    assert_string_equal(
        read_guessed("products", "商品资料\n名称（必填）,货号,条码,分类,商品品牌,进货价,销售价\n"
                                 "湿巾,W1,690,棉品,A,20,45.500\n"),
        "<690 name=湿巾 category=棉品 brand=A price=45.5>");
    assert_has(guess_in(version, "products", "货号,条码,进货价\nW1,690,2\n"),
               "货号: skip  # write key here instead");
    assert_string_equal(
        read_guessed("products", "Variant SKU,Title,Vendor,Variant Price\nT1,Tea,B,3\n"),
        "<T1 name=Tea brand=B price=3>");
    assert_string_equal(
        read_guessed(
            "shops",
            "门店名称,门店编号,所属大区,门店地址,经度,纬度\n西湖店,s2,华东,路1号,120.150,30.270\n"),
        "<s2 name=西湖店 region=华东 address=路1号 lon=120.15 lat=30.27>");
    assert_string_equal(read_guessed("shops", "门店,大区\n西湖店,华东\n"),
                        "<西湖店 name=西湖店 region=华东>");
    assert_string_equal(read_guessed("guides", "工号,姓名,所属门店,在职状态\ng1,王芳,s2,在职\n"),
                        "<g1 name=王芳 shop=s2 status=在职>");
    assert_has(guess_in(version, "products", "品名,品牌\n茶,A\n"), "no column has the rows' keys");
}

static void test_an_export_is_read_as_it_is(void **state)
{
    (void)state;
    assert_string_equal(read_guessed("products", "key,name,category,brand,price,launched\n"
                                                 "1.0,NULL,'-,\"=\"\"007\"\"\",1.234,1970-01-01\n"),
                        "<1.0 name=NULL category=- brand=007 price=1.234 launched=1970-01-01>");
}

static void test_orders_name_the_keys_of_their_lines(void **state)
{
    (void)state;
    assert_string_equal(
        read_rows(ORDERS "columns: {k: line sku, n: name_of line sku, t: name_of field shop}\n"
                         "formats: {k: plain}",
                  "s,t,no,m,k,n\ns1,一店,1,m1,690.0,茶\ns1,,1,m1,691,\ns1,,1,m1,6.9E+12,杯\n"),
        "member:m1 +690 +691 +6.9E+12 <s1 name=一店><690 name=茶>");
    assert_string_equal(
        read_rows("columns: {m: id member, s: trait store, t: name_of trait store}\n"
                  "formats: {s: plain}",
                  "m,s,t\nm1,7.0,七店\n"),
        "member:m1 store=7 <7 name=七店>");
}

static void test_each_order_has_its_key_as_its_receipt(void **state)
{
    (void)state;
    assert_string_equal(
        read_rows(ORDERS "columns: {n: trait name, of: refund_of}\nwalk_ins: receipt",
                  "s,no,m,n,of\ns1,A1,,,\ns2,A1,散客,散客,\ns1,A2,m1,李,\ns1,T1,,,A2\n"),
        "walk-in receipt:s1/A1 |walk-in receipt:s2/A1 |member:m1 receipt:s1/A2 name=李 |"
        "walk-in receipt:s1/A2 ");
    assert_has(read_rows("event: order\ncolumns: {s: field shop, no: field no}\nwalk_ins: receipt",
                         "s,no\ns1,\n"),
               "needs its number");
}

static void test_the_guess_offers_names_and_walk_ins_only_if_the_schema_has_them(void **state)
{
    static const char TEXT[] =
        "小票号,销售时间,门店编号,门店名称,会员卡号,商品名称,商品条码,数量,实收金额\n"
        "A1000001,2024-01-02 10:00:00,s1,一店,m1,茶,690,1,5\n"
        "A1000002,2024-01-02 11:00:00,s1,一店,散客,杯,691,1,7\n";
    (void)state;
    assert_string_equal(read_guessed(NULL, TEXT),
                        "member:m1 receipt:s1/A1000001 +690 <s1 name=一店><690 name=茶>|"
                        "walk-in receipt:s1/A1000002 +691 <s1 name=一店><691 name=杯>");
    assert_has(guess_in(version, NULL,
                        "订单号,销售时间,门店编号,所属门店,会员卡号,实收金额\n"
                        "A1000001,2024-01-02 10:00:00,s1,二店,m1,5\n"),
               "所属门店: skip");
    assert_has(guess_in(plain, NULL, TEXT), "散客: leave_out");
    assert_null(strstr(shown, "name_of"));
    assert_null(strstr(shown, "walk_ins"));
}

static void test_binding_changes_no_value_of_a_saved_mapping(void **state)
{
#define BOUND ORDERS "columns: {k: line sku, h: trait store, t: name_of field shop}\n"
    static const char TEXT[] = "s,t,no,m,k,h\n1001.0,一店,1,m1,102.345,7.0\n1001.0,,1,m1,690.0,\n";
    (void)state;
    assert_string_equal(read_rows(BOUND "reconcile: true\ndecimal: \",\"\nwalk_ins: receipt", TEXT),
                        "member:m1 receipt:1001.0/1 store=7.0 +102.345 +690.0 <1001.0 name=一店>");
    assert_string_equal(read_rows(BOUND "formats: {s: plain, k: plain, h: plain}\n"
                                        "decimal: \",\"\nwalk_ins: receipt",
                                  TEXT),
                        "member:m1 receipt:1001.0/1 store=7 +102.345 +690 <1001.0 name=一店>");
    assert_string_equal(read_rows(PRODUCTS "decimal: \",\"", "k,n,p\n102.345,,\n"), "<102.345>");
    assert_string_equal(read_guessed(NULL, "订单号,销售时间,门店编号,会员卡号,商品条码,实收金额\n"
                                           "A1,2024-01-02 10:00:00,1.0,m1,690.0,5\n"),
                        "member:m1 +690 ");
}

static void test_a_masked_member_is_no_walk_in(void **state)
{
    (void)state;
    assert_has(read_rows(ORDERS "walk_ins: receipt", "s,no,m\ns1,A1,139****0001\n"),
               "its member is masked or invalid");
}

static void test_the_guess_offers_walk_ins_only_for_numbers_that_do_not_repeat(void **state)
{
#define DAY ",2024-01-02 10:00:00,"
#define SALES "订单号,销售时间,门店,会员卡号,实收金额,类型\nA10001" DAY "s1,m1,5,销售\n"
#define WALK_IN "A10002" DAY "s1,散客,5,销售\n"
    static const char *const REPEATING[] = {SALES WALK_IN "A10001" DAY "s1,m2,5,销售\n",
                                            SALES WALK_IN "A10001,2024-01-03 10:00:00,s1,,5,销售\n",
                                            SALES WALK_IN "0003" DAY "s1,m2,5,销售\n"};
    (void)state;
    for (size_t i = 0; i < sizeof REPEATING / sizeof *REPEATING; i++) {
        assert_has(guess_in(version, NULL, REPEATING[i]), "the numbers repeat");
        assert_has(shown, "散客: leave_out");
        assert_null(strstr(shown, "walk_ins:"));
    }
    assert_has(guess_in(version, NULL,
                        SALES WALK_IN "A10001" DAY "s2,m2,5,销售\n"
                                      "A10001,2024-01-03 10:00:00,s1,,5,退货\n"),
               "walk_ins: receipt");
    assert_has(shown, "first import earlier ones again");
    assert_null(strstr(guess_in(version, NULL, SALES "A10001" DAY "s1,,5,\n"), "walk_ins"));
}

static void test_a_table_does_not_change_the_shop_in_a_key(void **state)
{
    static const char TEXT[] = "订单号,销售时间,门店名称,门店编号,会员卡号,实收金额\n"
                               "A1" DAY "一店,s1,m1,5\n";
    (void)state;
    assert_has(guess_in(plain, NULL, TEXT), "门店名称: field shop");
    assert_has(guess_in(version, NULL, TEXT), "门店名称: field shop");
}

static void test_a_shop_outside_the_key_is_guessed_with_care(void **state)
{
    static const char OUTSIDE[] =
        "identities: [{name: member, limit: 1},\n"
        "             {name: receipt, limit: 1000, over_limit: newest, walk_in: true}]\n"
        "events: {order: {key: no, fields: {no: text, amount: number, shop: enum},\n"
        "                 metrics: [count], keep_days: 9}}\n"
        "traits: [{name: name, type: string}]\n"
        "tables: {shops: {for: [order.shop], columns: {region: enum}}}\ntimezone: UTC\n";
    struct schema_version *v;
    struct error err;
    (void)state;
    assert_int_equal(schema_version_open(1, bytes_of_str(OUTSIDE), &v, &err), ERR_OK);
    assert_has(guess_in(v, NULL,
                        "订单号,销售时间,门店名称,门店编号,会员卡号,实收金额\n"
                        "A10001" DAY "一店,s1,m1,5\nA10002" DAY "一店,s1,,5\n"
                        "A10001" DAY "二店,s2,,5\n"),
               "门店编号: field shop  # codes, for the table; if earlier orders have names");
    assert_has(shown, "the numbers repeat");
    schema_version_drop(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wrong_mappings_are_refused),
        cmocka_unit_test(test_keys_lose_what_spreadsheets_add),
        cmocka_unit_test(test_empty_cells_clear_only_on_request),
        cmocka_unit_test(test_totals_are_left_out_but_no_brand_of_that_name),
        cmocka_unit_test(test_values_scales_and_times_apply),
        cmocka_unit_test(test_lists_are_json_or_separated),
        cmocka_unit_test(test_the_guess_knows_lists_of_products_shops_and_guides),
        cmocka_unit_test(test_an_export_is_read_as_it_is),
        cmocka_unit_test(test_orders_name_the_keys_of_their_lines),
        cmocka_unit_test(test_binding_changes_no_value_of_a_saved_mapping),
        cmocka_unit_test(test_a_masked_member_is_no_walk_in),
        cmocka_unit_test(test_the_guess_offers_walk_ins_only_for_numbers_that_do_not_repeat),
        cmocka_unit_test(test_a_table_does_not_change_the_shop_in_a_key),
        cmocka_unit_test(test_a_shop_outside_the_key_is_guessed_with_care),
        cmocka_unit_test(test_each_order_has_its_key_as_its_receipt),
        cmocka_unit_test(test_the_guess_offers_names_and_walk_ins_only_if_the_schema_has_them)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
