/* The bounds of the messages of audit.proto. */
#ifndef PROTO_AUDIT_JOB_H
#define PROTO_AUDIT_JOB_H

#include <oneid/v1/audit.pb-c.h>
#include <proto/generated.h>

enum {
    AUDIT_JOB_BYTES = 64 << 10,
    AUDIT_JOB_NAMES = 64,  /* its namespaces; also its changes */
    AUDIT_JOB_VALUE = 256, /* bytes of a change's value; a longer one is not shown */
    AUDIT_QUERY_JOBS = 256
};

#define ACCESS_KIND(name) ONEID__V1__AUDIT_ACCESS_KIND__AUDIT_ACCESS_##name

#endif
