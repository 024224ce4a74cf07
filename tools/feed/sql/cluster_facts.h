/* Asks the cluster for its generation and schema. It blocks. */
#ifndef FEED_SQL_CLUSTER_FACTS_H
#define FEED_SQL_CLUSTER_FACTS_H

#include <cluster/schema_version.h>
#include <oneid/oneid.h>

/* Zero it to start. The owner drops `schema` at the end. */
struct cluster_facts {
    uint32_t generation;
    struct schema_version *schema;
    uint64_t schema_hash; /* of its text */
};

/* The errors of cluster_facts_check. */
enum error_code cluster_facts_read(struct cluster_facts *f, struct oneid_client *c,
                                   struct error *err);
/* ERR_CONFLICT: a SQL feed must not work in this cluster. */
enum error_code cluster_facts_admit(const struct cluster_facts *f, struct error *err);
/* Words the failure of any call: ERR_DENIED, or ERR_UNAVAILABLE. */
enum error_code cluster_facts_check(const struct oneid_result *r, struct error *err);

/* One measure of a report over all members, or over their events `of`, which may be NULL. False:
 * the cluster has given no number. */
bool cluster_facts_measure(struct oneid_client *c, const char *of, const char *measure,
                           double *out);

#endif
