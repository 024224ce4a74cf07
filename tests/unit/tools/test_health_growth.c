/* Progress, findings and warnings of a cluster that gets more replicas and shards. */
#include "health_rig.h"

#include <health/releases.h>
#include <health/task_progress.h>

enum { SLOTS = 5000, SHARD_BYTES = 100 << 20, CHILD = SHARDS, PARENT = 1, TASK = 4 };

/* The world, with room for a child of shard 1 on nodes 2 and 3. */
struct growth {
    struct world *w;
    struct oneid_step split;
    struct oneid_placement child;
    struct oneid_replica children[NODES];
    struct oneid_peer peers[2];
    struct oneid_fetch fetch;
    const struct oneid_step *split_list;
    const struct oneid_fetch *fetch_list;
    const struct oneid_peer *peer_list[2];
    const struct oneid_replica *replica_lists[NODES][SHARDS + 1];
    const struct oneid_placement *shard_list[SHARDS + 1];
};

static int begin(void **state)
{
    struct growth *g = calloc(1, sizeof *g);
    (void)setup(state);
    struct world *w = g->w = *state;
    w->cluster_status.n_routers = 1;
    for (size_t s = 0; s < SHARDS; s++) {
        w->placements[s].first_slot = (uint32_t)s * SLOTS;
        w->placements[s].n_slots = SLOTS;
        g->shard_list[s] = &w->placements[s];
        for (size_t n = 0; n < NODES; n++) {
            w->replicas[n][s].disk_bytes = SHARD_BYTES;
            w->replicas[n][s].commit = w->replicas[n][s].applied = LAST;
            g->replica_lists[n][s] = &w->replicas[n][s];
            w->nodes[0][n].replicas = g->replica_lists[n];
        }
    }
    w->task = (struct oneid_task){
        .id = TASK, .state = ONEID_TASK_RUNNING, .left = 1, .began_ms = AT - 60000};
    w->map.shards = g->shard_list;
    w->map.n_tasks = 1;
    *state = g;
    return 0;
}

static int end(void **state)
{
    struct growth *g = *state;
    void *world = g->w;
    free(g);
    return teardown(&world);
}

static void fetch(struct growth *g, uint16_t node, struct oneid_fetch f)
{
    g->fetch = f;
    g->fetch_list = &g->fetch;
    g->w->nodes[0][node - 1].fetches = &g->fetch_list;
    g->w->nodes[0][node - 1].n_fetches = 1;
}

/* Asserts the step and that the share has not fallen; returns the figures. */
static const char *advances(const struct growth *g, double *share, const char *step)
{
    static struct task_progress_text figures;
    struct task_progress p = task_progress_of(&g->w->cluster_status, &g->w->task);
    assert_string_equal(task_step_text(&p).text, step);
    assert_true(p.share >= *share && p.share < 1);
    *share = p.share;
    figures = task_progress_figures(&p);
    return figures.text;
}

/* --- moves --- */

static void test_a_move_goes_through_its_steps(void **state)
{
    struct growth *g = *state;
    struct world *w = g->w;
    double share = 0;
    w->task.kind = ONEID_TASK_ADD;
    for (size_t s = 0; s < 2; s++) {
        w->placements[s].task = TASK;
        w->placements[s].n_new = 1;
    }
    w->placements[0].moving = true;
    w->holders[0][2].settled = false;
    w->peers[0][2].role = ONEID_STANDBY;
    w->replicas[2][0].applied = 0;
    assert_string_equal(advances(g, &share, "shard 0: waiting for node 3"),
                        "50 %, 100 MiB of 200 MiB, 60 s left");
    fetch(g, 3, (struct oneid_fetch){.shard = 0});
    (void)advances(g, &share, "shard 0: preparing a copy for node 3");
    fetch(g, 3, (struct oneid_fetch){.done = 30, .total = 60, .rate = 5 << 20});
    assert_string_equal(advances(g, &share, "shard 0: copying to node 3"),
                        "69 %, 150 MiB of 200 MiB, 5.0 MiB/s, 27 s left");
    fetch(g, 3, (struct oneid_fetch){.done = 60, .total = 60});
    (void)advances(g, &share, "shard 0: installing on node 3");
    w->nodes[0][2].n_fetches = 0;
    w->replicas[2][0].applied = 7;
    (void)advances(g, &share, "shard 0: catching up on node 3");
    w->peers[0][2].role = ONEID_VOTER;
    (void)advances(g, &share, "shard 0: handing over");

    struct task_progress blind = task_progress_from(&w->map, NULL, &w->task);
    assert_string_equal(task_progress_figures(&blind).text, "50 %");
    w->task.state = ONEID_TASK_CANCELLING;
    assert_int_equal(task_progress_of(&w->cluster_status, &w->task).step, STEP_REVERTING);
}

static void test_a_leader_that_is_still_to_come_is_no_finding(void **state)
{
    struct world *w = ((struct growth *)*state)->w;
    w->replicas[0][0].wanted = 3;
    (void)found(w, NULL, 1, FINDING_LEADER_ELSEWHERE);
    w->placements[0].moving = true;
    (void)found(w, NULL, 0, FINDING_LEADER_ELSEWHERE);
}

/* --- splits --- */

static void plan_split(struct growth *g)
{
    static const uint16_t ON[] = {2, 3};
    struct world *w = g->w;
    w->task.kind = ONEID_TASK_RESHAPE;
    w->task.shards_before = SHARDS;
    w->task.shards_after = SHARDS + 1;
    g->split = (struct oneid_step){CHILD, PARENT, SLOTS + SLOTS / 2, ON, 2};
    g->split_list = &g->split;
    w->map.splits = &g->split_list;
    w->map.n_splits = 1;
}

static void begin_split(struct growth *g)
{
    plan_split(g);
    g->child = (struct oneid_placement){.shard = CHILD,
                                        .holders = g->w->lists.holders[0] + 1,
                                        .n_holders = 2,
                                        .is_child = true,
                                        .parent = PARENT};
    g->w->map.child = &g->child;
    g->w->placements[PARENT].moving = true;
    g->w->placements[PARENT].task = TASK;
}

/* Node 2 leads. */
static void open_child(struct growth *g, uint16_t node, enum oneid_role role)
{
    g->peers[node - 2] = (struct oneid_peer){node, 99U + node, role, LAST};
    g->peer_list[node - 2] = &g->peers[node - 2];
    struct oneid_replica *r = &g->children[node - 1];
    *r = g->w->replicas[node - 1][PARENT];
    r->shard = CHILD;
    r->mirrored = LAST;
    r->peers = g->peer_list;
    r->wanted_voters = 2;
    r->n_peers = g->children[1].n_peers = node - 1U;
    g->replica_lists[node - 1][CHILD] = r;
    g->w->nodes[0][node - 1].n_replicas = SHARDS + 1;
}

static void fork_child(struct growth *g)
{
    struct world *w = g->w;
    w->map.child = NULL;
    w->map.n_splits = 0;
    w->map.n_replicas = 2;
    g->shard_list[w->map.n_shards++] = &g->child;
    g->child.moving = true;
    g->child.task = TASK;
    g->child.n_slots = w->placements[PARENT].n_slots = SLOTS / 2;
    for (size_t n = 0; n < NODES; n++) {
        g->children[n].mirrored = 0;
        g->children[n].has_foreign_bytes = w->replicas[n][PARENT].has_foreign_bytes = true;
    }
}

static void is_well_at(const struct growth *g, double *share, const char *step)
{
    char text[100];
    (void)snprintf(text, sizeof text, "splitting shard 1 into 1 and 3: %s", step);
    assert_non_null(strstr(advances(g, share, text), " of 200 MiB"));
    (void)found(g->w, NULL, 0, FINDING_NO_LEADER);
}

static void test_a_split_advances_without_a_finding(void **state)
{
    struct growth *g = *state;
    struct world *w = g->w;
    double share = 0;
    w->config.n_shards = SHARDS + 1; /* the cluster file is ahead */
    w->cluster_status.config = &w->config;
    w->nodes[0][0].schema_digest = hash64(w->config.schema_text);
    plan_split(g);
    is_well_at(g, &share, "about to begin");
    begin_split(g);
    is_well_at(g, &share, "waiting for node 2");
    fetch(g, 2, (struct oneid_fetch){.shard = CHILD, .done = 1, .total = 2});
    is_well_at(g, &share, "copying to node 2");
    w->nodes[0][1].n_fetches = 0;
    open_child(g, 2, ONEID_VOTER);
    is_well_at(g, &share, "waiting for node 3");
    open_child(g, 3, ONEID_STANDBY);
    is_well_at(g, &share, "catching up on node 3");
    w->replicas[0][0].rules = 13;
    g->children[2].rules = 6;
    assert_int_equal(releases_of(&w->cluster_status).active, 13);
    open_child(g, 3, ONEID_VOTER);
    w->replicas[PARENT][PARENT].awaits_listings = true;
    is_well_at(g, &share, "waiting for listings");
    w->replicas[PARENT][PARENT].awaits_listings = false;
    is_well_at(g, &share, "forking");
    fork_child(g);
    w->config.n_shards = SHARDS; /* or behind */
    is_well_at(g, &share, "pruning");
    g->children[1].is_leader = false;
    assert_int_equal(found(w, NULL, 1, FINDING_NO_LEADER).shard, CHILD + 1);
}

static void test_a_split_that_fails_or_stands_still(void **state)
{
    struct growth *g = *state;
    struct world *w = g->w;
    void *earlier;
    (void)begin(&earlier);
    struct growth *then = earlier;
    begin_split(then);
    open_child(then, 2, ONEID_VOTER);
    begin_split(g);
    w->map.failed_attempts = 2;
    assert_non_null(strstr(found(w, NULL, 1, FINDING_SPLIT_FAILS).what, "2 of 8 attempts"));
    w->map.failed_attempts = 0;

    open_child(g, 2, ONEID_VOTER);
    g->children[1].mirrored = then->children[1].mirrored = LAST - 9;
    struct finding f = found(w, &then->w->cluster_status, 1, FINDING_SPLIT_STUCK);
    assert_non_null(strstr(f.remedy, "oneidctl node cancel 4"));
    g->children[1].mirrored++;
    (void)found(w, &then->w->cluster_status, 0, FINDING_SPLIT_STUCK);
    g->children[1].is_leader = false;
    assert_non_null(strstr(found(w, NULL, 1, FINDING_SPLIT_STUCK).what, "has no leader"));

    g->children[1].n_peers = 0;
    g->children[1].wanted_voters = 1;
    g->children[1].damage = "a torn page";
    assert_non_null(strstr(found(w, NULL, 1, FINDING_REPLICA_DAMAGED).remedy, "no data is lost"));
    (void)end(&earlier);
}

static void test_a_planned_split_waits_for_its_node(void **state)
{
    struct growth *g = *state;
    struct findings f = {0};
    plan_split(g);
    lose_node(g->w, 0, 2);
    health_check(&g->w->cluster_status, NULL, &f);
    assert_int_equal(f.list[f.n - 1].kind, FINDING_TASK_WAITS);
    assert_non_null(
        strstr(f.list[f.n - 1].what, "(3 to 4 shards) waits with 1 of its shards for node 3"));
    findings_close(&f);
}

/* --- warnings --- */

static void warns(const struct world *w, enum warning_kind kind, const char *of, const char *advice)
{
    struct findings f = {0};
    warnings_note(&w->cluster_status, &f);
    assert_string_equal(f.warned[kind], of);
    assert_string_equal(f.advised[kind], advice);
}

static void test_a_task_that_cannot_catch_up_is_a_warning(void **state)
{
    struct growth *g = *state;
    struct world *w = g->w;
    double share = 0;
    begin_split(g);
    open_child(g, 2, ONEID_VOTER);
    g->children[1].pace = 20;
    assert_non_null(
        strstr(advances(g, &share, "splitting shard 1 into 1 and 3: waiting for node 3"),
               ", slowed to 20 % for requests, "));
    warns(w, WARNING_TASK_BEHIND, "", "");
    g->children[1].behind_ms = 42000;
    assert_null(strstr(advances(g, &share,
                                "splitting shard 1 into 1 and 3: cannot catch up on node 2, 42 s "
                                "behind; waits for the load to fall"),
                       "left"));
    warns(w, WARNING_TASK_BEHIND, "4 (shard 1)", "");
    (void)found(w, NULL, 0, FINDING_SPLIT_STUCK);

    w->replicas[PARENT][PARENT].still_ms = 5000; /* the load has ended */
    warns(w, WARNING_TASK_BEHIND, "", "");

    g->children[1].behind_ms = 0;
    g->children[1].mirrored = LAST - 9;
    g->children[1].applied--; /* it rests between two entries */
    (void)found(w, &w->cluster_status, 0, FINDING_SPLIT_STUCK);
    g->children[1].applied++;
    (void)found(w, &w->cluster_status, 1, FINDING_SPLIT_STUCK);
    w->replicas[PARENT][PARENT].holds_copy = true;
    (void)advances(g, &share,
                   "splitting shard 1 into 1 and 3: cannot catch up, and needs another copy; waits "
                   "for the load to fall");
    warns(w, WARNING_TASK_BEHIND, "4 (shard 1)", "");
    (void)found(w, &w->cluster_status, 0, FINDING_SPLIT_STUCK);
}

static void test_large_shards_are_named_with_the_bound(void **state)
{
    struct growth *g = *state;
    struct world *w = g->w;
    struct oneid_node *n = &w->nodes[0][2];
    for (size_t i = 0; i < NODES; i++)
        w->nodes[0][i].disk_total = UINT64_C(1) << 40;
    warns(w, WARNING_SHARD_LARGE, "", "");
    w->replicas[2][1].disk_bytes = UINT64_C(9) << 30;
    w->replicas[2][1].saved_bytes = UINT64_C(8) << 30;
    warns(w, WARNING_SHARD_LARGE, "1 (17.0 GiB: slow to rebuild or move)",
          "oneidctl shard split 1");
    n->disk_total = UINT64_C(80) << 30;
    warns(w, WARNING_SHARD_LARGE, "1 (17.0 GiB: over a fifth of a disk)", "oneidctl shard split 1");
    n->state_bytes_max = UINT64_C(32) << 30;
    n->memory_bytes = 1000;
    w->replicas[2][2].index_bytes = 501;
    warns(w, WARNING_SHARD_LARGE,
          "1 (17.0 GiB: over half of map_gb), 2 (100 MiB: its index takes over half of a node's "
          "memory)",
          "oneidctl rebalance --shards 5");
    plan_split(g);
    w->replicas[2][2].has_foreign_bytes = true;
    warns(w, WARNING_SHARD_LARGE, "", "");
}

static void test_a_shared_zone_counts_if_another_is_free(void **state)
{
    struct world *w = ((struct growth *)*state)->w;
    w->nodes[0][0].zone = w->nodes[0][1].zone = "a";
    w->nodes[0][2].zone = "b";
    warns(w, WARNING_ZONE_SHARED, "", "");
    w->placements[2].n_holders = 2;
    warns(w, WARNING_ZONE_SHARED, "2", "");
    w->map_nodes[2].state = ONEID_NODE_DRAINED;
    warns(w, WARNING_ZONE_SHARED, "", "");
    w->map_nodes[2].state = ONEID_NODE_IN;
    w->cluster_status.config = &w->config; /* it wins, and has no zones */
    warns(w, WARNING_ZONE_SHARED, "", "");
}

static void test_a_shard_that_reads_old_tables_is_named(void **state)
{
    struct world *w = ((struct growth *)*state)->w;
    w->replicas[1][1].tables_lag_ms = 59000;
    warns(w, WARNING_TABLES_LAG, "", "");
    w->replicas[1][1].tables_lag_ms = 60000;
    warns(w, WARNING_TABLES_LAG, "1", "");
}

#define T(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_a_move_goes_through_its_steps),
        T(test_a_leader_that_is_still_to_come_is_no_finding),
        T(test_a_split_advances_without_a_finding),
        T(test_a_split_that_fails_or_stands_still),
        T(test_a_planned_split_waits_for_its_node),
        T(test_a_task_that_cannot_catch_up_is_a_warning),
        T(test_large_shards_are_named_with_the_bound),
        T(test_a_shard_that_reads_old_tables_is_named),
        T(test_a_shared_zone_counts_if_another_is_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
