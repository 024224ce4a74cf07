/* A model of undos, on the lives of people.c. It takes only two things from the machine: which
 * people a step has undone, and which spares it has counted or refused. It judges both. Numbers
 * such as (U3) are the invariants of imports in docs/internals/protocol.md.
 *
 * All functions do nothing in a seed without imports. */
#ifndef SIM_UNDOS_H
#define SIM_UNDOS_H

#include "sim.h"

void undos_open(struct world *w);

/* The model of this shard begins a command; SHARDS_MAX: it has ended it. */
void undos_watch(struct world *w, uint32_t shard);
/* The shard of the machine if it is that model, else SHARDS_MAX. */
uint32_t undos_watched(const struct world *w, const struct machine *m);
/* That model has tried a spare. One that neither counts nor is refused is a duplicate again. With
 * both, only its withdrawal counts. */
void undos_on_spare(struct world *w, const struct command *c, bool has_counted, bool is_refused);

/* For people_note, in this order. The first runs before the lives that the command ends do so, and
 * the second once all lives have their new holders. `m` is the message that the command has
 * answered with OK or DUP, or NULL. */
void undos_before_holders(struct world *w, uint32_t shard, const struct message *m,
                          const struct command *c, const struct reply *r);
void undos_after_holders(struct world *w, uint32_t shard, const struct command *c,
                         const struct reply *r);

/* Whose messages may have linked the life with any other; an unlink counts as no import's. */
struct life;
sender_set undos_linkers(const struct world *w, const struct life *life);
/* May a person of this shard take the message for a duplicate? */
bool undos_has_original(const struct world *w, uint32_t shard, const struct message *m);

/* The message is undone everywhere, and its number stands for a new one from now on. */
void undos_forget(struct world *w, uint32_t message);

void undos_check_at_rest(struct world *w);
/* Once all imports are decided and settled. */
void undos_check_no_trace(struct world *w);

#endif
