/* The handlers of the queries REPORT and TOP. */
#ifndef QUERY_REPORTS_H
#define QUERY_REPORTS_H

#include "query.h"

enum error_code reports_run_round(struct query_run *r, struct reply *out);
enum error_code reports_run_breakdown(struct query_run *r, struct reply *out);
enum error_code reports_run_top(struct query_run *r, struct reply *out);

#endif
