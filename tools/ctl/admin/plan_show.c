/* Prints a plan: as text, or as JSON where `e` is not NULL. */
#include "plan.h"

#include <base/text.h>
#include <health/amounts.h>

#include <inttypes.h>
#include <stdio.h>

static struct amount size_of(uint64_t bytes)
{
    return bytes == PLANNER_UNKNOWN ? (struct amount){"unknown"} : amount_bytes(bytes);
}

/* --- shards --- */

static void print_nodes(struct emit *e, const char *key, const node_id *nodes, size_t n)
{
    if (e)
        emit_array(e, key);
    for (size_t i = 0; i < n; i++) {
        if (e)
            emit_unsigned(e, NULL, nodes[i]);
        else
            (void)printf(" %u%s", nodes[i], i ? "" : "*");
    }
    if (e)
        emit_end(e);
}

static void print_moves(const struct task_plan *t, struct emit *e)
{
    for (shard_id i = 0; i < t->survey.cluster.n_shards; i++) {
        const struct planner_shard *before = &t->survey.cluster.shards[i];
        const struct planner_part *after = &t->plan.shards[i];
        if (!after->changes)
            continue;
        if (e) {
            emit_object(e, NULL);
            emit_unsigned(e, "shard", i);
        } else {
            (void)printf("shard %-4u nodes", i);
        }
        print_nodes(e, "before", before->nodes, before->n_nodes);
        if (!e)
            (void)printf(" ->");
        print_nodes(e, "after", after->step.nodes, after->step.n_nodes);
        if (e)
            emit_end(e);
        else
            (void)printf("\n");
    }
}

static void print_splits(const struct task_plan *t, struct emit *e)
{
    for (shard_id i = t->survey.cluster.n_shards; i < t->plan.n_shards; i++) {
        const struct planner_part *p = &t->plan.shards[i];
        if (!e) {
            (void)printf("shard %-4u splits from shard %u, slots %u-%u, %s, nodes", i,
                         p->step.parent, p->slots.first, p->slots.first + p->slots.n - 1U,
                         size_of(p->disk_bytes).text);
            print_nodes(NULL, NULL, p->step.nodes, p->step.n_nodes);
            (void)printf("\n");
            continue;
        }
        emit_object(e, NULL);
        emit_unsigned(e, "shard", i);
        emit_unsigned(e, "parent", p->step.parent);
        emit_unsigned(e, "first_slot", p->slots.first);
        emit_unsigned(e, "slots", p->slots.n);
        emit_unsigned(e, "bytes", p->disk_bytes);
        print_nodes(e, "nodes", p->step.nodes, p->step.n_nodes);
        emit_end(e);
    }
}

/* --- nodes --- */

static void show_use(const struct planner_node *n, const struct planner_use *u)
{
    (void)printf("node %-5u replicas %u -> %u, leads %u -> %u%s\n", n->id, u->replicas_before,
                 u->replicas_after, u->leads_before, u->leads_after,
                 n->is_silent && n->is_in && u->replicas_after > 0
                     ? "; does not answer, so moves to it would wait"
                     : "");
}

static void emit_known(struct emit *e, const char *key, uint64_t bytes)
{
    if (bytes != PLANNER_UNKNOWN)
        emit_unsigned(e, key, bytes);
}

static void emit_use(struct emit *e, const struct planner_node *n, const struct planner_use *u)
{
    emit_object(e, NULL);
    emit_unsigned(e, "node", n->id);
    emit_bool(e, "up", !n->is_silent);
    emit_unsigned(e, "replicas_before", u->replicas_before);
    emit_unsigned(e, "replicas_after", u->replicas_after);
    emit_unsigned(e, "leads_before", u->leads_before);
    emit_unsigned(e, "leads_after", u->leads_after);
    emit_unsigned(e, "weight", n->weight);
    if (n->zone[0])
        emit_string(e, "zone", n->zone);
    emit_unsigned(e, "fetch_bytes", u->fetch_bytes);
    emit_unsigned(e, "disk_needed", u->disk_needed);
    emit_known(e, "disk_free", n->disk_free);
    emit_unsigned(e, "memory_needed", u->memory_needed);
    emit_known(e, "memory", n->memory);
    emit_end(e);
}

static void print_loads(const struct task_plan *t, struct emit *e)
{
    for (size_t i = 0; i < t->survey.cluster.n_nodes; i++) {
        const struct planner_node *n = &t->survey.cluster.nodes[i];
        if (!n->is_in && t->plan.nodes[i].replicas_after == 0)
            continue;
        if (e)
            emit_use(e, n, &t->plan.nodes[i]);
        else
            show_use(n, &t->plan.nodes[i]);
    }
}

static void print_misplaced_leaders(const struct task_plan *t, struct emit *e)
{
    for (shard_id i = 0; i < t->survey.cluster.n_shards; i++) {
        uint16_t leader = 0, wanted = t->survey.cluster.shards[i].nodes[0];
        if (!cluster_status_leader(&t->survey.status, i, &leader) || leader == wanted)
            continue;
        if (!e) {
            (void)printf("note: node %u leads shard %u, but the map wants node %u; leadership "
                         "returns automatically once that node is up to date\n",
                         leader, i, wanted);
            continue;
        }
        emit_object(e, NULL);
        emit_unsigned(e, "shard", i);
        emit_unsigned(e, "leader", leader);
        emit_unsigned(e, "wanted", wanted);
        emit_end(e);
    }
}

/* --- the whole --- */

static void show_head(const struct task_plan *t)
{
    const struct planner_cluster *c = &t->survey.cluster;
    const struct planner_plan *p = &t->plan;
    if (p->n_changed == 0 && p->n_splits == 0 && p->n_replicas == c->n_replicas) {
        (void)printf(t->aim.node ? "no replica moves\n"
                                 : "nothing to do: the map spreads replicas and leaders evenly\n");
        return;
    }
    (void)printf("plan: ");
    if (p->n_replicas != c->n_replicas)
        (void)printf("replicas %u -> %u; ", c->n_replicas, p->n_replicas);
    if (p->n_splits > 0)
        (void)printf("shards %u -> %u%s", c->n_shards, p->n_shards, p->n_changed ? "; " : "");
    if (p->n_changed > 0 || p->n_splits == 0)
        (void)printf("%u of %u shard%s change%s%s", p->n_changed, c->n_shards,
                     text_plural(c->n_shards), p->n_changed == 1 ? "s" : "",
                     p->n_splits ? " first" : "");
    (void)printf(" (* marks the leader)\n");
}

static void show_needs(const struct task_plan *t)
{
    const struct planner_plan *p = &t->plan;
    for (size_t i = 0; i < t->survey.cluster.n_nodes; i++) {
        const struct planner_node *n = &t->survey.cluster.nodes[i];
        const struct planner_use *u = &p->nodes[i];
        if (u->disk_needed == 0)
            continue;
        (void)printf("peak: node %-4u disk %s", n->id, size_of(u->disk_needed).text);
        if (n->disk_free != PLANNER_UNKNOWN)
            (void)printf(" of %s free", size_of(n->disk_free).text);
        (void)printf(", memory %s", size_of(u->memory_needed).text);
        if (n->memory != PLANNER_UNKNOWN)
            (void)printf(" of %s", size_of(n->memory).text);
        (void)puts(n->disk_free == PLANNER_UNKNOWN ? "; its free disk is unknown" : "");
    }
    (void)printf("copy: %s", size_of(p->copy_bytes).text);
    if (t->aim.rate_kb)
        (void)printf(", at most %s a second to each node",
                     size_of((uint64_t)t->aim.rate_kb << 10).text);
    (void)printf("; about %s\n", amount_time((int64_t)p->seconds * 1000).text);
}

static void emit_totals(const struct task_plan *t, struct emit *e)
{
    const struct planner_plan *p = &t->plan;
    emit_unsigned(e, "shards_before", t->survey.cluster.n_shards);
    emit_unsigned(e, "shards_after", p->n_shards);
    emit_unsigned(e, "replicas_before", t->survey.cluster.n_replicas);
    emit_unsigned(e, "replicas_after", p->n_replicas);
    emit_unsigned(e, "copy_bytes", p->copy_bytes);
    emit_unsigned(e, "rate_bytes", (uint64_t)t->aim.rate_kb << 10);
    emit_unsigned(e, "seconds", p->seconds);
    emit_unsigned(e, "sharing_a_zone", p->n_crowded);
    emit_bool(e, "fits", p->fits);
}

void plan_show(const struct task_plan *t, struct emit *e)
{
    static const struct {
        const char *key;
        void (*print)(const struct task_plan *t, struct emit *e);
    } PARTS[] = {{"moves", print_moves},
                 {"splits", print_splits},
                 {"nodes", print_loads},
                 {"misplaced_leaders", print_misplaced_leaders}};
    if (!e)
        show_head(t);
    for (size_t i = 0; i < sizeof PARTS / sizeof PARTS[0]; i++) {
        if (e)
            emit_array(e, PARTS[i].key);
        PARTS[i].print(t, e);
        if (e)
            emit_end(e);
    }
    if (e)
        emit_totals(t, e);
    else if (t->plan.copy_bytes > 0)
        show_needs(t);
    (void)fflush(stdout);
}

/* --- notes --- */

static void note_missing_zones(const struct task_plan *t)
{
    const struct planner_cluster *c = &t->survey.cluster;
    bool has_zones = false;
    for (size_t i = 0; i < c->n_nodes; i++)
        has_zones |= c->nodes[i].zone[0] != '\0';
    for (size_t i = 0; has_zones && i < c->n_nodes; i++) {
        if (!c->nodes[i].zone[0] && t->plan.nodes[i].replicas_after > 0)
            complain("note: the cluster file gives node %u no zone, so it counts as one of its own",
                     c->nodes[i].id);
    }
}

void plan_note_zones(const struct task_plan *t)
{
    const struct planner_plan *p = &t->plan;
    if (p->n_zones > 0)
        note_missing_zones(t);
    if (p->n_crowded == 0)
        return;
    if (p->n_zones < p->n_replicas)
        complain("note: %u shard%s will have several replicas in one zone: %u replicas need as "
                 "many zones, and the nodes are in %u",
                 p->n_crowded, text_plural(p->n_crowded), p->n_replicas, p->n_zones);
    else
        complain("note: %u shard%s will have several replicas in one zone: oneidctl rebalance "
                 "spreads them",
                 p->n_crowded, text_plural(p->n_crowded));
}

static void show_advice(const struct task_plan *t)
{
    struct planner_advice a = planner_advise(&t->survey.cluster, &t->aim);
    if (a.more_nodes)
        complain("it would fit with %u more node%s like node %u: oneidctl node add", a.more_nodes,
                 text_plural(a.more_nodes), a.model);
    if (a.n_shards)
        complain("it would fit with --shards %u", a.n_shards);
    if (a.n_replicas)
        complain("it would fit with --replicas %u", a.n_replicas);
}

void plan_show_lacks(const struct task_plan *t)
{
    for (size_t i = 0; i < t->survey.cluster.n_nodes; i++) {
        const struct planner_node *n = &t->survey.cluster.nodes[i];
        const struct planner_use *u = &t->plan.nodes[i];
        if (u->lacks_disk)
            complain("node %u needs %s more disk: %s at the peak, and %s are free", n->id,
                     size_of(u->disk_needed - n->disk_free).text, size_of(u->disk_needed).text,
                     size_of(n->disk_free).text);
        if (u->lacks_memory)
            complain("node %u needs %s more memory: restart it with memory_mb: %" PRIu64
                     " or more; it has %" PRIu64,
                     n->id, size_of(u->memory_needed - n->memory).text,
                     (u->memory_needed + (1 << 20) - 1) >> 20, n->memory >> 20);
    }
    show_advice(t);
}
