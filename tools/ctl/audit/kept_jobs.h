/* Reads the jobs that the routers keep beside their audit logs, and shows them. */
#ifndef CTL_KEPT_JOBS_H
#define CTL_KEPT_JOBS_H

#include "session.h"

#include <base/emit.h>

#include <jansson.h>

struct kept_jobs {
    uint64_t only; /* 0: all jobs */
    /* Gets a job's One-IDs, in parts and with repeats. False: it has reported a problem. */
    bool (*on_people)(void *ctx, json_t *job, const uint64_t *people, size_t n);
    void *ctx;
    /* By id: a job's first line, with the `people` and the `outcome` of its end. The caller frees
     * it. */
    json_t *all;
};

/* Asks each router of the session. False: something is missing, which has been reported. */
bool kept_jobs_read(struct kept_jobs *k, const struct session *s, const struct options *o);
/* Empty if the job lacks it. */
const char *kept_job_text(const json_t *job, const char *key);
void kept_job_show(FILE *out, const json_t *job);
void kept_job_emit(struct emit *e, const char *key, const json_t *job);

#endif
