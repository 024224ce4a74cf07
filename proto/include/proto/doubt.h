/* A doubt is a sign that the result of an event or a row is not what its sender meant
 * (docs/reference/doubts.md). It changes no result. */
#ifndef PROTO_DOUBT_H
#define PROTO_DOUBT_H

#include <stdbool.h>
#include <stdint.h>

enum doubt {
    /* Shards find these. Their numbers are on the wire, and earlier releases use those between. */
    DOUBT_SAME_NUMBER = 1,
    DOUBT_DEBTS = 5,
    DOUBT_LATE = 8,
    DOUBT_UNMARKED = 11,
    DOUBT_CLOSED_MONTH = 13,
    DOUBT_TAG_LIMIT = 14, /* only in stored rows of proto/ignored.h, which need its text */
    DOUBT_BAD_COUPON = 15,
    DOUBT_UNMATCHED = 16,
    DOUBT_BETTER_LEVEL = 17,
    DOUBT_UNKNOWN_ROW = 18, /* the router finds it */
    /* The importer finds the rest. */
    DOUBT_NO_KEY = 21,
    DOUBT_EQUAL_ROW,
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

/* A set has one bit for each. Another release may send other bits. */
enum {
    DOUBTS_OF_SHARDS = 1 << DOUBT_SAME_NUMBER | 1 << DOUBT_DEBTS | 1 << DOUBT_LATE |
                       1 << DOUBT_UNMARKED | 1 << DOUBT_CLOSED_MONTH | 1 << DOUBT_BAD_COUPON |
                       1 << DOUBT_UNMATCHED | 1 << DOUBT_BETTER_LEVEL | 1 << DOUBT_UNKNOWN_ROW
};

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
/* All NULL for a number that no doubt has. */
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
