/* What a support bundle keeps of logs, metrics, answers and the cluster file. */
#include "support/allowed.h"

#include <cluster/outline.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define AT "2026-12-01T08:00:10.117Z warn node-1 "

static void assert_text(struct buf *out, const char *expected)
{
    buf_put_u8(out, 0);
    assert_string_equal((const char *)out->data, expected);
    buf_free(out);
}

static void test_a_log_keeps_only_listed_fields_and_texts(void **state)
{
    (void)state;
    static const char *const ROWS[][2] = {
        {AT "role shard=1 term=4\n", AT "role shard=1 term=4\n"},
        {AT "stopping \n", AT "stopping\n"},
        {AT "mended kind=merge_lost profile=15e1c2a07d3b9400 lost=1",
         AT "mended kind=merge_lost profile=(left out) lost=1\n"},
        {AT "signed_in account=13912340001\n", AT "signed_in account=(left out)\n"},
        {AT "events_refused count=1 reason=\"a\" shard=13912340001\"\n",
         AT "events_refused count=1 (left out)\n"},
        {AT "state_damaged shard=1 text=\"page 7\"\n",
         AT "state_damaged shard=1 text=\"page 7\"\n"},
        {AT "certificate_reload_failed text=\"tls.key\"\n",
         AT "certificate_reload_failed text=\"tls.key\"\n"},
        {AT "start_failed code=IO text=\"port\"\n", AT "start_failed code=IO text=\"port\"\n"},
        {AT "start_failed code=CONFIG text=\"Li\"\n", AT "start_failed code=CONFIG (left out)\n"},
        {AT "request source=li status=503\n", AT "request source=(left out) status=503\n"},
        {"oneid-node: a.c:1: f: Assertion `n > 0' failed.\n",
         "oneid-node: a.c:1: f: Assertion `n > 0' failed.\n"},
        {AT "request source=li status=200\n", ""},
        {"phone 13912340001\n", ""},
        {"2026-12-01T08:00:10.117Z Li Lei wrote\n", ""},
        {"2026-12-01T08:00:10.117Z warn\n", ""},
    };
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct buf out = {0};
        assert_int_equal(allowed_of_log(bytes_of_str(ROWS[i][0]), &out), ROWS[i][1][0] == '\0');
        assert_text(&out, ROWS[i][1]);
    }
}

static void test_the_journal_keeps_exits_and_our_lines(void **state)
{
    (void)state;
#define KILLED "2026-12-01T08:00:11+0000 systemd[1]: oneid-node@1.service: Main process exited, x\n"
    static const char JOURNAL[] =
        KILLED "2026-12-01T08:00:11+0000 systemd[1]: oneid-backup.service: Ignoring KEY=secret\n"
               "2026-12-01T08:00:12+0000 oneid-node[7]: " AT "key_accepted from=10.1.2.3\n"
               "2026-12-01T08:00:12+0000 oneid-node[7]: cluster.yml:3:1: secret\n";
    struct buf out = {0};
    assert_int_equal(allowed_of_journal(bytes_of_str(JOURNAL), &out), 2);
    assert_text(&out, KILLED AT "key_accepted from=(left out)\n");
}

static void test_unlisted_labels_become_numbers(void **state)
{
    (void)state;
    struct buf out = {0};
    allowed_of_metrics(bytes_of_str("HTTP/1.1 200 OK\r\n\r\n# HELP a b\na 1.5e+3\n"
                                    "b{source=\"li\",status=\"2xx\"} 1\nb{source=\"w\\\"u\"} 2\n"
                                    "c{source=\"li\"} 3\nd{source=\"li\ne{} li\n"),
                       &out);
    assert_text(&out, "a 1.5e+3\nb{source=\"#1\",status=\"2xx\"} 1\nb{source=\"#2\"} 2\n"
                      "c{source=\"#1\"} 3\n");
}

static void test_an_answer_keeps_numbers_and_listed_texts(void **state)
{
    (void)state;
    struct buf out = {0};
    assert_false(allowed_of_json(bytes_of_str("{"), &out));
    assert_true(allowed_of_json(
        bytes_of_str(
            "{\"n\":71,\"new\":\"secret\",\"findings\":[\"secret\"],\"state\":[\"secret\"],"
            "\"cluster\":[{\"finding\":\"node_away\",\"text\":\"no connection\"},"
            "{\"finding\":\"webhook_refused\",\"text\":\"secret\"}]}"),
        &out));
    buf_put_u8(&out, 0);
    const char *text = (const char *)out.data;
    assert_null(strstr(text, "secret"));
    assert_true(strstr(text, "71") && strstr(text, "no connection") &&
                strstr(text, "webhook_refused"));
    buf_free(&out);
}

static void test_an_outline_has_only_listed_settings(void **state)
{
    (void)state;
    static const char *const ROWS[][2] = {
        {"shards: 2 # Li\npassword: x", "shards: 2\npassword: (left out)\n"},
        {"identities: [{name: phone, block: [13912340001]}]",
         "identities: \n  - {name: phone, block: (left out)}\n"},
        {"nodes: [{id: 1, listen: 'tcp://u:p@h:1'}, {listen: 'tcp://h:1'}]",
         "nodes: \n  - {id: 1, listen: (left out)}\n  - {listen: \"tcp://h:1\"}\n"},
        {"levels: {by: growth, steps: {li: 1}}", "levels: {by: growth, steps: (left out)}\n"},
        {"events: {order: {fields: {sku: enum}}}", "events: {order: {fields: {sku: enum}}}\n"},
        {"13912340001: 1\nwebhooks: [x]", "(left out): (left out)\nwebhooks: \n  - (left out)\n"},
    };
    struct buf out = {0};
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        assert_true(cluster_outline(bytes_of_str(ROWS[i][0]), &out));
        assert_text(&out, ROWS[i][1]);
    }
    assert_false(cluster_outline(bytes_of_str("a: [b"), &out));
    assert_int_equal(out.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_log_keeps_only_listed_fields_and_texts),
        cmocka_unit_test(test_the_journal_keeps_exits_and_our_lines),
        cmocka_unit_test(test_unlisted_labels_become_numbers),
        cmocka_unit_test(test_an_answer_keeps_numbers_and_listed_texts),
        cmocka_unit_test(test_an_outline_has_only_listed_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
