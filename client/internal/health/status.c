#include <health/status.h>

#include <base/coded.h>
#include <cluster/generation.h>
#include <health/majority.h>
#include <health/task_progress.h>
#include <health/feed_sql.h>
#include <health/releases.h>
#include <health/reporters.h>
#include <health/tasks.h>

#include <errno.h>

const struct oneid_figures *status_best_stats(const struct cluster_status *v)
{
    const struct oneid_figures *first = NULL;
    for (size_t i = 0; i < v->n_routers; i++) {
        if (v->routers[i].serves)
            return v->routers[i].stats;
        first = first ? first : v->routers[i].stats;
    }
    return first;
}

bool status_all_serve(const struct cluster_status *v)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        if (!v->routers[i].serves)
            return false;
    }
    return true;
}

bool status_is_full(const struct oneid_node *n)
{
    bool is_full = n->disk_full;
    for (size_t i = 0; i < n->n_replicas; i++)
        is_full |= n->replicas[i]->checkpoint_fails;
    return is_full;
}

const char *status_audit_trouble(const struct router_state *r)
{
    switch (r->status ? r->status->router->audit_errno : 0) {
    case 0:
        return NULL;
    case ENOSPC:
        return CODED(its_disk_full, "its disk is full");
    case EDQUOT:
        return CODED(its_quota_full, "its disk quota is full");
    case EROFS:
        return CODED(its_disk_read_only, "its file system is read-only");
    default:
        return CODED(see_audit_failure, "its log has the cause (audit_write_failed)");
    }
}

/* For a replica that it has not heard yet, a leader names an index before its log. */
static bool is_placed(const struct oneid_replica *leader, const struct oneid_peer *m)
{
    return m->match >= leader->first;
}

static const struct oneid_replica *own_report(const struct cluster_status *v, uint16_t shard,
                                              const struct oneid_peer *m)
{
    const struct oneid_replica *r = cluster_status_replica(cluster_status_node(v, m->node), shard);
    return r && r->folder == m->folder ? r : NULL;
}

bool status_knows_lag(const struct cluster_status *v, const struct oneid_replica *leader,
                      const struct oneid_peer *m)
{
    return is_placed(leader, m) || own_report(v, leader->shard, m);
}

uint64_t status_lag_of(const struct cluster_status *v, const struct oneid_replica *leader,
                       const struct oneid_peer *m)
{
    const struct oneid_replica *r = is_placed(leader, m) ? NULL : own_report(v, leader->shard, m);
    uint64_t stored = r && r->last > m->match ? r->last : m->match;
    return leader->last > stored ? leader->last - stored : 0;
}

const char *status_role_name(enum oneid_role role)
{
    static const char *const NAMES[] = {"standby", "voter", "spare"};
    return NAMES[role];
}

const struct oneid_replica *status_newest_backup(const struct cluster_status *v)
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
    const struct oneid_replica *r = status_newest_backup(v);
    if (!r) {
        emit_null(e, "backup");
        return;
    }
    emit_object(e, "backup");
    emit_integer(e, "restorable_ms", r->restorable_ms);
    emit_bool(e, "following", r->is_followed);
    emit_end(e);
}

static void emit_numbers(struct emit *e, const char *key, const uint64_t *numbers, size_t n)
{
    emit_array(e, key);
    for (size_t i = 0; i < n; i++)
        emit_unsigned(e, NULL, numbers[i]);
    emit_end(e);
}

static void emit_traffic(struct emit *e, const struct oneid_router *r)
{
    emit_object(e, "traffic");
    for (size_t i = 0; i < r->n_traffic; i++) {
        const struct oneid_traffic *t = r->traffic[i];
        emit_object(e, t->kind);
        emit_unsigned(e, "requests", t->requests);
        emit_unsigned(e, "errors", t->errors);
        emit_unsigned(e, "sum_us", t->sum_us);
        emit_numbers(e, "bounds_us", t->bounds_us, t->n_buckets - 1);
        emit_numbers(e, "buckets", t->buckets, t->n_buckets);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_router(struct emit *e, const struct oneid_router *r)
{
    releases_emit(e, r->release);
    emit_unsigned(e, "router", r->router);
    emit_integer(e, "up_ms", r->up_ms);
    emit_integer(e, "wall_ms", r->wall_ms);
    emit_unsigned(e, "in_flight", r->in_flight);
    if (r->n_traffic > 0)
        emit_traffic(e, r);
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
            emit_router(e, v->routers[i].status->router);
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
        emit_string(e, "endpoint", v->config->gateways[i].listen);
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
            emit_string(e, "endpoint", reporters_endpoint(v, place->node));
            emit_string(e, "state", node_state_name(place->state));
            emit_unsigned(e, "replicas", place->replicas);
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
        emit_string(e, "role", status_role_name(m->role));
        emit_bool(e, "up", n != NULL);
        emit_unsigned(e, "match", m->match);
        emit_unsigned(e, "lag", status_lag_of(v, leader, m));
        if (r) {
            emit_unsigned(e, "applied", r->applied);
            emit_unsigned(e, "rules", r->rules);
            emit_unsigned(e, "erasures", r->erasures);
            emit_unsigned(e, "scrubbed", r->scrubbed);
            emit_bool(e, "fetching", r->is_fetching);
            if (r->rollbacks) {
                emit_unsigned(e, "rollbacks", r->rollbacks);
                emit_bool(e, "withholds_vote", r->withholds_vote);
            }
            if (r->damage[0])
                emit_string(e, "damage", r->damage);
        }
        emit_end(e);
    }
    emit_end(e);
}

static void emit_holders(struct emit *e, const struct oneid_map *m, uint16_t shard)
{
    if (!m || shard >= m->n_shards)
        return;
    emit_array(e, "holders");
    for (size_t i = 0; i < m->shards[shard]->n_holders; i++)
        emit_unsigned(e, NULL, m->shards[shard]->holders[i]->node);
    emit_end(e);
    emit_unsigned(e, "slots", m->shards[shard]->n_slots);
}

/* For a shard that does not answer, a replica's report stands in. */
static void emit_size(struct emit *e, const struct cluster_status *v, const struct oneid_shard *s)
{
    const struct oneid_replica *r = s->reachable ? NULL : majority_witness(v, s->shard);
    if (!s->reachable && (!r || r->events == 0))
        return;
    emit_unsigned(e, "members", r ? r->profiles : s->profiles);
    emit_unsigned(e, "bytes",
                  r ? r->disk_bytes + r->memtable_bytes : s->disk_bytes + s->memtable_bytes);
    emit_unsigned(e, "events", r ? r->events : s->events);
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
        emit_bool(e, "pruning", leader->is_pruning);
    } else {
        emit_null(e, "leader");
    }
    emit_holders(e, cluster_status_map(v), s->shard);
    emit_size(e, v, s);
    emit_replicas(e, v, leader);
    emit_end(e);
}

/* If no shard answers, there are no stats, and the map names the shards. */
static void emit_shards(struct emit *e, const struct cluster_status *v)
{
    const struct oneid_figures *stats = status_best_stats(v);
    const struct oneid_map *m = stats ? NULL : cluster_status_map(v);
    emit_array(e, "shards");
    for (size_t i = 0; stats && i < stats->n_shards; i++)
        emit_shard(e, v, stats->shards[i]);
    for (size_t i = 0; m && i < m->n_shards; i++)
        emit_shard(e, v, &(struct oneid_shard){.shard = m->shards[i]->shard});
    emit_end(e);
}

static void emit_split(struct emit *e, const struct cluster_status *v)
{
    const struct oneid_map *m = cluster_status_map(v);
    uint16_t node = 0;
    if (!m || !m->child) {
        emit_null(e, "split");
        return;
    }
    emit_object(e, "split");
    emit_unsigned(e, "shard", m->child->parent);
    emit_unsigned(e, "child", m->child->shard);
    emit_replicas(e, v, cluster_status_leader(v, m->child->shard, &node));
    emit_end(e);
}

/* The running ones by rising id, or the others with the newest first. */
static void emit_tasks(struct emit *e, const char *key, const struct cluster_status *v,
                       bool running)
{
    const struct oneid_map *m = cluster_status_map(v);
    emit_array(e, key);
    for (size_t i = 0; m && i < m->n_tasks; i++) {
        const struct oneid_task *t = m->tasks[running ? i : m->n_tasks - 1 - i];
        if (task_is_running(t) != running)
            continue;
        emit_object(e, NULL);
        node_emit_task(e, t);
        struct task_progress p = task_progress_of(v, t);
        task_progress_emit(e, t, &p);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_generation(struct emit *e, uint32_t generation)
{
    emit_unsigned(e, "generation", generation);
    if (generation)
        emit_integer(e, "restored_ts", generation_time_ms(generation));
    if (generation_is_rehearsal(generation))
        emit_bool(e, "rehearsal", true);
}

uint32_t status_generation(const struct cluster_status *v)
{
    const struct oneid_figures *stats = status_best_stats(v);
    const struct oneid_map *map = cluster_status_map(v);
    return generation_of_epoch(map ? map->epoch : stats ? stats->map_epoch : 0);
}

bool status_is_rehearsal(const struct cluster_status *v)
{
    return generation_is_rehearsal(status_generation(v));
}

void status_emit(struct emit *e, const struct cluster_status *v, bool with_totals)
{
    const struct oneid_figures *stats = status_best_stats(v);
    emit_object(e, NULL);
    emit_bool(e, "ok", status_all_serve(v));
    emit_routers(e, v);
    emit_gateways(e, v);
    emit_nodes(e, v);
    emit_shards(e, v);
    emit_split(e, v);
    emit_tasks(e, "tasks", v, true);
    emit_tasks(e, "ended_tasks", v, false);
    emit_backup(e, v);
    emit_unsigned(e, "rules", releases_of(v).active);
    emit_unsigned(e, "map_epoch", stats ? stats->map_epoch : 0);
    emit_generation(e, generation_of_epoch(stats ? stats->map_epoch : 0));
    emit_unsigned(e, "in_flight_merges", stats ? stats->in_flight_merges : 0);
    feed_sql_emit_all(e, v, with_totals);
    emit_end(e);
}
