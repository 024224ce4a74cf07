/* The reports of nodes and routers, and commands to replicas (admin.h). */
#ifndef CLIENT_STATUS_H
#define CLIENT_STATUS_H

#include "result.h"

extern const struct result_type REPORTS_RESULT;

#endif
