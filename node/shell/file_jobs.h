/* The jobs that open, replace or delete a replica's files, after the log has done its part. */
#ifndef HOST_FILE_JOBS_H
#define HOST_FILE_JOBS_H

#include "files/shared_log.h"
#include "threads/process.h"

/* On a worker. Takes an OPEN, INSTALL or REMOVE, and gives it back to the loop. */
void file_jobs_run(struct process *p, struct shared_log *log, struct mail *m);

#endif
