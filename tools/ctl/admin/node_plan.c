/* Plans the task that adds, drains, removes or replaces a node. */
#include "plan.h"
#include "health/probe.h"

#include <stdio.h>
#include <time.h>

enum {
    PLANS = 5,
    POLL_MS = 250
}; /* plans: another task may begin between the map and the request */

static int read_map(struct task_plan *t, struct session *s)
{
    return survey_read(&t->survey, session_wait(oneid_nodes(s->client, false, 0)));
}

/* The map lets no task begin while one has splits left, so that one is the newest. */
static const struct oneid_task *splitting_task(const struct oneid_map *m)
{
    return m->n_splits > 0 && m->n_tasks > 0 ? m->tasks[m->n_tasks - 1] : NULL;
}

/* A split may wait for the lost node for ever. */
static bool is_urgent(const struct task_plan *t)
{
    return t->aim.kind == NODE_TASK_REPLACE ||
           (t->aim.kind == NODE_TASK_REMOVE &&
            cluster_status_place(&t->survey.status, t->aim.node) &&
            !cluster_status_heard(&t->survey.status, t->aim.node));
}

static int cancel_splits(struct task_plan *t, struct session *s, const struct oneid_task *task)
{
    complain("note: cancelling task %u, which is splitting shards; afterwards go on with "
             "oneidctl rebalance --shards %u",
             task->id, task->shards_after);
    int rc = survey_read(&t->survey, session_wait(oneid_node_cancel(s->client, task->id, 0)));
    while (rc == EXIT_OK && t->survey.map->n_splits > 0) {
        (void)nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        rc = read_map(t, s);
    }
    return rc;
}

/* The map's own checks give the better reason, such as an unknown node. */
static bool is_possible(const struct task_plan *t)
{
    static struct cluster_map copy;
    struct error err;
    uint32_t task;
    struct node_task_spec q = {.kind = t->aim.kind,
                               .node = t->aim.node,
                               .other = t->aim.other,
                               .listen = bytes_of_str(t->endpoint)};
    copy = t->survey.wanted;
    if (node_task_begin(&copy, &q, 0, &task, &err) == ERR_OK)
        return true;
    complain("%s", err.msg);
    return false;
}

static bool must_wait(const struct task_plan *t)
{
    const struct oneid_task *splitting = splitting_task(t->survey.map);
    if (!splitting || is_urgent(t))
        return false;
    complain(
        "task %u is splitting shards: oneidctl node task %u --wait, or oneidctl node cancel %u",
        splitting->id, splitting->id, splitting->id);
    return true;
}

int node_simulate(struct task_plan *t, struct session *s, const struct options *o)
{
    struct emit json, *e = o->json ? &json : NULL;
    if (read_map(t, s) != EXIT_OK || must_wait(t) || !is_possible(t) || plan_make(t, s) != EXIT_OK)
        return EXIT_PROBLEM;
    if (e)
        *e = emit_begin(stdout);
    plan_show(t, e);
    if (e)
        emit_end(e);
    plan_note_zones(t);
    return plan_may_begin(t, o) ? EXIT_OK : EXIT_PROBLEM;
}

static int prepare(struct task_plan *t, struct session *s, const struct options *o)
{
    const struct oneid_task *splitting = splitting_task(t->survey.map);
    if (splitting && is_urgent(t) && (!is_possible(t) || cancel_splits(t, s, splitting) != EXIT_OK))
        return EXIT_PROBLEM;
    if (plan_make(t, s) != EXIT_OK)
        return EXIT_PROBLEM;
    plan_note_zones(t);
    return plan_may_begin(t, o) ? EXIT_OK : EXIT_PROBLEM;
}

/* A cluster that is starting has no reports yet, so a plan would lack its zones and sizes. */
static int await_reports(struct task_plan *t, struct session *s, const struct options *o)
{
    if (survey_replica(&t->survey, 0))
        return EXIT_OK;
    if (read_map(t, s) != EXIT_OK)
        return EXIT_PROBLEM;
    cluster_status_close(&t->survey.status);
    return cluster_status_open(&t->survey.status, o, false);
}

int node_begin(struct task_plan *t, struct session *s, const struct options *o,
               struct oneid_result **out)
{
    if (await_reports(t, s, o) != EXIT_OK)
        return EXIT_PROBLEM;
    int rc = read_map(t, s);
    for (int plans = 1; rc == EXIT_OK && (rc = prepare(t, s, o)) == EXIT_OK; plans++) {
        uint32_t last_task = t->survey.wanted.last_task;
        *out = session_wait(plan_begin(t, s));
        if (oneid_result_code(*out) != ONEID_ERR_CONFLICT || plans == PLANS)
            break;
        rc = read_map(t, s);
        if (rc == EXIT_OK && t->survey.wanted.last_task == last_task)
            break;
        oneid_result_free(*out);
    }
    return rc;
}
