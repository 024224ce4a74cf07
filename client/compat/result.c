/* Today's results as those of 0.1: one struct for all calls, and arrays of structs in place of
 * arrays of pointers. Strings stay in today's result. */
#include "library_internal.h"

#include <stdlib.h>

/* Today's struct begins with the fields of 0.1's, up to the last one, and will only grow at its
 * end. */
#define ASSERT_BEGINS_WITH(today, old, last)                                                       \
    _Static_assert(offsetof(struct today, last) == offsetof(struct old, last) &&                   \
                       sizeof(struct today) >= sizeof(struct old),                                 \
                   #today " must begin with " #old)
ASSERT_BEGINS_WITH(today_str, oneid_str, len);
ASSERT_BEGINS_WITH(today_identity, oneid_identity, value);
ASSERT_BEGINS_WITH(today_value, oneid_value, n_list);
ASSERT_BEGINS_WITH(today_refusal, oneid_refused, reason);
ASSERT_BEGINS_WITH(today_channel, oneid_channel, last_ms);
ASSERT_BEGINS_WITH(today_segment, oneid_segment, usable);
ASSERT_BEGINS_WITH(today_term, oneid_term, ns);
ASSERT_BEGINS_WITH(today_transition, oneid_watch_event, log_index);
ASSERT_BEGINS_WITH(today_refused_link, oneid_refused_line, source);
ASSERT_BEGINS_WITH(today_peer, oneid_member, match);
ASSERT_BEGINS_WITH(today_router, oneid_router, in_flight);
ASSERT_BEGINS_WITH(today_map_node, oneid_map_node, leaving);
ASSERT_BEGINS_WITH(today_holder, oneid_holder, settled);
ASSERT_BEGINS_WITH(today_task, oneid_task, ended_ms);

struct converter {
    struct arena *arena;
    bool has_failed;
};

static void *array_of(struct converter *v, size_t n, size_t size)
{
    void *to = n ? arena_alloc(v->arena, n * size) : NULL;
    v->has_failed |= n && !to;
    return to;
}

/* Copies the first `size` bytes of each struct that the `n` pointers name. */
static void *flatten(struct converter *v, const void *pointers, size_t n, size_t size)
{
    char *to = array_of(v, n, size);
    for (size_t i = 0; to && i < n; i++)
        memcpy(to + i * size, ((const void *const *)pointers)[i], size);
    return to;
}

static struct oneid_str str_of(struct today_str s)
{
    return (struct oneid_str){s.data, s.len};
}

enum oneid_code old_code_of(enum today_code code)
{
    if (code == TODAY_ERR_ERASED)
        return ONEID_ERR_NOT_FOUND;
    return code <= TODAY_ERR_CONFLICT ? (enum oneid_code)code : ONEID_ERR_INTERNAL;
}

/* --- people --- */

static struct oneid_value *values_of(struct converter *v, const struct today_value *from, size_t n)
{
    struct oneid_value *to = array_of(v, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        memcpy(&to[i], &from[i], sizeof *to);
        to[i].type =
            from[i].type <= TODAY_LIST ? (enum oneid_type)(from[i].type - TODAY_NULL) : ONEID_NULL;
    }
    return to;
}

static struct oneid_profile *profile_of(struct converter *v, const struct today_profile *p)
{
    struct oneid_metric *metrics = array_of(v, p->n_metrics, sizeof *metrics);
    for (size_t i = 0; metrics && i < p->n_metrics; i++) {
        const struct today_metric *m = p->metrics[i];
        metrics[i] = (struct oneid_metric){m->event, m->count, m->last_ms,
                                           values_of(v, m->sums, m->n_sums), m->n_sums};
    }
    struct oneid_profile to = {.one_id = p->one_id,
                               .ids = (const struct oneid_identity *)p->ids,
                               .n_ids = p->n_ids,
                               .traits = values_of(v, p->traits, p->n_traits),
                               .n_traits = p->n_traits,
                               .counters = values_of(v, p->counters, p->n_counters),
                               .n_counters = p->n_counters,
                               .tags = (const struct oneid_str *)p->tags,
                               .n_tags = p->n_tags,
                               .channels =
                                   flatten(v, p->channels, p->n_channels, sizeof *to.channels),
                               .n_channels = p->n_channels,
                               .events = metrics,
                               .n_events = p->n_metrics,
                               .level = p->level};
    return flatten(v, &(const void *){&to}, 1, sizeof to);
}

static void add_people(struct converter *v, const struct today_result *r, struct oneid_result *to)
{
    const struct today_outcome *outcome = today_result_outcome(r);
    const struct today_profile *profile = today_result_profile(r);
    const struct today_refused_links *links = today_result_refused_links(r);
    if (outcome) {
        to->duplicate = outcome->duplicate;
        to->refused = flatten(v, outcome->refused, outcome->n_refused, sizeof *to->refused);
        to->n_refused = outcome->n_refused;
    }
    if (profile)
        to->profile = profile_of(v, profile);
    if (links) {
        to->lines = flatten(v, links->links, links->n_links, sizeof *to->lines);
        to->n_lines = links->n_links;
    }
}

/* --- segments --- */

static struct oneid_group *groups_of(struct converter *v, const struct today_groups *from)
{
    struct oneid_group *to = array_of(v, from->n_groups, sizeof *to);
    for (size_t i = 0; to && i < from->n_groups; i++) {
        const struct today_group *g = from->groups[i];
        to[i] = (struct oneid_group){str_of(g->value),  g->none,  g->members,
                                     str_of(g->value2), g->none2, old_code_of(g->code)};
    }
    return to;
}

static struct oneid_explain *plans_of(struct converter *v, const struct today_plan *from)
{
    struct oneid_explain *to = array_of(v, from->n_shards, sizeof *to);
    for (size_t i = 0; to && i < from->n_shards; i++) {
        const struct today_shard_plan *p = from->shards[i];
        struct oneid_term *terms = flatten(v, p->terms, p->n_terms, sizeof *terms);
        to[i] = (struct oneid_explain){p->shard, p->ns,     p->count, p->in_flight_merges,
                                       terms,    p->n_terms};
    }
    return to;
}

static void add_counts(struct converter *v, const struct today_result *r, struct oneid_result *to)
{
    const struct today_totals *totals = today_result_totals(r);
    const struct today_groups *groups = today_result_groups(r);
    const struct today_combos *combos = today_result_combos(r);
    const struct today_plan *plan = today_result_plan(r);
    if (totals) {
        to->count = totals->count;
        to->population = totals->population;
        to->in_flight_merges = totals->in_flight_merges;
        to->catalogue = totals->catalogue;
    }
    if (groups) {
        to->groups = groups_of(v, groups);
        to->n_groups = groups->n_groups;
    }
    if (combos) {
        to->combos = combos->members;
        to->n_combos = combos->n_combos;
    }
    if (plan) {
        to->explain = plans_of(v, plan);
        to->n_explain = plan->n_shards;
        to->router_ns = plan->router_ns;
    }
}

static struct oneid_row *rows_of(struct converter *v, const struct today_rows *from)
{
    struct oneid_row *to = array_of(v, from->n_rows, sizeof *to);
    for (size_t i = 0; to && i < from->n_rows; i++)
        to[i] = (struct oneid_row){from->rows[i]->one_id,
                                   values_of(v, from->rows[i]->values, from->n_fields)};
    return to;
}

static void add_listings(struct converter *v, const struct today_result *r, struct oneid_result *to)
{
    const struct today_members *members = today_result_members(r);
    const struct today_rows *rows = today_result_rows(r);
    const struct today_transitions *watched = today_result_transitions(r);
    const struct today_catalogue *saved = today_result_catalogue(r);
    if (members) {
        to->members = members->one_ids;
        to->n_members = members->n_one_ids;
    }
    if (rows && rows->n_rows > 0) {
        to->rows = rows_of(v, rows);
        to->n_rows = rows->n_rows;
        to->n_fields = rows->n_fields;
    }
    if (watched) {
        to->events = flatten(v, watched->transitions, watched->n_transitions, sizeof *to->events);
        to->n_events = watched->n_transitions;
    }
    if (saved) {
        to->catalogue = saved->version;
        to->segments = flatten(v, saved->segments, saved->n_segments, sizeof *to->segments);
        to->n_segments = saved->n_segments;
        to->carrying = saved->pending;
        to->n_carrying = saved->n_pending;
    }
}

/* --- the cluster --- */

static struct oneid_shard *shards_of(struct converter *v, const struct today_figures *from)
{
    struct oneid_shard *to = array_of(v, from->n_shards, sizeof *to);
    for (size_t i = 0; to && i < from->n_shards; i++) {
        const struct today_shard *s = from->shards[i];
        to[i] = (struct oneid_shard){
            s->shard,       s->node,          s->reachable, s->profiles,   s->identities,
            s->events,      s->merges,        s->refused,   s->duplicates, s->merging,
            s->tombstones,  s->dedup_cut,     s->applied,   s->disk_bytes, s->memtable_bytes,
            s->index_bytes, s->index_members, s->catalogue, s->kernels};
    }
    return to;
}

static struct oneid_replica *replicas_of(struct converter *v, const struct today_node *from)
{
    struct oneid_replica *to = array_of(v, from->n_replicas, sizeof *to);
    for (size_t i = 0; to && i < from->n_replicas; i++) {
        const struct today_replica *r = from->replicas[i];
        struct oneid_member *members = flatten(v, r->peers, r->n_peers, sizeof *members);
        to[i] = (struct oneid_replica){r->shard,          r->folder,
                                       r->said_ms,        r->is_leader,
                                       r->is_changing,    r->is_fetching,
                                       r->leader,         r->wanted,
                                       r->wanted_voters,  r->term,
                                       r->commit,         r->applied,
                                       r->first,          r->last,
                                       r->snapshot,       r->led_ms,
                                       members,           r->n_peers,
                                       r->memtable_bytes, r->memtable_limit,
                                       r->disk_bytes,     r->index_bytes,
                                       r->index_members,  r->catalogue,
                                       r->dirty_ms,       r->checkpoint_fails,
                                       r->merging,        r->stuck};
    }
    return to;
}

static struct oneid_node *nodes_of(struct converter *v, const struct today_reports *from)
{
    struct oneid_node *to = array_of(v, from->n_nodes, sizeof *to);
    for (size_t i = 0; to && i < from->n_nodes; i++) {
        const struct today_node *n = from->nodes[i];
        struct oneid_replica *replicas = replicas_of(v, n);
        to[i] = (struct oneid_node){n->node,
                                    n->answers,
                                    n->text,
                                    n->heard_ms,
                                    n->wall_ms,
                                    n->up_ms,
                                    n->folder,
                                    n->map_epoch,
                                    n->map_digest,
                                    n->schema_digest,
                                    n->disk_full,
                                    n->is_stopping,
                                    n->disk_free,
                                    n->disk_total,
                                    n->log_bytes,
                                    n->refused,
                                    n->checkpoint_seconds,
                                    replicas,
                                    n->n_replicas};
    }
    return to;
}

/* Programs may index a table by a task's kind, so the kinds that 0.1 lacks are left out. */
static struct oneid_map *map_of(struct converter *v, const struct today_map *m)
{
    struct oneid_task *tasks = flatten(v, m->tasks, m->n_tasks, sizeof *tasks);
    size_t n_tasks = 0;
    for (size_t i = 0; tasks && i < m->n_tasks; i++) {
        if (m->tasks[i]->kind <= TODAY_TASK_REPLACE)
            tasks[n_tasks++] = tasks[i];
    }
    struct oneid_placement *shards = array_of(v, m->n_shards, sizeof *shards);
    for (size_t i = 0; shards && i < m->n_shards; i++) {
        const struct today_placement *p = m->shards[i];
        struct oneid_holder *holders = flatten(v, p->holders, p->n_holders, sizeof *holders);
        shards[i] = (struct oneid_placement){p->shard, p->moving, p->task, holders, p->n_holders};
    }
    struct oneid_map_node *nodes = flatten(v, m->nodes, m->n_nodes, sizeof *nodes);
    struct oneid_map to = {m->epoch, m->n_replicas, nodes,  m->n_nodes,
                           tasks,    n_tasks,       shards, m->n_shards};
    return flatten(v, &(const void *){&to}, 1, sizeof to);
}

static void add_cluster(struct converter *v, const struct today_result *r, struct oneid_result *to)
{
    const struct today_figures *figures = today_result_figures(r);
    const struct today_findings *found = today_result_findings(r);
    const struct today_reports *reports = today_result_reports(r);
    const struct today_map *map = today_result_map(r);
    if (figures) {
        to->shards = shards_of(v, figures);
        to->n_shards = figures->n_shards;
        to->map_epoch = figures->map_epoch;
        to->in_flight_merges = figures->in_flight_merges;
    }
    if (found) {
        to->findings = found->findings;
        to->n_findings = found->n_findings;
        to->count = found->checked_rows;
        to->population = found->rows;
        to->carrying = found->pending;
        to->n_carrying = found->n_pending;
    }
    if (reports) {
        to->nodes = nodes_of(v, reports);
        to->n_nodes = reports->n_nodes;
        to->router = (const struct oneid_router *)reports->router;
        to->map_epoch = reports->router->map_epoch;
    }
    if (map) {
        to->map = map_of(v, map);
        to->map_epoch = map->epoch;
    }
}

/* --- results --- */

bool old_result_convert(const struct today_result *from, struct arena *arena,
                        struct oneid_result *out)
{
    struct converter v = {.arena = arena};
    *out = (struct oneid_result){.code = old_code_of(today_result_code(from)),
                                 .text = today_result_text(from),
                                 .one_id = today_result_one_id(from),
                                 .partial = today_result_is_partial(from),
                                 .cursor = today_result_cursor(from),
                                 .age_ms = today_result_age_ms(from),
                                 .task = today_result_task(from)};
    add_people(&v, from, out);
    add_counts(&v, from, out);
    add_listings(&v, from, out);
    add_cluster(&v, from, out);
    return !v.has_failed;
}

struct kept {
    struct oneid_result result; /* first: the application holds its address */
    struct today_result *from;  /* NULL: a refusal, with `text` */
    struct arena arena;
    char text[];
};

struct oneid_result *old_result_keep(const struct today_result *from)
{
    struct kept *k = calloc(1, sizeof *k);
    if (!k)
        return NULL;
    k->from = today_result_copy(from);
    if (old_result_convert(k->from, &k->arena, &k->result))
        return &k->result;
    oneid_result_free(&k->result);
    return NULL;
}

struct oneid_result *old_result_refusal(enum oneid_code code, const char *text)
{
    size_t size = strlen(text) + 1;
    struct kept *k = calloc(1, sizeof *k + size);
    if (!k)
        return NULL;
    memcpy(k->text, text, size);
    k->result = (struct oneid_result){.code = code, .text = k->text, .cursor = ""};
    return &k->result;
}

void oneid_result_free(struct oneid_result *result)
{
    struct kept *k = (struct kept *)result;
    if (!k)
        return;
    today_result_free(k->from);
    arena_close(&k->arena);
    free(k);
}
