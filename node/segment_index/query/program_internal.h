/* An expression compiled for one query. Names are resolved to sets and columns, and each
 * conjunction has its cheap and selective terms first. A program lives in the query's arena and is
 * valid while the query is inside the gate. */
#ifndef SEGMENT_INDEX_PROGRAM_INTERNAL_H
#define SEGMENT_INDEX_PROGRAM_INTERNAL_H

#include "core.h"
#include "reg.h"

enum node_kind {
    NODE_CONST,     /* truth */
    NODE_SET,       /* in `sets[0]` */
    NODE_UNION,     /* in any of `sets` */
    NODE_EXISTS,    /* `column` has a value */
    NODE_RANGE,     /* the column's value is in (negate: outside) lo..hi; absent ones: `absent` */
    NODE_AGGREGATE, /* likewise the value of `aggregate` */
    NODE_SEEN,      /* `seen` has day_from or a later day */
    NODE_MEASURE,   /* `test` holds */
    NODE_AND,
    NODE_OR,
    NODE_NOT,
};

/* The cost of a node per chunk, by order of magnitude. */
enum node_cost { COST_SET, COST_COLUMN, COST_METRIC };

struct aggregate;
struct measure_test;
struct formula_scratch;
struct folded;

struct node {
    enum node_kind kind;
    enum node_cost cost;
    uint64_t estimate; /* members that satisfy it, roughly */
    uint32_t regs;     /* scratch registers that its subtree needs at once */
    bool truth, negate, absent;
    struct node **children;
    size_t n_children;
    const struct set **sets;
    size_t n_sets;
    const struct column *column;
    int64_t lo, hi;
    struct aggregate *aggregate;
    int64_t day_from;
    const struct recency *seen;
    struct measure_test *test;
    bool is_remembered; /* under `key`; it then has two more `regs` */
    struct remembered_key key;
    const struct expr *source; /* the source term; NULL for an operator, or for combined terms,
                                  which are then its children */
    uint32_t id;               /* below the program's number of nodes */
};

/* Statistics of a node over the chunks so far, for explain. */
struct node_trace {
    uint32_t chunks, emptied, decided, probed;
    uint64_t nanoseconds;
};

enum error_code program_compile(const struct core *c, const struct index_query *q,
                                struct arena *arena, struct node **out, struct error *err);
/* One more than the greatest node id of a program. */
uint32_t program_size(const struct node *root);

/* Scratch space for evaluating the programs given to run_init, one at a time. */
struct run {
    const struct core *core;
    const struct kernels *kernels;
    struct reg *result; /* of the last chunk */
    struct reg *regs;
    struct folded *folded; /* of a NODE_AGGREGATE; NULL before the first */
    /* Checked between chunks, and within a chunk after RUN_WORK_MAX. */
    msec_t deadline_mono_ms;
    const bool *cancelled;
    bool (*must_yield)(void *ctx);
    void *yield_ctx;
    uint64_t rows_read;               /* of event metrics, in all */
    uint32_t work;                    /* since the last check; see RUN_WORK_MAX */
    enum error_code stopped;          /* why evaluation stopped; the result is then undefined */
    struct formula_scratch *formulas; /* NULL before the first measure */
    struct node_trace *trace;         /* by node id; NULL: no tracing */
};

/* Uses the query's deadline and cancellation, and skips NULL roots. ERR_NOMEM. run_close accepts a
 * half-built run. */
enum error_code run_init(struct run *r, const struct core *c, const struct index_query *q,
                         struct node *const *roots, size_t n_roots, struct error *err);
void run_close(struct run *r);
/* Counts words and rows that were read; true if evaluation must stop. */
bool run_is_stopped(struct run *r, uint32_t work);
/* ERR_OK, or ERR_TIMEOUT or ERR_CANCELLED if the query must stop. */
enum error_code run_check(struct run *r, struct error *err);
/* The live members of a chunk that satisfy the program, in r->result; false: none. */
bool run_chunk(struct run *r, const struct node *root, uint32_t chunk);
/* Counts those members; r->result is then undefined. */
uint32_t run_count_chunk(struct run *r, const struct node *root, uint32_t chunk);
/* Like run_chunk, for the positions in `among` alone. */
bool run_chunk_among(struct run *r, const struct node *root, uint32_t chunk, const uint64_t *among);
/* Keeps those of any candidates that satisfy the node; false: none. Uses n->regs of `scratch`. */
bool run_refine(struct run *r, const struct node *n, uint32_t chunk, struct reg *reg,
                struct reg *scratch);

#endif
