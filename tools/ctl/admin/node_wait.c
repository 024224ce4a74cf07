#include "interrupt.h"
#include "node.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { POLL_MS = 500, LOOK_POLLS = 4, REPEAT_LOOKS = 5 };

static void rest(void)
{
    struct timespec t = {.tv_sec = 0, .tv_nsec = POLL_MS * 1000000L};
    (void)nanosleep(&t, NULL);
}

/* The last progress printed; a new line is printed when it changes. */
struct wait_state {
    uint32_t task;
    uint64_t epoch; /* newest seen; a router may have an older map */
    enum oneid_task_state state;
    uint32_t left;
    bool any, silent;
    unsigned polls, looks; /* looks: since the last line of figures */
    struct task_progress_text step;
};

static void print_progress(struct wait_state *t, const struct oneid_task *task)
{
    char what[64], state[64];
    if (t->any && t->state == task->state && t->left == task->left)
        return;
    t->any = true;
    t->state = task->state;
    t->left = task->left;
    task_describe(task, what, sizeof what);
    task_state(task, state, sizeof state);
    (void)fprintf(stderr, "task %u: %s: %s\n", task->id, what, state);
}

/* Asks the nodes now and then. Prints a line for each step, and again while one lasts. */
static void print_figures(struct session *s, struct wait_state *t, const struct oneid_map *m)
{
    const struct oneid_task *task = task_find(m, t->task);
    if (!task || task->state != ONEID_TASK_RUNNING || ++t->polls % LOOK_POLLS != 0)
        return;
    struct oneid_result *r = session_wait(oneid_status(s->client, 0));
    struct task_progress p = task_progress_from(m, oneid_result_reports(r), task);
    struct task_progress_text step = task_step_text(&p);
    oneid_result_free(r);
    if (!step.text[0] || (strcmp(step.text, t->step.text) == 0 && ++t->looks < REPEAT_LOOKS))
        return;
    t->step = step;
    t->looks = 0;
    (void)fprintf(stderr, "task %u: %s; %s\n", task->id, task_progress_figures(&p).text, step.text);
}

static bool has_ended(const struct oneid_task *t)
{
    return t->state == ONEID_TASK_DONE || t->state == ONEID_TASK_CANCELLED;
}

/* True if the wait is over; `*rc` is then the exit status. */
static bool is_over(struct wait_state *t, const struct oneid_map *m, bool cancelled, int *rc)
{
    if (m->epoch < t->epoch)
        return false;
    t->epoch = m->epoch;
    const struct oneid_task *task = task_find(m, t->task);
    if (!task) {
        complain("task %u is no longer in the map, which keeps the newest 32", t->task);
        *rc = EXIT_PROBLEM;
        return true;
    }
    print_progress(t, task);
    if (!has_ended(task))
        return false;
    bool as_wanted = task->state == (cancelled ? ONEID_TASK_CANCELLED : ONEID_TASK_DONE);
    if (!as_wanted)
        complain("task %u was %s", t->task, cancelled ? "done before" : "cancelled");
    *rc = as_wanted ? EXIT_OK : EXIT_PROBLEM;
    return true;
}

/* False: a retry will not help. Reports an outage once. */
static bool may_retry(struct wait_state *t, const struct oneid_result *r)
{
    if (!t->silent)
        complain("cannot get the progress of task %u: %s", t->task, oneid_result_text(r));
    t->silent = true;
    return oneid_is_retryable(oneid_result_code(r));
}

int node_wait(struct session *s, const struct oneid_map *m, uint32_t task, bool cancelled,
              struct oneid_result **newest)
{
    *newest = NULL;
    struct wait_state t = {.task = task, .epoch = m->epoch};
    int rc = EXIT_PROBLEM;
    bool over = is_over(&t, m, cancelled, &rc);
    while (!over && !interrupted()) {
        rest();
        struct oneid_result *r = session_wait(oneid_nodes(s->client, true, 0));
        const struct oneid_map *now = oneid_result_map(r);
        if (now) {
            t.silent = false;
            over = is_over(&t, now, cancelled, &rc);
            print_figures(s, &t, now);
        } else if (!interrupted() && !may_retry(&t, r)) {
            over = true;
        }
        bool is_newest = now && now->epoch == t.epoch && task_find(now, task);
        oneid_result_free(is_newest ? *newest : r);
        *newest = is_newest ? r : *newest;
    }
    if (!over)
        complain("task %u is still running: oneidctl node task %u --wait", task, task);
    return rc;
}
