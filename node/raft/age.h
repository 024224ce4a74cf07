/* Bounds the age of a follower's state. A leader's message names its commit index. Once that index
 * is applied here, the state is at most as old as the message. The age counts from the message's
 * arrival, because the clocks of nodes are not compared. */
#ifndef RAFT_AGE_H
#define RAFT_AGE_H

#include <base/clock.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { AGE_SAMPLES = 32, AGE_SAMPLE_MS = 20 };

struct age {
    struct {
        uint64_t commit;
        msec_t heard_ms;
    } samples[AGE_SAMPLES]; /* not applied yet, oldest first */
    size_t n;
    msec_t fresh_ms; /* the state holds what was committed then */
    bool is_known;
};

/* Records a commit index: one from the current leader, or this replica's own if it led at that time
 * and a majority has confirmed it since. */
void age_heard(struct age *a, uint64_t commit, msec_t now);
void age_applied(struct age *a, uint64_t applied);

#endif
