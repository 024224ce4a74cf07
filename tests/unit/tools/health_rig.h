/* The statuses of a healthy cluster, for tests that spoil them. */
#ifndef TEST_HEALTH_RIG_H
#define TEST_HEALTH_RIG_H

#include "admin/guard.h"

#include <base/hash.h>
#include <health/health.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { NODES = 3, SHARDS = 3, MARKS = 2, AT = 1000000, LAST = 5000 };

/* Two routers' reports on three nodes with three shards: node s + 1 leads shard s. */
struct world {
    struct oneid_peer peers[SHARDS][NODES];
    struct oneid_replica replicas[NODES][SHARDS];
    struct oneid_node nodes[2][NODES];
    struct oneid_router self[2];
    struct oneid_shard shards[2][SHARDS];
    struct oneid_mark marks[NODES][SHARDS][MARKS];
    struct oneid_reports status[2];
    struct oneid_figures stats[2];
    struct oneid_map_node map_nodes[NODES + 1];
    struct oneid_holder holders[SHARDS][NODES + 1];
    struct oneid_placement placements[SHARDS];
    struct oneid_task task;
    struct oneid_map map;
    struct cluster_node named[NODES + 1];
    struct cluster_config config;
    struct cluster_status cluster_status;
    struct { /* pointers to the elements above, as results have them */
        const struct oneid_peer *peers[SHARDS][NODES];
        const struct oneid_replica *replicas[NODES][SHARDS];
        const struct oneid_mark *marks[NODES][SHARDS][MARKS];
        const struct oneid_node *nodes[2][NODES];
        const struct oneid_shard *shards[2][SHARDS];
        const struct oneid_map_node *map_nodes[NODES + 1];
        const struct oneid_holder *holders[SHARDS][NODES + 1];
        const struct oneid_placement *placements[SHARDS];
        const struct oneid_task *task;
    } lists;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `array` is a member's name */
#define FILL_LIST(w, array)                                                                        \
    for (size_t at = 0; at < sizeof((w)->array) / sizeof((w)->array[0]); at++)                     \
    (w)->lists.array[at] = &(w)->array[at]
/* NOLINTEND(bugprone-macro-parentheses) */

static void fill_replica(struct world *w, uint16_t node, uint16_t shard)
{
    bool leads = node == shard;
    FILL_LIST(w, peers[shard]);
    FILL_LIST(w, holders[shard]);
    FILL_LIST(w, replicas[node]);
    FILL_LIST(w, marks[node][shard]);
    w->peers[shard][node] =
        (struct oneid_peer){(uint16_t)(node + 1), 100U + node, ONEID_VOTER, LAST};
    w->replicas[node][shard] = (struct oneid_replica){.shard = shard,
                                                      .folder = 100U + node,
                                                      .is_leader = leads,
                                                      .leader = (uint16_t)(shard + 1),
                                                      .wanted = (uint16_t)(shard + 1),
                                                      .wanted_voters = NODES,
                                                      .term = 5,
                                                      .last = LAST,
                                                      .led_ms = leads ? 100000 : 0,
                                                      .peers = w->lists.peers[shard],
                                                      .n_peers = NODES,
                                                      .memtable_limit = 64 << 20,
                                                      .catalogue = 3,
                                                      .marks = w->lists.marks[node][shard],
                                                      .n_marks = MARKS,
                                                      .damage = ""};
}

static void fill_router(struct world *w, int r)
{
    FILL_LIST(w, nodes[r]);
    FILL_LIST(w, shards[r]);
    for (uint16_t i = 0; i < (uint16_t)NODES; i++)
        w->nodes[r][i] = (struct oneid_node){.node = (uint16_t)(i + 1),
                                             .answers = true,
                                             .text = "",
                                             .heard_ms = AT,
                                             .wall_ms = AT - r, /* the first router heard it last */
                                             .folder = 100U + i,
                                             .map_epoch = 1,
                                             .map_digest = 11,
                                             .schema_digest = 22,
                                             .disk_free = 50,
                                             .disk_total = 100,
                                             .checkpoint_seconds = 60,
                                             .replicas = w->lists.replicas[i],
                                             .n_replicas = SHARDS};
    w->self[r] =
        (struct oneid_router){.wall_ms = AT, .map_epoch = 1, .map_digest = 11, .schema_digest = 22};
    w->status[r] =
        (struct oneid_reports){.nodes = w->lists.nodes[r], .n_nodes = NODES, .router = &w->self[r]};
    for (uint16_t s = 0; s < (uint16_t)SHARDS; s++)
        w->shards[r][s] = (struct oneid_shard){.shard = s, .reachable = true};
    w->stats[r] = (struct oneid_figures){.shards = w->lists.shards[r], .n_shards = SHARDS};
    w->cluster_status.routers[r] = (struct router_state){.endpoint = r ? "tcp://b:1" : "tcp://a:1",
                                                         .answers = true,
                                                         .asked_ms = AT,
                                                         .heard_ms = AT,
                                                         .status = &w->status[r],
                                                         .stats = &w->stats[r]};
}

static void fill_map(struct world *w)
{
    static const char *const ENDPOINTS[] = {"tcp://a:1", "tcp://b:1", "tcp://c:1", "tcp://d:1"};
    FILL_LIST(w, map_nodes);
    FILL_LIST(w, placements);
    w->lists.task = &w->task;
    for (uint16_t i = 0; i <= (uint16_t)NODES; i++) {
        w->map_nodes[i] =
            (struct oneid_map_node){.node = (uint16_t)(i + 1), .endpoint = ENDPOINTS[i]};
        w->named[i] = (struct cluster_node){
            .id = (node_id)(i + 1), .listen = ENDPOINTS[i], .metrics = "", .zone = ""};
    }
    for (uint16_t s = 0; s < (uint16_t)SHARDS; s++) {
        for (uint16_t i = 0; i < (uint16_t)NODES; i++)
            w->holders[s][i] = (struct oneid_holder){(uint16_t)(i + 1), true, true};
        w->placements[s] = (struct oneid_placement){
            .shard = s, .holders = w->lists.holders[s], .n_holders = NODES};
    }
    w->map = (struct oneid_map){.epoch = 1,
                                .n_replicas = NODES,
                                .nodes = w->lists.map_nodes,
                                .n_nodes = NODES,
                                .tasks = &w->lists.task,
                                .shards = w->lists.placements,
                                .n_shards = SHARDS};
    w->config = (struct cluster_config){.path = "cluster.yml",
                                        .nodes = w->named,
                                        .n_nodes = NODES,
                                        .n_shards = SHARDS,
                                        .n_replicas = NODES};
    for (int r = 0; r < 2; r++)
        w->cluster_status.routers[r].map = &w->map;
}

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    for (uint16_t n = 0; n < (uint16_t)NODES; n++)
        for (uint16_t s = 0; s < (uint16_t)SHARDS; s++)
            fill_replica(w, n, s);
    fill_router(w, 0);
    fill_router(w, 1);
    fill_map(w);
    w->cluster_status.n_routers = w->cluster_status.n_answers = 2;
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

/* The findings are exactly these; returns the first. */
static struct finding found(const struct world *w, const struct cluster_status *before, size_t n,
                            enum finding_kind kind)
{
    struct findings f = {0};
    health_check(&w->cluster_status, before, &f);
    for (size_t i = 0; i < f.n; i++) {
        if (i >= n || f.list[i].kind != kind)
            print_message("%s: %s\n", finding_name(f.list[i].kind), f.list[i].what);
        assert_true(f.list[i].what[0] && f.list[i].remedy[0]);
    }
    assert_int_equal(f.n, n);
    struct finding first = n ? f.list[0] : (struct finding){.kind = kind};
    findings_close(&f);
    assert_int_equal(first.kind, kind);
    return first;
}

static void lose_node(struct world *w, int router, int node)
{
    w->nodes[router][node].answers = false;
    w->nodes[router][node].text = "no connection";
}

#endif
