/* The commands about look-up tables, at shard 0. */
#ifndef CATALOGUE_TABLES_H
#define CATALOGUE_TABLES_H

#include "machine_internal.h"

#include <cluster/tables.h>
#include <proto/table_rows.h>

void tables_load_summary(struct machine *m);
/* Both fill the reply if they fail. */
bool tables_are_served(const struct machine *m, struct reply *out);
const struct schema_table *tables_find(const struct machine *m, struct bytes name,
                                       struct reply *out);
/* Under this id the rows of a table are stored, or those of a part of a built-in one. */
name_id tables_id_of(const struct schema_table *t, struct bytes part);
/* Hides the recommender's rows of RELATED_TABLE at once. The upkeep deletes them. */
void tables_drop_related(struct machine *m, struct bytes recommender);

/* Stores all of a batch that was set aside, or nothing. */
enum error_code tables_store_batch(struct machine *m, const struct schema_table *t,
                                   const Oneid__V1__TableWrite *w, struct error *err);
void tables_write(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
void tables_upkeep(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void tables_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out);
void tables_read_sizes(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out);
void tables_read_changes(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out);
/* ERR_CONFLICT: the stored rows do not allow this change of the schema. */
enum error_code tables_check_schema(struct machine *m, const struct schema *next,
                                    struct error *err);
/* Call before the machine takes another schema. */
void tables_take_schema(struct machine *m, const struct schema *next);

#endif
