/* The router core at the largest cluster. It prints its costs, which mean something in a release
 * build; the assertions count messages. */
#include "fake_cluster.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

enum { COUNTS = 20, MESSAGES = 4, EVENTS = 2000 }; /* the events of one message */

static size_t heap_bytes(void)
{
    struct mallinfo2 m = mallinfo2();
    return m.uordblks + m.hblkhd;
}

/* Each count leaves in a turn of its own, and all wait at once. */
static double run_counts(size_t n_shards)
{
    struct request q = {.type = REQUEST_COUNT, .expr = bytes_of_str("has(member)")};
    size_t before = fake.n_answers;
    fake.router_us = 0;
    fake.n_batches = 0;
    for (int i = 0; i < COUNTS; i++)
        fake_send(&q, 1);
    fake_settle();
    assert_int_equal(fake.n_answers - before, COUNTS);
    assert_int_equal(fake.n_batches, COUNTS * n_shards);
    assert_int_equal(fake.last.count, SLOT_COUNT);
    return (double)fake.router_us / COUNTS;
}

static double run_events(void)
{
    static char values[EVENTS][16];
    static struct named_identity ids[EVENTS];
    static struct event_message events[EVENTS];
    static struct request requests[EVENTS];
    size_t before = fake.n_answers;
    fake.router_us = 0;
    for (int message = 0; message < MESSAGES; message++) {
        for (int i = 0; i < EVENTS; i++) {
            (void)snprintf(values[i], sizeof values[i], "m%d", message * EVENTS + i);
            ids[i] = (struct named_identity){bytes_of_str("member"), bytes_of_str(values[i])};
            events[i] =
                (struct event_message){.message_id = ids[i].value, .ids = &ids[i], .n_ids = 1};
            requests[i] = (struct request){.type = REQUEST_INGEST, .event = &events[i]};
        }
        fake_send(requests, EVENTS);
        fake_settle();
    }
    assert_int_equal(fake.n_answers - before, MESSAGES * EVENTS);
    return (double)fake.router_us / (MESSAGES * EVENTS);
}

/* The last shard comes from a split. */
static void measure(unsigned n_shards, unsigned n_nodes)
{
    fake_found(n_shards - 1, n_nodes, 3);
    size_t heap = heap_bytes();
    fake_start();
    assert_in_range(fake.n_map_requests, 1, 32);
    fake_begin_split(0);
    fake_fork();
    fake_end_split();
    fake.router_us = 0;
    fake_push_map();
    usec_t map_us = fake.router_us;
    (void)run_counts(n_shards); /* warms up */
    (void)run_events();
    double count_us = run_counts(n_shards), event_us = run_events();
    assert_int_equal(fake.n_failed, 0);
    assert_int_equal(fake.n_links, n_nodes);
    heap = heap_bytes() - heap;
    for (msec_t end = fake.now + 12000; fake.now < end;) /* until no shard has a question */
        fake_wait();
    fake.n_map_requests = fake.n_batches = 0;
    for (msec_t end = fake.now + 10000; fake.wake_ms <= end;)
        fake_wait();
    assert_in_range(fake.n_map_requests, 1, 32);
    assert_in_range(fake.n_batches, 10, 330);
    print_message("%4u shards, %4u nodes: count %.0f us, event %.2f us, map %lld us, %zu links, "
                  "%.1f MiB allocated, %zu batches in ten idle seconds\n",
                  n_shards, n_nodes, count_us, event_us, (long long)map_us, fake.n_links,
                  (double)heap / (1 << 20), fake.n_batches);
}

static void test_a_small_cluster(void **state)
{
    (void)state;
    measure(8, 4);
}

static void test_a_large_cluster(void **state)
{
    (void)state;
    measure(128, 100);
}

static void test_the_largest_cluster(void **state)
{
    (void)state;
    measure(CLUSTER_SHARDS_MAX, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_small_cluster, fake_close),
        cmocka_unit_test_teardown(test_a_large_cluster, fake_close),
        cmocka_unit_test_teardown(test_the_largest_cluster, fake_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
