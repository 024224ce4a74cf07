/* node: lists the cluster's nodes, and begins and cancels node tasks. */
#include "node.h"

#include "commands.h"
#include "guard.h"
#include "interrupt.h"
#include "key.h"
#include "plan.h"
#include "health/probe.h"

#include <base/clock.h>
#include <health/reporters.h>
#include <health/status.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { POLLS = 5, LOOKS = 2, POLL_MS = 400 }; /* the router may still be connecting to the node */
enum { ELECTION_MS = 1000 };                  /* assumed without a cluster file */

/* How to react if the node's shards would lose their majority without it. */
enum caution { CAUTION_NONE, CAUTION_WARN, CAUTION_REFUSE };

/* The arguments of a verb. */
struct node_args {
    const struct options *o;
    struct task_plan *plan;
    uint16_t node, other;
    const char *endpoint; /* NULL: neither given nor known */
    bool is_lost;         /* `node` did not answer before the task began */
};

/* Parses a whole number from 1. Reports an error and returns 0 otherwise. */
static uint32_t number_of(const struct options *o, const char *text, uint32_t max, const char *of)
{
    char *end;
    unsigned long v = *text >= '1' && *text <= '9' ? strtoul(text, &end, 10) : 0;
    if (v > 0 && v <= max && *end == '\0')
        return (uint32_t)v;
    complain("node %s: expected the number of a %s, found %.40s", o->args[0], of, text);
    return 0;
}

/* --- checks before and after --- */

static bool is_in_map(struct session *s, uint16_t node)
{
    bool there = false;
    struct oneid_result *r = session_wait(oneid_nodes(s->client, true, 0));
    const struct oneid_map *m = oneid_result_map(r);
    for (size_t i = 0; m && i < m->n_nodes; i++)
        there |= m->nodes[i]->node == node;
    oneid_result_free(r);
    return there;
}

/* Finds a joining node's endpoint: from the command line, else from the map (nothing is sent then),
 * else from the cluster file. False: unknown. */
static bool find_endpoint(struct session *s, struct node_args *w, uint16_t node)
{
    const char *named = reporters_in_file(s->config, node, NULL);
    if (!w->endpoint) {
        bool is_known = is_in_map(s, node);
        w->endpoint = is_known ? NULL : named;
        return is_known || named;
    }
    if (named && strcmp(named, w->endpoint) != 0)
        complain("note: %s has another address for node %u, %s: processes with that file use it",
                 w->o->config, node, named);
    return true;
}

static int endpoint_is_missing(const struct node_args *w, uint16_t node)
{
    complain("node %s: expected the endpoint of node %u, which neither the cluster nor %s names",
             w->o->args[0], node, w->o->config);
    complain("write the node under nodes: in that file, run oneidctl keygen --all, and start it; "
             "see docs/nodes.md#adding-a-node");
    return EXIT_USAGE;
}

static void rest(void)
{
    struct timespec t = {.tv_sec = 0, .tv_nsec = POLL_MS * 1000000L};
    (void)nanosleep(&t, NULL);
}

/* A leader without a majority steps down, and its followers notice, in two election timeouts each.
 */
static msec_t leaderless_ms(const struct cluster_status *v)
{
    return 5 * (msec_t)(v->config ? v->config->election_ms : ELECTION_MS);
}

/* Looks again before it believes in a lost majority. Shards that keep their leaders have one, even
 * if the routers do not reach it. False: reported. */
static bool look(struct cluster_status *v, const struct node_args *w)
{
    struct guard g;
    msec_t since_ms = 0;
    for (int looks = 0; !interrupted(); rest()) {
        msec_t asked_ms = clock_mono_ms();
        cluster_status_close(v);
        if (cluster_status_open(v, w->o, false) != EXIT_OK)
            return false;
        if (!cluster_status_map(v)) {
            complain("no router answers with a cluster map: nothing was done; see oneidctl check");
            return false;
        }
        since_ms = since_ms ? since_ms : clock_mono_ms();
        if (guard_task(v, w->node, &g) || (g.is_led && asked_ms - since_ms >= leaderless_ms(v)))
            return true;
        if (!g.is_led && ++looks == LOOKS) {
            complain("%s", g.what);
            complain("nothing was done: %s", g.help);
            return false;
        }
    }
    complain("interrupted: nothing was done");
    return false;
}

/* Asks for the status. True if the node may leave. A task that keeps the data until it has moved
 * only gets a warning. */
static bool may_leave(struct node_args *w, enum caution caution)
{
    struct cluster_status *v = &w->plan->survey.status;
    struct guard g;
    if (caution == CAUTION_NONE)
        return cluster_status_open(v, w->o, false) == EXIT_OK;
    bool ok = look(v, w), warns = caution == CAUTION_WARN;
    /* A rehearsal may share its list of keys with production, whose node is not lost. */
    w->is_lost = cluster_status_place(v, w->node) && !cluster_status_heard(v, w->node) &&
                 !status_is_rehearsal(v);
    if (ok && !guard_removal(v, w->node, &g)) {
        complain("%s%s", warns ? "note: " : "", g.what);
        complain(
            "%s%s",
            warns ? "the task waits until they have a majority: " : "nothing was done: ", g.help);
        ok = warns;
    }
    return ok;
}

static bool answers(struct session *s, uint16_t node)
{
    bool there = false;
    struct oneid_result *r = session_wait(oneid_status(s->client, 0));
    const struct oneid_reports *all = oneid_result_reports(r);
    for (size_t i = 0; all && i < all->n_nodes; i++)
        there |= all->nodes[i]->node == node && all->nodes[i]->answers;
    oneid_result_free(r);
    return there;
}

static void warn_if_down(struct session *s, uint16_t node)
{
    for (int i = 0; i < POLLS && !interrupted(); i++) {
        if (answers(s, node))
            return;
        rest();
    }
    complain("note: node %u does not answer yet, the task waits for it; start it: oneid-node -c "
             "FILE -n %u, with a cluster file that names it; if it runs, oneidctl check says why",
             node, node);
}

/* --- tasks --- */

/* `outer`: the open JSON object that gets the task; NULL: the task is the whole output. */
static void print_task(const struct options *o, const struct oneid_map *m, uint32_t task,
                       struct emit *outer)
{
    const struct oneid_task *t = m ? task_find(m, task) : NULL;
    struct emit own, *e = outer ? outer : &own;
    if (t && !o->json)
        node_show_task(t);
    if (!t || !o->json)
        return;
    emit_init(&own, stdout);
    emit_object(e, outer ? "task" : NULL);
    node_emit_task(e, t);
    emit_unsigned(e, "map_epoch", m->epoch);
    emit_end(e);
}

/* Prints the task that was begun or cancelled, and obeys --wait. Frees `r`. */
static int submit(struct session *s, const struct options *o, struct oneid_result *r,
                  uint16_t new_node, bool cancelled, struct emit *outer)
{
    const struct oneid_map *m = oneid_result_map(r);
    uint32_t task = oneid_result_task(r);
    int rc = result_check(r);
    if (rc == EXIT_OK && (!m || !task_find(m, task))) {
        complain("the router's answer names no task: see oneidctl node tasks");
        rc = EXIT_PROBLEM;
    }
    if (rc != EXIT_OK) {
        oneid_result_free(r);
        return rc;
    }
    struct oneid_result *newest = NULL;
    if (!o->json || !o->wait) /* JSON is one value */
        print_task(o, m, task, outer);
    (void)fflush(stdout);
    if (new_node)
        warn_if_down(s, new_node);
    if (o->wait)
        rc = node_wait(s, m, task, cancelled, &newest);
    if (o->wait && (o->json || newest)) /* also after Ctrl-C */
        print_task(o, newest ? oneid_result_map(newest) : m, task, outer);
    oneid_result_free(newest);
    oneid_result_free(r);
    return rc;
}

int node_submit(struct session *s, const struct options *o, struct oneid_call *call, struct emit *e)
{
    interrupt_watch(s->client);
    return submit(s, o, session_wait(call), 0, false, e);
}

static int run_change(struct session *s, struct node_args *w, enum node_task_kind kind)
{
    struct task_plan *t = w->plan;
    struct oneid_result *r = NULL;
    t->aim.kind = kind;
    t->aim.node = w->node;
    t->aim.other = w->other;
    t->endpoint = w->endpoint;
    if (w->o->simulate)
        return node_simulate(t, s, w->o);
    int rc = node_begin(t, s, w->o, &r);
    return rc == EXIT_OK ? submit(s, w->o, r, plan_joiner(t), false, NULL) : rc;
}

static int run_add(struct session *s, struct node_args *w)
{
    if (!find_endpoint(s, w, w->node))
        return endpoint_is_missing(w, w->node);
    return run_change(s, w, NODE_TASK_ADD);
}

static int run_drain(struct session *s, struct node_args *w)
{
    return run_change(s, w, NODE_TASK_DRAIN);
}

static int run_remove(struct session *s, struct node_args *w)
{
    int rc = run_change(s, w, NODE_TASK_REMOVE);
    if (rc == EXIT_OK && !w->o->simulate)
        key_advise_revoking(s->config, w->node, w->o->wait);
    return rc;
}

static int run_replace(struct session *s, struct node_args *w)
{
    if (!find_endpoint(s, w, w->other))
        return endpoint_is_missing(w, w->other);
    int rc = run_change(s, w, NODE_TASK_REPLACE);
    if (rc != EXIT_OK || w->o->simulate)
        return rc;
    /* A node that runs needs its key to hear the last map, and then deletes its shards. */
    if (w->o->wait && w->is_lost)
        key_revoke_lost(s->config, w->node);
    else
        key_advise_revoking(s->config, w->node, w->o->wait);
    return rc;
}

static int run_cancel(struct session *s, const struct options *o, uint32_t task)
{
    return submit(s, o, session_wait(oneid_node_cancel(s->client, task, 0)), 0, true, NULL);
}

/* --- listings --- */

static int run_nodes(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_nodes(s->client, true, 0));
    struct oneid_result *status = session_wait(oneid_status(s->client, 0));
    const struct oneid_map *m = oneid_result_map(r);
    int rc = result_check(r);
    if (m && o->json) {
        struct emit e = emit_begin(stdout);
        emit_unsigned(&e, "map_epoch", m->epoch);
        emit_unsigned(&e, "replicas", m->n_replicas);
        node_emit_nodes(&e, s, m, oneid_result_reports(status));
        emit_end(&e);
    } else if (m) {
        node_show_nodes(s, m, oneid_result_reports(status));
    }
    oneid_result_free(r);
    oneid_result_free(status);
    return rc;
}

/* The nodes' reports, if a task runs; else NULL. */
static struct oneid_result *ask_progress(struct session *s, const struct oneid_map *m)
{
    for (size_t i = 0; i < m->n_tasks && !interrupted(); i++) {
        if (task_is_running(m->tasks[i]))
            return session_wait(oneid_status(s->client, 0));
    }
    return NULL;
}

/* Shows the task with its progress, or adds that to the open object `e`. */
static void print_progress(struct emit *e, const struct oneid_map *m, const struct oneid_task *t,
                           const struct oneid_result *status)
{
    struct task_progress p = task_progress_from(m, oneid_result_reports(status), t);
    if (e) {
        task_progress_emit(e, t, &p);
    } else {
        node_show_task(t);
        node_show_progress(t, &p);
    }
}

static void print_tasks(struct session *s, const struct options *o, const struct oneid_map *m)
{
    struct oneid_result *status = ask_progress(s, m);
    struct emit e;
    if (m->n_tasks == 0 && !o->json)
        (void)printf("no tasks\n");
    for (size_t i = 0; i < m->n_tasks && !o->json; i++)
        print_progress(NULL, m, m->tasks[i], status);
    if (o->json) {
        e = emit_begin(stdout);
        emit_array(&e, "tasks");
        for (size_t i = 0; i < m->n_tasks; i++) {
            emit_object(&e, NULL);
            node_emit_task(&e, m->tasks[i]);
            print_progress(&e, m, m->tasks[i], status);
            emit_end(&e);
        }
        emit_end(&e);
        emit_end(&e);
    }
    oneid_result_free(status);
}

static int run_tasks(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_nodes(s->client, false, 0));
    const struct oneid_map *m = oneid_result_map(r);
    int rc = result_check(r);
    if (m)
        print_tasks(s, o, m);
    oneid_result_free(r);
    return rc;
}

static void print_moves(struct session *s, const struct options *o, const struct oneid_map *m,
                        const struct oneid_task *t)
{
    struct oneid_result *status = ask_progress(s, m);
    struct emit e;
    if (o->json) {
        e = emit_begin(stdout);
        node_emit_moves(&e, m, t);
        print_progress(&e, m, t, status);
        emit_end(&e);
    } else {
        print_progress(NULL, m, t, status);
        node_show_moves(m, t);
    }
    oneid_result_free(status);
}

static int show_and_wait(struct session *s, const struct options *o, const struct oneid_map *m,
                         const struct oneid_task *t)
{
    struct oneid_result *newest = NULL;
    if (!o->json || !o->wait)
        print_moves(s, o, m, t);
    (void)fflush(stdout);
    if (!o->wait)
        return EXIT_OK;
    int rc = node_wait(s, m, t->id, false, &newest);
    m = newest ? oneid_result_map(newest) : m;
    if (o->json || newest)
        print_moves(s, o, m, task_find(m, t->id));
    oneid_result_free(newest);
    return rc;
}

static int run_task(struct session *s, const struct options *o, uint32_t task)
{
    struct oneid_result *r = session_wait(oneid_nodes(s->client, false, 0));
    const struct oneid_map *m = oneid_result_map(r);
    int rc = result_check(r);
    const struct oneid_task *t = m ? task_find(m, task) : NULL;
    if (rc == EXIT_OK && !t) {
        complain("there is no task %u: oneidctl node tasks", task);
        rc = EXIT_PROBLEM;
    } else if (rc == EXIT_OK) {
        rc = show_and_wait(s, o, m, t);
    }
    oneid_result_free(r);
    return rc;
}

/* --- verbs --- */

static const struct verb {
    const char *name, *args;
    size_t least, most; /* number of arguments */
    /* Exactly one is set: the verb takes no argument, a task id, or node ids. */
    int (*show)(struct session *s, const struct options *o);
    int (*task)(struct session *s, const struct options *o, uint32_t task);
    int (*node)(struct session *s, struct node_args *w);
    size_t at_endpoint; /* index of the endpoint argument; 0: none */
    enum caution caution;
} VERBS[] = {
    {"list", "", 0, 0, run_nodes, NULL, NULL, 0, CAUTION_NONE},
    {"tasks", "", 0, 0, run_tasks, NULL, NULL, 0, CAUTION_NONE},
    {"task", "ID", 1, 1, NULL, run_task, NULL, 0, CAUTION_NONE},
    {"cancel", "ID", 1, 1, NULL, run_cancel, NULL, 0, CAUTION_NONE},
    {"add", "ID [ENDPOINT]", 1, 2, NULL, NULL, run_add, 2, CAUTION_NONE},
    {"drain", "ID", 1, 1, NULL, NULL, run_drain, 0, CAUTION_WARN},
    {"remove", "ID", 1, 1, NULL, NULL, run_remove, 0, CAUTION_REFUSE},
    {"replace", "OLD NEW [ENDPOINT]", 2, 3, NULL, NULL, run_replace, 3, CAUTION_WARN},
};

static const struct verb *find_verb(const char *name)
{
    for (size_t i = 0; i < sizeof VERBS / sizeof VERBS[0]; i++) {
        if (strcmp(VERBS[i].name, name) == 0)
            return &VERBS[i];
    }
    return NULL;
}

/* Parses the verb's arguments. False: they are invalid, and that was reported. */
static bool take_words(const struct options *o, const struct verb *v, struct node_args *w,
                       uint32_t *task)
{
    if (v->task) {
        *task = number_of(o, o->args[1], UINT32_MAX, "task");
        return *task != 0;
    }
    if (!v->node)
        return true;
    w->node = (uint16_t)number_of(o, o->args[1], UINT16_MAX, "node");
    if (w->node && v->least > 1)
        w->other = (uint16_t)number_of(o, o->args[2], UINT16_MAX, "node");
    if (v->at_endpoint && o->n_args > v->at_endpoint)
        w->endpoint = o->args[v->at_endpoint];
    return w->node && (v->least == 1 || w->other);
}

static int run_verb(const struct options *o, const struct verb *v)
{
    static struct task_plan plan;
    struct session s;
    struct node_args w = {.o = o, .plan = &plan};
    uint32_t task = 0;
    if (!take_words(o, v, &w, &task) || !plan_read_rate(&plan, o))
        return EXIT_USAGE;
    if (v->node && !may_leave(&w, v->caution)) {
        survey_close(&plan.survey);
        return EXIT_PROBLEM;
    }
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK)
        rc = v->show ? v->show(&s, o) : v->task ? v->task(&s, o, task) : v->node(&s, &w);
    session_close(&s);
    survey_close(&plan.survey);
    return rc;
}

static int run_node(const struct options *o)
{
    const struct verb *v = find_verb(o->args[0]);
    if (!v) {
        complain("node: unknown verb %.40s (try: oneidctl node --help)", o->args[0]);
        return EXIT_USAGE;
    }
    size_t n = o->n_args - 1;
    if (n < v->least || n > v->most) {
        complain("usage: oneidctl node %s %s", v->name, v->args);
        return EXIT_USAGE;
    }
    if (o->wait && v->show) {
        complain("node %s takes no --wait", v->name);
        return EXIT_USAGE;
    }
    if (plan_option_given(o) && !v->node) {
        complain("node %s takes no --rate, --simulate or --force", v->name);
        return EXIT_USAGE;
    }
    return run_verb(o, v);
}

static const struct command_option NODE_OPTIONS[] = {
    OPTION_FLAG("wait", wait,
                "wait until the task ends, with progress on standard error; the exit\n"
                "status says whether it succeeded"),
    OPTIONS_END};
static const char NODE_ABOUT[] =
    "  node list                        lists the nodes and their replicas\n"
    "  node add ID [ENDPOINT]           adds a node and gives it its share of replicas\n"
    "  node drain ID                    moves all replicas off a node; it stays in the cluster\n"
    "  node remove ID                   moves all replicas off a node, then removes it\n"
    "  node replace OLD NEW [ENDPOINT]  moves OLD's replicas to NEW, then removes OLD\n"
    "  node tasks                       lists node tasks and their progress\n"
    "  node task ID                     shows one task and its moving shards\n"
    "  node cancel ID                   reverts the unfinished moves of a task\n"
    "ENDPOINT is \"tcp://host:port\"; the default comes from the cluster file.\n"
    "A change begins a node task and returns at once. Repeating it names the same task.";
COMMAND(NODE_COMMAND, "node", "VERB",
        "Nodes: list, add, drain, remove, replace, tasks, task, cancel", .run = run_node,
        .n_args = 1, .takes_more = true, .about = NODE_ABOUT, .options = NODE_OPTIONS,
        .shared = PLAN_OPTIONS);
