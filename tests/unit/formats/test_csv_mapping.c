/* Rows under a mapping's `values`, `joined` and `constants`; statuses, returns and their money. */
#include <formats/csv_event.h>
#include <formats/csv_look.h>

#include <cluster/schema_version.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}, {name: phone, limit: 3, normalize: phone}]\n"
    "traits: [{name: city, type: enum}, {name: gender, type: enum}, {name: birth, type: date},\n"
    "         {name: points, type: counter}]\n"
    "events: {order: {key: no, fields: {no: text, amount: number, shop: enum}, metrics: [count],\n"
    "                 lines: {sku: enum, qty: number, amount: number}, keep_days: 9}}\n"
    "currency: CNY\n"
    "rates: {USD: 7}\n";

#define ORDERS "event: order\ncolumns: {no: field no, m: id member, sum: field amount}\n"
#define LINES                                                                                      \
    "event: order\ncolumns: {no: field no, m: id member, sku: line sku, sum: line amount}\n"
#define RETURNS "columns: {of: refund_of}\nvalues: {type: {销售: stands, 退货: refund}}\n"

static struct schema_version *version;
static char shown[4096];

static int setup(void **state)
{
    (void)state;
    return schema_version_open(1, bytes_of_str(SCHEMA), &version, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    schema_version_drop(version);
    return 0;
}

__attribute__((format(printf, 1, 2))) static void show(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(shown + strlen(shown), sizeof shown - strlen(shown), fmt, args);
    va_end(args);
}

static void show_values(const struct oneid_value *values, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (values[i].type == ONEID_TEXT)
            show(" %s=%.*s", values[i].name, (int)values[i].text.len, values[i].text.data);
        else
            show(" %s=%" PRId64, values[i].name, values[i].integer);
    }
}

typedef void (*show_cb)(struct csv_events *events, const struct csv_row *row);

static void show_event(struct csv_events *events, const struct csv_row *row)
{
    struct complaint why;
    const struct csv_event *e = csv_events_read(events, row, &why);
    if (!e || e->is_unpaid) {
        show("%s", !e ? why.reason : e->is_left_out ? "left out" : "waits");
        return;
    }
    const struct oneid_event *v = &e->event;
    show("%.*s", (int)v->ids->value.len, v->ids->value.data);
    if (v->time.len > 0)
        show(" @%.*s", (int)v->time.len, v->time.data);
    show_values(v->traits, v->n_traits);
    show_values(v->counters, v->n_counters);
    show_values(v->fields, v->n_fields);
    for (size_t i = 0; i < v->n_tags_remove; i++)
        show(" -%.*s", (int)v->tags_remove[i].len, v->tags_remove[i].data);
    for (size_t i = 0; i < v->n_lines; i++) {
        show(" +");
        show_values(v->lines[i].fields, v->lines[i].n_fields);
        if (i < e->n_returned && e->returned[i])
            show(e->returned[i] == CSV_WHOLE_LINE ? " gone" : " lowered");
    }
    if (e->n_returned > 0)
        show(" back=%" PRId64, e->refunded.integer);
}

static void show_hash(struct csv_events *events, const struct csv_row *row)
{
    struct complaint why;
    const struct csv_event *e = csv_events_read(events, row, &why);
    show("%016" PRIx64 " %016" PRIx64, e ? e->hash : 0, e ? e->record : 0);
}

static void show_account(struct csv_events *events, const struct csv_row *row)
{
    static const char *const OUTCOMES[] = {"counted", "cancelled", "unpaid",   "left out",
                                           "refund",  "not made",  "withdrawn"};
    struct csv_account a = csv_events_account(events, row);
    show("%s %" PRId64, OUTCOMES[a.outcome], a.has_money ? a.money / DECIMAL_ONE : -1);
    if (a.cancelled)
        show(" without %" PRId64, a.cancelled / DECIMAL_ONE);
}

static void show_certainty(struct csv_events *events, const struct csv_row *row)
{
    struct csv_reading r = csv_events_status(events, row, row, row->n_cells - 1);
    show("%s%s", column_reading_name(r.reading),
         r.certainty == CSV_UNKNOWN         ? "?"
         : r.certainty == CSV_CONTRADICTORY ? "!"
                                            : "");
}

static void show_rows(struct csv *csv, struct csv_events *events, show_cb show_row)
{
    struct csv_row row;
    struct complaint why;
    enum csv_status status;
    while ((status = csv_events_next(events, csv, true, &row, &why)) == CSV_ROW) {
        show("%s", shown[0] ? "|" : "");
        show_row(events, &row);
    }
    assert_int_equal(status, CSV_END);
}

/* The orders with '|' between them, or the mapping's error. */
static const char *run(const char *mapping, const char *text, show_cb show_row)
{
    struct column_map map;
    struct csv *csv;
    struct csv_events *events = NULL;
    struct csv_row head;
    struct complaint why;
    struct error err;
    shown[0] = '\0';
    assert_int_equal(csv_open(NULL, &csv, NULL), ERR_OK);
    csv_feed(csv, bytes_of_str(text));
    csv_feed(csv, bytes_of(NULL, 0));
    enum error_code rc =
        column_map_parse("m", bytes_of_str(mapping), schema_version_schema(version), &map, &err);
    if (rc == ERR_OK) {
        assert_int_equal(csv_find_head(csv, csv_is_mapped, &map, &head, &why), CSV_ROW);
        rc = csv_events_open(&map, &head, &events, &err);
    }
    if (rc == ERR_OK)
        show_rows(csv, events, show_row);
    else
        show("%s", err.msg);
    csv_events_close(events);
    column_map_close(&map);
    csv_close(csv);
    return shown;
}

static void reads(const char *mapping, const char *text, const char *expected)
{
    assert_string_equal(run(mapping, text, show_event), expected);
}

static void says(const char *mapping, const char *text, const char *part)
{
    if (!strstr(run(mapping, text, show_event), part))
        fail_msg("'%s' lacks '%s'", shown, part);
}

static uint64_t hash_of(const char *mapping)
{
    struct column_map map;
    assert_int_equal(
        column_map_parse("m", bytes_of_str(mapping), schema_version_schema(version), &map, NULL),
        ERR_OK);
    uint64_t hash = column_map_hash(&map);
    column_map_close(&map);
    return hash;
}

/* --- the keys --- */

static const char SAVED[] = "event: order\nsource: till\ndates: dmy\n"
                            "columns: {no: field no, m: id member, at: time, r: refund, sum: field "
                            "amount, s: void, x: skip}\n";
static const char SAVED_ROWS[] =
    "no,m,at,r,sum,s,x\nA,m1,2026-12-01,,5,完成,`\nA,m1,2026-12-02,R1,2,,y\n";

/* The numbers are those of release 0.3. */
static void test_saved_mappings_keep_their_message_ids(void **state)
{
    (void)state;
    assert_int_equal(hash_of(SAVED), 0x9cdd4df6664cde3f);
    assert_string_equal(run(SAVED, SAVED_ROWS, show_hash),
                        "8f397317311ce77c a8d0ee56a45421dd|f99bfb48f9f90b0f 16ad2881e0974b31");
}

static void test_only_keys_that_set_values_change_the_hash(void **state)
{
    (void)state;
    const uint64_t hashes[] = {hash_of(ORDERS),
                               hash_of(ORDERS "values: {m: {a: b}}"),
                               hash_of(ORDERS "values: {m: {a: c}}"),
                               hash_of(ORDERS "values: {m: {b: a}}"),
                               hash_of(ORDERS "constants: {tag x: no}"),
                               hash_of(ORDERS "constants: {tag x: yes}"),
                               hash_of(ORDERS "joined: {j: {of: [a, b], as: trait city}}"),
                               hash_of(ORDERS "joined: {j: {of: [b, a], as: trait city}}")};
    for (size_t i = 0; i < sizeof hashes / sizeof *hashes; i++) {
        for (size_t k = 0; k < i; k++)
            assert_int_not_equal(hashes[i], hashes[k]);
    }
    assert_int_equal(hash_of(ORDERS "reconcile: true\naccept: {no_amount: yes}\nvalues: {}"),
                     hashes[0]);
    assert_int_equal(hash_of(ORDERS "values: {m: {a: b, c: d}}"),
                     hash_of(ORDERS "values: {m: {c: d, a: b}}"));
}

static void test_values_translate_cells(void **state)
{
    (void)state;
    reads("columns: {m: id member, g: trait gender}\n"
          "values: {g: {女: female, m: male, 保密: '', '': unknown}, m: {一店: leave_out}}",
          "m,g\na, 女 \nb,M\nc,保密\nd,NULL\ne,other\n一店,女\n",
          "a gender=female|b gender=male|c|d gender=unknown|e gender=other|left out");
    reads("columns: {m: id member, t: tag news}\nvalues: {t: {'*': no}}", "m,t\na,退订\nb,\n",
          "a -news|b");
}

static void test_values_give_statuses_their_readings(void **state)
{
    (void)state;
    static const char *const ROLES[] = {"", "columns: {s: skip}\n", "columns: {s: void}\n"};
    char mapping[256];
    for (size_t i = 0; i < sizeof ROLES / sizeof *ROLES; i++) {
        (void)snprintf(mapping, sizeof mapping,
                       ORDERS "%svalues: {s: {1: stands, 2: void, 3: unpaid, 4: leave_out}}",
                       ROLES[i]);
        reads(mapping, "no,m,sum,s\nA,a,5,1\nB,a,5,2\nC,a,5,3\nD,a,5,4\nE,a,5,已完成\nF,a,5,\n",
              "a no=A amount=5|a no=B amount=5 void=1|waits|left out|"
              "s: the value is not in the column's list under 'values'; add it there|a no=F "
              "amount=5");
    }
    assert_string_equal(run(ORDERS "values: {s: {x: void, '*': known}}",
                            "no,m,sum,s\nA,a,5,x\nB,a,5,已拒收\nC,a,5,z\n", show_certainty),
                        "void|void|stands?");
    reads("columns: {m: id member}\nvalues: {s: {注销: leave_out, '*': stands}}",
          "m,s\na,注销\nb,在用\n", "left out|b");
}

static void test_joined_columns_and_constants(void **state)
{
    (void)state;
    reads(
        "columns: {m: id member}\njoined: {at: {of: [d, t], as: time}}\nconstants: {tag news: no, "
        "trait city: 上海}",
        "m,d,t\na,2026-12-01,11:30:00\nb,2026/12/1 0:00,1899-12-30 09:05:00\nc,2026-12-01,\nd,,\n",
        "a @2026-12-01T11:30:00 city=上海 -news|b @2026-12-01T09:05:00 city=上海 -news|"
        "c @2026-12-01T00:00:00 city=上海 -news|at: the time is missing; fill it in");
    reads("constants: {id member: me}\ncolumns: {c: trait city}", "c\n上海\n", "me city=上海");
}

static void test_a_joined_key_parts_the_orders_of_two_shops(void **state)
{
    (void)state;
    static const char MAPPING[] =
        LINES "columns: {no: skip}\njoined: {all: {of: [shop, no], as: field no}}";
    reads(MAPPING, "shop,no,m,sku,sum\nA,1001,a,x,3\nA,,,y,4\nB,1001.0,a,x,8\n",
          "a no=A 1001 + sku=x amount=3 qty=1 + sku=y amount=4 qty=1|a no=B 1001 + sku=x amount=8 "
          "qty=1");
    says(MAPPING, "shop,no,m,sku,sum\nA,1.2E+17,a,x,3\n", "rounded");
}

static void test_a_later_section_replaces_entries_of_an_earlier(void **state)
{
    (void)state;
    reads(ORDERS "values: {s: {a: void, b: void}}\nconstants: {field shop: X}\n"
                 "columns: {sum: skip, net: field amount}\nvalues: {s: {b: stands, c: "
                 "unpaid}}\nconstants: {field shop: Y}",
          "no,m,sum,net,s\nA,a,5,4,a\nB,a,5,4,b\nC,a,5,4,c\n",
          "a no=A amount=4 shop=Y void=1|a no=B amount=4 shop=Y|waits");
    struct column_map map;
    assert_int_equal(
        column_map_parse(
            "m", bytes_of_str(ORDERS "accept: {a: yes, b c: 'yes'}\naccept: {a: no, d: false}"),
            schema_version_schema(version), &map, NULL),
        ERR_OK);
    assert_int_equal(map.n_accepted, 1);
    assert_string_equal(map.accepted[0], "b c");
    column_map_close(&map);
}

static void test_wrong_keys_are_named(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {
        {ORDERS "values: {s: {a: paid}}", "stands, unpaid, void, leave_out, refund"},
        {ORDERS "values: {s: {a: void, a: stands}}", "twice"},
        {ORDERS "values: {s: [a]}", "expected a mapping"},
        {ORDERS "values: {t: {a: void}}", "no column 't'"},
        {ORDERS "joined: {j: {of: [s, t], as: time}}", "no column 't'"},
        {ORDERS "joined: {j: {of: [s], as: field amount}}", "the same place"},
        {ORDERS "joined: {m: {of: [s], as: time}}", "has this name too"},
        {ORDERS "joined: {j: {of: [s]}}", "'as'"},
        {ORDERS "constants: {trait shoe: 1}", "no trait 'shoe'"},
        {ORDERS "columns: {s: refund_of, t: refunded}", "both be subtracted"},
        {ORDERS "columns: {s: line_refunded, t: refunded}", "both be subtracted"},
        {ORDERS "columns: {t: refunded}\nvalues: {s: {a: refunded}}", "both be subtracted"},
        {ORDERS "columns: {s: line_discount}", "lowers a line"},
        {LINES "columns: {s: after_refunds}", "the amount before them"},
        {LINES "columns: {s: line refunded}", "write 'line_refunded'"},
        {"columns: {m: id member}\nvalues: {s: {a: refunded}}", "the reading 'refunded' needs"},
        {"columns: {m: id member}\nfirst_row: order", "'first_row: order' needs"},
        {ORDERS "event: order", "twice"},
        {"columns: {m: id member}\nvalues: {s: {a: void}}", "needs the event's key"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++)
        says(CASES[i][0], "no,m,sum,s\nA,a,5,a\n", CASES[i][1]);
}

/* --- returns and refunds --- */

static void test_a_return_is_the_refund_of_its_sale(void **state)
{
    (void)state;
    reads(ORDERS RETURNS,
          "no,type,of,m,sum\nT1,退货,S1,a,-3\nS1,销售,,a,9\nT2,退货,S1,a,2\nT3,退货,,a,1\nS2,销售,"
          "S1,a,4\n",
          "a no=S1 amount=-3 refund=T1|a no=S1 amount=9|a no=S1 amount=2 refund=T2|left out|a "
          "no=S2 amount=4");
    reads(ORDERS "values: {type: {销售: stands, 退货: refund}}", "no,type,m,sum\nT1,退货,a,3\n",
          "left out");
    reads(ORDERS "columns: {of: refund_of}", "no,of,m,sum\nS1,S1,a,9\nS2,0,a,8\nT1,S1,a,3\n",
          "a no=S1 amount=9|a no=S2 amount=8|a no=S1 amount=3 refund=T1");
}

static void test_negative_orders_can_be_left_out(void **state)
{
    (void)state;
    assert_string_equal(run(LINES "columns: {of: refund_of}\nnegative: leave_out",
                            "no,of,m,sku,sum\nA,,a,x,9\nA,,a,coupon,-2\nB,,a,x,-9\nC,A,a,x,-3\n",
                            show_account),
                        "counted 7|left out -9|refund 3");
}

static void test_a_return_has_lines_and_may_name_two_sales(void **state)
{
    (void)state;
    reads(LINES RETURNS,
          "no,type,of,m,sku,sum\nT1,退货,S1,a,x,3\nT1,,,a,y,4\n,,,,z,5\nT1,退货,S2,a,x,6\n",
          "a no=S1 refund=T1 + sku=x amount=3 + sku=y amount=4 + sku=z amount=5|a no=S2 refund=T1 "
          "+ sku=x amount=6");
}

static void test_a_return_under_its_sales_number_is_named_by_its_time(void **state)
{
    (void)state;
    reads(
        ORDERS "columns: {at: time}\njoined: {of: {of: [no], as: refund_of}}\nvalues: {type: "
               "{销售: stands, 退货: refund}}",
        "no,type,m,sum,at\nS,销售,a,9,20261201\nS,退货,a,1,20261202\nS,退货,a,2,20261203\n",
        "a @2026-12-01T00:00:00 no=S amount=9|a @2026-12-02T00:00:00 no=S amount=1 refund=20261202|"
        "a @2026-12-03T00:00:00 no=S amount=2 refund=20261203");
}

static void test_the_status_of_a_return_is_that_of_a_receipt(void **state)
{
    (void)state;
    assert_string_equal(run(ORDERS RETURNS "columns: {s: void}",
                            "no,type,of,m,sum,s\nA,退货,S,a,-1,已审核\nB,退货,S,a,2,已退款\nC,退货,"
                            "S,a,3,作废\nD,退货,S,a,4,待审核\n",
                            show_account),
                        "refund 1|refund 2|withdrawn 3|not made 4");
}

static void test_a_bill_has_sales_and_refunds_in_one_file(void **state)
{
    (void)state;
    reads(
        ORDERS
        "columns: {r: refund, back: refund_amount}\nvalues: {s: {SUCCESS: stands, REFUND: refund}}",
        "no,m,sum,r,back,s\n`A,`a,`100.00,`0,`0.00,`SUCCESS\n`A,`a,`100.00,`R1,`30.00,`REFUND\n`A,`"
        "a,`100.00,`R2,`,`REFUND\n",
        "a no=A amount=100|a no=A amount=30 refund=R1|back: the refund has no amount; fill it in, "
        "or write 0");
}

static void test_a_refund_of_1_is_an_id_and_a_flag_has_its_own_role(void **state)
{
    (void)state;
    reads(ORDERS "columns: {r: refund, t: time}", "no,m,sum,r,t\nA,a,5,1,2024-12-01\n",
          "a @2024-12-01T00:00:00 no=A amount=5 refund=1");
    says(ORDERS "columns: {r: is_refund, t: time}", "no,m,sum,r,t\nA,a,5,1,2024-12-01\n",
         "refund=2024-12-01");
    reads(ORDERS "columns: {r: is_refund}", "no,m,sum,r\nA,a,5,0\n", "a no=A amount=5");
    says(ORDERS "columns: {r: is_refund}", "no,m,sum,r\nA,a,5,R7\n", "expected yes or no");
}

static void test_a_refund_without_its_amount_is_not_the_whole_order(void **state)
{
    (void)state;
    says(ORDERS "columns: {r: refund}", "no,m,sum,r\nA,a,,R\n", "sum: the refund has no amount");
    reads(ORDERS "columns: {r: refund, s: void}", "no,m,sum,r,s\nA,a,,R,退款关闭\n",
          "a no=A void=1 refund=R");
    reads(ORDERS "columns: {r: refund, sum: skip}", "no,m,sum,r\nA,a,,R\n", "a no=A refund=R");
    says(LINES "columns: {r: refund}", "no,m,sku,sum,r\nA,a,x,,R\n", "has no amount");
}

static void test_every_outcome_has_its_money(void **state)
{
    (void)state;
    assert_string_equal(
        run(LINES "columns: {c: currency, s: void}\nvalues: {sku: {运费: leave_out}}",
            "no,m,sku,sum,c,s\nA,a,x,10,,完成\nA,a,y,5,,取消\nA,a,运费,1,,完成\nB,a,x,2,usd,取消\n"
            "C,a,x,3,RMB,待付款\nD,a,运费,4,,\nE,a,x,5,EUR,\n",
            show_account),
        "counted 10 without 6|cancelled 14|unpaid 3|left out 4|counted -1");
}

/* --- statuses --- */

/* Each status of the list ends with '|'. */
static void all_read_as(const char *statuses, bool is_refund, const char *expected)
{
    for (const char *end; (end = strchr(statuses, '|')); statuses = end + 1) {
        struct csv_reading r =
            csv_status_of(bytes_of(statuses, (size_t)(end - statuses)), is_refund);
        const char *got = r.certainty == CSV_UNKNOWN         ? "unknown"
                          : r.certainty == CSV_CONTRADICTORY ? "contradictory"
                                                             : column_reading_name(r.reading);
        if (strcmp(got, expected) != 0)
            fail_msg("%.*s is %s, not %s", (int)(end - statuses), statuses, got, expected);
    }
}

static void test_the_statuses_of_shops_are_known(void **state)
{
    (void)state;
    all_read_as("交易成功|卖家已发货，等待买家确认|买家已付款，等待卖家发货|已付款待发货|完成|"
                "交易完成|已收货|退款中|"
                "部分退款成功|已发货，退款关闭|partially_refunded|Processing|wc-completed|Paid|"
                "TRADE_FINISHED|"
                "WAIT_SELLER_SEND_GOODS|ＳＵＣＣＥＳＳ|申请退款，商家拒绝|已付款，待审核|",
                false, "stands");
    all_read_as("拼团失败，已退款|已取消（用户申请）|商家拒绝，已取消|中途取消|Cancelled by "
                "customer request|退货完成|"
                "退货成功|已拒收|已撤单|无效订单|已过期|Returned|REVOKED|拼团失败|(删除)锁定|"
                "已发货，退款成功|"
                "超时未支付，已取消|买家取消|交易关闭|Voided|",
                false, "void");
    all_read_as("支付超时|Payment "
                "Failed|NOTPAY|已付定金|待付尾款|等待买家付尾款|尾款未付|等待买家付款|等待付款确认|"
                "wc-on-hold|Pending payment|WAIT_BUYER_PAY|",
                false, "unpaid");
    all_read_as("退款成功|同意退款，退款成功|succeeded|SUCCESS|", true, "stands");
    all_read_as("买家已经申请退款，等待卖家同意|卖家拒绝退款|failed|PROCESSING|待审核|", true,
                "unpaid");
    all_read_as("退款关闭|canceled|", true, "void");
    all_read_as("换货成功|已补发|", true, "leave_out");
}

static void test_a_known_word_does_not_make_a_phrase_known(void **state)
{
    (void)state;
    all_read_as("未完成|未成功|不正常|取消发货|撤销取消|取消申请|取消已退款|发货失败|确认收货失败|"
                "已完成一半|已付款（风控）|"
                "not completed|incomplete|unsuccessful|invalid|prepaid|paid out|never "
                "shipped|completed with errors|"
                "pending shipping|uncancelled|订单|待确认|申请|5|，|",
                false, "unknown");
    all_read_as("交易成功，退款成功|已完成，已取消|已发货，未付款|退款中，已取消|已退款，已撤销|"
                "已取消，已完成|",
                false, "contradictory");
    all_read_as("已发货|售后完成|", true, "unknown");
}

static void test_a_reversal_that_was_not_made_is_not_offered_as_one(void **state)
{
    (void)state;
    assert_true(csv_look_may_be_reversed(bytes_of_str("已反结账")));
    assert_false(csv_look_may_be_reversed(bytes_of_str("未反结账")));
    assert_false(csv_look_may_be_reversed(bytes_of_str("反结账失败")));
}

static void test_a_status_must_be_known(void **state)
{
    (void)state;
    static const char ROWS[] =
        "no,m,sum,s\nA,a,5,风控\nB,a,5,已拒收\nC,a,5,拼团失败，已退款\nD,a,5,Closed\n";
    assert_string_equal(run(ORDERS "columns: {s: void}", ROWS, show_certainty),
                        "stands?|void|void|void");
    assert_string_equal(run(ORDERS "columns: {s: void 风控}", ROWS, show_certainty),
                        "void|stands!|stands!|stands");
    says(
        ORDERS "columns: {s: void}", ROWS,
        "s: the status is not understood; give its reading under 'values'|a no=B amount=5 void=1|");
}

/* --- cells that stand for nothing --- */

static void test_a_missing_amount_replaces_none(void **state)
{
    (void)state;
    reads(ORDERS, "no,m,sum\nA,a,\nB,a,NULL\nC,a,0\nD,a,#N/A\n,a,#N/A\n",
          "a no=A original=1|a no=B original=1|a no=C amount=0|sum: a formula has failed; write "
          "the number, or empty the cell|a");
    says(LINES, "no,m,sku,sum\nA,a,x,5\nA,a,y,#REF!\n", "a formula has failed");
    reads(ORDERS "columns: {p: add points}", "no,m,sum,p\nA,a,5,#N/A\nB,a,5,\n",
          "a no=A amount=5 original=1|a no=B amount=5");
}

static void test_placeholders_are_no_values(void **state)
{
    (void)state;
    static const char ROWS[] = "m,p,b,c,g\na,`,0001-01-01 "
                               "00:00:00,无,未知\nb,,1899/12/30,上海,\nc,,1970-01-01,,\n`,`,,,\n";
    reads("columns: {m: id member, p: id phone, b: trait birth, c: trait city, g: trait "
          "gender}",
          ROWS, "a|b city=上海|c birth=1970-01-01|no identity: its id columns are empty");
    reads("columns: {m: id member, g: trait gender}", "m,g\na,保密\nb,女\n", "a|b gender=女");
}

#define POINTS LINES "columns: {p: line_add points}\n"

static void test_the_points_of_lines_add_up(void **state)
{
    (void)state;
    static const char ROWS[] =
        "no,m,sku,sum,p\nA,a,x,5,\"1,200\"\nA,a,y,5,7\nA,a,y,5,7\nA,a,z,5,\n";
    says(POINTS, ROWS, "a points=1214 no=A +");
    says(LINES "columns: {p: add points}", ROWS, "write 'line_add' for 'add'");
    says(LINES "columns: {p: line points}", ROWS, "for a counter, write 'line_add'");
    says(LINES "columns: {p: line_add city}", ROWS, "'city' is not a counter");
    says(POINTS "columns: {s: void}",
         "no,m,sku,sum,p,s\nA,a,x,5,1,已取消\nA,a,y,5,2,已完成\nA,a,z,5,4,已完成\n",
         "a points=6 no=A +");
    says(POINTS RETURNS, "no,m,sku,sum,p,type,of\nT1,a,x,-5,-5,退货,A\nT1,a,y,-3,-3,退货,A\n",
         "a points=-8 no=A refund=T1");
    says(POINTS, "no,m,sku,sum,p\nA,a,x,5,\nA,a,y,5,\n", "a no=A +");
    says(POINTS, "no,m,sku,sum,p\nA,a,x,5,1\nA,a,y,5,#N/A\n", "p: a formula has failed");
    says(POINTS, "no,m,sku,sum,p\nA,a,x,5,1\nA,a,y,5,many\n", "p: not a");
    reads(ORDERS "columns: {p: line_add points}", "no,m,sum,p\nA,a,9,4\nA,a,9,4\n",
          "a points=8 no=A amount=9");
}

static void test_the_refusal_of_a_walk_in_has_the_line_that_leaves_it_out(void **state)
{
    (void)state;
#define PEOPLE "columns: {m: id member, p: id phone}\n"
#define LINE "values: {\"m\": {\"散客\": leave_out}}"
    static const char ROWS[] = "m,p\n散客,\n散客,139****0001\n散客,13900170001\na,\n";
    says(PEOPLE, ROWS, "add " LINE "|散客|a");
    reads(PEOPLE LINE, ROWS, "left out|left out|散客|a");
    says(PEOPLE, "m,p\n,139****0001\n", "such a row belongs to nobody");
}

static void test_a_reversed_receipt_is_cancelled(void **state)
{
    (void)state;
    static const char ROWS[] = "no,m,sum,s\nA,a,5,已红冲\nB,a,5,已冲销\n";
    reads(ORDERS "columns: {s: void}", ROWS, "a no=A amount=5 void=1|a no=B amount=5 void=1");
    /* This may be the slip that reverses another one, which would then still count. */
    says(ORDERS "columns: {s: void}", "no,m,sum,s\nC,a,5,红冲\n", "the status is not understood");
}

static void test_footers_are_no_people(void **state)
{
    (void)state;
    static const char *const FOOTERS[] = {"一店 汇总",   "一店小计：",   "共2条记录",
                                          "共 1200 人",  "制表人：小李", "导出时间: 2026-12-01",
                                          "Berlin Total"};
    static const char MAPPING[] = "columns: {m: id member, p: id phone}";
    char text[96];
    for (size_t i = 0; i < sizeof FOOTERS / sizeof *FOOTERS; i++) {
        (void)snprintf(text, sizeof text, "m,p\na,\n%s,\n", FOOTERS[i]);
        reads(MAPPING, text, "a|left out");
    }
    reads(MAPPING, "m,p\n快乐小计,13900170001\n共2,\nsubtotal7,\n", "快乐小计|共2|subtotal7");
    says(LINES, "no,m,sku,sum\nA,a,x,5\n,,一店 汇总,5\n", "amount=5 qty=1|no identity");
}

/* --- head rows, discounts and refunded lines --- */

static void test_a_head_row_is_the_order(void **state)
{
    (void)state;
    static const char MAP[] = LINES "first_row: order\ncolumns: {p: line_add points}";
    reads(MAP, "no,m,sku,sum,p\nA,a,,75,8\n,,x,30,3\n,,y,50,5\n",
          "a points=8 amount=75 no=A + sku=x amount=30 qty=1 + sku=y amount=50 qty=1");
    reads(MAP, "no,m,sku,sum,p\nA,a,,9,\nB,b,x,5,\nC,c,,,\n,,y,7,2\n",
          "a amount=9 no=A|b no=B + sku=x amount=5 qty=1|c points=2 no=C + sku=y amount=7 qty=1");
    says(MAP, "no,m,sku,sum,p\nA,a,,much,\n,,x,30,\n", "sum: ");
    static const char TYPED[] = LINES "first_row: order\nvalues: {s: {pay: leave_out, off: void}}";
    reads(TYPED, "no,m,sku,sum,s\nA,a,,30,\nA,,x,30,\nA,,,30,pay\n",
          "a amount=30 no=A + sku=x amount=30 qty=1");
    says(TYPED, "no,m,sku,sum,s\nA,a,,30,\nA,,x,30,off\n", "only some");
}

static void test_a_discount_lowers_its_line(void **state)
{
    (void)state;
    static const char MAP[] = LINES "columns: {d: line_discount}";
    static const char ROWS[] = "no,m,sku,sum,d\nA,a,x,30,-5\nA,a,y,50,5\nA,a,z,-20,5\n";
    reads(MAP, ROWS,
          "a no=A + sku=x amount=25 qty=1 + sku=y amount=45 qty=1 + sku=z amount=-15 qty=1");
    assert_string_equal(run(MAP, ROWS, show_account), "counted 55");
    says(MAP, "no,m,sku,sum,d\nA,a,x,30,31\n", "greater than its line");
    says(MAP, "no,m,sku,sum,d\nA,a,x,30,half\n", "d: ");
    says(MAP, "no,m,sku,sum,d\nA,a,x,30,#REF!\n", "a formula has failed");
}

static void test_a_refunded_line_returns_what_was_paid_for_it(void **state)
{
    (void)state;
    static const char MAP[] =
        LINES "columns: {all: field amount, b: line_refunded}\nvalues: {s: {r: refunded}}";
#define PAIR(all, x, y) "no,m,all,sku,sum,b,s\nA,a," all ",x," x "\nA,a,,y," y "\n"
    says(MAP, PAIR("300", "200,,r", "200,,"), "gone + sku=y amount=200 qty=1 back=150");
    says(MAP, PAIR("410", "200,,", "200,,r"), "gone back=200");
    says(MAP, PAIR("410", "200,,r", "200,,r"), "gone back=410");
    says(MAP, PAIR("300", "200,0,", "200,-150,"), "gone back=150");
    says(MAP, PAIR("", "200,,r", "200,20,r"), "lowered back=220");
    says(MAP, PAIR("300", "200,,", ",,r"), "has no price");
    says(MAP, "no,m,all,sku,sum,b,s\n,a,5,x,5,5,\n", "needs its order's number");
    says(ORDERS "columns: {left: after_refunds}", "no,m,sum,left\nA,a,5,6\n", "above the order's");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saved_mappings_keep_their_message_ids),
        cmocka_unit_test(test_only_keys_that_set_values_change_the_hash),
        cmocka_unit_test(test_values_translate_cells),
        cmocka_unit_test(test_values_give_statuses_their_readings),
        cmocka_unit_test(test_joined_columns_and_constants),
        cmocka_unit_test(test_a_joined_key_parts_the_orders_of_two_shops),
        cmocka_unit_test(test_a_later_section_replaces_entries_of_an_earlier),
        cmocka_unit_test(test_wrong_keys_are_named),
        cmocka_unit_test(test_a_return_is_the_refund_of_its_sale),
        cmocka_unit_test(test_negative_orders_can_be_left_out),
        cmocka_unit_test(test_a_return_has_lines_and_may_name_two_sales),
        cmocka_unit_test(test_a_return_under_its_sales_number_is_named_by_its_time),
        cmocka_unit_test(test_the_status_of_a_return_is_that_of_a_receipt),
        cmocka_unit_test(test_a_bill_has_sales_and_refunds_in_one_file),
        cmocka_unit_test(test_a_refund_of_1_is_an_id_and_a_flag_has_its_own_role),
        cmocka_unit_test(test_a_refund_without_its_amount_is_not_the_whole_order),
        cmocka_unit_test(test_every_outcome_has_its_money),
        cmocka_unit_test(test_the_statuses_of_shops_are_known),
        cmocka_unit_test(test_a_known_word_does_not_make_a_phrase_known),
        cmocka_unit_test(test_a_reversal_that_was_not_made_is_not_offered_as_one),
        cmocka_unit_test(test_a_status_must_be_known),
        cmocka_unit_test(test_a_missing_amount_replaces_none),
        cmocka_unit_test(test_placeholders_are_no_values),
        cmocka_unit_test(test_the_points_of_lines_add_up),
        cmocka_unit_test(test_the_refusal_of_a_walk_in_has_the_line_that_leaves_it_out),
        cmocka_unit_test(test_a_reversed_receipt_is_cancelled),
        cmocka_unit_test(test_footers_are_no_people),
        cmocka_unit_test(test_a_head_row_is_the_order),
        cmocka_unit_test(test_a_discount_lowers_its_line),
        cmocka_unit_test(test_a_refunded_line_returns_what_was_paid_for_it),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
