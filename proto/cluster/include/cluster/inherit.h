/* An event's `inherit`: the fields that default to the buyer's traits
 * (docs/reference/commission.md). */
#ifndef CLUSTER_INHERIT_H
#define CLUSTER_INHERIT_H

#include <cluster/schema.h>

/* Both are enums. */
struct inherit_pair {
    const struct schema_field *field;
    const struct schema_trait *trait;
};

struct inherit {
    struct inherit_pair pairs[EVENT_FIELDS_MAX];
    size_t n;
    int32_t from; /* records of earlier days inherit nothing */
};

#endif
