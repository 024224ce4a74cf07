/* The shards of one loop. A turn steps only those that an event concerns or that are due. */
#ifndef CORE_LOOP_H
#define CORE_LOOP_H

#include "shard/shard.h"

/* Times are monotonic. */
struct loop {
    struct turn turn;
    uint16_t n_loops;
    size_t n; /* shards; id / n_loops is a shard's place in the two arrays */
    struct shard **shards;
    msec_t *due;    /* of their next steps */
    size_t first;   /* the shard that is stepped first: the one behind the last long page */
    msec_t beat_ms; /* the next beat */
    uint64_t epoch, saved_epoch; /* that all shards have seen */
    uint64_t tables_news;        /* likewise */
};

void loop_init(struct loop *l, struct board *board, uint16_t number, uint16_t n_loops,
               struct node_limits limits);
void loop_close(struct loop *l);
/* After turn_start. Takes an event. */
void loop_take(struct loop *l, struct mail *m);
/* Steps the shards and ends the turn. Returns when the next one is due. */
msec_t loop_step(struct loop *l);
/* Only for loop 0. NULL: the node has none, or the loop does not have it now. */
const struct state *loop_state_of_shard_0(const struct loop *l);
bool loop_is_drained(const struct loop *l);

#endif
