/* The names of node tasks and node states, and a task's JSON. task_progress.h has its progress. */
#ifndef HEALTH_TASKS_H
#define HEALTH_TASKS_H

#include <base/emit.h>
#include <oneid/admin.h>

const char *node_state_name(enum oneid_node_state state);
/* Also while it is being cancelled. */
bool task_is_running(const struct oneid_task *t);
/* "replace node 3 by node 5", "2 to 8 shards, 1 to 3 replicas" */
void task_describe(const struct oneid_task *t, char *out, size_t size);
/* "running, 3 of 12 shards done" */
void task_state(const struct oneid_task *t, char *out, size_t size);
/* Writes the fields into an open object. */
void node_emit_task(struct emit *e, const struct oneid_task *t);

#endif
