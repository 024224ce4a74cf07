/* The part of a table that stops waiting for more input when its pipe pauses. Only for table.c. */
#ifndef IMPORTER_PAUSE_H
#define IMPORTER_PAUSE_H

#include <importer/table.h>

/* Follows each read. In a pause it decides the encoding, if the lines so far allow it. */
void pause_note_read(struct table *t, bool has_paused);
/* Takes a head that has all that the mapping needs. False: there is none yet. */
bool pause_find_head(struct table *t);
/* The event of the order that is held, if it has new rows and may be sent; else NULL. */
const struct csv_event *pause_peek(struct table *t, struct csv_row *rows);
/* Notes in `out` what became of these rows in a pause. */
void pause_recall(const struct table *t, const struct csv_row *rows, struct table_event *out);

#endif
