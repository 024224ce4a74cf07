/* Shows, submits and waits for node tasks. */
#ifndef CTL_NODE_H
#define CTL_NODE_H

#include "session.h"

#include <base/emit.h>
#include <health/task_progress.h>
#include <health/tasks.h>

/* --- node.c --- */
/* Waits for a call that begins a task, prints the task, and obeys --wait. With --json the task goes
 * into the open object `e`, under the key "task". Ctrl-C ends the wait, not the task. */
int node_submit(struct session *s, const struct options *o, struct oneid_call *call,
                struct emit *e);

/* --- node_show.c --- */
/* NULL: the map has none of that id. */
const struct oneid_task *task_find(const struct oneid_map *m, uint32_t id);

void node_show_task(const struct oneid_task *t);
/* A line below the task's; none once it has ended. */
void node_show_progress(const struct oneid_task *t, const struct task_progress *p);
/* Shows the moving shards of a task, and its splits. */
void node_show_moves(const struct oneid_map *m, const struct oneid_task *t);
void node_emit_moves(struct emit *e, const struct oneid_map *m, const struct oneid_task *t);
/* `status` says which nodes answer; it may be NULL. */
void node_show_nodes(struct session *s, const struct oneid_map *m,
                     const struct oneid_reports *status);
void node_emit_nodes(struct emit *e, struct session *s, const struct oneid_map *m,
                     const struct oneid_reports *status);

/* --- node_wait.c --- */
/* Waits until the task ends. EXIT_OK if it is done or, with `cancelled`, cancelled. `m` must
 * contain the task. `*newest`: the result with the newest map that has it, which the caller frees;
 * NULL: that is `m`. */
int node_wait(struct session *s, const struct oneid_map *m, uint32_t task, bool cancelled,
              struct oneid_result **newest);

#endif
