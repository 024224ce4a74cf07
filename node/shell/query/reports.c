#include "reports.h"

enum error_code reports_run_round(struct query_run *r, struct reply *out)
{
    (void)out;
    return error_set(&r->err, ERR_CONFLICT, "this node computes no reports");
}

enum error_code reports_run_top(struct query_run *r, struct reply *out)
{
    return reports_run_round(r, out);
}
