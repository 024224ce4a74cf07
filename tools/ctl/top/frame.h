/* One picture of `top`: a pure function of two looks at the cluster. */
#ifndef CTL_FRAME_H
#define CTL_FRAME_H

#include <health/task_progress.h>

/* Rates are for a second. A figure that is not known is NAN. */
struct top_traffic {
    const char *kind;
    double requests, errors, p50_ms, p99_ms;
};

struct top_node {
    uint16_t node;
    const struct oneid_node *report; /* NULL: it does not answer */
    const char *state;
    bool is_troubled;
    uint32_t leads;
    double events, reads; /* of the shards that it leads; of all its replicas */
    uint64_t bytes, memory, fetch_rate;
};

struct top_shard {
    uint16_t shard, leader;             /* 0: none */
    const struct oneid_replica *report; /* NULL: no replica answers */
    const char *state;
    bool is_troubled;
    uint32_t voters, voters_up;
    uint64_t lag; /* of the voter that is furthest behind */
    double events, reads;
};

struct top_task {
    const struct oneid_task *task;
    struct task_progress progress;
};

enum { TOP_KINDS_MAX = 8, TOP_TASKS_MAX = 32 };

/* Borrows from the later look. Nodes and shards are sorted: troubled first, then the busiest. */
struct top_frame {
    int64_t time_ms;
    size_t n_routers, routers_up, nodes_up;
    size_t shards_all, shards_led; /* without a child */
    const char *silence;           /* why no router answers; NULL: one does */
    struct top_traffic traffic[TOP_KINDS_MAX];
    struct top_task tasks[TOP_TASKS_MAX];
    struct top_node nodes[CLUSTER_NODES_MAX];
    struct top_shard shards[CLUSTER_SHARDS_MAX];
    size_t n_traffic, n_tasks, n_nodes, n_shards;
};

/* `before` may be NULL: then there are no rates. */
void top_frame_of(const struct cluster_status *now, const struct cluster_status *before,
                  struct top_frame *out);

/* --- frame_show.c --- */
/* 0: any. */
struct top_size {
    size_t columns, lines, rows; /* rows: of each table */
};
/* Appends lines of printable ASCII, each with its line end. */
void top_frame_show(const struct top_frame *f, struct top_size size, struct buf *out);
/* Writes one object. */
void top_frame_emit(const struct top_frame *f, size_t rows, struct emit *e);

#endif
