/* Keeps a replica's log for the archives that have not stored it yet, as for a follower that lags.
 * Their marks are in the state, so every replica does that, also after a restart.
 *
 * A hold ends when its archiver releases it, or has been silent for PACE_AWAY_MS. A checkpoint
 * breaks it beyond `log_join`, and so does an urgent scrub. */
#ifndef SHARD_ARCHIVES_H
#define SHARD_ARCHIVES_H

#include "group.h"

/* Zero it, and set `group`. */
struct archives {
    struct group *group;
    /* By place in machine_archives. The log's clock cannot measure silence: it leaps after the
     * whole cluster was down, which is when the archiver needs the log. */
    struct {
        msec_t heard_ms; /* of the mark */
        msec_t seen_ms;  /* monotonic: when this replica first saw it */
    } marks[ARCHIVES_MAX];
};

/* Sets the group's `kept_from` and `archived`. Before anything that trims. */
void archives_step(struct archives *a, const struct state *s);
/* The index at which a split of this generation has made the shard; 0: none has. */
uint64_t archives_forked_at(const struct group *g, const struct state *s);
/* The archive that restores the newest time; zeros if there is none. */
struct machine_archive archives_newest(const struct group *g, const struct state *s);

/* Of the archives in use, as in status.proto. */
struct archives_troubles {
    msec_t replaced_ms;
    bool deletion_fails;
};
struct archives_troubles archives_troubles(const struct group *g, const struct state *s);

#endif
