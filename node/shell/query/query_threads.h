/* Threads that answer segment queries from the shards' indexes, beside the loops. */
#ifndef QUERY_QUERY_THREADS_H
#define QUERY_QUERY_THREADS_H

#include "threads/process.h"

struct query_threads;

/* Close `*out` after a failure, too. */
enum error_code query_threads_open(struct process *p, struct query_threads **out,
                                   struct error *err);
/* Cancels running queries, refuses waiting and later ones, and ends the threads. Accepts NULL. */
void query_threads_stop(struct query_threads *q);
/* Stops them first. Accepts NULL. */
void query_threads_close(struct query_threads *q);
/* Any thread. Takes a QUERY or CANCEL_QUERY. */
void query_threads_put(struct query_threads *q, struct mail *m);

#endif
