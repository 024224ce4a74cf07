/* An entry of the list of sent rows, and the rule by which a put changes it
 * (docs/internals/sent-rows.md). Pure.
 *
 * Invariants: an entry's revision never falls. An erased entry has no key and no content of its
 * person, and only a put for another person ends that. */
#ifndef PROTO_SENT_ROW_H
#define PROTO_SENT_ROW_H

#include <base/clock.h>
#include <cluster/slot.h>
#include <oneid/v1/sent_rows.pb-c.h>
#include <proto/generated.h>

#define SENT_FLAG(flag) ((uint32_t)ONEID__V1__SENT_FLAG__SENT_##flag)
#define SENT_ACTION(action) ONEID__V1__SENT_ACTION__SENT_##action
#define SENT_OUTCOME(outcome) ONEID__V1__SENT_OUTCOME__SENT_##outcome
#define SENT_VERB(verb) ONEID__V1__SENT_VERB__SENT_##verb
/* Shards index the entries that have one of these, so finding them costs no full scan. */
#define SENT_FLAGS_OPEN (SENT_FLAG(UNFINISHED) | SENT_FLAG(REFUSED) | SENT_FLAG(MISSING))

enum {
    SENT_ROW_BYTES_MAX = 16 << 10, /* packed */
    SENT_NAMES_MAX = 256,          /* of a request */
    SENT_REQUEST_MAX = 2 << 20,    /* bytes */
    SENT_PAGE_MAX = 8192,          /* entries of a scan's page */
    SENT_QUERIES_MAX = 4096,       /* of all feeds */
    SENT_QUERY_NAME_MAX = 255,     /* bytes; also of a feed's name */
    SENT_COUNTS = 6,               /* see SentAnswer.counts */
    SENT_SLOT_SHIFT = 50
};

/* An entry's name within its query: 96 bits of a hash of the row's key. */
struct sent_name {
    uint64_t id;
    uint32_t check;
};

struct sent_name sent_name_of(struct bytes key);

/* The order of scans. It is also the order of slots. */
static inline int sent_name_compare(struct sent_name a, struct sent_name b)
{
    if (a.id != b.id)
        return a.id < b.id ? -1 : 1;
    return (a.check > b.check) - (a.check < b.check);
}

static inline slot_id sent_slot_of(uint64_t id)
{
    return (slot_id)(id >> SENT_SLOT_SHIFT);
}

/* The `updated` and `seq` of a message. */
struct sent_rank {
    msec_t updated_ms;
    int64_t seq;
};

/* Of the version that is sent under this revision. */
static inline struct sent_rank sent_rank_of_version(uint64_t revision)
{
    return (struct sent_rank){(msec_t)(revision / 1000), (int64_t)(2 * revision)};
}

/* Whether a version with this rank is a SQL feed's. Its `updated` is then the time of loading. */
static inline bool sent_rank_is_of_version(msec_t updated_ms, uint64_t seq)
{
    const struct sent_rank rank = sent_rank_of_version(seq / 2);
    return seq > 0 && rank.updated_ms == updated_ms && (uint64_t)rank.seq == seq;
}

/* Of the void that removes that version: above it, and below every later revision. */
static inline struct sent_rank sent_rank_of_removal(uint64_t revision)
{
    return (struct sent_rank){(msec_t)(revision / 1000), (int64_t)(2 * revision + 1)};
}

/* The text that an event has in its field `void` to remove a record or a refund. Unlike a
 * cancellation, a removal says that the record should never have been sent. */
#define SENT_VOID_REMOVED "removed"
/* A free with this ticket lets the identity return to its old owner. It is also the `source` of the
 * command. */
#define SENT_HANDOVER "sql-handover"
/* A booking's message id begins with this. From rules 25, a shard keeps such an id whatever its
 * age, because the feed may repeat the booking after any outage or restore. */
#define SENT_BOOKING_PREFIX "sql-points-"

/* All three validate, and allocate from the arena. NULL: malformed, or no memory. Empty input is an
 * absent entry. */
Oneid__V1__SentRow *sent_row_decode(struct bytes in, struct arena *arena);
Oneid__V1__SentPut *sent_put_decode(struct bytes in, struct arena *arena);
Oneid__V1__SentRequest *sent_request_decode(struct bytes in, struct arena *arena);
/* Does the verb go through the log? */
bool sent_verb_writes(Oneid__V1__SentVerb verb);

struct sent_verdict {
    Oneid__V1__SentOutcome outcome;
    bool is_changed;   /* `put->row` is the new entry; with a revision of 0 it is deleted */
    bool names_erased; /* the put has, or replaces, data of an erased person */
};
/* Judges a put, and rewrites `put->row`. It may then borrow from `stored`. `now_ms` is the log's
 * time. */
struct sent_verdict sent_row_judge(const Oneid__V1__SentRow *stored, Oneid__V1__SentPut *put,
                                   msec_t now_ms);
/* Drops the data of a person who had this identity until `until_ms`; 0: until now. False: the entry
 * has none. */
bool sent_row_erase(Oneid__V1__SentRow *row, uint64_t person, msec_t until_ms);

/* The proofs of a feed's no for a closed or missing row, and of the yes that lifts it
 * (CONSENT_ABSENCE). */
#define SENT_PROOF_CLOSED "sql/closed"
#define SENT_PROOF_MISSING "sql/missing"
#define SENT_PROOF_RETURNED "sql/returned"

#endif
