/* Looks inside a segment index, for tests and benchmarks. */
#ifndef INDEX_PROBES_H
#define INDEX_PROBES_H

#include <segment_index/index.h>

/* Memory use by component. Writer's thread, no save running; walks all values and chunks. */
struct index_memory {
    uint64_t ids;          /* One-IDs, lookup tables, live bitmaps */
    uint64_t sets;         /* member sets of tags, channels, namespaces, values */
    uint64_t dictionaries; /* the values' texts */
    uint64_t columns, events, kept;
    uint64_t mapped;  /* event metrics in the file; not part of index_stats.bytes */
    uint64_t totals;  /* of periods, also in the file */
    uint64_t pending; /* changes that wait for queries to end, or for a checkpoint */
    uint64_t search;  /* the pairs of searched namespaces and events */
};
void index_get_memory(const struct index *ix, struct index_memory *out);
/* A digest of everything visible that does not depend on ordinals. */
uint64_t index_digest(struct index *ix);

#endif
