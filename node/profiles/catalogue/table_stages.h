/* Sets the batches of a table's file aside until the last one has come, so that an interrupted
 * import changes nothing. A whole file is stored one batch at a time, by its sender's requests and
 * by the upkeep (docs/internals/tables.md#files-and-feeds). */
#ifndef CATALOGUE_TABLE_STAGES_H
#define CATALOGUE_TABLE_STAGES_H

#include "table_store.h"

/* Does the write belong here? A file of one batch does not. */
bool table_stages_wants(const struct machine *m, const Oneid__V1__TableWrite *w);
/* For such a write, which is `packed`. Sets `staged` in `out`. */
enum error_code table_stages_take(struct machine *m, const struct schema_table *t,
                                  const Oneid__V1__TableWrite *w, struct bytes packed,
                                  Oneid__V1__TableWritten *out, struct error *err);
/* Stores or deletes one batch, if one is due. */
void table_stages_upkeep(struct machine *m);
/* Has the table a part of a whole file so far? Table 0: any. */
bool table_stages_are_storing(struct machine *m, name_id table);
/* Drops the unfinished files of the tables whose columns `next` changes. */
void table_stages_take_schema(struct machine *m, const struct schema *next);

#endif
