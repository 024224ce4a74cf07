/* The kinds of requests, and their weights in a run. */
#ifndef LOAD_MIX_H
#define LOAD_MIX_H

#include <base/error.h>
#include <base/rng.h>

enum op {
    OP_INGEST,  /* the next event of the generated stream */
    OP_UPDATE,  /* an unplanned event for an existing person */
    OP_GET,     /* a profile by identity */
    OP_RESOLVE, /* a One-ID by identity */
    OP_COUNT,   /* a segment count */
    OP_CREATE,  /* the first event of a person outside the plan */
    OP_MERGE,   /* an event that merges such a person into an existing one */
    OP_KINDS
};

const char *op_name(enum op op);
/* OP_KINDS: unknown name. */
enum op op_of_name(const char *name, size_t len);

struct mix {
    uint32_t weight[OP_KINDS]; /* 0: not in the mix */
    uint64_t total;
};

/* Parses "ingest=70,get=25,count=5". The weights need not add up to 100. ERR_USAGE. */
enum error_code mix_parse(const char *text, struct mix *out, struct error *err);
struct mix mix_of_one(enum op op);
/* Draws a kind with a probability proportional to its weight. */
enum op mix_draw(const struct mix *m, struct rng *r);

#endif
