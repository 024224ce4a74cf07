/* rebalance: shows a plan, asks, then begins it. */
#include "commands.h"
#include "node.h"
#include "plan.h"
#include "health/probe.h"

#include <stdio.h>
#include <string.h>

static bool is_idle(const struct oneid_map *m, const char *verb)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (!task_is_running(m->tasks[i]))
            continue;
        complain("cannot %s while task %u is running: oneidctl node task %u --wait, or "
                 "oneidctl node cancel %u",
                 verb, m->tasks[i]->id, m->tasks[i]->id, m->tasks[i]->id);
        return false;
    }
    return true;
}

static bool changes_numbers(const struct task_plan *t)
{
    return t->plan.n_splits > 0 || t->plan.n_replicas != t->survey.cluster.n_replicas;
}

static const char *question_of(const struct task_plan *t)
{
    if (t->plan.n_replicas < t->survey.cluster.n_replicas)
        return t->plan.n_replicas == 1
                   ? "Keep only one replica? A lost disk then loses its shards."
                   : "Keep fewer replicas? The cluster then survives fewer failures.";
    return t->plan.n_splits ? "Split the shards? Only a restore joins them again."
                            : "Rebalance the cluster?";
}

/* A greater number in the file is an attempt to grow by editing it. */
static void note_file(const struct task_plan *t, const struct session *s)
{
    const struct cluster_config *c = s->config;
    if (c && c->n_shards > t->plan.n_shards)
        complain("note: shards: %u in %s only founds a cluster; to get them, run oneidctl "
                 "rebalance --shards %u",
                 c->n_shards, c->path, c->n_shards);
    if (c && c->n_replicas > t->plan.n_replicas && !t->aim.n_replicas)
        complain("note: replicas: %u in %s only founds a cluster; to get them, run oneidctl "
                 "rebalance --replicas %u",
                 c->n_replicas, c->path, c->n_replicas);
}

static int begin(struct session *s, const struct options *o, struct task_plan *t, struct emit *e)
{
    if (!plan_may_begin(t, o))
        return EXIT_PROBLEM;
    if (o->simulate || (t->plan.n_changed == 0 && !changes_numbers(t)))
        return EXIT_OK;
    if (!is_agreed(o, question_of(t)))
        return EXIT_PROBLEM;
    if (!changes_numbers(t))
        t->aim.kind = NODE_TASK_REBALANCE;
    return node_submit(s, o, plan_begin(t, s), e);
}

static int plan_and_begin(struct session *s, const struct options *o, struct task_plan *t)
{
    struct emit json, *e = o->json ? &json : NULL;
    if (survey_read(&t->survey, session_wait(oneid_nodes(s->client, false, 0))) != EXIT_OK ||
        !is_idle(t->survey.map, strcmp(o->command->name, "shard") == 0 ? "split" : "rebalance") ||
        plan_make(t, s) != EXIT_OK)
        return EXIT_PROBLEM;
    if (e)
        *e = emit_begin(stdout);
    plan_show(t, e);
    plan_note_zones(t);
    note_file(t, s);
    int rc = begin(s, o, t, e);
    if (e)
        emit_end(e);
    return rc;
}

int rebalance_run(struct task_plan *t, const struct options *o)
{
    struct session s;
    if (o->json && !o->yes && !o->simulate) {
        complain("%s --json cannot ask for confirmation: add --simulate or --yes",
                 o->command->name);
        return EXIT_USAGE;
    }
    if (!plan_read_rate(t, o))
        return EXIT_USAGE;
    int rc = cluster_status_open(&t->survey.status, o, false);
    if (rc == EXIT_OK) {
        rc = session_open(&s, o);
        if (rc == EXIT_OK)
            rc = plan_and_begin(&s, o, t);
        session_close(&s);
    }
    survey_close(&t->survey);
    return rc;
}

static int run_rebalance(const struct options *o)
{
    static struct task_plan t;
    t.aim = (struct planner_aim){.kind = o->replicas || o->shards ? NODE_TASK_RESHAPE
                                                                  : NODE_TASK_REBALANCE,
                                 .n_replicas = (uint8_t)o->replicas,
                                 .n_shards = (uint16_t)o->shards};
    return rebalance_run(&t, o);
}

static const struct command_option REBALANCE_OPTIONS[] = {
    OPTION_NUMBER("replicas", "N", replicas, 5, "give each shard 1, 3 or 5 replicas"),
    OPTION_NUMBER("shards", "N", shards, CLUSTER_SHARDS_MAX,
                  "halve the largest shard until there are N"),
    OPTION_YES, OPTION_FLAG("wait", wait, "wait until the task ends"), OPTIONS_END};
static const char REBALANCE_ABOUT[] =
    "Weighs the shards' bytes and load, and the nodes' weight and zone in the cluster file. Also\n"
    "restores missing replicas. Shows the plan, asks, then begins a node task.";
COMMAND(REBALANCE_COMMAND, "rebalance", "",
        "Even out the nodes, or change the number of replicas or shards", .run = run_rebalance,
        .about = REBALANCE_ABOUT, .options = REBALANCE_OPTIONS, .shared = PLAN_OPTIONS);
