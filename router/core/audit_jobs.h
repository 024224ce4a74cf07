/* Exports and updates in the audit log (docs/reference/audit-jobs.md). The router keeps no state of
 * a job in memory: each page describes it, and its files show whether it has begun here. */
#ifndef ROUTE_AUDIT_JOBS_H
#define ROUTE_AUDIT_JOBS_H

#include "schemas.h"

#include <proto/request.h>

/* The job of one request, until its answer. */
struct audit_job;

/* Is the request part of a job? */
bool audit_job_is_in(const struct request *q);
/* `*out` is NULL if it is not. ERR_INVALID, ERR_NOMEM. */
enum error_code audit_job_open(const struct request *q, struct audit_job **out, struct error *err);
/* Accepts NULL. */
void audit_job_close(struct audit_job *job);

/* Notes a successful answer before it leaves. `job` is NULL for rows that belong to none. After
 * ERR_IO the answer must be withheld. */
enum error_code audit_job_note(const struct schemas *schemas, const struct router_client *who,
                               enum request_type type, const struct audit_job *job,
                               const struct response *answer, struct error *err);

#endif
