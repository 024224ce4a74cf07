/* Importers and the operators who undo their work (docs/internals/undo.md). Imports are numbered
 * from 1, and 0 stands for all other senders. All functions may be called in any seed. */
#ifndef SIM_IMPORTS_H
#define SIM_IMPORTS_H

#include "sim.h"

/* A call's number is `step * IMPORTS_MAX + import`. */
enum import_step { IMPORT_BEGIN, IMPORT_END, IMPORT_PREVIEW, IMPORT_UNDO, IMPORT_PROGRESS };

/* Gives the planned messages to imports, and appends copies and opening balances. */
void imports_plan(struct world *w);
/* Sends the import's next request, until it has none. */
void imports_visit(struct world *w, uint32_t import);
void imports_ask(struct world *w, uint32_t import, enum import_step step);
void imports_put(struct world *w, uint32_t call, struct buf *out);
void imports_on_answer(struct world *w, uint32_t call, const struct response *a);

/* Has the message's import begun, if it has one? */
bool imports_may_send(const struct world *w, const struct message *m);
/* A row of the drill, which waits until the cluster is at rest. */
bool imports_is_held(const struct message *m);
/* All requests are answered, all undos are over, and no shard has a step left. */
bool imports_are_done(struct world *w);
bool imports_are_decided(struct world *w);

/* The import that has this id; 0 for the id 0. */
uint32_t imports_find(const struct world *w, uint32_t id);
/* As far as this machine knows. */
sender_set imports_undone_at(const struct world *w, const struct machine *m);
sender_set imports_closed_at(const struct world *w, const struct machine *m);

static inline sender_set sender_of(const struct message *m)
{
    return 1U << m->import;
}

#endif
