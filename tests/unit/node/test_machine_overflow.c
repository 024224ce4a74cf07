/* People with very many identities: those that do not fit the record go to a table, where each
 * command looks them up. ONEID_IDENTITIES=100000 makes them as large as possible, and prints how
 * long an event takes. */
#include "machine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MANY = 300 };

static struct identity number(struct world *w, char kind, unsigned shard, unsigned k)
{
    struct identity id = {.ns = name_id_of(NAME_NAMESPACE, bytes_of_str("openid"))};
    for (unsigned n = 0;; n++) {
        char text[32];
        int len = snprintf(text, sizeof text, "%c%u.%u", kind, k, n);
        id.value = bytes_of(text, (size_t)len);
        if (shard_of_id(w, id) == shard) {
            id.value = arena_copy(&w->arena, id.value);
            return id;
        }
    }
}

static void set_limit(struct world *w, uint32_t limit)
{
    for (size_t i = 0; i < w->schema->n_namespaces; i++)
        w->schema->namespaces[i].limit = limit;
}

/* A person with openids kind0 ... of the shard, one event for each; message ids from `first` on. */
static one_id make_person(struct world *w, char kind, unsigned shard, unsigned n, unsigned first)
{
    struct identity ids[2] = {number(w, kind, shard, 0)};
    one_id p = world_apply(w, 0, first, ids, 1, 1).profile;
    for (unsigned i = 1; i < n; i++) {
        ids[1] = number(w, kind, shard, i);
        struct reply r = world_apply(w, p, first + i, ids, 2, 1);
        assert_int_equal(r.status, REPLY_OK);
        assert_int_equal(r.n_refused, 0);
    }
    return p;
}

static void check_person(struct world *w, one_id p, char kind, unsigned shard, unsigned n)
{
    for (unsigned i = 0; i < n; i += 1 + n / 50) {
        struct identity id = number(w, kind, shard, i);
        struct reply r = world_locate(w, p, id, false);
        assert_int_equal(r.status, REPLY_HERE);
        assert_int_equal(world_view(w, 0, id)->id, p);
    }
    assert_int_equal(world_locate(w, p, number(w, 'x', shard, 0), false).status, REPLY_ELSE);
}

static size_t record_size(struct world *w, unsigned shard, one_id p)
{
    struct bytes record;
    uint8_t key[9] = {'P'};
    for (int i = 0; i < 8; i++)
        key[1 + i] = (uint8_t)(p >> (56 - 8 * i));
    assert_true(store_get(w->stores[shard], bytes_of(key, 9), &record));
    return record.len;
}

static void test_overflow_of_identities(void **state)
{
    struct world *w = *state;
    set_limit(w, MANY);
    one_id p = make_person(w, 'a', 0, MANY, 0);
    check_person(w, p, 'a', 0, MANY);
    assert_int_equal(world_view(w, p, (struct identity){0})->n_ids, MANY);
    assert_true(record_size(w, 0, p) < 2000);
    /* A known event changes no record, also one that names two of the table; the limit is exact. */
    struct identity ids[2] = {number(w, 'a', 0, 0), number(w, 'a', 0, MANY - 1)};
    struct identity late[2] = {number(w, 'a', 0, MANY - 2), ids[1]};
    assert_int_equal(world_apply(w, p, 5000, late, 2, 1).status, REPLY_OK);
    assert_int_equal(world_apply(w, p, 5001, ids, 2, 1).status, REPLY_OK);
    assert_int_equal(world_apply(w, p, 5000, &ids[1], 1, 1).status, REPLY_DUP);
    ids[1] = number(w, 'a', 0, MANY);
    assert_int_equal(world_apply(w, p, 5002, ids, 2, 1).n_refused, 1);
    world_check(w);
    world_replay(w);
}

static void test_overflow_merges_inside_a_shard(void **state)
{
    struct world *w = *state;
    set_limit(w, 3 * MANY);
    one_id p = make_person(w, 'a', 0, 40, 0);
    w->now += 10;
    make_person(w, 'b', 0, MANY, 1000);
    struct identity both[2] = {number(w, 'a', 0, 39), number(w, 'b', 0, MANY - 1)};
    struct reply r = world_apply(w, p, 5000, both, 2, 1);
    assert_int_equal(r.status, REPLY_OK);
    assert_int_equal(r.profile, p);
    check_person(w, p, 'a', 0, 40);
    check_person(w, p, 'b', 0, MANY);
    assert_int_equal(view_counter(world_view(w, p, both[1]), "points"), MANY + 41);
    assert_int_equal(world_apply(w, p, 1007, both, 2, 1).status, REPLY_DUP);
    world_check(w);
    world_replay(w);
}

/* One event brings others to a person, and then all of them to an older one. */
static void merge_on(struct world *w, const struct identity *ids, size_t n)
{
    one_id p = world_open(w, number(w, 'a', 0, 0));
    w->now += 10;
    make_person(w, 'b', 0, 40, 1000);
    w->now += 10;
    make_person(w, 'c', 0, 3, 2000);
    struct reply r = world_apply(w, 0, 5000, ids, n, 1);
    assert_int_equal(r.status, REPLY_OK);
    assert_int_equal(r.profile, p);
    check_person(w, p, 'b', 0, 40);
    check_person(w, p, 'c', 0, 3);
    check_person(w, p, 'd', 0, 1);
    assert_int_equal(world_view(w, p, ids[0])->n_ids, 1 + 40 + 3 + 1);
    world_check(w);
    world_replay(w);
}

static void test_overflow_merges_on_within_one_event(void **state)
{
    struct world *w = *state;
    set_limit(w, MANY);
    struct identity ids[4] = {number(w, 'b', 0, 39), number(w, 'c', 0, 0), number(w, 'd', 0, 0),
                              number(w, 'a', 0, 0)};
    merge_on(w, ids, 4);
}

static void test_overflow_merges_on_with_a_new_identity(void **state)
{
    struct world *w = *state;
    set_limit(w, MANY);
    struct identity ids[4] = {number(w, 'd', 0, 0), number(w, 'b', 0, 39), number(w, 'c', 0, 0),
                              number(w, 'a', 0, 0)};
    merge_on(w, ids, 4);
}

static void test_overflow_merges_between_shards(void **state)
{
    struct world *w = *state;
    set_limit(w, 3 * MANY);
    one_id to = make_person(w, 'a', 0, 40, 0);
    w->now += 10;
    one_id from = make_person(w, 'b', 1, MANY, 1000);
    struct identity pair[2] = {number(w, 'b', 1, MANY - 1), number(w, 'a', 0, 39)};
    struct identity back[2] = {pair[1], pair[0]};
    struct command c = world_pair(COMMAND_FREEZE, from, to, 0, pair);
    struct reply f = world_run(w, &c);
    assert_int_equal(f.status, REPLY_FROZEN);
    c = world_pair(COMMAND_ABSORB, to, from, 1, back);
    c.content = f.content;
    for (int copy = 0; copy < 2; copy++) {
        struct reply r = world_run(w, &c);
        assert_int_equal(r.status, REPLY_ABSORBED);
        assert_int_equal(r.n_holders, MANY);
        for (size_t i = 0; i < r.n_holders; i++)
            assert_int_equal(r.holders[i].version, i ? 2 : 1); /* the first was opened */
        for (size_t i = 0; i < r.n_holders && copy == 0; i++)
            world_repair(w, r.holders[i].id, to, r.holders[i].version);
    }
    world_check(w);
    world_simple(w, COMMAND_DONE, from, 1);
    check_person(w, to, 'b', 1, MANY);
    world_check(w);
    /* The tombstone names all that it held, until it goes with its table. */
    w->now += INT64_C(401) * MSEC_PER_DAY;
    struct command sweep = {.type = COMMAND_SWEEP, .limit = 10};
    struct reply r = world_run_at(w, 1, &sweep);
    assert_int_equal(r.n_sweeps, 1);
    assert_int_equal(r.sweeps[0].n_ids, MANY);
    world_simple(w, COMMAND_DROP, from, 0);
    world_check(w);
    world_replay(w);
}

/* Each identity of another shard is absorbed as a profile of its own. */
static void test_overflow_of_absorbed_profiles(void **state)
{
    struct world *w = *state;
    enum { N = 100 };
    one_id losers[N];
    struct identity a = number(w, 'a', 0, 0), late = {0};
    set_limit(w, 1000);
    one_id to = world_open(w, a);
    for (unsigned i = 0; i < 2 * N; i++) { /* the second time: late copies */
        struct identity b = number(w, 'b', 1, i % N), pair[2] = {b, a}, back[2] = {a, b};
        struct command c = world_pair(COMMAND_CLAIM, to, 0, 0, pair);
        if (i < N)
            losers[i] = world_run(w, &c).profile;
        c = world_pair(COMMAND_ABSORB, to, losers[i % N], 1, back);
        struct reply r = world_run(w, &c);
        assert_int_equal(r.status, REPLY_ABSORBED);
        assert_int_equal(r.n_holders, 1);
        assert_int_equal(r.holders[0].version, 1);
        late = b;
    }
    assert_int_equal(world_view(w, to, late)->n_ids, N + 1);
    assert_true(record_size(w, 0, to) < 2000);
    world_check(w);
}

static double seconds(void)
{
    return (double)clock_mono_ms() / 1000;
}

/* The printed time is only informative; the test does not check it. */
static void test_overflow_as_large_as_it_gets(void **state)
{
    struct world *w = *state;
    const char *text = getenv("ONEID_IDENTITIES");
    unsigned n = text ? (unsigned)strtoul(text, NULL, 10) : 1000;
    set_limit(w, 2 * n);
    double start = seconds();
    one_id p = make_person(w, 'a', 0, n, 0);
    double made = seconds();
    for (unsigned i = 0; i < 1000; i++) {
        unsigned k = i * 7919 % n;
        struct identity ids[2] = {number(w, 'a', 0, k), number(w, 'a', 0, (k + 1) % n)};
        assert_int_equal(world_apply(w, p, 2 * n + i, ids, 2, 1).status, REPLY_OK);
    }
    print_message("%u identities: %.0f new ones a second, then %.0f events\n", n,
                  n / (made - start + 0.001), 1000 / (seconds() - made + 0.001));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_overflow_of_identities),
        TEST(test_overflow_merges_inside_a_shard),
        TEST(test_overflow_merges_on_within_one_event),
        TEST(test_overflow_merges_on_with_a_new_identity),
        TEST(test_overflow_merges_between_shards),
        TEST(test_overflow_of_absorbed_profiles),
        TEST(test_overflow_as_large_as_it_gets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
