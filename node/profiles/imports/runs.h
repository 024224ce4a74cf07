/* Ends the runs of automations that an undone import has begun (docs/internals/undo.md). The shard
 * does it within the undo, so it also holds during a pause and without a gateway. */
#ifndef PROFILES_RUNS_H
#define PROFILES_RUNS_H

#include "machine_internal.h"

/* Imports that begin within one second get the ids of the next ones. */
enum { IMPORT_AHEAD_MS = 60000 };

static inline bool runs_is_step(const struct machine *m, name_id event)
{
    return m->o.schema->steps && m->o.schema->steps->id == event;
}

/* May a record of this time have come after the import began? */
bool runs_follows_import(msec_t ts, uint32_t import);
/* For a person who is saved after an undo. `import` is the oldest that it has taken back. */
void runs_end_undone(struct machine *m, one_id person, uint32_t import);

/* Files the mark `before` of the automation whose trait is `field`, for a person who is saved. */
void runs_record_before(struct machine *m, const struct profile *p, struct bytes field,
                        uint32_t run, uint32_t import);

#endif
