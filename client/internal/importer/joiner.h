/* Reads a table with `items` or `sorts` whole, through temporary files (formats/csv_join.h). */
#ifndef IMPORTER_JOINER_H
#define IMPORTER_JOINER_H

#include <importer/table.h>

/* Sets t->join and t->joiner, and widens the head. Call it before the events are opened. */
enum error_code joiner_open(struct table *t, struct error *err);
/* Once they are open: reads all rows of both inputs. */
enum error_code joiner_load(struct table *t, struct error *err);
/* As csv_events_next. */
enum csv_status joiner_next(struct table *t, struct csv_row *row, struct complaint *why);
/* These two take any table. */
void joiner_rewind(struct table *t);
void joiner_close(struct table *t);

#endif
