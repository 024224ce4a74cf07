/* A router's gather and three shards with real indexes, beside a plain list of their members. */
#ifndef TESTS_REPORT_RIG_H
#define TESTS_REPORT_RIG_H

#include "node/index_rig.h"

#include <base/rng.h>
#include <count/gather.h>
#include <oneid/v1/report.pb-c.h>

enum { SHARDS = 3, DEADLINE_MS = 10000, NONE = -1 };

struct member {
    one_id id;
    int city, nickname; /* "c7", "n7", or NONE */
    bool has_score;
    int64_t score, points, growth;
};

struct world {
    struct rig *shards[SHARDS];
    struct catalogue *catalogues[SHARDS], *known; /* `known`: the router's */
    struct member *members;
    size_t n_members;
    struct rng rng;
    /* May change the world before a shard gets its n-th query, from 1. False: it stays silent. */
    bool (*before_query)(struct world *w, shard_id shard, unsigned n);
    unsigned n_queries[SHARDS];
    unsigned n_too_large; /* shard 0 refuses so many queries, as if they had too many groups */
    size_t split_at; /* the last shard joins the gather after so many commands; 0: it is there */
    struct crossings crossings; /* of shard 0 */
    struct grant *grant;        /* of the key that asks */
    msec_t now;
    struct gather *gather;
    const struct response *answer;
    struct arena arena;
};

struct question {
    const char *expr, *by, *measures, *sort; /* `expr` NULL: true */
    const char *of, *during, *where;
    bool ascending;
    uint32_t limit;
};

/* For cmocka; *state is a struct world. */
int world_setup(void **state);
int world_teardown(void **state);

/* Gives it the next One-ID. */
void world_add(struct world *w, shard_id shard, struct member m);
void world_set_points(struct world *w, struct member *m, int64_t points);
static inline shard_id world_shard_of(const struct member *m)
{
    return (shard_id)(m->id % SHARDS);
}
/* Only at this shard. */
void world_define(struct world *w, shard_id shard, const char *trait, const char *text);

/* The answer lives until the next question. */
const struct response *world_ask(struct world *w, enum request_type type, struct question q);
/* Fails the test on an error. */
const Oneid__V1__ReportTable *world_report(struct world *w, struct question q);
/* "-": no value. */
const char *world_cell(struct world *w, const Oneid__V1__ReportTable *t, size_t row, size_t column);
/* As "a,1;b,2". */
const char *world_text(struct world *w, struct question q);

#endif
