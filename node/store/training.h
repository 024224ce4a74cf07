/* Chooses the dictionary of a fold. Invariant: each piece of a base's dictionary is part of a row
 * of that base. So no dictionary keeps bytes that were erased, overwritten or moved to another
 * shard. Codes and guard as in reading.h. */
#ifndef STORE_TRAINING_H
#define STORE_TRAINING_H

#include "lmdb/ahead.h"
#include "reading.h"

/* Zero it first. */
struct training {
    bool is_done;
    bool is_kept; /* the dictionary is that of the old base */
    struct dictionary dictionary;
    int level; /* of the cursor */
    MDB_cursor *cursor;
    struct ahead ahead;
    uint64_t passed_bytes, next_sample_at;
    unsigned taken;            /* rows, as pieces or samples */
    struct buf text;           /* the pieces, joined */
    struct buf samples, sizes; /* rows that give only statistics; size_t for each */
};

/* Passes about `bytes` more of the base and the old runs. */
int training_step(struct training *t, struct reading *r, uint64_t bytes);
/* Call it before the reading is closed. Leaves it zeroed. */
void training_close(struct training *t);

#endif
