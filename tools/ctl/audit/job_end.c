#include "job_end.h"

#include "session.h"

void job_end_send(struct oneid_client *c, const struct audited_job *job, uint64_t people,
                  bool is_complete)
{
    if (!job->has_begun)
        return;
    struct oneid_result *r = oneid_wait(audited_end(c, job, people, is_complete));
    if (is_complete && oneid_result_code(r) != ONEID_OK)
        complain("note: the job is complete, but the audit log may show it as unfinished: %s",
                 oneid_result_text(r));
    oneid_result_free(r);
}
