/* The newest catalogue (schema and saved segments) that the router has heard of. */
#ifndef ROUTE_SCHEMAS_H
#define ROUTE_SCHEMAS_H

#include "turn.h"

#include <segment/catalogue.h>

struct schemas {
    struct turn *turn;
    struct catalogue *catalogue; /* NULL: none yet */
};

void schemas_close(struct schemas *s);
/* Keeps the catalogue, unless it is older or its time zone is unknown. */
void schemas_learn(struct schemas *s, struct catalogue *c);
/* Until one is learned, this is the cluster file's schema. Its number is 0: no shard takes it. */
const struct schema *schemas_current(const struct schemas *s);
uint32_t schemas_number(const struct schemas *s);
/* Of the catalogue; 0: none. */
uint64_t schemas_version(const struct schemas *s);
/* The router has the cluster's schema, and its rules are at least RULES_SERVED. */
bool schemas_are_served(const struct schemas *s);
/* Likewise. ERR_BUSY: there is no schema yet. ERR_CONFLICT: the cluster needs an upgrade. */
enum error_code schemas_require_served(const struct schemas *s, struct error *err);

#endif
