/* Collects the keys that a report has looked up for its groups, and that have no described row.
 * Scratch of one query, inside the gate. */
#ifndef SEGMENT_INDEX_ROWLESS_H
#define SEGMENT_INDEX_ROWLESS_H

#include "joined.h"
#include "memo.h"

#include <segment/report_cells.h>

/* Set `arena`, and zero the rest. */
struct rowless {
    struct arena *arena;
    struct memo places; /* by a key's hash: 1 + its place in `keys` */
    struct rowless_key {
        uint64_t hash;
        int64_t count;
    } * keys;
    uint32_t n;
    bool is_out_of_memory;
};

/* The MEASURE_JOIN that a report's key is, maybe as a computed trait. NULL: it is none. */
const struct measure *rowless_join(const struct report_key *key);
/* Counts the events or members of a key, unless it has a described row. A correction's count is
 * negative. */
void rowless_note(struct rowless *r, const struct join_reader *reader, struct bytes key,
                  int64_t count);
/* The same for the key with this number. */
static inline void rowless_note_number(struct rowless *r, const struct joined *j, uint32_t key,
                                       int64_t count)
{
    if (!lookup_is_described(j->reader.table, joined_place(j, key)))
        rowless_note(r, &j->reader, dict_text(j->keys, key), count);
}
/* False: no memory. */
bool rowless_share(const struct rowless *r, struct report_share *out);

#endif
