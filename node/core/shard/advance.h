/* A replica's recent progress in its log. A replica is stuck if it has stood still for ADVANCE_MS,
 * and lacks an entry that its leader had applied that long ago. Neither needs a message from the
 * other, so this also shows a replica that its leader wrongly takes for up to date. */
#ifndef SHARD_ADVANCE_H
#define SHARD_ADVANCE_H

#include <base/clock.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    ADVANCE_MS = 10000,
    ADVANCE_SAMPLES = 6,
    ADVANCE_JOB_MS = 5 * 60 * 1000 /* one entry may rebuild the index of a large shard */
};

/* Zero it. Times are monotonic. */
struct advance {
    uint64_t applied;
    msec_t moved_ms;
    struct advance_sample {
        uint64_t applied;
        msec_t at_ms;           /* 0: none */
    } samples[ADVANCE_SAMPLES]; /* newest first */
};

void advance_note(struct advance *a, uint64_t applied, msec_t now);
/* `is_working`: a job has the state, which counts as progress for up to ADVANCE_JOB_MS. */
msec_t advance_still_ms(const struct advance *a, bool is_working, msec_t now);
/* The applied index of at least ADVANCE_MS ago; 0: not known. */
uint64_t advance_before(const struct advance *a, msec_t now);

#endif
