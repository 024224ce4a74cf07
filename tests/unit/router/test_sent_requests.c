/* The real router core deals the names of sent rows out to their shards. */
#include "fake_cluster.h"

#include <proto/sent_row.h>

enum { NAMES = 16 };

static unsigned times_asked[NAMES];
static bool drops_an_answer;

/* The check of a name is its place in the request. A shard answers with that, and with its id. */
static void on_command(shard_id shard, const struct command *c, struct reply *r)
{
    uint64_t revisions[NAMES];
    Oneid__V1__SentOutcome outcomes[NAMES];
    ProtobufCBinaryData rows[NAMES];
    struct buf packed = {0};
    if (c->type != COMMAND_SENT_READ && c->type != COMMAND_SENT_WRITE)
        return;
    const Oneid__V1__SentRequest *q = sent_request_decode(c->content, &fake.scratch);
    Oneid__V1__SentAnswer a = {GENERATED(sent_answer), .rows = rows, .outcomes = outcomes,
                               .revisions = revisions, .next_id = shard};
    assert_non_null(q);
    assert_int_equal(c->type == COMMAND_SENT_WRITE, sent_verb_writes(q->verb));
    for (size_t i = drops_an_answer; i < q->n_ids; i++) {
        assert_true(slot_range_has(fake.shards[shard].range, sent_slot_of(q->ids[i])));
        times_asked[q->checks[i]]++;
        if (q->n_puts == 0) {
            rows[a.n_rows++] = binary_of_bytes(bytes_of(&q->checks[i], sizeof *q->checks));
            continue;
        }
        assert_int_equal(q->puts[i].len, q->checks[i]);
        outcomes[a.n_outcomes++] = SENT_OUTCOME(TAKEN);
        revisions[a.n_revisions++] = q->checks[i];
    }
    generated_pack(&a.base, &packed);
    r->content = arena_copy(&fake.scratch, buf_bytes(&packed));
    buf_free(&packed);
}

static void start_router(void)
{
    fake_found(2, 4, 3);
    fake.on_command = on_command;
    fake_start();
    memset(times_asked, 0, sizeof times_asked);
    drops_an_answer = false;
}

/* The names lie all over the slots, in no order. The first is in the last shard. */
static const struct response *ask(Oneid__V1__SentVerb verb, size_t n)
{
    static uint8_t filling[NAMES];
    uint64_t ids[NAMES];
    uint32_t checks[NAMES];
    ProtobufCBinaryData puts[NAMES];
    struct buf packed = {0};
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = (uint64_t)((i * 7 + 15) % NAMES) << 60;
        checks[i] = i;
        puts[i] = (ProtobufCBinaryData){i, filling};
    }
    Oneid__V1__SentRequest q = {GENERATED(sent_request),
                                .verb = verb,
                                .query = 1,
                                .limit = 1,
                                .n_ids = n,
                                .ids = ids,
                                .n_checks = n,
                                .checks = checks,
                                .n_puts = verb == SENT_VERB(PUT) ? n : 0,
                                .puts = puts};
    generated_pack(&q.base, &packed);
    const struct response *r =
        fake_ask((struct request){.type = REQUEST_SENT_ROWS, .change = buf_bytes(&packed)});
    buf_free(&packed);
    return r;
}

static const Oneid__V1__SentAnswer *answer_of(const struct response *r)
{
    struct error err;
    assert_int_equal(r->code, ERR_OK);
    return generated_unpack(&oneid__v1__sent_answer__descriptor, r->rows, &fake.arena, &err);
}

static void test_answers_keep_the_order_of_the_names(void **state)
{
    (void)state;
    start_router();
    const Oneid__V1__SentAnswer *a = answer_of(ask(SENT_VERB(GET), NAMES));
    assert_int_equal(a->n_rows, NAMES);
    for (uint32_t i = 0; i < NAMES; i++)
        assert_memory_equal(a->rows[i].data, &i, sizeof i);
}

static void test_a_split_that_the_router_has_missed_repeats_no_put(void **state)
{
    (void)state;
    start_router();
    fake_begin_split(0);
    fake_fork();
    fake_end_split();
    const Oneid__V1__SentAnswer *a = answer_of(ask(SENT_VERB(PUT), NAMES));
    assert_int_equal(a->n_revisions, NAMES);
    for (uint32_t i = 0; i < NAMES; i++)
        assert_true(a->revisions[i] == i && times_asked[i] == 1);
    assert_int_equal(fake.shards[2].n_commands[COMMAND_SENT_WRITE], 1);
}

static void test_a_scan_goes_to_its_slot_and_the_queries_to_shard_0(void **state)
{
    (void)state;
    start_router();
    assert_int_equal(answer_of(ask(SENT_VERB(SCAN), 1))->next_id, 1);
    assert_int_equal(fake.shards[0].n_commands[COMMAND_SENT_READ], 0);
    (void)answer_of(ask(SENT_VERB(LIST), 0));
    assert_int_equal(fake.shards[0].n_commands[COMMAND_SENT_READ], 1);
}

static void test_malformed_requests_and_answers_fail(void **state)
{
    (void)state;
    start_router();
    assert_int_equal(ask(SENT_VERB(GET), 0)->code, ERR_INVALID);
    assert_int_equal(ask(SENT_VERB(SCAN), 2)->code, ERR_INVALID);
    assert_int_equal(ask(SENT_VERB(NO_VERB), 0)->code, ERR_INVALID);
    drops_an_answer = true;
    assert_int_equal(ask(SENT_VERB(GET), NAMES)->code, ERR_INTERNAL);
}

#define TEST(name) cmocka_unit_test_teardown(name, fake_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_answers_keep_the_order_of_the_names),
        TEST(test_a_split_that_the_router_has_missed_repeats_no_put),
        TEST(test_a_scan_goes_to_its_slot_and_the_queries_to_shard_0),
        TEST(test_malformed_requests_and_answers_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
