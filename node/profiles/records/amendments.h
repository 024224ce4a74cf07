/* An amendment is a change of a record after the record's own day: a refund, a void, a new
 * rating, the taking back of a gift, or any version that came after its month had closed. No I/O.
 */
#ifndef PROFILES_AMENDMENTS_H
#define PROFILES_AMENDMENTS_H

#include "sheet.h"

enum amendment_kind {
    AMENDMENT_REFUND,
    AMENDMENT_VOID,
    AMENDMENT_RATING,
    AMENDMENT_TAKE_BACK,
    AMENDMENT_LATE
};

struct amendment {
    enum amendment_kind kind;
    int32_t day;
    msec_t ts;
    struct bytes source; /* of a refund, a void or a late version */
    size_t at;           /* of a refund or a void: the place of its group in the sheet */
};
struct amendments {
    struct amendment *items; /* oldest first */
    size_t n;
};

/* For a change of which only the day is known. A statement would read the time 0 as a hold. */
static inline msec_t amendment_time_of_day(int32_t day)
{
    return (msec_t)day * 86400000;
}

/* Both results borrow from the sheet, and live in `arena`. */
struct amendments amendments_of(const struct sheet *s, struct arena *arena);
/* The sheet as it was with only the first `kept` of its amendments; perhaps without a version. */
struct sheet amendments_undo(const struct sheet *s, struct amendments all, size_t kept,
                             struct arena *arena);

#endif
