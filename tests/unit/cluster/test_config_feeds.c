#include <cluster/config.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define FEED "{name: a, brokers: 'k1:9092, [::1]:9092', "
#define EVENTS FEED "topic: t, format: events"
#define SQL "{name: a, queries: {orders: o.yml}, database: "
#define LOCAL SQL "'mysql://u@localhost/d'"
#define HOOK "{name: h, segment: s, "

static struct cluster_config *config;
static struct error err;

static enum error_code parse(const char *feeds, const char *webhooks)
{
    char text[1024];
    (void)snprintf(text, sizeof text,
                   "cluster: t\ndata: d\nshards: 1\nsecurity: none\ntimezone: UTC\n"
                   "nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]\n"
                   "routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]\n"
                   "identities: [{name: phone, limit: 1}]\nwebhooks: [%s]\nfeeds: [%s]\n",
                   webhooks, feeds);
    return cluster_config_parse("/etc/oneid/cluster.yml", bytes_of_str(text), &config, &err);
}

static void test_feeds_have_defaults_and_absolute_paths(void **state)
{
    (void)state;
    assert_int_equal(parse(FEED "topic: t, format: debezium, tables: {'Orders_*': o.yml}, "
                                "options_file: k}, {name: b, brokers: k}",
                           HOOK "topic: t, feed: b}"),
                     ERR_OK);
    const struct cluster_feed *a = cluster_find_feed(config, "a"), *b = &config->feeds[1];
    assert_true(a->format == FEED_DEBEZIUM && a->from_start && !a->rejects && a->n_tables == 1);
    assert_string_equal(a->tables[0].name, "Orders_*");
    assert_string_equal(a->tables[0].mapping, "/etc/oneid/o.yml");
    assert_string_equal(a->options_file, "/etc/oneid/k");
    assert_true(!b->topic && config->webhooks[0].feed == b && !config->webhooks[0].url);
    cluster_config_close(config);
}

static void test_a_database_has_defaults_and_absolute_paths(void **state)
{
    (void)state;
    assert_int_equal(parse(SQL "'mysql://u@t#c@db.example/m%40ll', password_file: p}, "
                               "{name: b, brokers: k}",
                           HOOK "topic: t}"),
                     ERR_OK);
    const struct cluster_feed *f = config->feeds;
    const struct cluster_database *d = f->database;
    assert_true(d->kind == DATABASE_MYSQL && d->port == 3306 && d->has_tls && !d->ca_file);
    assert_string_equal(d->user, "u@t#c");
    assert_string_equal(d->host, "db.example");
    assert_string_equal(d->name, "m@ll");
    assert_string_equal(d->password_file, "/etc/oneid/p");
    assert_string_equal(f->queries[0].mapping, "/etc/oneid/o.yml");
    assert_true(f->every_ms == 10000 && f->overlap_ms == 300000 && f->full_at_minute == 180);
    assert_true(f->missing_for_ms == 600000 && !f->full_every_ms && d->timeout_ms == 30000);
    assert_ptr_equal(config->webhooks[0].feed, &config->feeds[1]);
    cluster_config_close(config);

    assert_int_equal(parse(SQL "'postgresql://u@[::1]:6432/d', every: 200ms, overlap: 0, "
                               "full_at: 23:59, timeout: 90}",
                           ""),
                     ERR_OK);
    f = config->feeds;
    d = f->database;
    assert_true(d->kind == DATABASE_POSTGRESQL && d->port == 6432 && !d->has_tls);
    assert_string_equal(d->host, "::1");
    assert_true(f->every_ms == 200 && f->overlap_ms == 0 && f->full_at_minute == 1439);
    assert_int_equal(d->timeout_ms, 90000);
    cluster_config_close(config);
}

static void test_only_loopback_and_tls_off_are_plain_text(void **state)
{
    (void)state;
    static const struct {
        const char *feed;
        bool has_tls;
    } ROWS[] = {{LOCAL "}", false},
                {LOCAL ", tls: on}", true},
                {LOCAL ", ca_file: c}", true},
                {SQL "'mysql://u@127.0.0.1.example/d'}", true},
                {SQL "'mysql://u@10.0.0.1/d'}", true},
                {SQL "'mysql://u@10.0.0.1/d', tls: off}", false}};
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        assert_int_equal(parse(ROWS[i].feed, ""), ERR_OK);
        assert_int_equal(config->feeds->database->has_tls, ROWS[i].has_tls);
        cluster_config_close(config);
    }
}

static void test_mistakes_are_named(void **state)
{
    (void)state;
    static const char *const BAD[][3] = {
        {"x", "", "mapping"},
        {SQL "'mysql://u:hidden@h/d'}", "", "password_file"},
        {SQL "'mysql://u:hid/den@hidden@h/d'}", "", "password_file"},
        {SQL "'mysql://u@h/d?password=hidden'}", "", "no options"},
        {SQL "'jdbc:mysql://u:hidden@h/d'}", "", "USER@HOST"},
        {SQL "'mysql://h/d'}", "", "USER@HOST"},
        {SQL "'mysql://u@h'}", "", "USER@HOST"},
        {SQL "'mysql://u@h:0/d'}", "", "USER@HOST"},
        {LOCAL ", password: hidden}", "", "password_file"},
        {LOCAL ", tls: off, ca_file: c}", "", "no ca_file"},
        {LOCAL ", every: 0}", "", "such as 10s"},
        {LOCAL ", overlap: 8d}", "", "such as 10s"},
        {LOCAL ", full_at: '24:00'}", "", "time of day"},
        {LOCAL ", full_at: '03:00', full_every: 1h}", "", "either"},
        {LOCAL ", brokers: k}", "", "brokers"},
        {"{name: a, database: 'mysql://u@h/d'}", "", "queries"},
        {"{name: a, queries: {a: a}}", "", "database"},
        {LOCAL "}", HOOK "topic: o, feed: a}", "brokers of a feed"},
        {"{name: a, brokers: 'u:hidden@k:1'}", "", "options_file"},
        {"{name: a, brokers: ','}", "", "host:port"},
        {FEED "topic: t}", "", "format"},
        {FEED "format: events}", "", "topic"},
        {FEED "topic: '^t.*', format: events}", "", "one topic"},
        {FEED "topic: [a, b], format: events}", "", "ByLogicalTableRouter"},
        {FEED "topic: 'orders_*', format: events}", "", "ByLogicalTableRouter"},
        {FEED "topic: t, tables: {a: a}, format: avro}", "", "sensors"},
        {FEED "topic: t, format: canal}", "", "tables:"},
        {FEED "topic: t, format: rows, tables: {a: a, b: b}}", "", "one table"},
        {EVENTS ", tables: {a: a}}", "", "no tables"},
        {FEED "topic: t, format: canal, tables: {a: a}, snapshots: news}", "", "no automation"},
        {EVENTS ", snapshots: backfill}", "", "only canal and debezium"},
        {EVENTS ", rejects: t}", "", "another topic"},
        {EVENTS "}, " EVENTS "}", "", "twice"},
        {"", HOOK "topic: o}", "feed: NAME"},
        {EVENTS "}, {name: b, brokers: k}", HOOK "topic: o}", "feed: NAME"},
        {EVENTS "}", HOOK "topic: o, feed: b}", "feed: NAME"},
        {EVENTS "}", HOOK "topic: t}", "another topic"},
        {EVENTS "}", HOOK "topic: o, url: 'http://hidden'}", "no url"},
        {EVENTS "}", HOOK "topic: o, set_aside: 1}", "no set_aside"},
        {EVENTS "}", HOOK "url: 'http://a', secret_file: k, feed: a}", "only topics"},
        {EVENTS "}", "{name: h, topic: o}", "automations"}};
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_int_equal(parse(BAD[i][0], BAD[i][1]), ERR_CONFIG);
        if (!strstr(err.msg, BAD[i][2]) || strstr(err.msg, "hidden"))
            fail_msg("row %zu: %s", i, err.msg);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_feeds_have_defaults_and_absolute_paths),
        cmocka_unit_test(test_a_database_has_defaults_and_absolute_paths),
        cmocka_unit_test(test_only_loopback_and_tls_off_are_plain_text),
        cmocka_unit_test(test_mistakes_are_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
