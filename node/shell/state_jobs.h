/* The jobs that work on an open state (turn/mail.h). Each function runs on a worker, takes its job,
 * and gives it back to the loop. */
#ifndef HOST_STATE_JOBS_H
#define HOST_STATE_JOBS_H

#include "readers.h"

void state_jobs_apply(struct process *p, struct readers *readers, struct mail *m);
/* The caller posts this one. */
void state_jobs_checkpoint(struct process *p, struct mail *m);
void state_jobs_fold(struct process *p, struct mail *m);
void state_jobs_retire(struct process *p, struct mail *m);
void state_jobs_find_copies(struct process *p, struct mail *m);
void state_jobs_find_foreign(struct process *p, struct mail *m);

#endif
