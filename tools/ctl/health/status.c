/* status: routers, nodes, and each shard's replicas. */
#include "admin/node.h"
#include "commands.h"
#include "probe.h"
#include "session.h"
#include "show.h"

#include <base/iso_time.h>
#include <health/feed_sql.h>
#include <health/releases.h>
#include <health/reporters.h>
#include <cluster/generation.h>
#include <health/status.h>

#include <inttypes.h>
#include <stdio.h>

enum { MINUTE_MS = 60000 };

static void show_generation(uint32_t generation)
{
    if (generation == 0)
        return;
    (void)printf("origin  %srestored at ",
                 generation_is_rehearsal(generation) ? "a rehearsal, " : "");
    show_time(stdout, generation_time_ms(generation));
    (void)printf(", generation %u\n", generation);
}

static void show_node(const struct cluster_status *v, const struct oneid_node *named)
{
    const struct oneid_node *n = cluster_status_node(v, named->node);
    const struct oneid_map_node *place = cluster_status_place(v, named->node);
    const char *why = cluster_status_is_idle(v, named->node)
                          ? "is drained and stopped"
                          : reporters_why_silent(cluster_status_any(v), named);
    if (!n && why) {
        (void)printf("node    %-4u %s\n", named->node, why);
        return;
    }
    if (!n) {
        (void)printf("node    %-4u does not answer: %s%s%s\n", named->node, named->text,
                     place ? ", at " : "", place ? reporters_endpoint(v, named->node) : "");
        return;
    }
    (void)printf("node    %-4u up %" PRId64 " min, log %.1f MiB", n->node, n->up_ms / MINUTE_MS,
                 (double)n->log_bytes / (1 << 20));
    if (n->disk_total)
        (void)printf(", disk %.0f %% free", 100 * (double)n->disk_free / (double)n->disk_total);
    if (place && place->state != ONEID_NODE_IN)
        (void)printf(", %s", node_state_name(place->state));
    if (n->disk_hang_ms)
        (void)printf(", DISK HANGS");
    (void)printf(", release %s%s%s\n", releases_name(n->release),
                 status_is_full(n) ? ", DISK FULL" : "", n->is_stopping ? ", shutting down" : "");
}

static void show_replicas(const struct cluster_status *v, const struct oneid_replica *leader)
{
    for (size_t i = 0; i < leader->n_peers; i++) {
        const struct oneid_peer *m = leader->peers[i];
        uint64_t lag = status_lag_of(v, leader, m);
        (void)printf("%s node %u", i ? "," : ";", m->node);
        if (m->role != ONEID_VOTER)
            (void)printf(" (%s)", status_role_name(m->role));
        const struct oneid_node *n = cluster_status_node(v, m->node);
        const struct oneid_replica *r = cluster_status_replica(n, leader->shard);
        if (!n)
            (void)printf(" away");
        if (r && r->damage[0])
            (void)printf(" DAMAGED");
        if (r && r->rollbacks)
            (void)printf(r->withholds_vote ? " WENT BACK" : " went back and caught up");
        if (r && r->is_fetching)
            (void)printf(" fetches a state");
        if (lag)
            (void)printf("%s %" PRIu64 " behind", status_knows_lag(v, leader, m) ? "" : " at most",
                         lag);
    }
}

/* `start`: the log index at which the generation began. The log of a child begins at a multiple of
 * 2^32 beyond it, so its count wraps there. */
static uint64_t entries_applied(const struct cluster_status *v, const struct oneid_shard *s,
                                uint64_t start)
{
    const struct oneid_map *m = cluster_status_map(v);
    bool is_child = m && s->shard < m->n_shards && m->shards[s->shard]->is_child;
    return is_child ? (uint32_t)(s->applied - start) : s->applied - start;
}

static void show_shard(const struct cluster_status *v, const struct oneid_shard *s, uint64_t start)
{
    uint16_t node = 0;
    const struct oneid_replica *leader = cluster_status_leader(v, s->shard, &node);
    (void)printf("shard   %-4u %s", s->shard, s->reachable ? "serving" : "does not answer");
    if (s->reachable)
        (void)printf(", %" PRIu64 " profiles, %" PRIu64 " applied", s->profiles,
                     entries_applied(v, s, start));
    if (leader && leader->is_pruning)
        (void)printf(", pruning");
    if (leader) {
        (void)printf("; leader node %u, term %" PRIu64, node, leader->term);
        show_replicas(v, leader);
    } else {
        (void)printf("; no leader");
    }
    (void)printf("\n");
}

static void show_child(const struct cluster_status *v)
{
    const struct oneid_map *m = cluster_status_map(v);
    uint16_t node = 0;
    if (!m || !m->child)
        return;
    const struct oneid_replica *leader = cluster_status_leader(v, m->child->shard, &node);
    (void)printf("child   %-4u of shard %u, without slots yet", m->child->shard, m->child->parent);
    if (leader) {
        (void)printf("; leader node %u", node);
        show_replicas(v, leader);
    }
    (void)printf("\n");
}

static void show_tasks(const struct cluster_status *v)
{
    const struct oneid_map *m = cluster_status_map(v);
    for (size_t i = 0; m && i < m->n_tasks; i++) {
        if (!task_is_running(m->tasks[i]))
            continue;
        struct task_progress p = task_progress_of(v, m->tasks[i]);
        node_show_task(m->tasks[i]);
        node_show_progress(m->tasks[i], &p);
    }
}

static void show_router(const struct router_state *r)
{
    if (router_state_waits(r))
        (void)printf("router  %s  serves nothing: %s\n", r->endpoint, router_state_waits(r));
    else if (r->status)
        (void)printf("router  %s  answers, release %s\n", r->endpoint,
                     releases_name(r->status->router->release));
    else
        (void)printf("router  %s  %s\n", r->endpoint,
                     r->is_denied ? "refuses oneidctl" : "does not answer");
}

static void show_gateway(const struct cluster_status *v, const struct cluster_gateway *g)
{
    const char *release = releases_of_gateway(v, g->id);
    (void)printf("gateway %s  %s%s\n", g->listen, release ? "release " : "has not reported",
                 release ? release : "");
}

static void show_backup(const struct cluster_status *v)
{
    const struct oneid_replica *r = status_newest_backup(v);
    if (r)
        (void)printf("backup  restorable to %s, %" PRId64 " min ago%s\n",
                     iso_time_stamp(r->restorable_ms, ISO_SECONDS).text,
                     (clock_wall_ms() - r->restorable_ms) / MINUTE_MS,
                     r->is_followed ? "; taken with --follow" : "");
}

static void show_rules(const struct cluster_status *v)
{
    struct releases all = releases_of(v);
    if (all.active == 0)
        return;
    (void)printf("rules   %u", all.active);
    if (all.recorded > all.active)
        (void)printf("; a switch to %u has begun: 'oneidctl upgrade' finishes it", all.recorded);
    else if (all.common > all.active)
        (void)printf("; all processes support %u: see 'oneidctl upgrade'", all.common);
    (void)printf("\n");
}

static void show_feeds(const struct cluster_status *v)
{
    struct buf lines = {0};
    feed_sql_tell_all(v, &lines);
    if (lines.len > 0)
        (void)fwrite(lines.data, 1, lines.len, stdout);
    buf_free(&lines);
}

static void show_status(const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    const struct oneid_figures *stats = status_best_stats(v);
    for (size_t i = 0; i < v->n_routers; i++)
        show_router(&v->routers[i]);
    for (size_t i = 0; v->config && i < v->config->n_gateways; i++)
        show_gateway(v, &v->config->gateways[i]);
    for (size_t i = 0; any && i < any->n_nodes; i++)
        show_node(v, any->nodes[i]);
    show_tasks(v);
    if (!stats)
        return;
    uint32_t generation = generation_of_epoch(stats->map_epoch);
    for (size_t i = 0; i < stats->n_shards; i++)
        show_shard(v, stats->shards[i], generation_start(generation));
    show_child(v);
    (void)printf("map     epoch %u, %" PRIu64 " merges in flight\n", epoch_number(stats->map_epoch),
                 stats->in_flight_merges);
    show_generation(generation);
    show_backup(v);
    show_rules(v);
    show_feeds(v);
}

/* Reads go on, so a full disk does not change the exit status. */
static void tell_full_disks(const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        if (n && status_is_full(n))
            complain("note: the disk of node %u is full; free space there", n->node);
    }
    for (const struct router_state *r = v->routers; r < v->routers + v->n_routers; r++) {
        if (status_audit_trouble(r))
            complain("note: router %s cannot write its audit log: %s; see oneidctl check",
                     r->endpoint, status_audit_trouble(r));
    }
}

static int judge(const struct cluster_status *v)
{
    const uint32_t unserved = releases_unserved_rules(v);
    tell_full_disks(v);
    if (unserved)
        complain("note: the cluster has rules %u, and serves nothing until 'oneidctl upgrade'",
                 unserved);
    if (status_all_serve(v))
        return EXIT_OK;
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct router_state *r = &v->routers[i];
        if (!r->answers)
            complain("router %s: %s", r->endpoint, r->text);
        else if (!r->serves)
            complain("router %s: not every shard answers; oneidctl check says why", r->endpoint);
    }
    return EXIT_PROBLEM;
}

static int run_status(const struct options *o)
{
    static struct cluster_status v;
    int rc = cluster_status_open(&v, o, true);
    if (rc == EXIT_OK) {
        struct emit e;
        emit_init(&e, stdout);
        if (o->json)
            status_emit(&e, &v, true);
        else
            show_status(&v);
        rc = judge(&v);
    }
    cluster_status_close(&v);
    return rc;
}

COMMAND(STATUS_COMMAND, "status", "", "Show the status of routers, nodes and shards",
        .run = run_status);
