/* A checkpoint: appends the changes of a memtable to the young file, as one run. */
#ifndef STORE_RUN_H
#define STORE_RUN_H

#include "fileset.h"
#include "memtable.h"

/* As store_write_frozen. `mark` is the log index of the state after it. */
enum error_code run_write(struct fileset *f, const struct memtable *changes, uint64_t mark,
                          const atomic_bool *is_urgent, struct error *err);

#endif
