/* The node's log behind a lock that loops, workers and the log thread get in the order in which
 * they ask. A holder does one transaction, or reads one piece. */
#ifndef FILES_SHARED_LOG_H
#define FILES_SHARED_LOG_H

#include <raft/replica.h>
#include <wal/wal.h>

#include <pthread.h>
#include <stdatomic.h>

struct shared_log {
    struct wal *wal; /* the holder's */
    bool
        has_new_remains; /* the holder's: RECORD_REMAINS may have been set since the scrub looked */
    _Atomic bool is_clean; /* no segment holds entries of a shard that has left */

    pthread_mutex_t lock; /* of the tickets */
    pthread_cond_t released;
    uint64_t next_ticket, served_ticket;
};

/* Takes the wal. */
void shared_log_init(struct shared_log *l, struct wal *wal);
/* Accepts a zeroed one. */
void shared_log_close(struct shared_log *l);

struct wal *shared_log_hold(struct shared_log *l);
/* False: another thread holds the log. */
bool shared_log_try_hold(struct shared_log *l);
void shared_log_release(struct shared_log *l);
/* A number that stays the same while one thread goes on holding the log. 0: it is free. */
uint64_t shared_log_holding(struct shared_log *l);

/* The holder. Commits the open transaction if `rc` is ERR_OK; else aborts it and returns `rc`. */
enum error_code shared_log_finish(struct shared_log *l, enum error_code rc, struct error *err);

/* Holds the log to read a piece: at most `*n` entries from index `from` on, and about 1 MiB. `*out`
 * is one allocation with their data, which the caller frees. `*n` is 0 at the end of the log and
 * after an error. Errors as wal_read's. */
enum error_code shared_log_read(struct shared_log *l, uint16_t shard, uint64_t from,
                                struct replica_entry **out, size_t *n, struct error *err);

#endif
