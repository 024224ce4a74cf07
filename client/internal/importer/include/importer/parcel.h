/* All that is sent for one line or row, and its form in a temporary file. Only the process that
 * packed it reads that form. */
#ifndef IMPORTER_PARCEL_H
#define IMPORTER_PARCEL_H

#include <base/arena.h>
#include <importer/sequel.h>

struct parcel {
    struct oneid_event event;
    struct sequel_plan sequel; /* zeroed: nothing follows */
    struct bytes text;         /* the line, for its refusal */
};

/* Appends to `out`. */
void parcel_pack(const struct parcel *p, struct buf *out);
/* Texts and names borrow from `packed`; arrays are in the arena. False: out of memory. */
bool parcel_unpack(struct bytes packed, struct arena *arena, struct parcel *p);

#endif
