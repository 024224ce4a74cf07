#include "reshape.h"

#include "forks.h"
#include "groups.h"
#include "hosts.h"
#include "upkeep.h"

enum { SPLITS_MAX = 2 /* of a task */ };
enum {
    OTHER_REPLICAS = 250,
    MOVES = 150,
    CANCELS = 100,
    HURRIED = 250,
    STRIKES = 400
}; /* of 1000 */

static void send_upkeep(struct world *w, enum upkeep kind)
{
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_UPKEEP, kind);
}

void reshape_visit(struct world *w)
{
    if (w->healed)
        return;
    if (!groups_have_task(w))
        send_upkeep(w, UPKEEP_RESHAPE);
    else if (world_chance(w, w->plan.cancel))
        send_upkeep(w, UPKEEP_CANCEL);
    world_schedule(w, world_between(w, 50, 500), EVENT_RESHAPE);
}

/* --- plans --- */

/* Shuffles the nodes that take replicas, and returns their number. */
static uint32_t any_nodes(struct world *w, node_id *out)
{
    const struct cluster_map *map = groups_map(w);
    uint32_t n = 0;

    for (const struct map_node *node = map->nodes; node < map->nodes + map->n_nodes; node++) {
        if (node->state != MAP_NODE_IN)
            continue;
        uint32_t at = world_between(w, 0, n);
        out[n++] = out[at];
        out[at] = node->id;
    }
    return n;
}

static void put_step(struct world *w, struct map_step step, uint8_t n_replicas, struct buf *out)
{
    node_id nodes[NODES_MAX] = {0};
    uint32_t n = any_nodes(w, nodes);

    step.n_nodes = n < n_replicas ? (uint8_t)n : n_replicas;
    memcpy(step.nodes, nodes, step.n_nodes * sizeof *nodes);
    world_trace(w, "step: s%u of s%u from slot %u, on %u nodes from id %u", step.shard, step.parent,
                step.border, step.n_nodes, nodes[0]);
    map_step_encode(&step, out);
}

/* Any shard may be a parent, also the child of the step before. */
static void put_splits(struct world *w, uint32_t n, uint8_t n_replicas, struct buf *out)
{
    const struct cluster_map *map = groups_map(w);
    struct slot_range ranges[SHARDS_MAX];

    for (shard_id s = 0; s < map->n_shards; s++)
        ranges[s] = cluster_map_range(map, s);
    for (shard_id s = map->n_shards; s < map->n_shards + n && s < SHARDS_MAX; s++) {
        shard_id parent = (shard_id)world_between(w, world_chance(w, 400) ? s - 1U : 0, s - 1U);
        struct slot_range *r = &ranges[parent];
        uint16_t kept = (uint16_t)world_between(w, r->n / 4U + 1, r->n * 3U / 4);
        ranges[s] = (struct slot_range){(slot_id)(r->first + kept), (uint16_t)(r->n - kept)};
        r->n = kept;
        put_step(w, (struct map_step){.shard = s, .parent = parent, .border = ranges[s].first},
                 n_replicas, out);
    }
}

struct node_task_spec reshape_task(struct world *w)
{
    const struct cluster_map *map = groups_map(w);
    struct node_task_spec q = {
        .kind = NODE_TASK_RESHAPE, .last_task = map->last_task, .n_replicas = map->n_replicas};
    struct buf steps = {0};

    q.last_task -= groups_have_task(w); /* a plan made during a task may be outdated */
    if (world_chance(w, OTHER_REPLICAS))
        q.n_replicas = (uint8_t)(1 + 2 * world_between(w, 0, w->plan.n_nodes < 5 ? 1 : 2));
    bool keeps_replicas = q.n_replicas == map->n_replicas;
    world_trace(w, "reshape to %u replicas", q.n_replicas);
    for (shard_id s = 0; s < map->n_shards; s++) {
        if (!keeps_replicas || map->shards[s].n_replicas > q.n_replicas || world_chance(w, MOVES))
            put_step(w, (struct map_step){.shard = s}, q.n_replicas, &steps);
    }
    put_splits(w, world_between(w, keeps_replicas, SPLITS_MAX), q.n_replicas, &steps);
    q.steps = arena_copy(&w->scratch, buf_bytes(&steps));
    buf_free(&steps);
    return q;
}

/* --- steps --- */

/* A fork takes a moment of the run, so work that would come later is drawn to it. */
static void hurry_clients(struct world *w)
{
    enum { SOON_MS = 150, READS = 4, TOTALS = 8 };
    enum { ATTEMPTS_WITH_READS = 8 }; /* the table of reads is small */

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->messages[k].attempts == 0 && world_chance(w, HURRIED))
            world_schedule(w, world_between(w, 0, SOON_MS), EVENT_SEND)->a = k;
    }
    for (uint32_t k = 0; k < w->plan.n_changes; k++) {
        if (w->changes[k].command.type || !world_chance(w, HURRIED))
            continue;
        w->changes[k].must_erase = world_chance(w, 500); /* its notice is for whole shards */
        world_schedule(w, world_between(w, 0, SOON_MS / 4), EVENT_CHANGE)->a = k;
    }
    for (uint32_t k = 0; k < READS && w->seen.forks + w->seen.void_splits < ATTEMPTS_WITH_READS;
         k++)
        world_schedule(w, world_between(w, 0, SOON_MS), EVENT_READ);
    for (uint32_t k = 0; k < TOTALS; k++)
        world_schedule(w, world_between(w, 0, 2 * SOON_MS), EVENT_TOTALS);
}

/* A node misses a whole split, and returns with the state from before it when the next one begins.
 */
void reshape_drop_laggard(struct world *w, uint32_t node)
{
    enum { DOWN_MS = 5000 };

    if (w->healed || w->laggard || groups_map(w)->n_replicas == 1)
        return;
    w->laggard = &w->nodes[node];
    hosts_crash(w->laggard, DOWN_MS);
}

void reshape_on_attempt(struct world *w)
{
    if (w->laggard && !w->laggard->up)
        hosts_schedule(w->laggard, world_between(w, 0, 100), EVENT_RESTART);
    w->laggard = NULL;
}

void reshape_on_step(struct world *w, uint32_t parent)
{
    if (w->healed)
        return;
    hurry_clients(w);
    if (w->plan.cancel && world_chance(w, CANCELS))
        send_upkeep(w, UPKEEP_CANCEL);
    if (w->plan.has_laggards && forks_is_ready(w) && world_chance(w, 500))
        world_schedule(w, 0, EVENT_LAGGARD)->a = world_between(w, 0, w->plan.n_nodes - 1);
    if ((w->plan.crash || w->plan.cut) && world_chance(w, STRIKES)) {
        struct event *e = world_schedule(w, world_between(w, 0, 40), EVENT_STRIKE);
        e->a = world_chance(w, 500) ? parent : groups_map(w)->n_shards;
    }
}
