/* The notes of an answer. A measure without a window covers only its event's keep_days, which is
 * easily taken for all time. The answer has one note for each event that is read so.
 *
 * Saved segments and computed traits count as written out, unless the key is restricted: their
 * texts may name events that it must not see. */
#ifndef COUNT_NOTES_H
#define COUNT_NOTES_H

#include "gather_internal.h"

/* Each adds to the notes of the gather's answer. Without memory, a note is left out. */
void notes_take_expr(struct gather *g, const struct expr *e);
void notes_take_measure(struct gather *g, const struct measure *m);
void notes_take_field(struct gather *g, const struct expr_field *f);
/* A report of orders has become one of their lines, because it reads this field. */
void notes_take_lines_field(struct gather *g, const struct schema_field *f);
/* Also says where a report of members is easily taken for one of events. */
void notes_take_report(struct gather *g, const struct report *r);
/* A paid level is guessed from its counter's lots, so a step's `last_day` misleads it. */
void notes_take_short_card(struct gather *g, const char *step, const struct schema_trait *counter);
/* Of the definition that the gather has changed, if it exists. */
void notes_take_definition(struct gather *g);

#endif
