/* Makes the next version of the copied tables (lookup/lookup.h). A draft belongs to one thread.
 * Its cost grows with its changes, and not with the size of the tables. It aborts without memory.
 */
#ifndef LOOKUP_DRAFT_H
#define LOOKUP_DRAFT_H

#include <lookup/lookup.h>

struct lookup_draft;

struct lookup_put {
    name_id column;
    enum cell_type type; /* not CELL_NONE or CELL_LIST */
    struct bytes text;   /* at most TABLE_TEXT_MAX bytes; empty: no value */
    int64_t number;      /* not INT64_MIN */
};

/* `base` stays as it is, and may be released at once. */
struct lookup_draft *lookup_draft_open(const struct lookup *base);
/* Gives the row exactly these values. The key has 1 to TABLE_KEY_MAX bytes. */
void lookup_draft_put(struct lookup_draft *d, name_id table, struct bytes key,
                      const struct lookup_put *values, size_t n);
void lookup_draft_remove(struct lookup_draft *d, name_id table, struct bytes key);
/* Ends the draft, and returns one reference to the result. */
const struct lookup *lookup_draft_seal(struct lookup_draft *d, uint64_t version);
/* NULL is allowed. */
void lookup_draft_abandon(struct lookup_draft *d);

#endif
