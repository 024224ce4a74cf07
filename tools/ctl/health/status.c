/* status: routers, nodes, and each shard's replicas. */
#include "admin/node.h"
#include "cluster_status.h"
#include "commands.h"
#include "releases.h"
#include "reporters.h"
#include "session.h"
#include "show.h"

#include <base/iso_time.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <stdio.h>

enum { MINUTE_MS = 60000 };

/* The stats of the router that reached the most shards. */
static const struct oneid_figures *best_stats(const struct cluster_status *v)
{
    const struct oneid_figures *first = NULL;
    for (size_t i = 0; i < v->n_routers; i++) {
        if (v->routers[i].serves)
            return v->routers[i].stats;
        first = first ? first : v->routers[i].stats;
    }
    return first;
}

static bool all_serve(const struct cluster_status *v)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        if (!v->routers[i].serves)
            return false;
    }
    return true;
}

/* Entries of the leader's log that the replica does not have. */
static uint64_t lag_of(const struct oneid_replica *leader, const struct oneid_peer *m)
{
    return leader->last > m->match ? leader->last - m->match : 0;
}

static const char *peer_role_name(enum oneid_role role)
{
    static const char *const NAMES[] = {"standby", "voter", "spare"};
    return NAMES[role];
}

static bool is_running(const struct oneid_task *t)
{
    return t->state == ONEID_TASK_RUNNING || t->state == ONEID_TASK_CANCELLING;
}

/* The replica that knows the newest backup; NULL: none knows any. */
static const struct oneid_replica *newest_backup(const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    const struct oneid_replica *newest = NULL;
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        for (size_t k = 0; n && k < n->n_replicas; k++) {
            if (n->replicas[k]->restorable_ms > (newest ? newest->restorable_ms : 0))
                newest = n->replicas[k];
        }
    }
    return newest;
}

/* --- JSON --- */

static void emit_backup(struct emit *e, const struct cluster_status *v)
{
    const struct oneid_replica *r = newest_backup(v);
    if (!r) {
        emit_null(e, "backup");
        return;
    }
    emit_object(e, "backup");
    emit_integer(e, "restorable_ms", r->restorable_ms);
    emit_bool(e, "following", r->is_followed);
    emit_end(e);
}

static void emit_routers(struct emit *e, const struct cluster_status *v)
{
    emit_array(e, "routers");
    for (size_t i = 0; i < v->n_routers; i++) {
        emit_object(e, NULL);
        emit_string(e, "endpoint", v->routers[i].endpoint);
        emit_bool(e, "answers", v->routers[i].answers);
        if (router_state_waits(&v->routers[i]))
            emit_string(e, "waits", router_state_waits(&v->routers[i]));
        if (v->routers[i].status)
            releases_emit(e, v->routers[i].status->router->release);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_gateways(struct emit *e, const struct cluster_status *v)
{
    emit_array(e, "gateways");
    for (size_t i = 0; v->config && i < v->config->n_gateways; i++) {
        const char *release = releases_of_gateway(v, v->config->gateways[i].id);
        emit_object(e, NULL);
        emit_unsigned(e, "gateway", v->config->gateways[i].id);
        if (release)
            emit_string(e, "release", release);
        else
            emit_null(e, "release");
        emit_end(e);
    }
    emit_end(e);
}

static void emit_nodes(struct emit *e, const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    emit_array(e, "nodes");
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        emit_object(e, NULL);
        emit_unsigned(e, "node", any->nodes[i]->node);
        emit_bool(e, "up", n != NULL);
        const struct oneid_map_node *place = cluster_status_place(v, any->nodes[i]->node);
        if (place) {
            emit_string(e, "endpoint", place->endpoint);
            emit_string(e, "state", node_state_name(place->state));
        }
        if (n) {
            emit_integer(e, "up_ms", n->up_ms);
            emit_unsigned(e, "log_bytes", n->log_bytes);
            emit_unsigned(e, "disk_free", n->disk_free);
            emit_unsigned(e, "disk_total", n->disk_total);
            emit_bool(e, "disk_full", n->disk_full);
            emit_integer(e, "disk_hang_ms", n->disk_hang_ms);
            emit_bool(e, "stopping", n->is_stopping);
            emit_bool(e, "remains", n->has_remains);
            releases_emit(e, n->release);
            emit_unsigned(e, "rules", n->rules);
        } else {
            const char *why = reporters_why_silent(any, any->nodes[i]);
            emit_string(e, "text", why ? why : any->nodes[i]->text);
        }
        emit_end(e);
    }
    emit_end(e);
}

static void emit_replicas(struct emit *e, const struct cluster_status *v,
                          const struct oneid_replica *leader)
{
    emit_array(e, "replicas");
    for (size_t i = 0; leader && i < leader->n_peers; i++) {
        const struct oneid_peer *m = leader->peers[i];
        const struct oneid_node *n = cluster_status_node(v, m->node);
        const struct oneid_replica *r = cluster_status_replica(n, leader->shard);
        emit_object(e, NULL);
        emit_unsigned(e, "node", m->node);
        emit_string(e, "role", peer_role_name(m->role));
        emit_bool(e, "up", n != NULL);
        emit_unsigned(e, "match", m->match);
        emit_unsigned(e, "lag", lag_of(leader, m));
        if (r) {
            emit_unsigned(e, "applied", r->applied);
            emit_unsigned(e, "rules", r->rules);
            emit_unsigned(e, "erasures", r->erasures);
            emit_unsigned(e, "scrubbed", r->scrubbed);
            emit_bool(e, "fetching", r->is_fetching);
            if (r->damage[0])
                emit_string(e, "damage", r->damage);
        }
        emit_end(e);
    }
    emit_end(e);
}

static void emit_shard(struct emit *e, const struct cluster_status *v, const struct oneid_shard *s)
{
    uint16_t node = 0;
    const struct oneid_replica *leader = cluster_status_leader(v, s->shard, &node);
    emit_object(e, NULL);
    emit_unsigned(e, "shard", s->shard);
    emit_unsigned(e, "node", leader ? node : s->node);
    emit_bool(e, "reachable", s->reachable);
    if (leader) {
        emit_unsigned(e, "leader", node);
        emit_unsigned(e, "term", leader->term);
        emit_unsigned(e, "wanted", leader->wanted);
    } else {
        emit_null(e, "leader");
    }
    emit_replicas(e, v, leader);
    emit_end(e);
}

/* Only running tasks. */
static void emit_tasks(struct emit *e, const struct cluster_status *v)
{
    const struct oneid_map *m = cluster_status_map(v);
    emit_array(e, "tasks");
    for (size_t i = 0; m && i < m->n_tasks; i++) {
        if (!is_running(m->tasks[i]))
            continue;
        emit_object(e, NULL);
        node_emit_task(e, m->tasks[i]);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_generation(struct emit *e, uint32_t generation)
{
    emit_unsigned(e, "generation", generation);
    if (generation)
        emit_integer(e, "restored_ts", generation_time_ms(generation));
}

static void emit_status(const struct cluster_status *v)
{
    struct emit e;
    const struct oneid_figures *stats = best_stats(v);
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_bool(&e, "ok", all_serve(v));
    emit_routers(&e, v);
    emit_gateways(&e, v);
    emit_nodes(&e, v);
    emit_array(&e, "shards");
    for (size_t i = 0; stats && i < stats->n_shards; i++)
        emit_shard(&e, v, stats->shards[i]);
    emit_end(&e);
    emit_tasks(&e, v);
    emit_backup(&e, v);
    emit_unsigned(&e, "rules", releases_of(v).active);
    emit_unsigned(&e, "map_epoch", stats ? stats->map_epoch : 0);
    emit_generation(&e, generation_of_epoch(stats ? stats->map_epoch : 0));
    emit_unsigned(&e, "in_flight_merges", stats ? stats->in_flight_merges : 0);
    emit_end(&e);
}

/* --- text --- */

static void show_generation(uint32_t generation)
{
    if (generation == 0)
        return;
    (void)printf("origin  restored at ");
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
                     place ? ", at " : "", place ? place->endpoint : "");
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
    (void)printf(", release %s%s%s\n", releases_name(n->release), n->disk_full ? ", DISK FULL" : "",
                 n->is_stopping ? ", shutting down" : "");
}

static void show_replicas(const struct cluster_status *v, const struct oneid_replica *leader)
{
    for (size_t i = 0; i < leader->n_peers; i++) {
        const struct oneid_peer *m = leader->peers[i];
        uint64_t lag = lag_of(leader, m);
        (void)printf("%s node %u", i ? "," : ";", m->node);
        if (m->role != ONEID_VOTER)
            (void)printf(" (%s)", peer_role_name(m->role));
        const struct oneid_node *n = cluster_status_node(v, m->node);
        const struct oneid_replica *r = cluster_status_replica(n, leader->shard);
        if (!n)
            (void)printf(" away");
        if (r && r->damage[0])
            (void)printf(" DAMAGED");
        if (r && r->is_fetching)
            (void)printf(" fetches a state");
        if (lag)
            (void)printf(" %" PRIu64 " behind", lag);
    }
}

/* `start`: the log index at which the generation began. */
static void show_shard(const struct cluster_status *v, const struct oneid_shard *s, uint64_t start)
{
    uint16_t node = 0;
    const struct oneid_replica *leader = cluster_status_leader(v, s->shard, &node);
    (void)printf("shard   %-4u %s", s->shard, s->reachable ? "serving" : "does not answer");
    if (s->reachable)
        (void)printf(", %" PRIu64 " profiles, %" PRIu64 " applied", s->profiles,
                     s->applied - start);
    if (leader) {
        (void)printf("; leader node %u, term %" PRIu64, node, leader->term);
        show_replicas(v, leader);
    } else {
        (void)printf("; no leader");
    }
    (void)printf("\n");
}

static void show_tasks(const struct cluster_status *v)
{
    const struct oneid_map *m = cluster_status_map(v);
    for (size_t i = 0; m && i < m->n_tasks; i++) {
        if (is_running(m->tasks[i]))
            node_show_task(m->tasks[i]);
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
    (void)printf("gateway %s  %s%s\n", g->listen,
                 release ? "release " : "has not reported: down, or release 0.2",
                 release ? release : "");
}

static void show_backup(const struct cluster_status *v)
{
    const struct oneid_replica *r = newest_backup(v);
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

static void show_status(const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    const struct oneid_figures *stats = best_stats(v);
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
    (void)printf("map     epoch %u, %" PRIu64 " merges in flight\n", epoch_number(stats->map_epoch),
                 stats->in_flight_merges);
    show_generation(generation);
    show_backup(v);
    show_rules(v);
}

static int judge(const struct cluster_status *v)
{
    if (all_serve(v))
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

int run_status(const struct options *o)
{
    static struct cluster_status v;
    int rc = cluster_status_open(&v, o, true);
    if (rc == EXIT_OK) {
        if (o->json)
            emit_status(&v);
        else
            show_status(&v);
        rc = judge(&v);
    }
    cluster_status_close(&v);
    return rc;
}
