/* The last line of an export or an update in the audit log. */
#ifndef CTL_JOB_END_H
#define CTL_JOB_END_H

#include <audit/calls.h>

/* Waits for the router, also after Ctrl-C. Does nothing if the job has not begun. */
void job_end_send(struct oneid_client *c, const struct audited_job *job, uint64_t people,
                  bool is_complete);

#endif
