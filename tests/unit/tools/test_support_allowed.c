/* Tests the filters of a support bundle: for logs, metrics, answers and the cluster file. */
#include "support/allowed.h"

#include <cluster/outline.h>
#include <health/health.h>

#include <jansson.h>

#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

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

/* --- whatever is new must be judged --- */

static void assert_judged(const char *name, bool is_shown, const char *others)
{
    char spaced[80];
    (void)snprintf(spaced, sizeof spaced, " %s ", name);
    if (is_shown == (strstr(others, spaced) != NULL))
        fail_msg("%s must be either on a list of the bundle, or on that of this test", name);
}

static void assert_texts_judged(const json_t *list, const char *key, const char *withheld)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        assert_judged(json_string_value(json_object_get(item, key)),
                      strstr(json_string_value(json_object_get(item, "text")), "seen"), withheld);
    }
}

static void test_each_finding_and_warning_is_shown_or_withheld(void **state)
{
    (void)state;
    static const char WITHHELD[] =
        " handshake_fails key_not_listed key_refused key_unused keys_damaged router_refuses "
        "events_doubtful requests_refused "
        "schema_differs source_not_public webhook_fails webhook_refused webhook_set_aside "
        "webhook_too_old webhook_unattended automation_fails automation_unattended "
        "automation_braked automation_budget_spent automation_refused campaign_paused "
        "campaigns_full "
        "feed_waits feed_rollback "
        "feed_unmatched_refunds feed_default_birthday "
        "feed_differs feed_braked feed_not_compared feed_rows_refused feed_uncomparable "
        "feed_misses_changes feed_large_refunds "
        "feed_fails feed_lags feed_not_rewound feed_refuses feed_stopped "
        "feed_skips feed_source_silent feed_source_lags "
        "feed_lost_delete feed_out_of_order feed_unattended ";
#define X(name, text) {.kind = FINDING_##name, .what = "seen"},
    static struct finding all[] = {FINDING_LIST(X)};
#undef X
    static struct findings f = {.list = all, .n = sizeof all / sizeof *all};
    struct buf out = {0};
    struct emit e;
    char *text;
    size_t len;
    for (size_t i = 0; i < WARNING_KINDS; i++)
        memcpy(f.warned[i], "seen", sizeof "seen");
    FILE *answer = open_memstream(&text, &len);
    emit_init(&e, answer);
    emit_object(&e, NULL);
    findings_emit(&e, &f);
    emit_end(&e);
    assert_int_equal(fclose(answer), 0);
    assert_true(allowed_of_json(bytes_of(text, len), &out));
    json_t *kept = json_loadb((const char *)out.data, out.len, 0, NULL);
    assert_int_equal(json_array_size(json_object_get(kept, "cluster")), f.n);
    assert_int_equal(json_array_size(json_object_get(kept, "warnings")), WARNING_KINDS);
    assert_texts_judged(json_object_get(kept, "cluster"), "finding", WITHHELD);
    assert_texts_judged(json_object_get(kept, "warnings"), "warning", WITHHELD);
    json_decref(kept);
    buf_free(&out);
    free(text);
}

static bool is_shown_somewhere(const char *key)
{
    static const char *const PLACES[][2] = {{"{", "}"},
                                            {"security: {", "}"},
                                            {"nodes: [{", "}]"},
                                            {"routers: [{", "}]"},
                                            {"gateways: [{", "}]"},
                                            {"gateways: [{console: {", "}}]"},
                                            {"gateways: [{tls: {", "}}]"},
                                            {"sources: [{", "}]"},
                                            {"webhooks: [{", "}]"},
                                            {"webhooks: [{cap: {", "}}]"},
                                            {"webhook_targets: [{", "}]"},
                                            {"gateways: [{console: {wecom: {", "}}}]"},
                                            {"gateways: [{console: {wecom: {ids: {", "}}}}]"},
                                            {"feeds: [{", "}]"},
                                            {"identities: [{", "}]"},
                                            {"identities: [{hash: {", "}}]"},
                                            {"traits: [{", "}]"},
                                            {"traits: [{coupon: {", "}}]"},
                                            {"tags: {", "}"},
                                            {"events: {order: {", "}}"},
                                            {"events: {order: {earn: [{", "}]}}"},
                                            {"events: {order: {earn: [{birthday: {", "}}]}}"},
                                            {"tables: {goods: {", "}}"},
                                            {"levels: {", "}"},
                                            {"levels: {given: {", "}}"}};
    struct buf out = {0};
    for (size_t i = 0; i < sizeof PLACES / sizeof *PLACES; i++) {
        char text[160];
        (void)snprintf(text, sizeof text, "%s%s: seen%s", PLACES[i][0], key, PLACES[i][1]);
        assert_true(cluster_outline(bytes_of_str(text), &out));
    }
    buf_put_u8(&out, 0);
    bool is_shown = strstr((const char *)out.data, "seen") != NULL;
    buf_free(&out);
    return is_shown;
}

/* Finds each {"KEY", true} and {"KEY", false}. Returns their number. */
static size_t assert_keys_judged(const char *source, const char *others)
{
    char line[256], key[64], required[8];
    size_t n = 0;
    FILE *file = fopen(source, "re");
    assert_non_null(file);
    while (fgets(line, sizeof line, file)) {
        for (const char *at = line; (at = strstr(at, "{\"")) != NULL; at++) {
            if (sscanf(at, "{\"%63[a-z0-9_]\", %7[a-z}]", key, required) != 2 ||
                (strncmp(required, "true}", 5) != 0 && strncmp(required, "false}", 6) != 0))
                continue;
            assert_judged(key, is_shown_somewhere(key), others);
            n++;
        }
    }
    assert_int_equal(fclose(file), 0);
    return n;
}

static void test_each_key_of_the_cluster_file_is_shown_or_withheld(void **state)
{
    (void)state;
    static const char OTHERS[] =
        /* withheld */
        " api_url corp_id events_secret_file sign_in_url show redeem"
        " anonymous block ca_file key_check key_sha256 mapping mask own_message_ids rates recipe "
        "secret_file segment steps token_secret_file url watch write gives key_default where "
        "key_id sign_name app_id secret "
        "brokers options_file rejects snapshots tables topic scope assign daily if paid "
        "at_least card cards "
        "value queues token_file "
        "database queries password_file every overlap full_at full_every missing_for timeout "
        /* mappings, whose own keys are judged */
        "events expires gateways hash identities levels limits lines nodes routers tags tls "
        "traits webhooks consents earn cap feeds webhook_targets coupon given inherit wecom grant "
        "rated columns channels "
        /* only in the directory */
        "new_secret origin restart version "
        /* in a mapping that is shown whole */
        "anonymous_body_kb at body_kb buffer_mb connections connections_per_address idle_seconds "
        "head_kb months request_seconds ";
    glob_t sources;
    size_t n = 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): one thread */
    assert_int_equal(glob(CONFIG_SOURCES "/config*.c", 0, NULL, &sources), 0);
    for (size_t i = 0; i < sources.gl_pathc; i++)
        n += assert_keys_judged(sources.gl_pathv[i], OTHERS);
    globfree(&sources);
    assert_true(n > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_log_keeps_only_listed_fields_and_texts),
        cmocka_unit_test(test_the_journal_keeps_exits_and_our_lines),
        cmocka_unit_test(test_unlisted_labels_become_numbers),
        cmocka_unit_test(test_an_answer_keeps_numbers_and_listed_texts),
        cmocka_unit_test(test_an_outline_has_only_listed_settings),
        cmocka_unit_test(test_each_finding_and_warning_is_shown_or_withheld),
        cmocka_unit_test(test_each_key_of_the_cluster_file_is_shown_or_withheld),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
