/* Rounds over a shard's fragments that delete what has outlived its time. */
#ifndef PROFILES_FORGETTING_H
#define PROFILES_FORGETTING_H

#include <base/clock.h>
#include <proto/command.h>

struct machine;

#define FORGETTING_NEVER INT64_MAX

struct forgetting {
    uint64_t left;  /* the round has yet to visit the handles from this one down to 1 */
    msec_t next_ms; /* no step before this */
    /* Nothing that this round has visited, or that was written since it began, expires before this
     * day. The next round waits for it. */
    int64_t due_day;
    bool has_walk_ins; /* the shard has ever had one, so a round also visits the profiles */
    one_id visited;    /* the round has yet to visit the profiles behind this one; 0: none */
};

void forgetting_load(struct machine *m);
/* Something was stored that expires on `day`. */
void forgetting_expect(struct machine *m, int64_t day);
/* The same for a new walk-in; `day` may be FORGETTING_NEVER. */
void forgetting_expect_walk_in(struct machine *m, int64_t day);
/* After the schema or the rules have changed: anything may have expired. */
void forgetting_reconsider(struct machine *m);
/* EXPIRE. */
void forgetting_step(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out);

#endif
