/* A node's copy of the look-up tables (docs/internals/tables.md): shard 0's numbered changes in a
 * file, and the versions that were lately made from them.
 *
 * Any thread may call. Functions that are marked as slow use the disk and wait for each other. */
#ifndef TABLE_COPY_COPY_H
#define TABLE_COPY_COPY_H

#include <base/clock.h>
#include <base/error.h>
#include <lookup/lookup.h>
#include <table_copy/disk.h>

struct table_copy;

/* What a file has. It gives each version from `oldest` to `after`. */
struct copy_range {
    uint64_t oldest;
    uint64_t after;  /* the number of its last change */
    uint64_t newest; /* the greatest of these versions that shard 0 has published; 0: none */
    msec_t clock_ms; /* shard 0 has logged all these changes by this time */
};

/* Changes travel in pages. A page is this head, and then packed TableChanges. It has the changes
 * above `from` and up to `after` that the sender's versions need; further ones do not count. */
struct copy_page {
    uint64_t from;
    struct copy_range range; /* the sender's, but for `after` */
};
void copy_page_put(const struct copy_page *p, struct buf *out);

/* The number after which `own` needs the changes of a sender with this oldest version. If the
 * sender has dropped changes that `own` lacks, it is 0, and the copy begins anew. */
static inline uint64_t copy_range_ask(const struct copy_range *own, uint64_t oldest)
{
    return oldest <= own->after || oldest <= own->oldest ? own->after : 0;
}

/* Slow. Verifies the files, and cuts off what is damaged or was written for another owner. */
struct table_copy *table_copy_open(struct copy_disk disk, uint64_t owner);
/* Accepts NULL, like the next three. */
void table_copy_close(struct table_copy *c);
struct copy_range table_copy_range(struct table_copy *c);
/* The memory of the newest version, if it has been made. */
uint64_t table_copy_bytes(struct table_copy *c);

enum copy_answer {
    COPY_HAS,
    COPY_AWAITS,
    COPY_HAS_PASSED /* it has only later versions, and will never get this one */
};
enum copy_answer table_copy_ask(struct table_copy *c, uint64_t version);

/* Returns a reference. It is slow if the version must be made first. NULL: the copy lacks it, or
 * has just found its file damaged. */
const struct lookup *table_copy_get(struct table_copy *c, uint64_t version);
/* Takes a version that was made elsewhere, and returns the reference that all should share. */
const struct lookup *table_copy_share(struct table_copy *c, const struct lookup *v);

/* Slow. Stores the page durably, and makes its version before the range shows it.
 * ERR_CONFLICT: the page does not continue the copy. ERR_MALFORMED, ERR_DISK_FULL, ERR_IO. */
enum error_code table_copy_take(struct table_copy *c, uint64_t owner, struct bytes page,
                                struct error *err);
/* Slow. Appends the page that follows the change `after`. False: there is none. */
bool table_copy_serve(struct table_copy *c, uint64_t after, struct buf *out);

/* Slow. Frees the versions that nobody has asked for during the last few calls, except for the
 * newest and those in `used`. */
void table_copy_tidy(struct table_copy *c, const uint64_t *used, size_t n);
/* Slow. Gives up the versions below `oldest`, so that their values leave the disk. */
enum error_code table_copy_forget(struct table_copy *c, uint64_t oldest, struct error *err);
/* The least `oldest` with which table_copy_forget has work to do. */
uint64_t table_copy_forgets_from(struct table_copy *c);

#endif
