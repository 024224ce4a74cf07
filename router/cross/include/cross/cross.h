/* One pass of the cross-check (docs/internals/cross-check.md), as a core. Its driver takes calls
 * from it and brings their replies: a router, or a program that has the machines of all shards.
 * The functions abort when memory runs out. */
#ifndef CROSS_CROSS_H
#define CROSS_CROSS_H

#include <cluster/map.h>
#include <oneid/v1/cross.pb-c.h>
#include <proto/command.h>

enum { CROSS_CALLS = 256 };

enum cross_mode {
    CROSS_SCREEN, /* reads the sums of the shards' checks, and goes on to FIND if they disagree */
    CROSS_FIND,   /* reads every record, barrier and index entry */
    CROSS_MEND    /* the same, and mends. A mend may uncover more, so passes must follow */
};

struct cross_options {
    const struct cluster_map *map; /* kept, like the schema. If it grows, free the pass at once */
    const struct schema *schema;
    enum cross_mode mode;
    uint32_t page_rows;
    /* The finding lives until the callback returns. */
    void (*on_finding)(void *ctx, const Oneid__V1__CrossFinding *f);
    void *ctx;
};

struct cross_call {
    uint32_t number; /* below CROSS_CALLS; used again after its reply */
    shard_id shard;
    struct command command; /* safe to repeat. The driver sets the age of a CHECK */
};

struct cross_outcome {
    bool is_over;
    uint64_t found;
    uint64_t postponed; /* MEND: broken, but busy. The next pass should wait for the sweeps */
    struct error error; /* why the pass has ended early */
};

struct cross;

struct cross *cross_new(const struct cross_options *o);
/* Accepts NULL. */
void cross_free(struct cross *x);
/* The next call to make, which lives until its reply. NULL: none, until a reply comes. */
struct cross_call *cross_next(struct cross *x);
/* Exactly once for each call. Any error ends the pass, so the driver retries first. */
void cross_reply(struct cross *x, uint32_t number, const struct reply *r);
const struct cross_outcome *cross_outcome(const struct cross *x);

#endif
