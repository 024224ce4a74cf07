/* Backlogs against a model, under random pauses and endings. */
#include "zmq/backlog.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { KEYS = 3, PEERS = 2 * KEYS, ROOM = 5, STEPS = 20000 };
enum { EACH = BACKLOG_ENTRY_BYTES + sizeof(uint64_t) };

/* A message is a number. Modulo PEERS it names its connection, and modulo KEYS its key. */
struct key {
    struct backlog backlog;
    uint64_t expected[ROOM];
    size_t n;
};

static void put(struct key *k, uint64_t number)
{
    struct frame f = {0};
    assert_int_equal(frame_copy(&f, bytes_of(&number, sizeof number)), ERR_OK);
    bool is_kept = backlog_put(&k->backlog, (struct peer){number % PEERS}, &f, (size_t)ROOM * EACH);
    assert_int_equal(is_kept, k->n < ROOM);
    assert_int_equal(f.full, !is_kept);
    if (k->n < ROOM)
        k->expected[k->n++] = number;
    frame_close(&f);
}

/* Returns the key that was served. */
static struct key *take(struct key *keys, struct ring *ready)
{
    struct frame f = {0};
    struct peer from;
    if (!backlog_take(ready, &from, &f)) {
        for (size_t i = 0; i < KEYS; i++)
            assert_true(keys[i].n == 0 || keys[i].backlog.is_paused);
        return NULL;
    }
    struct key *k = &keys[from.id % KEYS];
    assert_true(k->n > 0 && !k->backlog.is_paused);
    assert_int_equal(from.id, k->expected[0] % PEERS);
    assert_memory_equal(f.bytes.data, k->expected, sizeof *k->expected);
    memmove(k->expected, k->expected + 1, --k->n * sizeof *k->expected);
    frame_close(&f);
    return k;
}

static void drop(struct key *k, uint64_t peer)
{
    size_t kept = 0;
    backlog_drop(&k->backlog, (struct peer){peer});
    for (size_t i = 0; i < k->n; i++) {
        if (k->expected[i] % PEERS != peer)
            k->expected[kept++] = k->expected[i];
    }
    k->n = kept;
}

static void open_keys(struct key *keys, struct ring *ready)
{
    ring_init(ready, NULL);
    for (size_t i = 0; i < KEYS; i++)
        backlog_init(&keys[i].backlog, ready);
}

static void test_backlog_keeps_order_and_bound(void **state)
{
    struct key keys[KEYS] = {0};
    struct ring ready;
    struct rng rng = rng_of_seed(1);
    (void)state;
    open_keys(keys, &ready);
    for (int step = 0; step < STEPS; step++) {
        uint64_t number = rng_below(&rng, UINT32_MAX), act = rng_below(&rng, 16);
        struct key *k = &keys[number % KEYS];
        if (act < 2)
            backlog_pause(&k->backlog, act == 0);
        else if (act == 2)
            drop(k, number % PEERS);
        else if (act < 10)
            put(k, number);
        else
            (void)take(keys, &ready);
        assert_int_equal(k->backlog.bytes, k->n * EACH);
        assert_int_equal(backlog_is_in_use(&k->backlog), k->n > 0 || k->backlog.is_paused);
    }
    for (uint64_t peer = 0; peer < PEERS; peer++)
        drop(&keys[peer % KEYS], peer);
    assert_null(ring_next(&ready));
}

static void test_backlogs_take_turns(void **state)
{
    struct key keys[KEYS] = {0};
    struct ring ready;
    (void)state;
    open_keys(keys, &ready);
    for (size_t i = 0; i < (size_t)KEYS * ROOM; i++)
        put(&keys[i / ROOM], i / ROOM);
    for (size_t i = 0; i < (size_t)KEYS * ROOM; i++)
        assert_ptr_equal(take(keys, &ready), &keys[i % KEYS]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_backlog_keeps_order_and_bound),
        cmocka_unit_test(test_backlogs_take_turns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
