/* INDEX_NARROW: the index's part in the fork of a split. */
#ifndef SEGMENT_INDEX_NARROW_H
#define SEGMENT_INDEX_NARROW_H

#include "core.h"

void narrow_begin(struct core *c, const struct index_op *op);
/* Call it once the watches have judged that entry. */
void narrow_end(struct core *c);

static inline bool narrow_excludes(const struct core *c, one_id member)
{
    return c->range.slots.n > 0 && !slot_range_has(c->range.slots, slot_of_one_id(member));
}

#endif
