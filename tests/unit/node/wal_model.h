/* Random changes to a log, and a plain model of their result. */
#ifndef WAL_MODEL_H
#define WAL_MODEL_H

#include <base/rng.h>
#include <wal/wal.h>

enum { MODEL_SHARDS = 4, MODEL_RECORDS = 3, MODEL_ENTRIES = 600 };

/* Each value is made from a serial number, and shows that number in the files. 0: no value. */
struct model_shard {
    uint64_t trimmed, last, term, vote, snapshot_index, snapshot_term;
    uint32_t conf, terms[MODEL_ENTRIES], values[MODEL_ENTRIES];
};

/* Zeroed is empty. */
struct wal_model {
    struct model_shard shards[MODEL_SHARDS];
    uint32_t records[MODEL_RECORDS];
    uint32_t serial; /* the newest */
};

/* Makes a few changes to both, in an open transaction. Shard 0 is nearly quiet. */
void wal_model_change(struct wal_model *m, struct wal *w, struct rng *rng);
bool wal_model_equals(const struct wal_model *m, struct wal *w);
/* Does a file show a value that the model has dropped? */
bool wal_model_has_remains(const struct wal_model *m, const char *dir);

#endif
