/* Books through merges, unlinks, erasures, limits and time. */
#include "records_rig.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static bool count_row(void *ctx, struct bytes key, struct bytes value)
{
    (void)value;
    *(size_t *)ctx += key.len > 9 && (key.data[9] == 'H' || key.data[9] == 'h');
    return true;
}

static size_t book_rows(struct world *w)
{
    size_t n = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        store_scan(w->stores[i], bytes_of_str("F"), count_row, &n);
    return n;
}

static void test_identities_share_a_record_until_an_unlink(void **state)
{
    struct world *w = *state;
    for (unsigned a = 1; a < 20; a += 10) { /* in two shards, then in one */
        unsigned b = a == 1 ? 2 : a + WORLD_SHARDS;
        SEND("%u ago=9 points=100 | order_no=A1 amount=100 updated=1", a);
        SEND("%u ago=9 points=80 | order_no=A1 amount=80 updated=2", b);
        SEND("%u ago=2 points=7 | order_no=A2 amount=7", a);
        SEND("%u | order_no=A2 void=1", b);
        SEND("%u ago=5 | order_no=A3 amount=1", a);
        SEND("%u ago=5 | order_no=A3 amount=2", a);
        SEND("%u ago=5 | order_no=A3 amount=1", b);
        SEND("%u %u id=link", a, b);
        assert_summary(a, "2 orders of 82, 9 to 5 days ago, 80 points");
        world_check(w);
        unlink_people(w, a, b);
        assert_summary(a, "3 orders of 109, 9 to 2 days ago, 107 points");
        assert_summary(b, "2 orders of 81, 9 to 5 days ago, 80 points");
        world_check(w);
    }
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_int_equal(world_stats(w, i)->counted_apart, 0);
    world_replay(w);
}

static void test_a_freed_identity_leaves_its_records_and_an_erasure_none(void **state)
{
    struct world *w = *state;
    struct identity freed = id_of(w, 1);
    for (int i = 0; i < 40; i++)
        SEND("1 ago=%d | order_no=A%d amount=1", i * 7 % 40, i);
    SEND("1 | order_no=B void=1");
    struct command c = {.type = COMMAND_FREE, .ids = &freed, .n_ids = 1};
    c.profile = send_event(w, "1 2 id=link").profile;
    assert_int_equal(world_run(w, &c).status, REPLY_PARTED);
    SEND("2 | order_no=A0 void=1");
    SEND("2 | order_no=B amount=5");
    assert_summary(2, "39 orders of 39, 39 to 1 days ago, 0 points");
    assert_true(book_rows(w) > 5);
    world_check(w);
    c = (struct command){.type = COMMAND_ERASE, .profile = c.profile, .epoch = 1};
    assert_int_equal(world_run(w, &c).status, REPLY_ERASING);
    assert_int_equal(book_rows(w), 0);
    assert_int_equal(send_event(w, "2 | order_no=A7 refund=R1").code, ERR_ERASED);
    assert_int_equal(send_event(w, "2 id=link | order_no=new amount=1").code, ERR_ERASED);
    assert_int_equal(send_event(w, "3 2 | order_no=A7 refund=R1").code, ERR_ERASED);
    assert_null(world_view(w, 0, id_of(w, 2)));
    world_check(w);
}

static void test_old_records_stay_in_the_totals(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 30; i++) {
        SEND("1 ago=%d points=1 | order_no=A%d amount=10 | sku=a", 200 + i, i);
        SEND("1 id=plain%d ago=115 | amount=1", i);
    }
    SEND("1 | order_no=A0 void=1 updated=2026-05-01T10:00:00"); /* a recent void would keep it */
    SEND("2 1 ago=1 points=5 | order_no=B amount=1000");
    size_t rows = book_rows(w);
    pass_days(w, 6);
    SEND("1 | order_no=A29 void=1");
    pass_days(w, 24);
    assert_true(book_rows(w) < rows);
    assert_summary(1, "59 orders of 1310, 258 to 31 days ago, 5 points");
    assert_int_equal(send_event(w, "1 | order_no=A7 void=1").code, ERR_TOO_OLD);
    assert_int_equal(send_event(w, "2 ago=1 | order_no=A0 amount=1").code, ERR_TOO_OLD);
    SEND("3 ago=237 | order_no=A7 amount=10");
    SEND("3 1 id=link");
    assert_summary(1, "59 orders of 1310, 258 to 31 days ago, 5 points");
    world_check(w);
    unlink_people(w, 1, 3);
    unlink_people(w, 1, 2);
    assert_summary(3, "1 orders of 10, 237 to 237 days ago, 0 points");
    assert_summary(1, "58 orders of 310, 258 to 145 days ago, 0 points");
    world_check(w);
    world_replay(w);
}

static void test_limits_refuse_only_what_they_must(void **state)
{
    struct world *w = *state;
    int kept = 0;
    for (int i = 0; i < 300; i++)
        SEND("1 points=%d | order_no=A amount=%d", i, 1000 + i);
    assert_true(statement(w, 1).n_entries <= 100);
    assert_int_equal(statement(w, 1).carried, 0);
    for (int i = 0; i < 100; i++)
        SEND("1 | order_no=A refund=R%d amount=1", i);
    assert_int_equal(send_event(w, "1 | order_no=A refund=more amount=1").code, ERR_TOO_LARGE);
    SEND("1 | order_no=A refund=R5 amount=2");
    SEND("4 | order_no=A refund=elsewhere amount=1");
    SEND("4 1 id=link");
    SEND("1 points=null | order_no=A amount=500");
    assert_summary(1, "1 orders of 398, 0 to 0 days ago, 0 points");
    w->options.book_bytes_max = 2000;
    world_reopen(w);
    while (send_event(w, "2 id=plain%d | amount=1", kept).n_refused == 0)
        kept++;
    assert_in_range(kept, 10, 25);
    while (send_event(w, "2 | order_no=B%d amount=1", kept).code == ERR_OK)
        kept++;
    assert_int_equal(send_event(w, "2 | order_no=new amount=1").code, ERR_TOO_LARGE);
    SEND("2 | order_no=B%d void=1", kept - 1);
    assert_int_equal(world_view(w, 0, id_of(w, 2))->events->count, kept);
    world_check(w);
}

static void test_check_finds_a_damaged_book(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 9; i++)
        SEND("3 ago=%d | order_no=A%d amount=1", i, i);
    uint8_t key[] = {'F', 0, 0, 0, 0, 0, 0, 0, 2, 'h', 0, 0, 0, 0};
    struct bytes block;
    assert_true(store_get(w->stores[0], bytes_of(key, sizeof key), &block));
    store_put(w->stores[0], bytes_of(key, sizeof key), bytes_of(NULL, 0));
    struct reply r = world_run_at(w, 0, &(struct command){.type = COMMAND_CHECK});
    assert_int_equal(r.n_counts, 1);
    char text[200];
    (void)snprintf(text, sizeof text, "%.*s", (int)r.counts->value.len,
                   (const char *)r.counts->value.data);
    assert_non_null(strstr(text, "its book"));
}

/* --- any order, any identities --- */

enum { ORDERS = 25, MESSAGES = 120, MESSAGE_MAX = 160 };

static void make_message(struct rng *rng, int number, char *out)
{
    static const char *const MARKS[] = {"void=1", "original=1", "refund=R1", "refund=R2"};
    int order = (int)rng_below(rng, ORDERS), amount = 1 + (int)rng_below(rng, 90);
    uint64_t kind = rng_below(rng, 9);
    (void)snprintf(
        out, MESSAGE_MAX,
        "ago=%d points=%d | order_no=A%d amount=%d category=c%d corrects=1 updated=%d %s%s",
        (order + (int)rng_below(rng, 2)) * 2, amount, order, amount, amount % 3, 1 + number,
        kind < 4 ? MARKS[kind] : "", amount % 2 ? " | sku=a qty=2 amount=9 | sku=b qty=1" : "");
}

static void shuffle(struct rng *rng, int *items, int n)
{
    for (int i = n - 1; i > 0; i--) {
        int k = (int)rng_below(rng, (uint64_t)i + 1), item = items[i];
        items[i] = items[k];
        items[k] = item;
    }
}

static void assert_alike(struct world *w, unsigned a, unsigned b)
{
    assert_string_equal(summary(w, a), summary(w, b));
    assert_string_equal(lots(w, a), lots(w, b));
    assert_int_equal(statement(w, a).n_entries, statement(w, b).n_entries);
}

/* One person gets the messages in order. Another gets each twice, shuffled, under three identities
 * that are linked on the way. A third has only the messages of one of those. */
static void test_neither_order_nor_identities_matter(void **state)
{
    static char messages[MESSAGES][MESSAGE_MAX];
    struct world *w = *state;
    for (unsigned seed = 1; seed <= 6; seed++) {
        struct rng rng = rng_of_seed(seed);
        unsigned orderly = seed * 10, parts[] = {orderly + 1, orderly + 2, orderly + 4};
        unsigned alone = orderly + 5;
        int turns[2 * MESSAGES];
        for (int i = 0; i < MESSAGES; i++) {
            make_message(&rng, i, messages[i]);
            SEND("%u %s", orderly, messages[i]);
            if (i % 3 == 2)
                SEND("%u %s", alone, messages[i]);
            turns[i] = turns[MESSAGES + i] = i;
        }
        shuffle(&rng, turns, 2 * MESSAGES);
        for (int i = 0; i < 2 * MESSAGES; i++) {
            SEND("%u %s", parts[turns[i] % 3], messages[turns[i]]);
            if (i == 80 || i == 200)
                SEND("%u %u id=link%d", parts[0], parts[i == 80 ? 1 : 2], i);
        }
        assert_alike(w, orderly, parts[0]);
        world_check(w);
        unlink_people(w, parts[0], parts[2]);
        assert_alike(w, alone, parts[2]);
    }
    world_check(w);
    world_replay(w);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_identities_share_a_record_until_an_unlink),
        TEST(test_a_freed_identity_leaves_its_records_and_an_erasure_none),
        TEST(test_old_records_stay_in_the_totals),
        TEST(test_limits_refuse_only_what_they_must),
        TEST(test_check_finds_a_damaged_book),
        TEST(test_neither_order_nor_identities_matter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
