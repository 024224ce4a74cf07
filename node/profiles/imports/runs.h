/* The records of automations that a shard writes itself, within an undo, an unlink or a backfill
 * (docs/internals/automations.md). So they also hold during a pause and without a gateway. */
#ifndef PROFILES_RUNS_H
#define PROFILES_RUNS_H

#include "machine_internal.h"
#include "standing.h"

#include <oneid/v1/automations.pb-c.h>

/* Imports that begin within one second get the ids of the next ones. */
enum { IMPORT_AHEAD_MS = 60000 };

static inline bool runs_is_event(const struct schema_event *built_in, name_id event)
{
    return built_in && built_in->id == event;
}

/* Of an automation or a campaign. */
static inline bool runs_is_step(const struct machine *m, name_id event)
{
    return runs_is_event(m->o.schema->steps, event) ||
           runs_is_event(m->o.schema->campaign_steps, event);
}

/* A step or its message: it comes from a gateway, and shows no activity of the person. */
static inline bool runs_is_own(const struct machine *m, name_id event)
{
    return runs_is_step(m, event) || runs_is_event(m->o.schema->messages, event);
}

struct step_record {
    struct step_record *next;
    struct sheet sheet;
    struct standing standing;
};
/* Those of automations, oldest first, in the scratch arena. They are copies, so the book may be
 * read or changed. */
struct step_record *runs_list_steps(struct machine *m, const struct profile *p);
/* The same, from this time on. */
struct step_record *runs_list_since(struct machine *m, const struct profile *p, msec_t since);
/* The same for one key. False: the person has no such record. */
bool runs_find(struct machine *m, const struct profile *p, struct bytes key,
               struct step_record *out);

/* All zero: the record lacks the field. */
struct record_value runs_field(const struct standing *s, const char *name);
/* In the scratch arena. NULL: the automation was dropped. */
const Oneid__V1__Automation *runs_automation(struct machine *m, struct bytes name);
/* Its `when`, likewise. `a` may be NULL. */
const struct expr *runs_condition(struct machine *m, const Oneid__V1__Automation *a);
/* The parts of those two. NULL: it cannot be read. */
const Oneid__V1__Automation *runs_unpack(struct machine *m, struct bytes packed);
const struct expr *runs_parse(struct machine *m, struct bytes condition);

struct automation_field;
/* Without `identity` and `owner`, the person's witness gets it. */
struct runs_mark {
    struct bytes key;
    const struct identity *identity;
    uint64_t owner;  /* the handle of one of the person's identities */
    int64_t follows; /* the `updated` of the version that it replaces; 0: it is an original */
    uint32_t import;
};
/* For a person who is saved. */
void runs_file_mark(struct machine *m, const struct profile *p, struct runs_mark mark,
                    const struct automation_field *fields, size_t n);

/* May a record of this time have come after the import began? */
bool runs_follows_import(msec_t ts, uint32_t import);
/* For a person who is saved after an undo. `import` is the oldest that it has taken back. */
void runs_end_undone(struct machine *m, one_id person, uint32_t import);

/* Files the mark `before` of the automation whose trait is `field`, for a person who is saved. */
void runs_record_before(struct machine *m, const struct profile *p, struct bytes field,
                        uint32_t run, uint32_t import);

/* Before an unlink or an undo: the providers' messages of automations and campaigns since the sides
 * were linked. That time is given as an import's id. */
struct step_record *runs_list_sent(struct machine *m, const struct profile *p, uint32_t linked);
/* Files a mark for each that the side lacks. The caller then emits and saves the side. */
void runs_mark_sent(struct machine *m, const struct step_record *sent, struct profile *side);

#endif
