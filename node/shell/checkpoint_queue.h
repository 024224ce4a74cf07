/* The checkpoints that run or wait for a thread, in order; at most one of a shard. Each trickles
 * until it is urgent (store_urgency), so an urgent one passes its urgency on to those ahead of it.
 * Any thread. */
#ifndef HOST_CHECKPOINT_QUEUE_H
#define HOST_CHECKPOINT_QUEUE_H

#include <base/bytes.h>
#include <store/store.h>

#include <pthread.h>

/* Zero it, and initialise `lock`. */
struct checkpoint_queue {
    pthread_mutex_t lock;
    struct buf stores; /* struct store *, oldest first; borrowed */
};

void checkpoint_queue_close(struct checkpoint_queue *q);
/* The store stays open until it is removed. */
void checkpoint_queue_add(struct checkpoint_queue *q, struct store *store);
void checkpoint_queue_remove(struct checkpoint_queue *q, const struct store *store);
/* Call it often: a checkpoint may become urgent while it waits. */
void checkpoint_queue_hurry(struct checkpoint_queue *q);

#endif
