/* How far a node task has come: a pure function of the map and the nodes' reports. */
#ifndef HEALTH_TASK_PROGRESS_H
#define HEALTH_TASK_PROGRESS_H

#include <base/emit.h>
#include <health/cluster_status.h>

/* Of several replicas that are at different steps, the first step in this order counts. */
#define TASK_STEPS(X)                                                                              \
    X(COPYING, "copying")                                                                          \
    X(INSTALLING, "installing")                                                                    \
    X(PREPARING, "preparing")                                                                      \
    X(CATCHING_UP, "catching_up")                                                                  \
    X(WAITING, "waiting")                                                                          \
    X(SETTLING, "settling")                                                                        \
    X(AWAITING_LISTINGS, "awaiting_listings")                                                      \
    X(FORKING, "forking")                                                                          \
    X(PRUNING, "pruning")                                                                          \
    X(REVERTING, "reverting")                                                                      \
    X(NONE, "none")

enum task_step {
#define X(name, text) STEP_##name,
    TASK_STEPS(X)
#undef X
};

struct task_progress {
    double share;                     /* 0 to 1 */
    uint64_t bytes_done, bytes_total; /* of its copies, estimated from the shards' present size */
    uint64_t rate;                    /* bytes a second that its copies get now */
    int64_t left_ms;                  /* at its pace so far; -1: not known */
    enum task_step step;              /* NONE: it has ended, or nothing is known */
    uint16_t shard, node;             /* of the step; node 0: none */
    uint16_t child;                   /* the step belongs to a split of `shard`; 0: it does not */
    unsigned pace;                    /* the lowest of its shards, in per cent */
    bool is_behind;                   /* it cannot catch up, at `shard` and `node` */
    int64_t behind_ms;                /* then the lag; 0: the log has outrun the new replica */
    uint32_t attempt;                 /* at that split, from 1 */
};

struct task_progress_text {
    char text[200];
};

/* `v` has the map of the task. Without reports, only whole shards count. */
struct task_progress task_progress_of(const struct cluster_status *v, const struct oneid_task *t);
/* The same from one router's answers. `status` may be NULL. */
struct task_progress task_progress_from(const struct oneid_map *m,
                                        const struct oneid_reports *status,
                                        const struct oneid_task *t);

/* "42 %, 1.2 GiB of 3.0 GiB, 38.0 MiB/s, 2 min left" */
struct task_progress_text task_progress_figures(const struct task_progress *p);
/* "splitting shard 1 into 1 and 5: copying to node 4"; "": no step. */
struct task_progress_text task_step_text(const struct task_progress *p);
/* Adds the key `progress`, unless the task has ended. */
void task_progress_emit(struct emit *e, const struct oneid_task *t, const struct task_progress *p);

#endif
