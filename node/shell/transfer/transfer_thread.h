/* Serves copies of this node's states to other nodes, and fetches theirs: the shell around
 * node/core/transfer. */
#ifndef COPIES_TRANSFER_THREAD_H
#define COPIES_TRANSFER_THREAD_H

#include "threads/process.h"

struct transfer_thread;

/* Keeps the complete copies of shards that the board's map has here, and deletes the others. Close
 * `*out` after a failure, too. */
enum error_code transfer_thread_open(struct process *p, struct transfer_thread **out,
                                     struct error *err);
/* Waits for copies that are being made or checked, and ends the thread. Unfinished FETCHes do not
 * come back, and later mail is ignored. Accepts NULL. */
void transfer_thread_stop(struct transfer_thread *t);
/* Stops it first. Accepts NULL. */
void transfer_thread_close(struct transfer_thread *t);
/* Any thread. Takes a SERVE_COPY, CANCEL_FETCH or FETCH. A shard has one FETCH at a time. */
void transfer_thread_put(struct transfer_thread *t, struct mail *m);

#endif
