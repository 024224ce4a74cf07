/* Counts the people whose level an edit of the schema raises or lowers today. */
#ifndef DESIGN_MOVES_H
#define DESIGN_MOVES_H

#include <formats/schema_preview.h>
#include <http/exchange.h>

struct moves;

/* True: `done` runs later, once. False: the result is there already. `*out` lives in the exchange,
 * which this never ends. If the numbers cannot be known, the preview gets a note. */
bool moves_count(struct exchange *x, struct schema_preview *p, void (*done)(void *ctx), void *ctx,
                 struct moves **out);
/* Adds the result to an open object. */
void moves_emit(const struct moves *m, struct emit *e);

#endif
