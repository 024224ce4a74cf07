#ifndef FEED_SQL_BATCH_H
#define FEED_SQL_BATCH_H

#include "paging.h"

/* Keys that wait for their turn. */
struct tracker_batch {
    struct key_list list;
    size_t at; /* the earlier ones are done */
};

static inline size_t tracker_batch_left(const struct tracker_batch *b)
{
    return b->list.n - b->at;
}

#endif
