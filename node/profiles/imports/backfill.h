/* A backfill lets nobody enter an automation (docs/internals/automations.md). If a person would
 * enter after its command, and would not before, the same entry files the mark `before`. */
#ifndef PROFILES_BACKFILL_H
#define PROFILES_BACKFILL_H

#include "machine_internal.h"

/* Some of the automations, as bits in the catalogue's order. */
__extension__ typedef unsigned __int128 backfill_set __attribute__((aligned(8)));

/* The automations that the person would enter now, also paused ones. The profile is as stored, and
 * has its view loaded. Before rules 26, `c` bounds the events that are read; NULL: all are. */
backfill_set backfill_waiting(struct machine *m, const struct command *c, const struct profile *p);
/* As backfill_waiting, before the links of the event `c`. False: the person has too many events for
 * the test, and `out` has the refusal. */
bool backfill_admits(struct machine *m, const struct command *c, const struct profile *p,
                     backfill_set *waiting, struct reply *out);
/* For a person who is saved: marks those that are not in `waiting`. `import` may be 0. */
void backfill_mark(struct machine *m, const struct command *c, one_id person, backfill_set waiting,
                   uint32_t import);

/* A later backfill relies on the marks and the data of earlier imports. Has one named the person
 * beside an import that is now undone? */
bool backfill_outlasts_undo(const struct machine *m, const struct record *r);
/* As backfill_mark, after such an undo. */
void backfill_mark_again(struct machine *m, one_id person, backfill_set waiting);

#endif
