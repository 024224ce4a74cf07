/* Walks a shard's state for CHECK: on a view of the last checkpoint, with a machine of its own. */
#ifndef HOST_CHECK_JOB_H
#define HOST_CHECK_JOB_H

#include "threads/process.h"

/* On a worker. Takes a CHECK, and gives it back to the loop. A damaged file restarts the process.
 */
void check_job_run(struct process *p, struct mail *m);

#endif
