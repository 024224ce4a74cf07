/* The decoders against the answers of a later release, which protobuf-c writes here.
 * tests/integration/test_later_server.py does the same to whole programs. */
#include <oneid/v1/cluster.pb-c.h>
#include <proto/envelope.h>
#include <proto/generated.h>
#include <proto/rows.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)
#define UNKNOWN_FIELDS "\x10\x07\xFA\x7F\x02xy"

static struct arena arena;
static struct buf body;

static int teardown(void **state)
{
    (void)state;
    arena_close(&arena);
    arena_init(&arena, 0);
    buf_free(&body);
    return 0;
}

static void put_item(const ProtobufCMessage *m)
{
    buf_put_u8(&body, 1 << 3 | 2);
    buf_put_varint(&body, protobuf_c_message_get_packed_size(m));
    generated_pack(m, &body);
}

static struct reply *replies_of(uint32_t items)
{
    struct reply *replies;
    size_t n;
    assert_int_equal(reply_decode(buf_bytes(&body), items, &arena, &replies, &n, NULL), ERR_OK);
    return replies;
}

static enum error_code decode_command(void)
{
    struct command *commands;
    size_t n;
    return command_decode(buf_bytes(&body), 1, &arena, &commands, &n, NULL);
}

static const Oneid__V1__Reply PLAIN = {GENERATED(reply),
                                       .status = ONEID__V1__REPLY_STATUS__REPLY_OK};

static void test_an_unknown_status_fails_only_its_own_reply(void **state)
{
    Oneid__V1__Reply later = {GENERATED(reply), .status = (Oneid__V1__ReplyStatus)REPLY_STATUS_END};
    (void)state;
    put_item(&later.base);
    put_item(&PLAIN.base);
    const struct reply *r = replies_of(2);
    assert_true(r[0].status == REPLY_ERROR && r[0].error == ERR_INTERNAL && r[0].text.len > 0);
    assert_int_equal(r[1].status, REPLY_OK);
}

static void test_an_unknown_reason_is_other_in_a_reply_and_refused_in_a_command(void **state)
{
    Oneid__V1__Skip skip = {GENERATED(skip), .ns = 1, .reason = (Oneid__V1__Refusal)REFUSAL_END};
    Oneid__V1__Skip *skips = &skip;
    Oneid__V1__Reply reply = PLAIN;
    (void)state;
    reply.reason = skip.reason;
    reply.refused = &skips;
    reply.n_refused = 1;
    put_item(&reply.base);
    const struct reply *r = replies_of(1);
    assert_string_equal(refusal_name(r->reason), "OTHER");
    assert_int_equal(r->refused[0].reason, REFUSAL_END); /* a later client may know it */

    struct identity id = {1, LITERAL("a")};
    struct command apply = {.type = COMMAND_APPLY,
                            .ids = &id,
                            .n_ids = 1,
                            .message_id = LITERAL("m"),
                            .skips = &(struct skip){id, REFUSAL_NONE},
                            .n_skips = 1};
    buf_reset(&body);
    command_encode(&apply, &body);
    assert_int_equal(decode_command(), ERR_OK);
    apply.skips->reason = (enum refusal)REFUSAL_END;
    buf_reset(&body);
    command_encode(&apply, &body);
    assert_int_equal(decode_command(), ERR_MALFORMED);
}

static void test_refusals_for_unknown_reasons_count_as_other(void **state)
{
    uint64_t counts[REFUSAL_END + 2] = {
        [REFUSAL_NONE] = 1, [REFUSAL_END - 1] = 2, [REFUSAL_END] = 30, [REFUSAL_END + 1] = 400};
    Oneid__V1__ShardStats stats = {GENERATED(shard_stats), .refused_by = counts,
                                   .n_refused_by = REFUSAL_END + 2, .applied = 9};
    Oneid__V1__Reply reply = PLAIN;
    (void)state;
    reply.stats = &stats;
    put_item(&reply.base);
    const struct shard_stats *got = replies_of(1)->stats;
    assert_int_equal(got->refused_by[REFUSAL_NONE], 431);
    assert_int_equal(got->refused_by[REFUSAL_END - 1], 2);
    assert_int_equal(got->applied, 9);
}

static void test_a_sweep_row_of_an_unknown_kind_is_skipped(void **state)
{
    Oneid__V1__SweepRow later = {GENERATED(sweep_row), .kind = (Oneid__V1__SweepKind)77};
    Oneid__V1__SweepRow known = {GENERATED(sweep_row), .kind = ONEID__V1__SWEEP_KIND__SWEEP_MERGING,
                                 .profile = 5};
    Oneid__V1__Reply reply = PLAIN;
    (void)state;
    reply.sweeps = (Oneid__V1__SweepRow *[]){&later, &known};
    reply.n_sweeps = 2;
    put_item(&reply.base);
    const struct reply *r = replies_of(1);
    assert_true(r->n_sweeps == 1 && r->sweeps[0].profile == 5);
}

static void test_only_a_batch_of_answers_may_have_unknown_fields(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        put_item(&PLAIN.base);
        buf_put(&body, UNKNOWN_FIELDS, sizeof UNKNOWN_FIELDS - 1);
    }
    assert_int_equal(replies_of(2)[1].status, REPLY_OK);
    buf_reset(&body);
    command_encode(&(struct command){.type = COMMAND_PING}, &body);
    buf_put(&body, UNKNOWN_FIELDS, sizeof UNKNOWN_FIELDS - 1);
    assert_int_equal(decode_command(), ERR_MALFORMED);
}

static void test_an_unknown_kind_in_an_exported_row_is_no_value(void **state)
{
    struct named_value v = {.type = VALUE_TEXT};
    (void)state;
    buf_put_u8(&body, ROW_LIST + 1);
    buf_put_bytes(&body, LITERAL("later"));
    rows_put_integer(&body, 7);
    struct reader r = reader_of(buf_bytes(&body));
    assert_true(rows_take_value(&r, &arena, &v) && v.type == VALUE_NULL);
    assert_true(rows_take_value(&r, &arena, &v) && v.type == VALUE_INTEGER && v.integer == 7);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_an_unknown_status_fails_only_its_own_reply),
        TEST(test_an_unknown_reason_is_other_in_a_reply_and_refused_in_a_command),
        TEST(test_refusals_for_unknown_reasons_count_as_other),
        TEST(test_a_sweep_row_of_an_unknown_kind_is_skipped),
        TEST(test_only_a_batch_of_answers_may_have_unknown_fields),
        TEST(test_an_unknown_kind_in_an_exported_row_is_no_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
