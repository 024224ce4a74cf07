/* Texts in the index's dictionaries: the names of channels, for figures that know only their hashes
 * (proto/activity.h), and the keys of look-up tables. */
#ifndef SEGMENT_INDEX_CHANNELS_H
#define SEGMENT_INDEX_CHANNELS_H

#include <segment_index/index.h>

/* `hashes` has `n` rising values of hash64. For each that a live member's channel has, the name is
 * copied into `arena` and put at the same place of `names`; the other places stay. It is a query as
 * in index.h, without an expression. */
enum error_code index_name_channels(struct index *ix, const struct index_query *q,
                                    const uint64_t *hashes, size_t n, struct arena *arena,
                                    struct bytes *names, struct error *err);
/* Has a trait or a field that is bound to the table had this value lately? True also if the index
 * cannot be read in time. Replicas may differ. */
bool index_knows_key(struct index *ix, const struct index_query *q,
                     const struct schema_table *table, struct bytes key);

#endif
