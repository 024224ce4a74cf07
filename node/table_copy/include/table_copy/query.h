/* Versions for queries. A cursor may name any version of the last seven days. */
#ifndef TABLE_COPY_QUERY_H
#define TABLE_COPY_QUERY_H

#include <table_copy/copy.h>

/* As table_copy_get. But a version that is far from all those in memory may cost as much time and
 * memory as all tables, so only two such are held for queries. Sets `is_refused` for a third. */
const struct lookup *table_copy_get_for_query(struct table_copy *c, uint64_t version,
                                              bool *is_refused);

#endif
