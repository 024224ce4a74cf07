/* Lists the members of a chunk in slices, once for each of their groups.
 *
 * A set trait, the tags, the channels and an event's field are sets: a member has any number of
 * their texts. A membership is a member with one text of each such key, or with none if it has
 * none. So the grouping and the folds see one value for each key. Without sets, each member is
 * listed once, which packs a sparse segment. Scratch of one query, inside the gate. */
#ifndef SEGMENT_INDEX_MEMBERSHIPS_H
#define SEGMENT_INDEX_MEMBERSHIPS_H

#include "formula.h"
#include "slice.h"

#include <segment/report_cells.h>

struct membership_slice {
    size_t n;
    uint64_t taken[SLICE_WORDS];                /* the first `n` bits */
    int64_t codes[REPORT_KEYS_MAX][SLICE_SIZE]; /* of the keys that are sets */
    /* An entry stands for all members with its codes, and `members` has their number. Otherwise it
     * has the position of one. */
    bool is_counted;
    uint32_t members[SLICE_SIZE];
};

typedef enum error_code (*memberships_cb)(void *ctx, const struct membership_slice *s);

struct memberships;
struct rowless;

/* It lives in the arena, and borrows the report and the run. Without `needs_positions`, slices may
 * be counted. NULL: no memory. */
struct memberships *memberships_new(const struct report *r, struct run *run, bool needs_positions,
                                    struct arena *arena);
/* Call it once, before the rest. `rowless` may be NULL. ERR_UNKNOWN_NAME, ERR_NOMEM, or ERR_BUSY
 * during a refill. */
enum error_code memberships_find_keys(struct memberships *m, const struct index_query *q,
                                      struct rowless *rowless, struct error *err);
/* Accepts NULL. */
void memberships_close(struct memberships *m);

bool memberships_has_sets(const struct memberships *m);
/* Gives `take` all memberships of run->result. Its errors, those of run_check, and ERR_NOMEM. */
enum error_code memberships_list(struct memberships *m, uint32_t chunk, memberships_cb take,
                                 void *ctx, struct error *err);
/* The meaning of a code of a key that is a set. The text borrows from the index. */
struct report_label memberships_label(const struct memberships *m, size_t key, int64_t code);

/* One formula's values for the members of a slice, and where the chunk has them. */
struct gathered {
    enum { GATHER_VALUES, GATHER_COLUMN, GATHER_LEVELS } from;
    const struct values *values;
    struct formula_column column; /* with the unit 1; GATHER_LEVELS: of the levels' trait */
    const struct schema *schema;  /* the rest is for GATHER_LEVELS */
    const struct formulas *formulas;
    size_t formula;
    uint64_t present[SLICE_WORDS];
    int64_t at[SLICE_SIZE];
};

/* Formula `i` is a MEASURE_LEVEL. Its arms would read the whole chunk, and this only the members.
 */
void memberships_from_levels(struct gathered *g, const struct core *c, uint32_t chunk,
                             const struct formulas *f, size_t i);
/* For a slice that is not counted. The result borrows from both. */
struct slice memberships_gather(const struct membership_slice *s, struct gathered *g);

#endif
