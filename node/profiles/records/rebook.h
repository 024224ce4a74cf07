/* A merge or an unlink changes no closed month (docs/internals/records.md#closed-months).
 *
 * What it would change there is kept in the sheet as *rebookings*: withdrawn refunds, which no
 * standing reads. Each gives one amount back to its own day, and takes it from the day of the
 * change.
 */
#ifndef PROFILES_REBOOK_H
#define PROFILES_REBOOK_H

#include "machine_internal.h"
#include "order_entries.h"

enum rebooking_kind { REBOOKING_ENTRY, REBOOKING_EARNED, REBOOKING_SPENT, REBOOKING_LOT };

struct rebooking {
    enum rebooking_kind kind;
    name_id counter;          /* unless it is an entry */
    struct order_entry entry; /* of points: without a kind. Of a lot: its last day and points */
    struct bytes source;
    int count; /* 1: it was there; -1: it is new */
};

static inline bool rebook_is_one(const struct version *v)
{
    return v->is_move && (v->flags & VERSION_IS_REFUND);
}
/* False: the version is none. It borrows. */
bool rebook_read(const struct version *v, struct rebooking *out);

/* The differences of one record so far. Set `m`, and zero the rest. */
struct rebook {
    struct machine *m;
    struct buf all;
    struct arena fields;
};
/* Adds what closed months have of a sheet, with 1 from before the change and with -1 from after it.
 * A walk-in's points are in no report. */
void rebook_note(struct rebook *r, const struct sheet *s, int sign, bool is_of_walk_in);
/* The sheet with the differences, in the scratch arena. It frees them. */
struct sheet rebook_close(struct rebook *r, const struct sheet *s);
/* The sheet without the rebookings of open months, which an unlink makes anew. */
struct sheet rebook_reopen(struct machine *m, const struct sheet *s);

#endif
