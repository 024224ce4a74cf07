/* A doubt is a sign that the result of an event or a row is not what its sender meant
 * (docs/reference/doubts.md). It changes no result. */
#ifndef PROTO_DOUBT_H
#define PROTO_DOUBT_H

#include <stdbool.h>
#include <stdint.h>

enum doubt {
    /* These numbers are on the wire, and earlier releases use those between. */
    DOUBT_DEBTS = 5,
    DOUBT_LATE = 8,
    DOUBT_CLOSED_MONTH = 13, /* these two only give their texts to stored rows of proto/ignored.h */
    DOUBT_TAG_LIMIT = 14,
    DOUBT_BAD_COUPON = 15,
    DOUBT_UNMATCHED = 16,
    DOUBT_BETTER_LEVEL = 17,
    DOUBTS
};

_Static_assert(DOUBTS <= 32, "a set of doubts is a uint32_t");

/* A set has one bit for each. Another release may send other bits. */
enum {
    DOUBTS_OF_SHARDS = 1 << DOUBT_DEBTS | 1 << DOUBT_LATE | 1 << DOUBT_BAD_COUPON |
                       1 << DOUBT_UNMATCHED | 1 << DOUBT_BETTER_LEVEL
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
