/* The frames of `oneidctl top`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "top/frame.h"

#include <math.h>
#include <stdlib.h>

enum {
    NODES = 4,
    SHARDS = CLUSTER_SHARDS_MAX,
    EACH = SHARDS / NODES,
    ROUTERS = 2,
    START = 5000000
};

/* Shard s is alone on node s % 4 + 1, and takes s events a second. */
struct look {
    struct oneid_peer peers[NODES];
    struct oneid_replica replicas[SHARDS];
    struct oneid_node nodes[NODES];
    uint64_t buckets[ROUTERS][3];
    struct oneid_traffic traffic[ROUTERS];
    struct oneid_router routers[ROUTERS];
    struct oneid_reports reports[ROUTERS];
    const struct oneid_peer *peer_list[NODES];
    const struct oneid_replica *replica_list[NODES][EACH];
    const struct oneid_node *node_list[NODES];
    const struct oneid_traffic *traffic_list[ROUTERS];
    struct cluster_status status;
};

static void fill_router(struct look *l, size_t i, int64_t s)
{
    static const uint64_t BOUNDS_US[] = {1000, 11000};
    l->buckets[i][i] = 50 * (uint64_t)s;
    l->traffic[i] = (struct oneid_traffic){
        "events", 50 * (uint64_t)s, (uint64_t)s, 0, l->buckets[i], BOUNDS_US, 3};
    l->traffic_list[i] = &l->traffic[i];
    l->routers[i] = (struct oneid_router){.wall_ms = START + 1000 * s,
                                          .up_ms = 1000 * s,
                                          .traffic = &l->traffic_list[i],
                                          .n_traffic = 1};
    l->reports[i] = (struct oneid_reports){l->node_list, NODES, &l->routers[i]};
    l->status.routers[l->status.n_routers++].status = &l->reports[i];
}

static void fill(struct look *l, int64_t s)
{
    for (size_t i = 0; i < NODES; i++) {
        l->peers[i] = (struct oneid_peer){.node = (uint16_t)(i + 1), .role = ONEID_VOTER};
        l->peer_list[i] = &l->peers[i];
        l->nodes[i] = (struct oneid_node){.node = (uint16_t)(i + 1),
                                          .answers = true,
                                          .wall_ms = START + 1000 * s,
                                          .up_ms = 1000 * s,
                                          .replicas = l->replica_list[i],
                                          .n_replicas = EACH};
        l->node_list[i] = &l->nodes[i];
    }
    for (size_t i = 0; i < SHARDS; i++) {
        l->replicas[i] = (struct oneid_replica){.shard = (uint16_t)i,
                                                .is_leader = true,
                                                .events = i * (uint64_t)s,
                                                .peers = &l->peer_list[i % NODES],
                                                .n_peers = 1};
        l->replica_list[i % NODES][i / NODES] = &l->replicas[i];
    }
    for (size_t i = 0; i < ROUTERS; i++)
        fill_router(l, i, s);
}

struct rig {
    struct look before, now;
    struct top_frame frame;
    struct buf text;
};

static int setup(void **state)
{
    struct rig *r = *state = calloc(1, sizeof *r);
    fill(&r->before, 100);
    fill(&r->now, 102);
    return 0;
}

static int teardown(void **state)
{
    buf_free(&((struct rig *)*state)->text);
    free(*state);
    return 0;
}

static const struct top_frame *frame(struct rig *r)
{
    top_frame_of(&r->now.status, &r->before.status, &r->frame);
    return &r->frame;
}

static const char *shown(struct rig *r, struct top_size size)
{
    buf_reset(&r->text);
    top_frame_show(&r->frame, size, &r->text);
    buf_put_u8(&r->text, 0);
    return (const char *)r->text.data;
}

static void is(double x, double wanted)
{
    if (!(x > wanted - 1e-6 && x < wanted + 1e-6))
        fail_msg("%f is not %f", x, wanted);
}

static void test_rates_and_percentiles_are_of_all_routers(void **state)
{
    struct rig *r = *state;
    const struct top_traffic *t = frame(r)->traffic;
    is(t->requests, 100);
    is(t->errors, 2);
    is(t->p50_ms, 1);
    is(t->p99_ms, 10.8);
    r->now.routers[0].up_ms = 101000; /* another process */
    is(frame(r)->traffic->requests, 50);
    is(t->p50_ms, 6);
    top_frame_of(&r->now.status, NULL, &r->frame);
    assert_true(isnan(t->requests) && isnan(t->p99_ms) && isnan(r->frame.shards[0].events));
}

static void test_the_troubled_come_first_and_then_the_busiest(void **state)
{
    struct rig *r = *state;
    r->now.replicas[7].is_leader = false;
    r->now.replicas[8].reads = 4000;
    r->now.nodes[1].disk_full = true;
    const struct top_frame *f = frame(r);
    static const uint16_t SHARD_ORDER[] = {7, 8, 1023, 1022}, NODE_ORDER[] = {2, 1, 4, 3};
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(f->shards[i].shard, SHARD_ORDER[i]);
        assert_int_equal(f->nodes[i].node, NODE_ORDER[i]);
    }
    assert_string_equal(f->shards[0].state, "NO LEADER");
    assert_int_equal(f->shards_led, SHARDS - 1);
    is(f->shards[1].reads, 2000);
    is(f->shards[2].events, 1023);
    is(f->nodes[1].events, 4 * 255 * 128);
}

static const struct top_shard *shard_in(const struct top_frame *f, uint16_t shard)
{
    const struct top_shard *s = f->shards;
    while (s->shard != shard)
        s++;
    return s;
}

static void test_no_rate_is_made_up(void **state)
{
    struct rig *r = *state;
    r->now.nodes[0].up_ms = 1000;
    r->before.replicas[1].mirrored = 9;
    r->now.replicas[5].events = 0;
    r->now.replicas[10].said_ms = 1000;
    const struct top_frame *f = frame(r);
    assert_true(isnan(shard_in(f, 4)->events));
    assert_true(isnan(shard_in(f, 1)->events));
    assert_true(isnan(shard_in(f, 5)->events));
    is(shard_in(f, 10)->events, 20);
}

static void test_a_frame_fits_any_screen(void **state)
{
    struct rig *r = *state;
    (void)frame(r);
    for (size_t lines = 1; lines < 60; lines++) {
        size_t n = 0, columns = 1 + lines * 2;
        for (const char *at = shown(r, (struct top_size){columns, lines, 0}); *at; n++) {
            assert_true(strcspn(at, "\n") <= columns);
            at = strchr(at, '\n') + 1;
        }
        assert_int_equal(n, lines);
    }
    const char *text = shown(r, (struct top_size){80, 24, 0});
    assert_non_null(strstr(text, "FETCH/S\n4 "));
    assert_non_null(strstr(text, "LAG\n1023 "));
    assert_non_null(strstr(text, "\nand 1013 more\n"));
    assert_null(strstr(shown(r, (struct top_size){0}), "more"));
    assert_non_null(strstr(shown(r, (struct top_size){.rows = 3}), "\nand 1 more\n"));
}

static void test_silence_is_shown_without_control_characters(void **state)
{
    struct rig *r = *state;
    r->now.status.routers[0] = (struct router_state){.text = "no\033[2Jway"};
    r->now.status.routers[1].status = NULL;
    assert_int_equal(frame(r)->routers_up, 0);
    assert_non_null(strstr(shown(r, (struct top_size){0}), "\nno router answers: no?[2Jway\n"));
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_rates_and_percentiles_are_of_all_routers),
        T(test_the_troubled_come_first_and_then_the_busiest),
        T(test_no_rate_is_made_up),
        T(test_a_frame_fits_any_screen),
        T(test_silence_is_shown_without_control_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
