/* Reads numbered objects in order, while threads fetch, decrypt and decompress the next ones. */
#ifndef ARCHIVE_AHEAD_H
#define ARCHIVE_AHEAD_H

#include "archive_internal.h"

/* The rounds of a series, or with a token the pieces of a copy. */
struct ahead_range {
    struct stem stem;
    size_t shard;
    uint64_t token;
    uint64_t first, end; /* `end` is not read */
};

struct ahead;
struct ahead *ahead_start(struct archive *a, struct ahead_range range);
/* Gives the next object, which must be in the range. `out` borrows until the next call. A missing
 * object is ERR_CORRUPT. After an error, the next call goes on with the object behind it. */
enum error_code ahead_wait(struct ahead *h, struct bytes *out, struct error *err);
/* Accepts NULL. */
void ahead_stop(struct ahead *h);

#endif
