/* The reports of nodes and routers, and commands to replicas (admin.h). */
#ifndef CLIENT_STATUS_H
#define CLIENT_STATUS_H

#include "result.h"

#include <proto/status.h>

extern const struct result_type REPORTS_RESULT;

const struct oneid_ignored *const *
status_ignored_rows(struct builder *b, Oneid__V1__StatusIgnored *const *rows, size_t n);

#endif
