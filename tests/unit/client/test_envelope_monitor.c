/* The ranks and the warnings of one partition of Debezium. In the messages, ' stands for ". */
#include <base/rng.h>
#include <importer/messages.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char SCHEMA[] = "timezone: Asia/Shanghai\n"
                             "traits: [{name: city, type: enum}]\n"
                             "identities: [{name: member, limit: 1}]\n"
                             "events: {order: {key: no, fields: {no: text, amount: number}, "
                             "metrics: [count], keep_days: 9}}\n";

#define ORDERS(words)                                                                              \
    "event: order\ncolumns: {n: field no, m: id member, a: field amount, s: void" words "}\n"
#define GUESTS ORDERS("") "values: {m: {'': leave_out}}"
#define ROW(status) "{'n':'A','m':'M1','a':100,'s':" status "}"
#define PAID ROW("'paid'")
#define BIT(kind) (1U << FEED_WARNING_##kind)
#define STOPS (1U << FEED_WARNINGS)
#define START INT64_C(1700000000)

static struct messages *messages;
static struct envelope_monitor monitor;
static msec_t latest_ms, rank_ms;
static uint64_t n_deletes;
static unsigned warned;
static struct complaint refusal;

static void on_warning(void *ctx, enum feed_warning kind, const char *detail)
{
    (void)ctx, (void)detail;
    warned |= 1U << kind;
}

static int close_messages(void **state)
{
    (void)state;
    messages_close(messages);
    messages = NULL;
    return 0;
}

static void open_with(const char *mapping)
{
    struct schema_version *schema = NULL;
    struct error err;
    (void)close_messages(NULL);
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &schema, &err), ERR_OK);
    messages = messages_open(ENVELOPE_DEBEZIUM, schema);
    if (messages_add_table(messages, "orders", "map", bytes_of_str(mapping), &err))
        fail_msg("%s", err.msg);
    schema_version_drop(schema);
    latest_ms = 0;
    n_deletes = 0;
    monitor = (struct envelope_monitor){
        .warn = on_warning,
        .at = {.sent_ms = START * 1000, .latest_ms = &latest_ms, .n_deletes = &n_deletes}};
    messages_set_monitor(messages, &monitor);
}

/* Returns its warnings as bits, and perhaps STOPS. */
static unsigned take(const char *text)
{
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    warned = 0;
    refusal = (struct complaint){0};
    messages_take(messages, bytes_of_str(text), (struct message_position){.stream = "f/t/0"});
    for (enum csv_status s; (s = messages_next(messages, &row, &e, &why)) != CSV_END;) {
        rank_ms = row.change->time_ms;
        refusal = s == CSV_ROW ? refusal : why;
        warned |= s == CSV_FAILED ? STOPS : 0;
    }
    monitor.at.offset++;
    return warned;
}

static unsigned change(const char *table, char op, int64_t second, const char *before,
                       const char *after)
{
    char text[400];
    (void)snprintf(text, sizeof text,
                   "{'op':'%c','source':{'table':'%s','ts_ms':%" PRId64
                   "000},'before':%s,'after':%s}",
                   op, table, START + second, before, after);
    for (char *c = text; (c = strchr(c, '\''));)
        *c = '"';
    return take(text);
}

static int64_t rank_of(char op, int64_t second)
{
    (void)change("orders", op, second, PAID, PAID);
    return rank_ms / 1000 - START;
}

static void test_a_time_is_raised_by_at_most_a_minute(void **state)
{
    (void)state;
    open_with(ORDERS(""));
    assert_int_equal(rank_of('r', 500), 500);
    (void)change("logs", 'c', 500, "null", PAID);
    assert_int_equal(rank_of('u', 144), 144);
    assert_int_equal(rank_of('r', 100), 100);
    assert_int_equal(rank_of('u', 84), 144);
    assert_int_equal(warned, 0);
    assert_int_equal(rank_of('u', 83), 143);
    assert_int_equal(warned, BIT(OUT_OF_ORDER));
    monitor.at.offset = 0; /* a rewind */
    assert_int_equal(change("orders", 'u', 1, PAID, PAID), 0);
}

static void test_a_producers_repetition_ends_as_before(void **state)
{
    (void)state;
    open_with(ORDERS(""));
    for (int round = 0; round < 3; round++) {
        int64_t paid = rank_of('u', 44);
        assert_int_equal(rank_of('u', 43), paid);
        assert_int_equal(warned, 0);
        (void)change("orders", 'c', 900, "null", "{'n':'B','m':'M1','a':1,'s':''}");
    }
}

static void test_an_incremental_snapshot_ranks_at_its_position(void **state)
{
    (void)state;
    open_with(ORDERS(""));
    assert_int_equal(rank_of('c', 10), 10);
    (void)change("orders','snapshot':'incremental", 'r', 3600, "null", PAID);
    const struct envelope_change row = {.op = ENVELOPE_SNAPSHOT, .time_ms = rank_ms};
    assert_int_equal(envelope_time(&row, 0), (START + 10) * 1000);
    assert_int_equal(rank_of('u', 11), 11);
}

static void test_a_time_far_ahead_is_forgotten(void **state)
{
    (void)state;
    open_with(ORDERS(""));
    (void)rank_of('u', 1000000);
    assert_int_equal(rank_of('u', 44), 44);
    assert_int_equal(rank_of('u', 43), 44);
}

static void test_no_rank_reverses_changes_that_are_in_order(void **state)
{
    (void)state;
    int64_t own[200], ranks[200];
    struct rng rng = rng_of_seed(1);
    open_with(ORDERS(""));
    for (int i = 0; i < 200; i++) {
        own[i] = i + (int64_t)rng_below(&rng, 150);
        ranks[i] = rank_of('u', own[i]);
        for (int k = 0; k < i; k++)
            assert_true(own[k] > own[i] || ranks[k] <= ranks[i]);
    }
}

static void test_only_events_need_their_old_rows(void **state)
{
    (void)state;
    const char *key = "{'n':'A','m':null,'a':null,'s':null}";
    open_with(ORDERS(""));
    assert_int_equal(change("orders", 'u', 0, "null", PAID), STOPS);
    assert_int_equal(change("orders", 'd', 0, key, "null"), STOPS);
    assert_non_null(strstr(refusal.reason, "REPLICA IDENTITY FULL"));
    assert_int_equal(change("orders", 'd', 0, "{'n':'','m':0,'a':'0.00','s':''}", "null"), STOPS);
    const char *zeros = "{'n':'A','m':0,'a':'0.00','s':''}";
    assert_int_equal(change("orders", 'd', 0, zeros, "null"), STOPS);
    assert_non_null(strstr(refusal.reason, "REPLICA IDENTITY FULL"));
    assert_int_equal(change("orders','connector':'mysql", 'd', 0, zeros, "null"), 0);
    open_with(GUESTS);
    assert_int_equal(change("orders", 'd', 0, key, "null"), STOPS);
    assert_int_equal(change("orders", 'd', 0, "{'n':'A','m':null,'a':5,'s':''}", "null"), 0);
    open_with(ORDERS("") "accept: {no_old_row: yes}");
    assert_int_equal(change("orders", 'u', 0, "null", PAID), 0);
    assert_int_equal(refusal.reason[0], 0);
    assert_int_equal(change("orders", 'd', 0, key, "null"), 0);
    assert_non_null(strstr(refusal.reason, "only the primary key"));
    open_with("columns: {m: id member}");
    assert_int_equal(change("orders", 'u', 0, "null", PAID), 0);
    assert_int_equal(change("orders", 'd', 0, key, "null"), 0);
}

static void test_each_tombstone_needs_a_delete(void **state)
{
    (void)state;
    open_with(ORDERS(""));
    assert_int_equal(take(""), 0); /* its delete lies before the commit */
    (void)change("orders", 'd', 0, PAID, "null");
    (void)change("logs", 'd', 0, PAID, "null");
    assert_int_equal(take(""), 0);
    assert_int_equal(take("null"), 0);
    assert_int_equal(take(""), BIT(LOST_DELETE));
}

static void test_each_skipped_table_is_named_once(void **state)
{
    (void)state;
    static const char *const TABLES[] = {"order_log", "order", "log", "order", "log"};
    open_with(ORDERS(""));
    for (size_t i = 0; i < sizeof TABLES / sizeof *TABLES; i++)
        (void)change(TABLES[i], 'c', 0, "null", PAID);
    assert_string_equal((const char *)monitor.skipped, "order_log, order, log");
    assert_int_equal(monitor.n_skipped, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_time_is_raised_by_at_most_a_minute),
        cmocka_unit_test(test_a_producers_repetition_ends_as_before),
        cmocka_unit_test(test_a_time_far_ahead_is_forgotten),
        cmocka_unit_test(test_an_incremental_snapshot_ranks_at_its_position),
        cmocka_unit_test(test_no_rank_reverses_changes_that_are_in_order),
        cmocka_unit_test(test_only_events_need_their_old_rows),
        cmocka_unit_test(test_each_tombstone_needs_a_delete),
        cmocka_unit_test(test_each_skipped_table_is_named_once),
    };
    return cmocka_run_group_tests(tests, NULL, close_messages);
}
