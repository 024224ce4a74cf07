/* A feed's side of row holds, against holds in memory. */
#include <formats/envelope_monitor.h>
#include <importer/messages.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\ncurrency: CNY\n"
    "events: {order: {key: no, fields: {no: text, amount: money}, metrics: [count],\n"
    "                 lines: {qty: number, amount: money}, keep_days: 9}}\n";
static const char MAPPING[] =
    "event: order\ncolumns: {n: field no, m: id member, a: field amount}\nhold: h\n"
    "items: {table: items, match: {n: n}, key: [id], columns: {p: line amount, gone: void}}\n";

#define CANAL(table, seconds, more) "{'table':'" table "','es':1700000" seconds "000," more "}"
#define ORDER(n, types)                                                                            \
    CANAL("orders", "000",                                                                         \
          "'type':'INSERT','mysqlType':{" types "},'data':[{'n':'" n "','m':'M','a':'9'}]")
#define ITEM_ROW(n, gone) "{'id':'1','n':'" n "','p':'9','gone':'" gone "'}"
#define ITEM(n, types)                                                                             \
    CANAL("items", "000", "'type':'INSERT','mysqlType':{" types "},'data':[" ITEM_ROW(n, "0") "]")
#define CHANGE(seconds, n, gone)                                                                   \
    CANAL("items", seconds, "'type':'UPDATE','data':[" ITEM_ROW(n, gone) "],'old':[{}]")

struct sender {
    struct messages *messages;
    struct holding_orphans orphans;
    struct envelope_monitor monitor;
    msec_t latest_ms;
    uint64_t n_deletes, warnings;
    size_t n_lines; /* of the last version */
};

static struct holding_trial cluster;

static void warn(void *sender, enum feed_warning kind, const char *detail)
{
    (void)detail;
    ((struct sender *)sender)->warnings |= 1U << kind;
}

static void open_sender(struct sender *s, enum envelope_format format)
{
    struct schema_version *schema = NULL;
    struct error err;
    *s = (struct sender){
        .monitor = {.warn = warn,
                    .ctx = s,
                    .at = {.latest_ms = &s->latest_ms, .n_deletes = &s->n_deletes}}};
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &schema, &err), ERR_OK);
    s->messages = messages_open(format, schema);
    if (messages_add_table(s->messages, "orders", "map", bytes_of_str(MAPPING), &err))
        fail_msg("%s", err.msg);
    schema_version_drop(schema);
    messages_set_monitor(s->messages, &s->monitor);
    messages_holding(s->messages)->orphans = &s->orphans;
}

static void close_sender(struct sender *s)
{
    messages_close(s->messages);
    holding_trial_close(&cluster);
}

/* In the text, ' stands for ". */
static void take(struct sender *s, const char *text, msec_t now_ms)
{
    char json[300];
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    size_t len = strlen(text);
    uint64_t offset = ++s->monitor.at.offset;
    for (size_t i = 0; i < len; i++)
        json[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    messages_tag(s->messages, offset);
    messages_take(s->messages, bytes_of(json, len), (struct message_position){"f/t/0", offset, 0});
    assert_int_equal(messages_next(s->messages, &row, &e, &why), CSV_END);
    holding_ask_orphans(messages_holding(s->messages), now_ms);
    struct holding_batch *b = holding_seal(messages_holding(s->messages));
    while (holding_request(b, 0).len > 0) {
        assert_true(holding_trial_put(&cluster, b));
        while (messages_next_held(s->messages, b, &row, &e, &why) == CSV_ROW) {
            s->n_lines = e.event.n_lines;
        }
    }
    holding_batch_free(b);
}

static void test_only_items_that_still_lack_their_order_are_overdue(void **state)
{
    struct sender items, orders;
    (void)state;
    open_sender(&items, ENVELOPE_CANAL);
    open_sender(&orders, ENVELOPE_CANAL);
    take(&items, ITEM("A", ""), 1000);
    take(&items, ITEM("B", ""), 1000);
    take(&orders, ORDER("A", ""), 1000);
    take(&items, ITEM("C", ""), HOLDING_ORPHAN_MS);
    assert_int_equal(items.orphans.overdue, 0);
    take(&items, ITEM("D", ""), HOLDING_ORPHAN_MS + 1000);
    assert_int_equal(items.orphans.overdue, 1);
    assert_int_equal(items.orphans.overdue_place, 2);
    close_sender(&items);
    close_sender(&orders);
}

static void test_a_snapshots_items_have_a_day_for_their_orders(void **state)
{
    struct sender s;
    (void)state;
    open_sender(&s, ENVELOPE_DEBEZIUM);
    const char *read = "{'op':'r','source':{'table':'items'},'after':" ITEM_ROW("A", "0") "}";
    take(&s, read, 1000);
    take(&s, read, MSEC_PER_DAY);
    assert_int_equal(s.orphans.overdue, 0);
    take(&s, read, MSEC_PER_DAY + 1000);
    assert_int_equal(s.orphans.overdue, 1);
    close_sender(&s);
}

static void test_an_items_lock_wait_wins_far_behind_its_partition(void **state)
{
    struct sender s;
    (void)state;
    open_sender(&s, ENVELOPE_CANAL);
    take(&s, ORDER("A", ""), 0);
    take(&s, ITEM("A", ""), 0);
    take(&s, CHANGE("900", "B", "0"), 0);
    take(&s, CHANGE("144", "A", "0"), 0);
    assert_int_equal(s.n_lines, 1);
    take(&s, CHANGE("143", "A", "1"), 0);
    assert_int_equal(s.n_lines, 0);
    assert_int_equal(s.warnings, 0);
    take(&s, CHANGE("010", "A", "0"), 0);
    assert_int_equal(s.warnings, 1U << FEED_WARNING_OUT_OF_ORDER);
    close_sender(&s);
}

static void test_an_item_without_its_old_row_stops(void **state)
{
    struct sender s;
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    (void)state;
    open_sender(&s, ENVELOPE_DEBEZIUM);
    const char *text = "{\"op\":\"u\",\"source\":{\"table\":\"items\"},\"before\":null,"
                       "\"after\":{\"id\":1,\"n\":\"A\",\"p\":9,\"gone\":0}}";
    messages_take(s.messages, bytes_of_str(text), (struct message_position){.stream = "f/t/0"});
    assert_int_equal(messages_next(s.messages, &row, &e, &why), CSV_FAILED);
    assert_non_null(strstr(why.reason, "no_old_row"));
    close_sender(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_items_that_still_lack_their_order_are_overdue),
        cmocka_unit_test(test_a_snapshots_items_have_a_day_for_their_orders),
        cmocka_unit_test(test_an_items_lock_wait_wins_far_behind_its_partition),
        cmocka_unit_test(test_an_item_without_its_old_row_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
