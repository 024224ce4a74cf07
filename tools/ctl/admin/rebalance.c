/* rebalance: runs the cluster's planner on a copy of the map, shows the plan, then begins it. */
#include "commands.h"
#include "node.h"
#include "health/probe.h"

#include <cluster/placement.h>

#include <stdio.h>

struct rebalance {
    struct cluster_status status;
    struct cluster_map before, after;
    struct node_task_spec spec;
    size_t n_changed; /* shards */
};

/* Copies the fields that the planner reads. */
static void copy_map(const struct oneid_map *from, struct cluster_map *to)
{
    to->epoch = from->epoch;
    to->n_replicas = (uint8_t)from->n_replicas;
    for (; to->n_nodes < from->n_nodes; to->n_nodes++) {
        const struct oneid_map_node *n = from->nodes[to->n_nodes];
        to->nodes[to->n_nodes] =
            (struct map_node){.id = n->node, .state = (enum map_node_state)n->state};
    }
    for (; to->n_shards < from->n_shards; to->n_shards++) {
        const struct oneid_placement *p = from->shards[to->n_shards];
        struct map_shard *s = &to->shards[to->n_shards];
        s->n_replicas = s->n_holders = (uint8_t)p->n_holders;
        for (size_t i = 0; i < p->n_holders; i++)
            s->holders[i].node = p->holders[i]->node;
    }
    to->last_task = from->n_tasks ? from->tasks[from->n_tasks - 1]->id : 0;
}

static int make_plan(struct rebalance *b, const struct oneid_map *m)
{
    struct error err;
    uint32_t task;
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i]->left == 0)
            continue;
        complain("cannot rebalance while task %u is running: oneidctl node task %u --wait",
                 m->tasks[i]->id, m->tasks[i]->id);
        return EXIT_PROBLEM;
    }
    copy_map(m, &b->before);
    b->after = b->before;
    b->spec =
        (struct node_task_spec){.kind = NODE_TASK_REBALANCE, .last_task = b->before.last_task};
    if (node_task_begin(&b->after, &b->spec, 0, &task, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    b->n_changed = cluster_map_task_left(&b->after, task);
    return EXIT_OK;
}

/* --- the plan: as text, or as JSON where `e` is not NULL --- */

static void print_nodes(struct emit *e, const char *key, const struct map_shard *s)
{
    if (e)
        emit_array(e, key);
    for (size_t i = 0; i < s->n_replicas; i++) {
        if (e)
            emit_unsigned(e, NULL, s->holders[i].node);
        else
            (void)printf(" %u%s", s->holders[i].node, i ? "" : "*");
    }
    if (e)
        emit_end(e);
}

static void print_moves(const struct rebalance *b, struct emit *e)
{
    for (shard_id i = 0; i < b->after.n_shards; i++) {
        if (!b->after.shards[i].is_moving)
            continue;
        if (e) {
            emit_object(e, NULL);
            emit_unsigned(e, "shard", i);
        } else {
            (void)printf("shard %-4u nodes", i);
        }
        print_nodes(e, "before", &b->before.shards[i]);
        if (!e)
            (void)printf(" ->");
        print_nodes(e, "after", &b->after.shards[i]);
        if (e)
            emit_end(e);
        else
            (void)printf("\n");
    }
}

static void print_loads(const struct rebalance *b, struct emit *e)
{
    for (size_t i = 0; i < b->before.n_nodes; i++) {
        node_id node = b->before.nodes[i].id;
        if (b->before.nodes[i].state != MAP_NODE_IN)
            continue;
        size_t led, leads, had = placement_load(&b->before, node, &led);
        size_t has = placement_load(&b->after, node, &leads);
        bool is_up = cluster_status_node(&b->status, node) != NULL;
        if (!e) {
            (void)printf("node %-5u replicas %zu -> %zu, leads %zu -> %zu%s\n", node, had, has, led,
                         leads, is_up ? "" : "; does not answer, so moves to it would wait");
            continue;
        }
        emit_object(e, NULL);
        emit_unsigned(e, "node", node);
        emit_bool(e, "up", is_up);
        emit_unsigned(e, "replicas_before", had);
        emit_unsigned(e, "replicas_after", has);
        emit_unsigned(e, "leads_before", led);
        emit_unsigned(e, "leads_after", leads);
        emit_end(e);
    }
}

static void print_misplaced_leaders(const struct rebalance *b, struct emit *e)
{
    for (shard_id i = 0; i < b->before.n_shards; i++) {
        uint16_t leader = 0, wanted = b->before.shards[i].holders[0].node;
        if (!cluster_status_leader(&b->status, i, &leader) || leader == wanted)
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

static void print_plan(const struct rebalance *b, struct emit *e)
{
    static const struct {
        const char *key;
        void (*print)(const struct rebalance *b, struct emit *e);
    } PARTS[] = {{"moves", print_moves},
                 {"nodes", print_loads},
                 {"misplaced_leaders", print_misplaced_leaders}};
    if (!e && b->n_changed == 0)
        (void)printf("nothing to do: the map spreads replicas and leaders evenly\n");
    else if (!e)
        (void)printf("plan: %zu of %u shards change (* marks the leader)\n", b->n_changed,
                     b->after.n_shards);
    for (size_t i = 0; i < sizeof PARTS / sizeof PARTS[0]; i++) {
        if (e)
            emit_array(e, PARTS[i].key);
        PARTS[i].print(b, e);
        if (e)
            emit_end(e);
    }
}

/* --- the command --- */

static int show_and_begin(struct session *s, const struct options *o, const struct rebalance *b)
{
    struct emit json, *e = o->json ? &json : NULL;
    int rc = EXIT_OK;
    if (e) {
        emit_init(e, stdout);
        emit_object(e, NULL);
    }
    print_plan(b, e);
    if (b->n_changed > 0 && !o->simulate)
        rc = is_agreed(o, "Rebalance the cluster?")
                 ? node_submit(s, o, oneid_rebalance(s->client, b->spec.last_task, 0), e)
                 : EXIT_PROBLEM;
    if (e)
        emit_end(e);
    return rc;
}

int run_rebalance(const struct options *o)
{
    static struct rebalance b; /* large */
    struct session s;
    if (o->json && !o->yes && !o->simulate) {
        complain("rebalance --json cannot ask for confirmation: add --simulate or --yes");
        return EXIT_USAGE;
    }
    int rc = cluster_status_open(&b.status, o, false);
    if (rc == EXIT_OK) {
        rc = session_open(&s, o);
        struct oneid_result *r =
            rc == EXIT_OK ? session_wait(oneid_nodes(s.client, false, 0)) : NULL;
        if (rc == EXIT_OK && (rc = result_check(r)) == EXIT_OK &&
            (rc = make_plan(&b, oneid_result_map(r))) == EXIT_OK)
            rc = show_and_begin(&s, o, &b);
        if (r)
            oneid_result_free(r);
        session_close(&s);
    }
    cluster_status_close(&b.status);
    return rc;
}
