/* Scrubs the node's log between its transactions, for all shards that wait for that. A new reason
 * starts the scrub again, because the new segments may have the entries that were just dropped. A
 * shard asks once and then waits, so the scrub comes to an end. It belongs to the log thread. */
#ifndef HOST_LOG_SCRUB_H
#define HOST_LOG_SCRUB_H

#include "files/shared_log.h"
#include "threads/process.h"

struct log_scrub {
    /* The owner sets these two and zeroes the rest. */
    struct process *process;
    struct shared_log *log;
    struct mails waiting; /* SCRUB_LOG */
    bool has_new_reason;
    bool has_remains; /* segments hold entries of a shard that has left */
    msec_t again_ms;  /* monotonic: after a failure */
};

/* Takes a SCRUB_LOG. */
void log_scrub_add(struct log_scrub *s, struct mail *m);
/* The caller holds the log. Returns the milliseconds until the next step; -1: there is none. */
long log_scrub_step(struct log_scrub *s);
void log_scrub_close(struct log_scrub *s);

/* Logs the failure of any step of a scrub. Any thread. */
void log_scrub_postponed(const struct process *p, const struct error *err);

#endif
