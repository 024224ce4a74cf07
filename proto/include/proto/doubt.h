/* A doubt is a sign that the result of an event or a row is not what its sender meant
 * (docs/reference/doubts.md). It changes no result. */
#ifndef PROTO_DOUBT_H
#define PROTO_DOUBT_H

#include <stdbool.h>
#include <stdint.h>

enum doubt {
    /* Shards find these. Their numbers are on the wire. */
    DOUBT_LOST_VERSION,
    DOUBT_SAME_NUMBER,
    DOUBT_REPEATED_NO,
    DOUBT_TAKEN_BACK,
    DOUBT_RETURNED,
    DOUBT_DEBTS,
    DOUBT_STILL_SPENT,
    DOUBT_STRIPPED,
    DOUBT_LATE,
    DOUBT_UNMATCHED_LINES,
    DOUBT_EARNED_BEFORE_OPENING,
    DOUBT_UNMARKED,
    DOUBT_OLD_SPEND,
    DOUBT_CLOSED_MONTH,
    DOUBT_TAG_LIMIT, /* the router reads it from the shard's refusals */
    DOUBT_BAD_COUPON,
    DOUBT_UNMATCHED,
    DOUBT_BETTER_LEVEL,
    DOUBT_UNKNOWN_ROW, /* the router finds it */
    DOUBT_FORMER_NUMBER,
    DOUBT_OLD_REFUND,
    /* The importer finds the rest. */
    DOUBT_NO_KEY,
    DOUBT_EQUAL_ROW,
    DOUBT_KEPT_REFUND,
    DOUBT_OTHER_BUYER,
    DOUBT_WRONG_ZONE,
    DOUBT_WHOLE_MONEY,
    DOUBT_ENUM_NUMBER,
    DOUBT_ENCODED_ID,
    DOUBT_FLATTENED,
    DOUBT_NOT_FOLLOWED,
    DOUBT_LOST_OPT_OUT,
    DOUBTS
};

_Static_assert(DOUBTS <= 32, "a set of doubts is a uint32_t");

/* A set has one bit for each. A later release may send bits beyond these. */
enum { DOUBTS_OF_SHARDS = (1 << DOUBT_NO_KEY) - 1 };

static inline uint32_t doubt_bit(enum doubt d)
{
    return UINT32_C(1) << d;
}

static inline uint32_t doubt_if(bool applies, enum doubt d)
{
    return applies ? doubt_bit(d) : 0;
}

struct doubt_words {
    const char *name, *text, *advice;
};
extern const struct doubt_words DOUBT_WORDS[DOUBTS];

/* Begins a doubt's row in the list of proto/ignored.h. */
#define DOUBT_LISTED "doubt: "

/* Bounds the log lines of a process. Zero it. */
struct doubt_pace {
    int64_t minute;
    unsigned lines[DOUBTS];
};
enum { DOUBT_LINES_A_MINUTE = 20 }; /* of each kind */
/* The part of the set that may be logged now. */
uint32_t doubt_pace_take(struct doubt_pace *p, uint32_t doubts, int64_t now_ms);

#endif
