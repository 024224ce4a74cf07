/* The database's side of a SQL feed's totals, and the feed's state in its bookmark. */
#include "health_internal.h"
#include "report.h"

#include <cluster/schema_version.h>
#include <health/feed_sql.h>
#include <health/health.h>
#include <proto/bookmark.h>
#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}, {name: phone, limit: 3}]\n"
    "events: {order: {key: no, fields: {no: text, amount: number, shipping: money, shop: enum},\n"
    "                 charges: [shipping], metrics: [count, sum(amount)], keep_days: 3660,\n"
    "                 lines: {sku: enum, qty: number, amount: number}}}\n"
    "currency: CNY\n"
    "rates: {USD: 7}\n";

#define MAPPING(columns) "event: order\ncolumns: {no: field no, m: id member" columns "}\n"
#define ORDERS MAPPING(", t: time, sum: field amount, state: void")
#define REFUNDS MAPPING(", id: refund, sum: field amount")
#define NOW INT64_C(1773576000000) /* 2026-03-15 12:00 UTC */
#define HOUR INT64_C(3600000)

static struct schema_version *version;
static struct sql_totals *totals;
static struct sql_report report;
static struct buf value;

static int setup(void **state)
{
    static const char *const NAMES[] = {"orders", "refunds"};
    (void)state;
    totals = sql_totals_open(NULL);
    sql_report_init(&report, "mall", NAMES, 2);
    return schema_version_open(1, bytes_of_str(SCHEMA), &version, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    sql_totals_close(totals);
    sql_report_close(&report);
    schema_version_drop(version);
    buf_free(&value);
    return 0;
}

static struct column_map map_of(const char *mapping)
{
    struct column_map map;
    struct error err = {0};
    (void)column_map_parse("m", bytes_of_str(mapping), schema_version_schema(version), &map, &err);
    assert_string_equal(err.msg, "");
    return map;
}

static void declare(size_t query, const char *mapping)
{
    struct column_map map = map_of(mapping);
    sql_totals_declare(totals, query, &map, NULL);
    column_map_close(&map);
}

/* The orders get the keys from `key` on. */
static void put(size_t query, const char *mapping, const char *text, uint64_t key,
                enum sql_standing standing)
{
    struct column_map map = map_of(mapping);
    struct arena arena = {0};
    struct csv *csv;
    struct csv_events *events;
    struct csv_row head, row;
    struct complaint why;
    assert_int_equal(csv_open(NULL, &csv, NULL), ERR_OK);
    csv_feed(csv, bytes_of_str(text));
    csv_feed(csv, bytes_of(NULL, 0));
    assert_int_equal(csv_find_head(csv, csv_is_mapped, &map, &head, &why), CSV_ROW);
    assert_int_equal(csv_events_open(&map, &head, &events, NULL), ERR_OK);
    while (csv_events_next(events, csv, true, &row, &why) == CSV_ROW) {
        const struct csv_event *e = csv_events_read(events, &row, &why);
        sql_totals_put(totals, query, key++, sql_figure_of(&map, events, &row, e, &arena),
                       standing);
    }
    csv_events_close(events);
    csv_close(csv);
    arena_close(&arena);
    column_map_close(&map);
}

static void pass(size_t query, const char *mapping, const char *text)
{
    sql_totals_begin(totals, query);
    put(query, mapping, text, 1, SQL_STANDING_READ);
    sql_totals_end(totals, query);
}

static const Oneid__V1__FeedTotals *compare(void)
{
    struct sql_comparison c;
    assert_true(sql_totals_compare(totals, NOW, &c));
    assert_string_equal(c.failure.msg, "");
    return c.totals;
}

static void assert_sum(const Oneid__V1__FeedSum *s, int64_t orders, int64_t amount)
{
    assert_int_equal(s ? s->orders : 0, orders);
    assert_int_equal(s ? s->amount : 0, amount * DECIMAL_ONE);
}

static void nets(const char *of_orders, const char *orders, const char *of_refunds,
                 const char *refunds, int64_t n, int64_t amount)
{
    declare(0, of_orders);
    declare(1, of_refunds);
    pass(0, of_orders, orders);
    pass(1, of_refunds, refunds);
    const Oneid__V1__FeedTotals *t = compare();
    assert_int_equal(t->unread, 0);
    assert_null(t->unmatched);
    assert_sum(t->n_months ? t->months[0]->database : NULL, n, amount);
}

/* --- totals --- */

static void test_refunds_lower_the_month_of_their_order(void **state)
{
    (void)state;
    declare(0, ORDERS);
    declare(1, REFUNDS);
    pass(0, ORDERS,
         "no,m,t,sum,state\nA,1,2026-03-01,300,paid\nB,1,2026-02-28,50,paid\nC,2,1770000000,80,"
         "paid\n"
         "D,2,2026-02-01,9,cancelled\nE,2,2026-02-01,7,pending\nF,2,2001-01-01,5,paid\n"
         "G,2,never,1,paid\nA,3,2026-02-02,40,paid\n");
    assert_true(sql_totals_lacks(totals, 1));
    assert_false(sql_totals_compare(totals, NOW, &(struct sql_comparison){0}));
    pass(1, REFUNDS,
         "no,m,id,sum\nA,1,r1,100\nB,1,r2,60\nD,2,r3,9\nE,2,r4,1\nX,2,r5,3\nA,1,r6,-20\n");
    const Oneid__V1__FeedTotals *t = compare();
    assert_int_equal(t->n_months, 2);
    assert_int_equal(t->months[0]->month, 202603);
    assert_sum(t->months[0]->database, 1, 180);
    assert_sum(t->months[1]->database, 2, 120);
    assert_sum(t->left_out, 1, 7);
    assert_sum(t->outside, 1, 5);
    assert_sum(t->unmatched, 1, 3);
    assert_int_equal(t->unread, 1);
    assert_false(sql_totals_compare(totals, NOW, &(struct sql_comparison){0}));
}

/* The figures are those of docs/reference/orders.md. */
static void test_refunds_without_an_amount_are_priced(void **state)
{
    static const char SALES[] = MAPPING(", t: time, sum: field amount, ship: field shipping, "
                                        "sku: line sku, n: line qty, price: line price"),
                      SALE[] = "no,m,t,sum,ship,sku,n,price\nA,1,2026-03-01,282,12,tea,5,60\n",
                      PIECES[] = MAPPING(", id: refund, sku: line sku, n: line qty");
    (void)state;
    nets(SALES, SALE, PIECES, "no,m,id,sku,n\nA,1,r,tea,2\n", 1, 174);
    nets(SALES, SALE, PIECES, "no,m,id,sku,n\nA,1,r,tea,2\nA,1,s,tea,9\n", 1, 12);
    nets(SALES, SALE, PIECES, "no,m,id,sku,n\nA,1,r,cup,2\n", 1, 282);
    nets(SALES, SALE, MAPPING(", id: refund, ship: field shipping"), "no,m,id,ship\nA,1,r,12\n", 1,
         270);
    nets(SALES, SALE, MAPPING(", id: refund"), "no,m,id\nA,1,r\n", 0, 0);
    nets(SALES, SALE, MAPPING(", id: exchange, sku: line sku, n: line qty, price: line price"),
         "no,m,id,sku,n,price\nA,1,e,tea,-1,60\nA,1,e,cup,1,90\n", 1, 312);
    nets(MAPPING(", t: time, sum: field amount, back: refunded, c: currency"),
         "no,m,t,sum,back,c\nA,1,2026-03-01,100,30,USD\nB,1,2026-03-01,5,5,\n", REFUNDS,
         "no,m,id,sum\nB,1,r,0\n", 1, 490);
}

static void test_the_last_word_on_a_row_counts(void **state)
{
    (void)state;
    declare(0, ORDERS);
    declare(1, REFUNDS);
    pass(1, REFUNDS, "no,m,id,sum\nB,2,r,5\n");
    pass(0, ORDERS,
         "no,m,t,sum,state\nA,1,2026-03-01,1,paid\nB,2,2026-03-01,20,paid\nC,3,2026-03-01,300,"
         "paid\n");
    put(0, ORDERS, "no,m,t,sum,state\nA,1,2026-03-01,4,paid\n", 1, SQL_STANDING_READ);
    sql_totals_put(totals, 0, 2, NULL, SQL_STANDING_ERASED);
    sql_totals_put(totals, 0, 3, NULL, SQL_STANDING_GONE);
    put(0, ORDERS, "no,m,t,sum,state\nK,4,2026-03-01,5000,paid\n", 4, SQL_STANDING_KEPT);
    const Oneid__V1__FeedMonth *m = compare()->months[0];
    assert_sum(m->database, 2, 19);
    assert_sum(m->erased, 1, 15);
    assert_sum(m->kept, 1, 5000);
}

static void test_a_wider_report_includes_the_orders_of_a_narrower_one(void **state)
{
    static const char WEB[] = ORDERS "constants: {field shop: web}\n";
    struct sql_comparison c;
    (void)state;
    declare(0, WEB);
    declare(1, ORDERS);
    declare(2, WEB);
    pass(0, WEB, "no,m,t,sum,state\nA,1,2026-03-01,1,paid\n");
    pass(1, ORDERS, "no,m,t,sum,state\nB,1,2026-03-01,20,paid\n");
    pass(2, WEB, "no,m,t,sum,state\nC,1,2026-03-01,300,paid\n");
    assert_true(sql_totals_compare(totals, NOW, &c));
    assert_int_equal(c.queries, 1 | 4);
    assert_sum(c.totals->months[0]->database, 2, 301);
    assert_true(sql_totals_compare(totals, NOW, &c));
    assert_int_equal(c.queries, 2);
    assert_sum(c.totals->months[0]->database, 3, 321);
}

static void test_passes_that_overlap_make_room_for_a_comparison(void **state)
{
    (void)state;
    declare(0, ORDERS);
    declare(1, REFUNDS);
    sql_totals_begin(totals, 1);
    pass(0, ORDERS, "no,m,t,sum,state\nA,1,2026-03-01,1,paid\n");
    assert_int_equal(sql_totals_awaited(totals, 0), 0); /* a long pass holds up no short one */
    sql_totals_begin(totals, 0);
    sql_totals_end(totals, 1);
    assert_false(sql_totals_compare(totals, NOW, &(struct sql_comparison){0}));
    assert_int_equal(sql_totals_awaited(totals, 1), 1);
    sql_totals_end(totals, 0);
    assert_non_null(compare());
    sql_totals_begin(totals, 0);
    assert_int_equal(sql_totals_awaited(totals, 1), 0);
}

/* They fill several chunks of each pile. */
static void test_many_rows_go_through_the_file(void **state)
{
    enum { N = 80000 };
    (void)state;
    declare(0, ORDERS);
    declare(1, REFUNDS);
    for (size_t query = 0; query < 2; query++) {
        sql_totals_begin(totals, query);
        for (uint64_t i = 0; i < (query ? N / 2 : 2 * N); i++) {
            const Oneid__V1__FeedFigure f = {GENERATED(feed_figure),
                                             .kind = query ? ONEID__V1__FEED_FIGURE__KIND__REFUND
                                                           : ONEID__V1__FEED_FIGURE__KIND__ORDER,
                                             .day = (int32_t)(NOW / MSEC_PER_DAY),
                                             .amount = (query   ? 1
                                                        : i < N ? 99
                                                                : 3) *
                                                       (int64_t)DECIMAL_ONE,
                                             .has_amount = true,
                                             .record = (i % N + 1) * UINT64_C(0x10001) << 1 | 1};
            sql_totals_put(totals, query, i % N, &f, SQL_STANDING_READ);
        }
        sql_totals_end(totals, query);
    }
    assert_sum(compare()->months[0]->database, N, 3 * N - N / 2);
}

/* --- the state --- */

static struct oneid_bookmark pack(const struct sql_report *r)
{
    sql_report_pack(r, clock_wall_ms(), false, &value);
    return (struct oneid_bookmark){
        .name = "feed:mall", .value = {(const char *)value.data, value.len}, .version = 1};
}

static void assert_refused(uint64_t n, const char *first_key)
{
    struct arena arena = {0};
    const struct oneid_bookmark b = pack(&report);
    const Oneid__V1__FeedQuery *q = feed_sql_unpack(&b, &arena)->sql->queries[0];
    assert_int_equal(q->refused, n);
    assert_int_equal(q->n_refusals > 0, first_key != NULL);
    if (first_key)
        assert_true(bytes_equal(bytes_of_binary(q->refusals[0]->key), bytes_of_str(first_key)));
    arena_close(&arena);
}

static void test_refusals_last_until_the_row_is_sent_or_a_pass_misses_it(void **state)
{
    (void)state;
    for (uint64_t key = 0; key < 60; key++)
        sql_report_refuse(&report, 0, key % 30, bytes_of_str("7, 13912345678, lin@example.com"),
                          "no");
    assert_refused(30, "7, 139****5678, l**@example.com");
    sql_report_accept(&report, 0, 29);
    sql_report_accept(&report, 0, 29);
    const struct oneid_bookmark b = pack(&report);
    sql_report_adopt(&report, &b);
    assert_refused(29, "7, 139****5678, l**@example.com");
    sql_report_begin_pass(&report, totals, 0);
    sql_report_refuse(&report, 0, 3, bytes_of_str("1391234567890123456"), "no");
    sql_report_end_pass(&report, totals, 0);
    assert_refused(1, "1391234567890123456");
    sql_report_accept(&report, 0, 3);
    assert_refused(0, NULL);
}

/* These bytes have the fields of releases 0.5 and 0.6: one query with a pass and an equal month. */
static void test_a_bookmark_without_rows_that_were_read_back_opens(void **state)
{
    static const char OLD[] = "\xa2\x01\x17\x0a\x0c\x0a\x06orders\x18\x07\x30\x01"
                              "\x12\x07\x0a\x01\x00\x20\x01\x30\x01";
    struct arena arena = {0};
    (void)state;
    sql_report_adopt(&report, &(struct oneid_bookmark){.value = {OLD, sizeof OLD - 1}});
    const struct oneid_bookmark b = pack(&report);
    const Oneid__V1__FeedSql *sql = feed_sql_unpack(&b, &arena)->sql;
    assert_int_equal(sql->queries[0]->rows, 7);
    assert_int_equal(sql->totals[0]->n_equal, 1);
    assert_int_equal(sql->queries[0]->read_back->compared_ms, 0);
    arena_close(&arena);
}

static void test_an_archived_order_that_another_row_has_counts_once(void **state)
{
    static const char ORDER[] = "no,m,t,sum,state\nA,1,2026-03-01,4,paid\n";
    (void)state;
    declare(0, ORDERS);
    pass(0, ORDERS, ORDER);
    put(0, ORDERS, ORDER, 2, SQL_STANDING_KEPT);
    put(0, ORDERS, "no,m,t,sum,state\nA,2,2026-03-01,50,paid\n", 3, SQL_STANDING_KEPT);
    const Oneid__V1__FeedMonth *m = compare()->months[0];
    assert_sum(m->database, 1, 4);
    assert_sum(m->kept, 1, 50);
}

static void test_the_largest_feed_fits_a_bookmark(void **state)
{
    char names[FEED_QUERIES_MAX][NAME_MAX_LEN + 1], text[240], where[400];
    const char *list[FEED_QUERIES_MAX];
    struct column_map map = map_of(ORDERS);
    struct arena arena = {0};
    (void)state;
    (void)snprintf(text, sizeof text, "%0239d", 0);
    for (int i = 0; i < FEED_QUERIES_MAX; i++) {
        (void)snprintf(names[i], sizeof names[i], "%064d", i);
        (void)snprintf(where, sizeof where, "%0399d", i);
        list[i] = names[i];
        sql_totals_declare(totals, (size_t)i, &map, where);
    }
    sql_report_close(&report);
    sql_report_init(&report, "mall", list, FEED_QUERIES_MAX);
    for (size_t i = 0; i < FEED_QUERIES_MAX; i++) {
        report.queries[i].rows = report.queries[i].done = report.queries[i].braked = UINT32_MAX;
        (void)error_set(&report.queries[i].trouble, ERR_INVALID, "%s", text);
        sql_report_begin_pass(&report, totals, i);
        for (int32_t k = 0; k < 130; k++) {
            const Oneid__V1__FeedFigure f = {GENERATED(feed_figure),
                                             .kind = ONEID__V1__FEED_FIGURE__KIND__ORDER,
                                             .day = clock_day_of_ms(clock_wall_ms()) - 28 * k,
                                             .amount = INT64_MAX / 4, .has_amount = true};
            sql_totals_put(totals, i, (uint64_t)k, &f, SQL_STANDING_READ);
            sql_report_refuse(&report, i, (uint64_t)k % 10, bytes_of_str(text), text);
            sql_report_differ(&report.queries[i], bytes_of(&k, sizeof k), text);
        }
        sql_report_end_pass(&report, totals, i);
    }
    const struct oneid_bookmark b = pack(&report);
    const Oneid__V1__FeedSql *sql = feed_sql_unpack(&b, &arena)->sql;
    assert_true(value.len <= BOOKMARK_VALUE_MAX);
    assert_int_equal(sql->n_totals, FEED_QUERIES_MAX);
    assert_true(sql->totals[63]->n_unsettled > 115 && sql->totals[63]->n_months > 0);
    assert_true(sql->queries[63]->refused == 10 && sql->queries[63]->trouble.len > 0);
    arena_close(&arena);
    column_map_close(&map);
}

/* The names of the findings about the feed, each after a space. */
static void assert_findings(msec_t age_ms, const char *expected)
{
    static struct cluster_status v;
    struct cluster_database database = {.timeout_ms = 30000};
    struct cluster_feed feed = {.name = "mall", .database = &database};
    struct cluster_config config = {.feeds = &feed, .n_feeds = 1};
    struct oneid_bookmark b = pack(&report);
    const struct oneid_bookmark *list[] = {&b};
    const struct oneid_bookmarks all = {list, 1};
    struct findings *f = calloc(1, sizeof *f);
    char names[256] = "";
    b.age_ms = age_ms;
    v = (struct cluster_status){.config = &config, .n_routers = 1};
    v.routers[0].bookmarks = &all;
    health_check_sql_feeds(&(struct look){.v = &v, .out = f});
    for (size_t i = 0; i < f->n; i++) {
        (void)snprintf(names + strlen(names), sizeof names - strlen(names), " %s",
                       finding_name(f->list[i].kind));
    }
    findings_close(f);
    free(f);
    assert_string_equal(names, expected);
}

static void test_a_pass_is_overdue_after_twice_its_interval_and_an_hour(void **state)
{
    (void)state;
    assert_findings(60000, "");
    assert_findings(90000, " feed_unattended");
    report.queries[0].interval_ms = 60000;
    report.queries[0].passed_ms = clock_wall_ms() - HOUR / 2;
    report.queries[1].interval_ms = 24 * HOUR;
    report.queries[1].passed_ms = clock_wall_ms() - 47 * HOUR;
    assert_findings(0, "");
    report.queries[0].passed_ms -= HOUR;
    assert_findings(0, " feed_not_compared");
    report.queries[1].passed_ms -= 2 * HOUR;
    report.queries[1].braked = 12;
    (void)error_set(&report.trouble, ERR_UNAVAILABLE, "the database is away");
    assert_findings(0, " feed_fails feed_not_compared feed_braked feed_not_compared");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_refunds_lower_the_month_of_their_order),
        TEST(test_refunds_without_an_amount_are_priced),
        TEST(test_the_last_word_on_a_row_counts),
        TEST(test_a_wider_report_includes_the_orders_of_a_narrower_one),
        TEST(test_passes_that_overlap_make_room_for_a_comparison),
        TEST(test_many_rows_go_through_the_file),
        TEST(test_refusals_last_until_the_row_is_sent_or_a_pass_misses_it),
        TEST(test_a_bookmark_without_rows_that_were_read_back_opens),
        TEST(test_an_archived_order_that_another_row_has_counts_once),
        TEST(test_the_largest_feed_fits_a_bookmark),
        TEST(test_a_pass_is_overdue_after_twice_its_interval_and_an_hour)};
    return clock_set_timezone("UTC") || cmocka_run_group_tests(tests, NULL, NULL);
}
