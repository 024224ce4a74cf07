/* A list of the writer's calls, to be applied later: once the running queries have ended, or at the
 * next start. docs/internals/segment-index.md has the encoding. */
#ifndef SEGMENT_INDEX_CHANGES_H
#define SEGMENT_INDEX_CHANGES_H

#include "core.h"

/* Calls other than index_apply, as further kinds of a struct index_op. */
enum {
    CHANGE_END_ENTRY = 27, /* member: log index; number: time; name: minute since 1970 */
    CHANGE_EXPIRE = 28,    /* number: today */
    CHANGE_TODAY = 29,     /* number: today */
    CHANGE_WATCHES = 30,   /* text: `bytes` name and `bytes` expression of each */
    CHANGE_TABLES = 31,    /* core_advance_tables; never in a file */
};

/* Zero it to start. */
struct changes {
    struct buf bytes;
    one_id member; /* of the last change */
    name_id name;
};

void change_apply(struct core *c, const struct index_op *op);
/* A total adds little to the change before it, which has found the member. */
static inline bool change_is_work(const struct index_op *op)
{
    return op->kind != INDEX_TOTAL;
}
void changes_put(struct changes *list, const struct index_op *op);
/* Keeps a small buffer. */
void changes_clear(struct changes *list);

/* Applies a list. Adds its work to `*applied`. False: it does not decode. */
bool changes_apply(struct core *c, struct bytes list, uint64_t *applied);
/* The same for a list that begins after log index `after`, leaving out the entries that the core
 * has. Also false: there is a gap. */
bool changes_apply_new(struct core *c, struct bytes list, uint64_t after, uint64_t *applied);

/* The work of `n` changes, and of the rows that watches have read since the last call. */
uint64_t changes_take_work(struct core *c, uint64_t n);

#endif
