/* The jobs that work on an open state (turn/mail.h). Each function runs on a worker, takes its job,
 * and gives it back to the loop. */
#ifndef HOST_STATE_JOBS_H
#define HOST_STATE_JOBS_H

#include "threads/process.h"

void state_jobs_apply(struct process *p, struct mail *m);
/* The caller posts this one. */
void state_jobs_checkpoint(struct process *p, struct mail *m);
void state_jobs_rewrite(struct process *p, struct mail *m);
void state_jobs_find_copies(struct process *p, struct mail *m);
/* These return the descriptor of a deleted file, which the caller closes, or -1. */
int state_jobs_finish_rewrite(struct process *p, struct mail *m);
int state_jobs_cancel_rewrite(struct process *p, struct mail *m);

#endif
