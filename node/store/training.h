/* Chooses the dictionary of a fold. Codes and guard as in reading.h. */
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

/* Passes about `bytes` more of the base and the old runs. Unless `allows_stale`, each piece of the
 * dictionary will be part of a row of the new base. */
int training_step(struct training *t, struct reading *r, uint64_t bytes, bool allows_stale);
/* Call it before the reading is closed. Leaves it zeroed. */
void training_close(struct training *t);

#endif
