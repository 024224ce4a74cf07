/* The pure parts of gateway/delivery, and a webhook's settings and state. */
#include "resend.h"

#include <cluster/config.h>
#include <proto/bookmark.h>
#include <delivery/trial.h>
#include <cluster/split.h>
#include <watch/watch_cursor.h>

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <netinet/in.h>
#include <unistd.h>

#include <cmocka.h>

#define SECRET "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
#define SIGNATURE "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="

/* The vector of the Standard Webhooks reference libraries. */
static void test_signature_is_the_standard_one(void **state)
{
    (void)state;
    struct secrets s;
    char out[MESSAGE_SIGNATURE_SIZE];
    struct bytes body = bytes_of_str("{\"test\": 2432232314}");
    assert_true(secrets_parse(SECRET "\n", &s));
    message_sign(&s, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1614265330, body, out);
    assert_string_equal(out, SIGNATURE);
    assert_true(secrets_parse(SECRET "\r\n" SECRET " " SECRET "\n\n" SECRET, &s));
    message_sign(&s, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1614265330, body, out);
    assert_string_equal(out, SIGNATURE " " SIGNATURE " " SIGNATURE " " SIGNATURE);
}

static void test_weak_or_malformed_secrets_are_refused(void **state)
{
    (void)state;
    static const char *const BAD[] = {
        "",         "\n",
        "whsec_",   "whsec_c2hvcnQ=",
        SECRET "!", SECRET " " SECRET " " SECRET " " SECRET " " SECRET};
    struct secrets s;
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++)
        assert_false(secrets_parse(BAD[i], &s));
}

static void test_retries_double_up_to_the_cap(void **state)
{
    (void)state;
    assert_int_equal(message_retry_ms(1, 0, 0), 1000);
    assert_int_equal(message_retry_ms(4, 0, 0), 8000);
    assert_int_equal(message_retry_ms(4, 0, 1999), 6001);
    assert_int_equal(message_retry_ms(UINT32_MAX, 0, 0), RETRY_MAX_MS);
    assert_int_equal(message_retry_ms(1, 30000, 5), 30000);
    assert_int_equal(message_retry_ms(1, 3600000, 5), RETRY_MAX_MS);
}

static void test_an_identity_cannot_end_an_event(void **state)
{
    (void)state;
    struct oneid_identity id = {"member", oneid_str_of("a\r\n\nid: x")};
    struct oneid_transition t = {
        0xab, false, 1614265330007, 3,    44, &id,  1, ONEID_CAUSE_MERGE, 0xab, 0xaa, true,
        NULL, 0,     false,         NULL, 0,  NULL, 0};
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    message_write_event(out, &t, (const char *[]){"member", "phone"}, 2);
    assert_int_equal(fclose(out), 0);
    assert_int_equal(strcspn(text, "\r\n"), len - 2);
    assert_non_null(strstr(text, "2021-02-25T15:02:10.007Z"));
    assert_non_null(strstr(text, "\"cause\":\"merge\",\"from_one_id\":\"00000000000000ab\","
                                 "\"to_one_id\":\"00000000000000aa\",\"handover\":true"));
    free(text);
}

enum { GENERATION = 500000000 };

/* `is_split`: of a restored cluster that has grown from one shard, with a few epochs a split. */
static void put_cursor(enum watch_from from, uint64_t entries, one_id member, bool is_split,
                       struct buf *out)
{
    static struct watch_position places[CLUSTER_SHARDS_MAX];
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX; i++) {
        uint64_t first = is_split ? split_first_index(generation_start(GENERATION) + 6 * i) : 0;
        places[i] = (struct watch_position){from, first + entries, member};
    }
    watch_cursor_put(
        &(struct watch_cursor){1, GENERATION, 2, 3, 20000, CLUSTER_SHARDS_MAX, places, is_split},
        out);
}

static void check_id_of_the_most_shards(bool is_split)
{
    struct buf cursor = {0}, id = {0}, back = {0};
    put_cursor(WATCH_AFTER, 200000000, UINT64_MAX, is_split, &cursor);
    buf_put_u8(&cursor, 0);
    assert_true(message_id_of_cursor((const char *)cursor.data, &id));
    assert_in_range(id.len, 1, 8000);
    assert_true(message_cursor_of_id(bytes_of(id.data, id.len - 1), &back));
    assert_true(bytes_equal(buf_bytes(&back), buf_bytes(&cursor)));
    assert_false(message_cursor_of_id(bytes_of_str("not an id"), &back));
    buf_free(&cursor);
    buf_free(&id);
    buf_free(&back);
}

static void test_id_of_the_most_shards_fits_a_header_of_8_kib(void **state)
{
    (void)state;
    check_id_of_the_most_shards(false);
    check_id_of_the_most_shards(true);
}

/* A long log of the parent has greater indexes than a young child's. */
static void test_a_childs_transition_outdates_the_parents(void **state)
{
    (void)state;
    struct webhook_state s = {.n_aside = 1, .aside = {{.one_id = 7, .shard = 1, .log_index = 50}}};
    struct oneid_transition t = {.one_id = 7, .shard = 0, .log_index = 60};
    const struct oneid_transition *list = &t;
    assert_false(resend_outdate(&s, &(struct oneid_transitions){&list, 1}));
    t = (struct oneid_transition){.one_id = 7, .shard = 2, .log_index = 40};
    assert_true(resend_outdate(&s, &(struct oneid_transitions){&list, 1}));
    assert_int_equal(s.aside[0].state, ASIDE_OUTDATED);
}

static void test_the_largest_state_fits_a_bookmark(void **state)
{
    (void)state;
    struct buf cursor = {0}, value = {0};
    struct webhook_state s = {.run = 1, .holder = 2, .gateway = 3, .trouble_ms = INT64_MAX}, got;
    put_cursor(WATCH_LISTING, UINT64_MAX, 5, false, &cursor);
    s.cursor = buf_bytes(&cursor);
    memset(s.reason, '\033', sizeof s.reason - 1);
    webhook_state_put(&s, &value);
    assert_in_range(value.len, cursor.len, BOOKMARK_VALUE_MAX);
    assert_true(webhook_state_take(buf_bytes(&value), &got));
    assert_true(got.run == 1 && got.holder == 2 && got.gateway == 3);
    assert_true(bytes_equal(got.cursor, s.cursor));
    assert_int_equal(strspn(got.reason, "?"), sizeof s.reason - 1);
    assert_false(webhook_state_take(bytes_of(value.data, value.len - 1), &got));
    buf_free(&cursor);
    buf_free(&value);
}

static void check_full_list(bool is_split)
{
    const uint64_t late = (UINT64_C(1) << 42) - 1; /* as a log index and as a time */
    struct buf cursor = {0}, value = {0};
    struct webhook_state s = {.n_aside = WEBHOOK_ASIDE_MAX}, got;
    put_cursor(WATCH_LISTING, late, 5, is_split, &cursor);
    s.cursor = buf_bytes(&cursor);
    memset(s.reason, 'x', sizeof s.reason - 1);
    for (uint64_t i = 0; i < WEBHOOK_ASIDE_MAX; i++)
        s.aside[i] = (struct webhook_aside){.one_id = 7 + i % 2,
                                            .log_index = (is_split ? late << 11 : late) - i,
                                            .from_one_id = 8,
                                            .to_one_id = 7,
                                            .at_ms = (msec_t)late,
                                            .refused_ms = (msec_t)late,
                                            .shard = 1023,
                                            .status = 422,
                                            .cause = ONEID_CAUSE_MERGE,
                                            .enter = i % 2 == 0,
                                            .handover = true,
                                            .state = i % 3};
    webhook_state_put(&s, &value);
    assert_in_range(value.len, cursor.len, BOOKMARK_VALUE_MAX);
    assert_true(webhook_state_take(buf_bytes(&value), &got));
    assert_int_equal(got.n_aside, WEBHOOK_ASIDE_MAX);
    for (const struct webhook_aside *a = s.aside, *b = got.aside; a < s.aside + s.n_aside; a++, b++)
        assert_true(a->one_id == b->one_id && a->log_index == b->log_index && b->from_one_id == 8 &&
                    b->to_one_id == 7 && a->at_ms == b->at_ms && a->refused_ms == b->refused_ms &&
                    a->shard == b->shard && a->status == b->status && a->cause == b->cause &&
                    a->enter == b->enter && b->handover && a->state == b->state);
    assert_false(webhook_state_take(bytes_of(value.data, value.len - 1), &got));
    buf_free(&cursor);
    buf_free(&value);
}

static void test_a_full_list_fits_a_bookmark_too(void **state)
{
    (void)state;
    check_full_list(false);
    check_full_list(true);
}

/* Refusals `gap_ms` apart, with an accepted post after each of the first `witnesses`. Returns how
 * many the verdict takes; 0: over 1,000. */
static unsigned refusals_until_verdict(unsigned status, unsigned witnesses, msec_t gap_ms)
{
    struct trial t = {0};
    uint64_t begun = 2, accepted = 2; /* it began before the first refusal came */
    for (unsigned n = 1; n <= 1000; n++) {
        if (trial_note_refusal(&t, status, trial_has_witness(&t, accepted), ++begun, n * gap_ms))
            return n;
        accepted = n <= witnesses ? ++begun : accepted;
    }
    return 0;
}

static void test_only_a_receiver_that_accepts_others_refuses_one(void **state)
{
    (void)state;
    static const unsigned OUTAGES[] = {0, 302, 401, 408, 429, 502, 503, 504};
    for (size_t i = 0; i < sizeof OUTAGES / sizeof *OUTAGES; i++)
        assert_false(trial_is_refusal(OUTAGES[i]));
    assert_true(trial_is_refusal(400) && trial_is_refusal(422) && trial_is_refusal(500));
    assert_int_equal(refusals_until_verdict(422, 0, 60000), 0);
    assert_int_equal(refusals_until_verdict(422, 1, 1), 3);
    assert_int_equal(refusals_until_verdict(500, 9, 60000), 0);
    assert_int_equal(refusals_until_verdict(500, 10, 60000), 11);
    assert_int_equal(refusals_until_verdict(500, 10, 1000), 61);
}

static enum error_code parse(const char *webhooks, struct cluster_config **c, struct error *err)
{
    char text[1024];
    (void)snprintf(
        text, sizeof text,
        "cluster: t\ndata: d\nshards: 1\nsecurity: none\ntimezone: UTC\n"
        "nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]\n"
        "routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]\n"
        "identities: [{name: phone, limit: 1}]\nconsents: {ads: [sms]}\nwebhooks: [%s]\n",
        webhooks);
    return cluster_config_parse("/etc/oneid/cluster.yml", bytes_of_str(text), c, err);
}

#define HOOK "{name: a, segment: s, secret_file: k, url: "
#define STEP_HOOK "{name: b, secret_file: b, url: 'http://b', "

static void test_webhooks_of_the_cluster_file(void **state)
{
    (void)state;
    static const char *const BAD[][2] = {
        {HOOK "'file:///token'}", "expected a URL"},
        {HOOK "'http://a/ token'}", "expected a URL"},
        {HOOK "'http://a', ids: [mail]}", "unknown namespace mail"},
        {HOOK "'http://a'}, " HOOK "'http://b'}", "declared twice"},
        {HOOK "'http://a', set_aside: 201}", "200"},
        {HOOK "'http://a', consent: ads.fax}", "unknown consent"},
        {HOOK "'http://a', cap: {posts: 1, per: 1d}}", "for automations"},
        {HOOK "'http://a', fields: [a]}", "either segment or fields"},
        {STEP_HOOK "from: start}", "either segment or fields"},
        {STEP_HOOK "cap: {posts: 1, per: 7}}", "such as 7d"},
        {STEP_HOOK "cap: {posts: 1, per: 367d}}", "such as 7d"},
        {HOOK "'http://a', consent: }", "found nothing"},
        {"{name: a, fields: [a,b,c,d,e,f,g,h,i,j,k,l,m,o,p,q], consent: ads, secret_file: k, "
         "url: 'http://a'}",
         "list fewer"},
        {"{name: a, segment: s, url: 'http://a'}", "secret_file"}};
    struct cluster_config *c = NULL;
    struct error err;
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_int_equal(parse(BAD[i][0], &c, &err), ERR_CONFIG);
        assert_non_null(strstr(err.msg, BAD[i][1]));
        assert_null(strstr(err.msg, "token"));
    }
    assert_int_equal(parse(HOOK "'https://a/b', ids: [phone], from: start}", &c, &err), ERR_OK);
    assert_string_equal(c->webhooks[0].secret_file, "/etc/oneid/k");
    assert_true(c->webhooks[0].from_start && c->webhooks[0].n_ids == 1);
    cluster_config_close(c);

    assert_int_equal(parse(STEP_HOOK "cap: {posts: 2, per: 7d}}, " HOOK "'http://a'}", &c, &err),
                     ERR_OK);
    assert_true(c->n_webhooks == 1 && !cluster_step_webhook(c, "a"));
    assert_int_equal(c->step_webhooks[0].cap_posts, 2);
    assert_string_equal(cluster_step_webhook(c, "b")->secret_file, "/etc/oneid/b");
    cluster_config_close(c);
}

/* Its router never answers. Returns the router's socket. */
static int open_unanswered_client(struct oneid_client **out)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof address;
    char text[32];
    const char *router = text;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    (void)snprintf(text, sizeof text, "tcp://127.0.0.1:%u", ntohs(address.sin_port));
    struct oneid_options o = {
        .size = sizeof o, .routers = &router, .n_routers = 1, .deadline_ms = 1};
    assert_int_equal(oneid_open(&o, out), ONEID_OK);
    return fd;
}

static void count_answer(void *ctx)
{
    ++*(unsigned *)ctx;
}

static void test_an_unconfirmed_consent_neither_sends_nor_drops_an_enter(void **state)
{
    static struct webhook_state stored;
    const struct cluster_webhook config = {.segment = "s", .consent = "ads", .parallel = 1};
    const struct oneid_transition *enter = &(struct oneid_transition){.one_id = 7, .enter = true};
    unsigned answers = 0;
    struct delivery d = {
        .config = &config, .state = &stored, .on_answer = count_answer, .ctx = &answers};
    struct error err;
    (void)state;
    int fd = open_unanswered_client(&d.client);
    assert_int_equal(loop_open(&d.loop, &err), ERR_OK);
    delivery_init(&d);
    delivery_add(&d, &(struct oneid_transitions){&enter, 1}, "c");
    while (oneid_in_flight(d.client) > 0)
        (void)oneid_poll(d.client, -1);
    assert_true(d.failed == 1 && d.begun == 0 && d.withheld == 0 && d.n_held == 1);

    delivery_stop(&d);
    delivery_add(&d, &(struct oneid_transitions){&enter, 1}, "c");
    delivery_stop(&d); /* while it asks */
    assert_int_equal(oneid_close(d.client), ONEID_OK);
    assert_int_equal(answers, 1);
    loop_free(d.loop);
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signature_is_the_standard_one),
        cmocka_unit_test(test_weak_or_malformed_secrets_are_refused),
        cmocka_unit_test(test_retries_double_up_to_the_cap),
        cmocka_unit_test(test_an_identity_cannot_end_an_event),
        cmocka_unit_test(test_id_of_the_most_shards_fits_a_header_of_8_kib),
        cmocka_unit_test(test_a_childs_transition_outdates_the_parents),
        cmocka_unit_test(test_the_largest_state_fits_a_bookmark),
        cmocka_unit_test(test_a_full_list_fits_a_bookmark_too),
        cmocka_unit_test(test_only_a_receiver_that_accepts_others_refuses_one),
        cmocka_unit_test(test_an_unconfirmed_consent_neither_sends_nor_drops_an_enter),
        cmocka_unit_test(test_webhooks_of_the_cluster_file)};
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
