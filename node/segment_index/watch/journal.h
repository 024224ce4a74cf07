/* The journal of one watched segment: its newest transitions in a ring. */
#ifndef SEGMENT_INDEX_JOURNAL_H
#define SEGMENT_INDEX_JOURNAL_H

#include "mem.h"

#include <base/bytes.h>
#include <base/clock.h>
#include <cluster/slot.h>

#include <stdbool.h>

struct journal_transition {
    uint64_t log_index;
    one_id member;
    uint64_t stamp; /* why << 56 | time in ms << 1 | enter */
    one_id other;   /* the second One-ID of its cause; 0: none */
};

/* The bits of `why`. It is 0 before rules 9. */
enum {
    JOURNAL_WHY_SHIFT = 56,
    JOURNAL_CAUSE = 63,     /* enum index_cause */
    JOURNAL_RECEIVES = 64,  /* identities came from `other`; without it, they went there */
    JOURNAL_HANDOVER = 128, /* see struct index_watch_transition */
};

/* Sorted by (log_index, member); complete after (begin_index, begin_member). */
struct journal {
    struct journal_transition *ring;
    uint32_t cap; /* a power of two, or 0 */
    uint32_t head, n;
    uint64_t begin_index;
    one_id begin_member;
};

void journal_close(struct mem *m, struct journal *j);
/* Empties the journal; it starts after the entry `log_index`. */
void journal_begin(struct mem *m, struct journal *j, uint64_t log_index);
void journal_push(struct mem *m, struct journal *j, const struct journal_transition *e);
/* Drops the oldest transition. The journal must not be empty. */
void journal_shift(struct mem *m, struct journal *j);
/* Does it hold everything after the position? */
bool journal_reaches(const struct journal *j, uint64_t log_index, one_id member);
/* The index of the first transition after the position (0 is the oldest); j->n: none. */
uint32_t journal_find(const struct journal *j, uint64_t log_index, one_id member);

/* In files: u64 log index, One-ID and stamp, and if there is a cause, u64 other One-ID. */
void journal_transition_put(struct buf *out, const struct journal_transition *e);
struct journal_transition journal_transition_take(struct reader *r);

static inline const struct journal_transition *journal_at(const struct journal *j, uint32_t i)
{
    return &j->ring[(j->head + i) & (j->cap - 1)];
}
static inline uint64_t journal_stamp(msec_t time_ms, bool enter)
{
    return ((uint64_t)time_ms << 1 | enter) & ((UINT64_C(1) << JOURNAL_WHY_SHIFT) - 1);
}
static inline msec_t journal_time(const struct journal_transition *e)
{
    return (msec_t)((e->stamp & ((UINT64_C(1) << JOURNAL_WHY_SHIFT) - 1)) >> 1);
}
static inline unsigned journal_why(const struct journal_transition *e)
{
    return (unsigned)(e->stamp >> JOURNAL_WHY_SHIFT);
}
static inline bool journal_enters(const struct journal_transition *e)
{
    return e->stamp & 1;
}
/* Is position a before b? */
static inline bool position_before(uint64_t a_index, one_id a_member, uint64_t b_index,
                                   one_id b_member)
{
    return a_index != b_index ? a_index < b_index : a_member < b_member;
}

#endif
