/* Plays a plan in the order of the map, and notes what each node needs at its peak. */
#include "planner_internal.h"

#include <string.h>

/* For the time: the speeds of a copy without a limit and of pruning, and the fixed times. */
static const double COPY_SPEED = 100 << 20, PRUNE_SPEED = 20 << 20;
static const double MOVE_SECONDS = 3, SPLIT_SECONDS = 5;

struct tally {
    double disk, index; /* disk: beyond today's */
    double peak_disk, peak_index, first_index;
    double largest; /* of its new replicas */
    double fetched, served;
};

struct play {
    const struct planner_cluster *c;
    struct planner_plan *plan;
    double speed, seconds;
    struct tally nodes[CLUSTER_NODES_MAX];
};

static double greater(double a, double b)
{
    return a > b ? a : b;
}

static struct tally *tally_of(struct play *p, node_id id)
{
    return &p->nodes[planner_find(p->c, id)];
}

static void add(struct tally *t, double disk, double index)
{
    t->disk += disk;
    t->index += index;
    t->peak_disk = greater(t->peak_disk, t->disk);
    t->peak_index = greater(t->peak_index, t->index);
}

/* A fold or a copy writes a state once more, for a while. */
static void rewrite(struct tally *t, double bytes)
{
    t->peak_disk = greater(t->peak_disk, t->disk + bytes);
}

static void fetch(struct tally *t, const struct planner_part *s)
{
    add(t, (double)s->copy_bytes, (double)s->copy_index_bytes);
    t->fetched += (double)s->copy_bytes;
    t->largest = greater(t->largest, (double)s->copy_bytes);
}

static bool is_among(const node_id *nodes, size_t n, node_id node)
{
    for (size_t i = 0; i < n; i++) {
        if (nodes[i] == node)
            return true;
    }
    return false;
}

/* The leader serves a copy. That is the first node that answers. */
static struct tally *server_of(struct play *p, const node_id *nodes, size_t n)
{
    size_t i = 0;
    while (i + 1 < n && p->c->nodes[planner_find(p->c, nodes[i])].is_silent)
        i++;
    return tally_of(p, nodes[i]);
}

static void begin_move(struct play *p, shard_id shard)
{
    const struct planner_shard *was = &p->c->shards[shard];
    const struct planner_part *s = &p->plan->shards[shard];
    size_t n_new = 0;
    for (size_t i = 0; i < s->step.n_nodes; i++) {
        if (is_among(was->nodes, was->n_nodes, s->step.nodes[i]))
            continue;
        fetch(tally_of(p, s->step.nodes[i]), s);
        n_new++;
    }
    struct tally *server = server_of(p, was->nodes, was->n_nodes);
    add(server, n_new ? (double)s->copy_bytes : 0, 0);
    server->served += n_new ? (double)s->copy_bytes : 0;
}

static void end_move(struct play *p, shard_id shard)
{
    const struct planner_shard *was = &p->c->shards[shard];
    const struct map_step *step = &p->plan->shards[shard].step;
    for (size_t i = 0; i < was->n_nodes; i++) {
        if (!is_among(step->nodes, step->n_nodes, was->nodes[i]))
            add(tally_of(p, was->nodes[i]), -(double)was->disk_bytes, -(double)was->index_bytes);
    }
}

static void play_moves(struct play *p)
{
    for (shard_id i = 0; i < p->c->n_shards; i++)
        begin_move(p, i);
    for (size_t i = 0; i < p->c->n_nodes; i++) {
        struct tally *t = &p->nodes[i];
        p->seconds = greater(p->seconds, greater(t->fetched / p->speed, t->served / COPY_SPEED));
        t->disk -= t->served;
        rewrite(t, t->largest);
    }
    for (shard_id i = 0; i < p->c->n_shards; i++)
        end_move(p, i);
    p->seconds += p->plan->n_changed ? MOVE_SECONDS : 0;
}

/* Each side keeps half; the scrub writes that before it deletes the whole. */
static void prune(struct play *p, const struct map_step *side, const struct planner_part *child)
{
    for (size_t i = 0; i < side->n_nodes; i++)
        rewrite(tally_of(p, side->nodes[i]), (double)child->copy_bytes / 2);
}

static void shrink(struct play *p, const struct map_step *side, const struct planner_part *child)
{
    for (size_t i = 0; i < side->n_nodes; i++)
        add(tally_of(p, side->nodes[i]), -(double)child->copy_bytes / 2,
            -(double)child->copy_index_bytes / 2);
}

static void play_split(struct play *p, const struct planner_part *child)
{
    const struct map_step *step = &child->step, *parent = &p->plan->shards[step->parent].step;
    double bytes = (double)child->copy_bytes;
    for (size_t i = 0; i < step->n_nodes; i++)
        fetch(tally_of(p, step->nodes[i]), child);
    rewrite(server_of(p, parent->nodes, parent->n_nodes), bytes);
    if (step->n_nodes > 1)
        rewrite(tally_of(p, step->nodes[0]), bytes);
    prune(p, parent, child);
    prune(p, step, child);
    shrink(p, parent, child);
    shrink(p, step, child);
    p->seconds +=
        SPLIT_SECONDS + bytes / PRUNE_SPEED + (step->n_nodes > 1 ? 2 : 1) * bytes / p->speed;
}

static bool share_zone(const struct planner_node *a, const struct planner_node *b)
{
    return a->zone[0] && strcmp(a->zone, b->zone) == 0;
}

static void count_after(const struct planner_cluster *c, struct planner_plan *plan, shard_id shard)
{
    struct planner_part *s = &plan->shards[shard];
    int at[CLUSTER_REPLICAS_MAX];
    for (size_t i = 0; i < s->step.n_nodes; i++) {
        at[i] = planner_find(c, s->step.nodes[i]);
        plan->nodes[at[i]].replicas_after++;
        plan->nodes[at[i]].leads_after += i == 0;
        for (size_t k = 0; k < i; k++)
            s->is_crowded |= share_zone(&c->nodes[at[i]], &c->nodes[at[k]]);
    }
    plan->n_crowded += s->is_crowded;
    plan->n_changed += s->changes && shard < c->n_shards;
}

static void count_before(struct play *p, const struct planner_shard *s)
{
    for (size_t i = 0; i < s->n_nodes; i++) {
        int at = planner_find(p->c, s->nodes[i]);
        p->plan->nodes[at].replicas_before++;
        p->plan->nodes[at].leads_before += i == 0;
        add(&p->nodes[at], 0, (double)s->index_bytes);
        p->nodes[at].first_index = p->nodes[at].index;
    }
}

/* A node that is short of memory already is no reason to refuse, unless it gets more to hold. */
static void judge(struct play *p, size_t node)
{
    const struct tally *t = &p->nodes[node];
    struct planner_use *u = &p->plan->nodes[node];
    u->fetch_bytes = (uint64_t)t->fetched;
    u->disk_needed = (uint64_t)t->peak_disk;
    u->memory_needed = (uint64_t)t->peak_index * BUDGET_PER_INDEX_BYTE;
    u->lacks_disk = u->disk_needed > p->c->nodes[node].disk_free;
    u->lacks_memory = u->memory_needed > p->c->nodes[node].memory && t->peak_index > t->first_index;
    p->plan->copy_bytes += u->fetch_bytes;
    p->plan->fits &= !u->lacks_disk && !u->lacks_memory;
}

void count_needs(const struct planner_cluster *c, uint32_t rate_kb, struct planner_plan *plan)
{
    struct play p = {.c = c, .plan = plan, .speed = COPY_SPEED};
    if (rate_kb && rate_kb * 1024.0 < p.speed)
        p.speed = rate_kb * 1024.0;
    for (shard_id i = 0; i < c->n_shards; i++)
        count_before(&p, &c->shards[i]);
    for (shard_id i = 0; i < plan->n_shards; i++)
        count_after(c, plan, i);
    play_moves(&p);
    for (shard_id i = c->n_shards; i < plan->n_shards; i++)
        play_split(&p, &plan->shards[i]);
    plan->seconds = (uint64_t)p.seconds;
    plan->fits = true;
    for (size_t i = 0; i < c->n_nodes; i++)
        judge(&p, i);
}
