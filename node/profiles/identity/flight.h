/* A shard's merges in flight: the MERGING profiles and their start times. This open-addressing
 * table mirrors the 'm' rows in RAM, so that finding old merges needs no scan of the state. */
#ifndef PROFILES_FLIGHT_H
#define PROFILES_FLIGHT_H

#include <base/clock.h>
#include <cluster/slot.h>

#include <stdbool.h>
#include <stddef.h>

struct flight_entry {
    one_id profile; /* 0: free */
    msec_t began;
    msec_t paced_until; /* paces the copies of its content for helpers (read.c); not stored */
    uint32_t n_copies;
};
struct flight {
    struct flight_entry *slots;
    size_t n, cap; /* cap is 0 or a power of two */
};

void flight_close(struct flight *f);
/* `profile` must not be in it. */
void flight_add(struct flight *f, one_id profile, msec_t began);
/* False when it was not there. */
bool flight_remove(struct flight *f, one_id profile);
bool flight_has(const struct flight *f, one_id profile);
/* NULL when it is not there. Valid until the next change of the table. */
struct flight_entry *flight_find(struct flight *f, one_id profile);

#endif
