/* shard: lists the shards, and splits one. */
#include "commands.h"
#include "plan.h"
#include "health/probe.h"

#include <base/grid.h>
#include <health/amounts.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_pruning(const struct survey *v, const struct oneid_placement *p)
{
    for (size_t i = 0; i < p->n_holders; i++) {
        const struct oneid_node *n = cluster_status_node(&v->status, p->holders[i]->node);
        const struct oneid_replica *r = cluster_status_replica(n, p->shard);
        if (r && (r->is_pruning || r->has_foreign_bytes))
            return true;
    }
    return false;
}

static const char *state_of(const struct survey *v, const struct oneid_placement *p)
{
    const struct oneid_placement *child = v->map->child;
    uint16_t leader;
    if (p == child)
        return "mirroring";
    if (!cluster_status_leader(&v->status, p->shard, &leader))
        return "leaderless";
    if (child && child->parent == p->shard)
        return "splitting";
    if (is_pruning(v, p))
        return "pruning";
    return p->moving ? "moving" : "serving";
}

static void show_shard(FILE *rows, const struct survey *v, const struct oneid_placement *p)
{
    const struct oneid_replica *r = survey_replica(v, p->shard);
    const struct planner_shard *s = &v->cluster.shards[p->shard];
    if (p->n_slots)
        (void)fprintf(rows, "%u\t%u-%u\t", p->shard, p->first_slot, p->first_slot + p->n_slots - 1);
    else
        (void)fprintf(rows, "%u\t-\t", p->shard);
    if (r)
        (void)fprintf(rows, "%" PRIu64 "\t%s\t%.0f\t", r->profiles,
                      amount_bytes(s->disk_bytes).text, s->rate);
    else
        (void)fputs("-\t-\t-\t", rows);
    (void)fprintf(rows, p->is_child ? "%s\t%u\t" : "%s\t-\t", state_of(v, p), p->parent);
    for (size_t i = 0; i < p->n_holders && p->holders[i]->wanted; i++)
        (void)fprintf(rows, i ? " %u" : "%u*", p->holders[i]->node);
    (void)fputc('\n', rows);
}

static void emit_shard(struct emit *e, const struct survey *v, const struct oneid_placement *p)
{
    const struct oneid_replica *r = survey_replica(v, p->shard);
    const struct planner_shard *s = &v->cluster.shards[p->shard];
    emit_object(e, NULL);
    emit_unsigned(e, "shard", p->shard);
    emit_string(e, "state", state_of(v, p));
    emit_unsigned(e, "first_slot", p->first_slot);
    emit_unsigned(e, "slots", p->n_slots);
    if (p->is_child)
        emit_unsigned(e, "parent", p->parent);
    if (r) {
        emit_unsigned(e, "members", r->profiles);
        emit_unsigned(e, "bytes", s->disk_bytes);
        emit_unsigned(e, "index_bytes", s->index_bytes);
        emit_unsigned(e, "events_per_second", (uint64_t)(s->rate + 0.5));
    }
    emit_array(e, "nodes");
    for (size_t i = 0; i < p->n_holders && p->holders[i]->wanted; i++)
        emit_unsigned(e, NULL, p->holders[i]->node);
    emit_end(e);
    emit_end(e);
}

static void show_shards(const struct survey *v)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<5 <11 >10 >10 >8  <10 <6 ");
    (void)fputs("shard\tslots\tmembers\tbytes\tevents/s\tstate\tparent\tnodes\n", rows);
    for (size_t i = 0; i < v->map->n_shards; i++)
        show_shard(rows, v, v->map->shards[i]);
    if (v->map->child)
        show_shard(rows, v, v->map->child);
    grid_end(&g);
}

static void emit_shards(const struct survey *v)
{
    struct emit e = emit_begin(stdout);
    emit_unsigned(&e, "map_epoch", v->map->epoch);
    emit_unsigned(&e, "replicas", v->map->n_replicas);
    emit_array(&e, "shards");
    for (size_t i = 0; i < v->map->n_shards; i++)
        emit_shard(&e, v, v->map->shards[i]);
    if (v->map->child)
        emit_shard(&e, v, v->map->child);
    emit_end(&e);
    emit_end(&e);
}

static int list_shards(struct survey *v, const struct options *o)
{
    struct session s;
    int rc = cluster_status_open(&v->status, o, false);
    if (rc != EXIT_OK)
        return rc;
    rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = survey_read(v, session_wait(oneid_nodes(s.client, true, 0)));
    if (rc == EXIT_OK) {
        survey_measure(v, &s);
        (o->json ? emit_shards : show_shards)(v);
    }
    session_close(&s);
    survey_close(v);
    return rc;
}

static int split_shard(struct task_plan *t, const struct options *o)
{
    const char *text = o->args[1];
    unsigned long shard = strtoul(text, NULL, 10);
    if (!*text || text[strspn(text, "0123456789")] || shard >= CLUSTER_SHARDS_MAX) {
        complain("shard split: expected the number of a shard, found %.40s", text);
        return EXIT_USAGE;
    }
    t->aim = (struct planner_aim){
        .kind = NODE_TASK_RESHAPE, .splits_one = true, .shard = (shard_id)shard};
    return rebalance_run(t, o);
}

static int run_shard(const struct options *o)
{
    static struct task_plan t;
    bool is_list = strcmp(o->args[0], "list") == 0;
    if (!is_list && strcmp(o->args[0], "split") != 0) {
        complain("shard: unknown verb %.40s (try: oneidctl shard --help)", o->args[0]);
        return EXIT_USAGE;
    }
    if (o->n_args != (is_list ? 1U : 2U)) {
        complain("usage: oneidctl shard %s", is_list ? "list" : "split ID");
        return EXIT_USAGE;
    }
    if (is_list && (plan_option_given(o) || o->wait || o->yes)) {
        complain("shard list takes none of the options of shard split");
        return EXIT_USAGE;
    }
    return is_list ? list_shards(&t.survey, o) : split_shard(&t, o);
}

static const struct command_option SHARD_OPTIONS[] = {
    OPTION_YES, OPTION_FLAG("wait", wait, "wait until the task ends"), OPTIONS_END};
static const char SHARD_ABOUT[] =
    "  shard list       shows each shard's slots, members, bytes, rate, state and nodes\n"
    "  shard split ID   halves one shard: shows the plan, asks, then begins a node task";
COMMAND(SHARD_COMMAND, "shard", "VERB", "Shards: list, split", .run = run_shard, .n_args = 1,
        .takes_more = true, .about = SHARD_ABOUT, .options = SHARD_OPTIONS, .shared = PLAN_OPTIONS);
