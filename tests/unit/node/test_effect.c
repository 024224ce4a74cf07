/* What shards tell of an event that asks for its effect. */
#include "records_rig.h"

#include <cluster/rules.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct saga_answer ask(struct world *w, const char *event)
{
    struct saga_start start = event_start(w, "%s", event);
    start.in.ingest.want_effect = true;
    struct saga_answer a = run_saga(w, &start);
    assert_int_equal(a.code, ERR_OK);
    return a;
}

static const Oneid__V1__Effect *effect_of(struct world *w, const char *event)
{
    struct error err;
    const Oneid__V1__Effect *e =
        generated_unpack(&oneid__v1__effect__descriptor, ask(w, event).effect, &w->arena, &err);
    assert_true(e && e->is_told);
    return e;
}

static void put_side(struct buf *out, const char *prefix, bool counts, decimal_t amount)
{
    char text[DECIMAL_TEXT_MAX] = "-";
    assert_true(counts || amount == 0);
    if (counts)
        (void)decimal_format(amount, text);
    buf_put(out, prefix, strlen(prefix));
    buf_put(out, text, strlen(text));
}

/* "KEY BEFORE>AFTER moved differs !TRAIT", as far as it applies. "-": the order does not count. */
static void expect(struct world *w, const char *event, const char *expected)
{
    const Oneid__V1__Effect *e = effect_of(w, event);
    struct buf text = {0};
    buf_put(&text, e->key.data, e->key.len);
    if (e->key.len > 0) {
        put_side(&text, " ", e->stood, e->amount_before);
        put_side(&text, ">", e->stands, e->amount_after);
    }
    buf_put(&text, " moved", e->is_moved ? 6 : 0);
    buf_put(&text, " differs", e->differs ? 8 : 0);
    for (size_t i = 0; i < e->n_overruled; i++) {
        buf_put(&text, " !", 2);
        buf_put(&text, e->overruled[i].data, e->overruled[i].len);
    }
    buf_put_u8(&text, 0);
    assert_string_equal((const char *)text.data, expected);
    buf_free(&text);
}

static void test_an_order_is_new_changed_refunded_and_cancelled(void **state)
{
    struct world *w = *state;
    expect(w, "1 ago=3 | order_no=A amount=100", "A ->100");
    expect(w, "1 ago=3 | order_no=A amount=100", "A 100>100");
    expect(w, "1 ago=3 | order_no=A amount=80.5", "A 100>80.5");
    expect(w, "1 | order_no=A refund=r amount=30", "A 80.5>50.5");
    expect(w, "1 ago=3 | order_no=A amount=80.5", "A 50.5>50.5");
    expect(w, "1 | order_no=A void=1", "A 50.5>-");
    expect(w, "1 | order_no=A void=1", "A ->-");
    expect(w, "1 | order_no=B amount=10 currency=USD", "B ->70");
    expect(w, "1 | order_no=B amount=null", "B 70>0");
    expect(w, "1 | order_no=B refund=all", "B 0>-");
    expect(w, "1 event=gift | gift_no=G", "G ->0");
    expect(w, "1 id=plain | amount=5", "");
}

static void test_a_copy_of_an_earlier_state_differs(void **state)
{
    struct world *w = *state;
    SEND("1 ago=9 points=500 | order_no=A amount=500");
    SEND("1 ago=9 | order_no=A void=1");
    expect(w, "1 ago=9 points=500 | order_no=A amount=500", "A ->- differs");
    SEND("1 ago=9 points=5 | order_no=B amount=100");
    SEND("1 ago=9 points=6 | order_no=B amount=100");
    assert_int_equal(send_event(w, "1 ago=9 points=5 | order_no=B amount=100").code, ERR_INVALID);
    expect(w, "1 source=app ago=9 points=5 | order_no=B amount=100", "B 100>100 differs");
    SEND("1 | order_no=B refund=r amount=30");
    SEND("1 | order_no=B refund=r amount=50");
    assert_int_equal(send_event(w, "1 | order_no=B refund=r amount=30").code, ERR_INVALID);
    expect(w, "1 | order_no=B refund=r amount=50", "B 50>50");
}

static void test_a_losing_version_differs_unless_it_says_the_same(void **state)
{
    struct world *w = *state;
    SEND("1 ago=3 | order_no=A amount=100 updated=9");
    expect(w, "1 ago=3 | order_no=A amount=90 updated=1", "A 100>100 differs");
    expect(w, "1 ago=3 | order_no=A amount=100 updated=2", "A 100>100");
    expect(w, "1 ago=4 | order_no=A amount=100 updated=3 corrects=1", "A 100>100 differs");
    expect(w, "1 | order_no=A void=1 updated=4", "A 100>100 differs");
}

static void test_only_a_correction_moves_an_order(void **state)
{
    struct world *w = *state;
    SEND("1 ago=20 | order_no=1001 amount=300");
    assert_int_equal(send_event(w, "1 ago=5 | order_no=1001 amount=300").code, ERR_INVALID);
    expect(w, "1 ago=5 | order_no=1001 amount=300 corrects=1", "1001 300>300 moved");
    assert_int_equal(send_event(w, "1 ago=20 | order_no=1001 amount=300").code, ERR_INVALID);
}

static void test_a_trait_that_loses_is_overruled(void **state)
{
    struct world *w = *state;
    expect(w, "1 id=a ago=1 city=北京 likes=tea points=3", "");
    expect(w, "1 id=b ago=5 city=上海 likes=milk points=3", " !city");
    expect(w, "1 id=b ago=5 city=上海 likes=milk points=3", " !city");
    expect(w, "1 id=c ago=5 city=北京", "");
    expect(w, "1 ago=5 city=上海 | order_no=A amount=1", "A ->1 !city");
}

/* As after `schema apply --convert`: the later value has the kind of the earlier policy. */
static void test_a_value_of_an_earlier_policy_overrules_too(void **state)
{
    struct world *w = *state;
    struct saga_start earlier = event_start(w, "1 id=a ago=1 city=北京");
    struct facts_iter it = facts_iter_of(earlier.in.ingest.facts);
    struct facts_builder b;
    struct buf facts = {0};
    struct fact f;
    assert_true(facts_next(&it, &f));
    f.kind = FACT_FIRST;
    facts_builder_init(&b, &w->arena);
    facts_builder_add(&b, &f);
    assert_true(facts_builder_finish(&b, &facts));
    earlier.in.ingest.facts = buf_bytes(&facts);
    assert_int_equal(run_saga(w, &earlier).code, ERR_OK);
    buf_free(&facts);
    expect(w, "1 id=b ago=5 city=上海", " !city");
    expect(w, "1 id=c ago=0 city=上海", "");
}

/* Person 7 is on the shard of person 1, and person 2 is not. */
static void test_the_effect_is_that_after_the_links(void **state)
{
    struct world *w = *state;
    SEND("1 ago=1 city=北京 | order_no=A amount=100");
    expect(w, "2 1 ago=1 | order_no=A amount=60", "A 100>60");
    expect(w, "7 1 id=a ago=5 city=上海", " !city");
    SEND("13 id=b ago=9 city=上海");
    expect(w, "13 1 source=app ago=1 city=北京 | order_no=A amount=100", "A 60>60 differs");
}

static void test_the_changes_add_up_to_the_persons_sum(void **state)
{
    static const char *const FORMS[] = {"amount",          "updated=1 amount", "updated=2 amount",
                                        "refund=r amount", "refund=s amount",  "updated=1 void"};
    struct world *w = *state;
    uint64_t seed = 1;
    for (unsigned person = 1; person <= 20; person++) {
        decimal_t sum = 0;
        long orders = 0;
        char text[100];
        for (int i = 0; i < 30; i++) {
            seed = seed * 6364136223846793005U + 1442695040888963407U;
            unsigned r = (unsigned)(seed >> 33), form = r % 6;
            (void)snprintf(text, sizeof text,
                           "%u source=s%d ago=%u | order_no=n%u corrects=1 %s=%u", person, i,
                           1 + r / 6 % 2, r / 12 % 4, FORMS[form], form == 5 ? 1 : 1 + r / 48 % 9);
            const Oneid__V1__Effect *e = effect_of(w, text);
            sum += e->amount_after - e->amount_before;
            orders += e->stands - e->stood;
        }
        (void)snprintf(text, sizeof text, "%ld orders of %lld,", orders,
                       (long long)(sum / DECIMAL_ONE));
        const char *expected = orders ? text : "no orders";
        assert_memory_equal(summary(w, person), expected, strlen(expected));
    }
}

static void test_only_an_event_that_asks_is_told(void **state)
{
    struct world *w = *state;
    struct identity id = id_of(w, 1);
    struct command c = {
        .type = COMMAND_APPLY, .ids = &id, .n_ids = 1, .message_id = bytes_of_str("m")};
    assert_int_equal(world_run(w, &c).content.len, 0);
    c.want_effect = true;
    assert_int_not_equal(world_run(w, &c).content.len, 0);
}

static int setup_before(void **state)
{
    return records_setup_with(state, RULES_IMPORTS - 1);
}

static void test_older_rules_tell_nothing(void **state)
{
    assert_int_equal(ask(*state, "1 | order_no=A amount=100").effect.len, 0);
    assert_int_equal(ask(*state, "1 | order_no=A amount=100").effect.len, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_order_is_new_changed_refunded_and_cancelled),
        TEST(test_a_copy_of_an_earlier_state_differs),
        TEST(test_a_losing_version_differs_unless_it_says_the_same),
        TEST(test_only_a_correction_moves_an_order),
        TEST(test_a_trait_that_loses_is_overruled),
        TEST(test_a_value_of_an_earlier_policy_overrules_too),
        TEST(test_the_effect_is_that_after_the_links),
        TEST(test_the_changes_add_up_to_the_persons_sum),
        TEST(test_only_an_event_that_asks_is_told),
        cmocka_unit_test_setup_teardown(test_older_rules_tell_nothing, setup_before,
                                        world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
