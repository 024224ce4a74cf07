/* The segment index's part of a checkpoint. */
#ifndef SHELL_INDEX_JOBS_H
#define SHELL_INDEX_JOBS_H

#include "threads/process.h"

/* Makes the index durable as state_freeze asked. False: it failed, which was logged. */
bool index_jobs_save(struct process *p, const struct mail *m);

#endif
