/* The segment index's part of a checkpoint. */
#ifndef SHELL_INDEX_JOBS_H
#define SHELL_INDEX_JOBS_H

#include "threads/process.h"

/* Makes the index durable as state_freeze asked. ERR_BUSY: it is being rebuilt. Other failures were
 * logged. */
enum error_code index_jobs_save(struct process *p, const struct mail *m);
/* As index_verify. Damage is only logged: the replica refills the index by itself. */
void index_jobs_verify(struct process *p, shard_id shard, const struct state *s,
                       bool (*is_wanted)(void *ctx), void *ctx);

#endif
