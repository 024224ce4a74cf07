/* Money in the calls of SDKs, and orders whose sender cannot hear a refusal. */
#include <cluster/config.h>
#include <formats/sdk.h>
#include <formats/value.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const char CLUSTER[] =
    "cluster: t\ndata: d\nshards: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]\n"
    "routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]\n"
    "identities: [{name: user, limit: 1}]\ncurrency: CNY\nrates: {JPY: 0.05}\n"
    "events: {order: {key: no, fields: {no: text, amount: number}, metrics: [count],\n"
    "  lines: {sku: enum, qty: number, amount: number}, keep_days: 9}}\n";

static struct cluster_config *config;
static struct sdk_reader *reader;
static struct complaint complaint;

static void open_reader(bool keeps_rest, bool is_strict)
{
    sdk_reader_free(reader);
    reader = sdk_reader_new(&(struct sdk_rules){.schema = &config->schema,
                                                .mapping = &config->mapping,
                                                .keeps_rest = keeps_rest,
                                                .is_strict = is_strict});
    assert_non_null(reader);
}

static int setup(void **state)
{
    (void)state;
    if (cluster_config_parse("t.yml", bytes_of_str(CLUSTER), &config, NULL) != ERR_OK)
        return -1;
    open_reader(true, false);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sdk_reader_free(reader);
    reader = NULL;
    cluster_config_close(config);
    return 0;
}

/* The properties are JSON with ' for ". */
static const struct oneid_event *track(const char *name, const char *properties)
{
    static char text[64 * 1024];
    (void)snprintf(text, sizeof text,
                   "{'type':'track','messageId':'m','userId':'u','event':'%s','properties':{%s}}",
                   name, properties);
    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    return segment_read(reader, &(struct sdk_batch){0}, bytes_of_str(text), &complaint);
}

/* A text that stays a text is in quotes. */
static const char *shown(const struct oneid_value *values, size_t n, const char *name)
{
    static char text[64];
    const struct oneid_value *v = oneid_find_value(values, n, name);
    assert_non_null(v);
    if (v->type == ONEID_LIST)
        return "unreadable";
    if (v->type == ONEID_TEXT)
        (void)snprintf(text, sizeof text, "'%.*s'", (int)v->text.len, v->text.data);
    else
        (void)snprintf(text, sizeof text, "%.10g",
                       v->type == ONEID_REAL ? v->real : (double)v->integer);
    return text;
}

static const char *amount(const char *properties)
{
    const struct oneid_event *e = track("Order Completed", properties);
    assert_non_null(e);
    return shown(e->fields, e->n_fields, "amount");
}

static void test_money_is_read_like_a_cell(void **state)
{
    (void)state;
    assert_string_equal(amount("'revenue':'¥30.00'"), "30");
    assert_string_equal(amount("'total':' 1,299.50 元'"), "1299.5");
    assert_string_equal(amount("'total':'￥1,299'"), "1299");
    assert_string_equal(amount("'total':'RMB 30,5'"), "30.5");
    assert_string_equal(amount("'total':'-¥5'"), "-5");
    assert_string_equal(amount("'total':'1.299,00 €','currency':'eur'"), "1299");
    assert_string_equal(amount("'total':'€1.299','currency':'EUR'"), "'€1.299'");
    assert_string_equal(amount("'total':'1.299'"), "'1.299'"); /* the cluster reads it */
    assert_string_equal(amount("'total':'free'"), "'free'");
    open_reader(true, true);
    assert_string_equal(amount("'revenue':'¥30.00'"), "'¥30.00'");
}

static void test_a_sign_must_be_that_of_the_currency(void **state)
{
    (void)state;
    assert_string_equal(amount("'total':'$30','currency':'USD'"), "30");
    assert_string_equal(amount("'total':'$30'"), "'$30'");
    assert_string_equal(amount("'currency':'USD','total':'¥30'"), "'¥30'");
    assert_string_equal(amount("'currency':'RMB','total':'$30'"), "'$30'");
    const struct oneid_event *e = track("Order Completed", "'total':'$30'");
    assert_int_equal(e->n_ignored, 1);
    assert_non_null(strstr(e->ignored[0].data, "the sign of 'amount'"));
}

static void test_prices_are_in_a_currency_that_follows_them(void **state)
{
    (void)state;
    const struct oneid_event *e =
        track("Order Completed", "'products':[{'sku':'a','price':'$1,000.50','quantity':'2'},"
                                 "{'price':'¥3'},{'price':'¥4'}],'currency':'USD'");
    assert_int_equal(e->n_lines, 3);
    assert_string_equal(shown(e->lines[0].fields, e->lines[0].n_fields, "amount"), "2001");
    assert_string_equal(shown(e->lines[1].fields, e->lines[1].n_fields, "amount"), "unreadable");
    assert_int_equal(e->n_ignored, 1);
}

static void test_a_refund_needs_a_sign_of_one_currency(void **state)
{
    (void)state;
    const struct oneid_event *e = track("Order Refunded", "'order_id':'a','total':'70元'");
    assert_string_equal(shown(e->fields, e->n_fields, "currency"), "'CNY'");
    e = track("Order Refunded", "'order_id':'a','total':'70,5'");
    assert_null(oneid_find_value(e->fields, e->n_fields, "currency"));
    e = track("Order Refunded", "'order_id':'a','total':'¥70','currency':'JPY'");
    assert_string_equal(shown(e->fields, e->n_fields, "amount"), "70");
    e = track("Order Refunded", "'order_id':'a','total':'¥70'");
    assert_string_equal(shown(e->fields, e->n_fields, "amount"), "'¥70'");
    assert_non_null(strstr(e->ignored[0].data, "fits several currencies"));
}

static void test_a_change_that_cannot_count_keeps_its_person(void **state)
{
    static const char *const CALLS[][2] = {
        {"Order Cancelled", ""},
        {"Order Updated", "'order_id':'a'"},
        {"Order Refunded", "'order_id':'a','paid_back':'¥30'"},
        {"Order Refunded", "'order_id':'a','products':[{'sku':'s','pieces':2}]"}};
    (void)state;
    for (size_t i = 0; i < sizeof CALLS / sizeof *CALLS; i++) {
        open_reader(false, false);
        assert_null(track(CALLS[i][0], CALLS[i][1]));
        struct complaint refusal = complaint;
        open_reader(true, false);
        const struct oneid_event *e = track(CALLS[i][0], CALLS[i][1]);
        assert_non_null(e);
        assert_null(e->name);
        assert_int_equal(e->n_ids, 1);
        assert_false(bytes_equal(bytes_of_str_of(e->message_id), bytes_of_str("m")));
        assert_int_equal(e->n_fields + e->n_lines, 0);
        assert_string_equal(e->ignored[e->n_ignored - 1].data + strlen("only the person counts: "),
                            refusal.reason);
    }
}

static void test_an_order_counts_without_too_many_products(void **state)
{
    static char text[32 * 1024];
    (void)state;
    size_t n = (size_t)snprintf(text, sizeof text, "'order_id':'a','total':9,'products':[");
    for (int i = 0; i <= 2000; i++)
        n += (size_t)snprintf(text + n, sizeof text - n, "{'sku':'s'}%c", i < 2000 ? ',' : ']');
    const struct oneid_event *e = track("Order Completed", text);
    assert_string_equal(shown(e->fields, e->n_fields, "amount"), "9");
    assert_int_equal(e->n_lines, 0);
    assert_int_equal(e->n_ignored, 1);
    assert_null(track("Order Refunded", text)->name);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_money_is_read_like_a_cell),
                                       TEST(test_a_sign_must_be_that_of_the_currency),
                                       TEST(test_prices_are_in_a_currency_that_follows_them),
                                       TEST(test_a_refund_needs_a_sign_of_one_currency),
                                       TEST(test_a_change_that_cannot_count_keeps_its_person),
                                       TEST(test_an_order_counts_without_too_many_products)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
