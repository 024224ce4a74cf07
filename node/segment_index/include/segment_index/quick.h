/* Counts for a thread that must neither wait nor work for long. */
#ifndef SEGMENT_INDEX_QUICK_H
#define SEGMENT_INDEX_QUICK_H

#include <segment_index/index.h>

/* As index_count_members, if the query only combines stored sets. It takes its work from `*budget`:
 * 1 for each term, and 1 for each term and 65,536 members. False: the query has other terms or a
 * scope, exceeds the budget, fails, or would have to wait. Any thread. */
bool index_count_quickly(struct index *ix, const struct index_query *q, size_t *budget,
                         struct index_count *out);

#endif
