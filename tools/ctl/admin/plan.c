#include "plan.h"

#include <cluster/rules.h>

#include <stdlib.h>
#include <string.h>

enum {
    RATE_DEFAULT_MB = 50, /* leaves more than half of a gigabit link */
    RATE_MAX_MB = 100000,
    EVENTS_MEASURED = 100000 /* a cluster with fewer has no load worth a second's wait */
};

bool plan_option_given(const struct options *o)
{
    return o->rate || o->simulate || o->force;
}

bool plan_read_rate(struct task_plan *t, const struct options *o)
{
    char *end = NULL;
    if (!o->rate || strcmp(o->rate, "unlimited") == 0) {
        t->aim.rate_kb = o->rate ? 0 : RATE_DEFAULT_MB * 1024;
        return true;
    }
    double mb = o->rate[strspn(o->rate, "0123456789.")] ? 0 : strtod(o->rate, &end);
    if (mb < 0.01 || mb > RATE_MAX_MB || *end) {
        complain("--rate: expected MiB a second, from 0.01 to %d, or unlimited; found %.40s",
                 RATE_MAX_MB, o->rate);
        return false;
    }
    t->aim.rate_kb = (uint32_t)(mb * 1024);
    return true;
}

uint16_t plan_joiner(const struct task_plan *t)
{
    return t->aim.kind == NODE_TASK_ADD ? t->aim.node : t->aim.other;
}

static bool is_busy(const struct survey *v)
{
    uint64_t events = 0;
    for (uint16_t i = 0; i < v->cluster.n_shards; i++) {
        const struct oneid_replica *r = survey_replica(v, i);
        events += r ? r->events : 0;
    }
    return events >= EVENTS_MEASURED;
}

int plan_make(struct task_plan *t, struct session *s)
{
    struct survey *v = &t->survey;
    struct error err;
    enum error_code rc;
    uint16_t joiner = plan_joiner(t);
    if (joiner && !survey_add_node(v, joiner)) {
        rc = error_set(&err, ERR_CONFLICT, "the cluster has %d nodes, which is the most",
                       CLUSTER_NODES_MAX);
    } else {
        if (is_busy(v))
            survey_measure(v, s);
        rc = planner_make(&v->cluster, &t->aim, &t->plan, &err);
    }
    if (rc != ERR_OK)
        complain("%s", err.msg);
    return rc == ERR_OK ? EXIT_OK : EXIT_PROBLEM;
}

bool plan_may_begin(const struct task_plan *t, const struct options *o)
{
    if (t->plan.fits)
        return true;
    plan_show_lacks(t);
    if (!o->force)
        complain("the plan does not fit: nothing was done");
    return o->force;
}

struct oneid_call *plan_begin(const struct task_plan *t, struct session *s)
{
    /* The switch needs all nodes, so a dead one must be able to go under rules that log no plan. */
    const struct oneid_replica *first = survey_replica(&t->survey, 0);
    const bool takes_no_plan = first && first->rules > 0 && first->rules < RULES_GROWTH;
    if (takes_no_plan && t->aim.kind == NODE_TASK_REMOVE)
        return oneid_node_remove(s->client, t->aim.node, 0);
    if (takes_no_plan && t->aim.kind == NODE_TASK_REPLACE)
        return oneid_node_replace(s->client, t->aim.node, t->aim.other, t->endpoint, 0);

    struct oneid_step steps[CLUSTER_SHARDS_MAX];
    const struct oneid_step *pointers[CLUSTER_SHARDS_MAX];
    struct oneid_task_plan p = {.size = sizeof p,
                                .kind = (enum oneid_task_kind)t->aim.kind,
                                .node = t->aim.node,
                                .other = t->aim.other,
                                .endpoint = t->endpoint,
                                .last_task = t->survey.wanted.last_task,
                                .n_replicas = t->plan.n_replicas,
                                .rate_kb = t->aim.rate_kb,
                                .steps = pointers};
    for (size_t i = 0; i < t->plan.n_shards; i++) {
        const struct map_step *from = &t->plan.shards[i].step;
        if (!t->plan.shards[i].changes)
            continue;
        steps[i] = (struct oneid_step){from->shard, from->parent, from->border, from->nodes,
                                       from->n_nodes};
        pointers[p.n_steps++] = &steps[i];
    }
    return oneid_task_begin(s->client, &p, 0);
}

const struct command_option PLAN_OPTIONS[] = {
    OPTION_ONCE("rate", "N", rate,
                "MiB a second that a node may fetch, or unlimited (default: 50)"),
    OPTION_FLAG("simulate", simulate, "only show the plan"),
    OPTION_FLAG("force", force, "begin although the plan does not fit the nodes' disks or memory"),
    OPTIONS_END};
