/* The router's keys of hashed namespaces. They are read when a request first meets a schema, and
 * again each second while one is missing or wrong. */
#ifndef ROUTE_HASH_KEYS_H
#define ROUTE_HASH_KEYS_H

#include "schemas.h"

#include <hashing/hashers.h>

/* Zeroed is ready. */
struct hash_keys {
    struct hashers hashers;
    struct schema_version *version; /* kept for `hashers`; NULL: the cluster file's */
    bool has_trouble;
    msec_t retry_ms;
};

/* Those of the current schema. NULL: it has no hashed namespace. */
const struct hashers *hash_keys_get(struct hash_keys *k, const struct schemas *schemas);
void hash_keys_close(struct hash_keys *k);

#endif
