/* Look-up tables (docs/internals/tables.md): their writer, the plain rows of each version, and the
 * queries that join them. Numbers such as (T1) are the invariants on that page. All functions do
 * nothing without plan.has_tables. */
#ifndef SIM_TABLES_H
#define SIM_TABLES_H

#include "sim.h"

/* For the schema: `cities` is for the trait city, and `goods` for the lines of sales. */
const char *tables_text(const struct plan *p, bool has_lines);
void tables_begin(struct world *w);
void tables_end(struct world *w);

/* A client writes or counts. */
void tables_visit(struct world *w);
void tables_put(struct world *w, uint32_t number, struct buf *out);
void tables_on_answer(struct world *w, uint32_t number, const struct response *a);
/* Answers a MAIL_QUERY of that client; NULL: it is another's. */
struct mail *tables_serve(struct hosted *h, const struct mail *request);

/* After a model has been opened, or has applied a command. */
void tables_follow(struct world *w, struct model *s);
/* Gives any machine the plain rows of the version that it names. */
void tables_give(const struct world *w, struct machine *m);
void tables_check_replica(const struct hosted *h);
bool tables_are_everywhere(const struct world *w);

/* The zone of a city in the version that the shard has logged; -1: it has none. */
int tables_zone_of(const struct world *w, uint32_t shard, struct bytes city);
/* Does the shard's model have this member in a city of the zone? It reads no table. */
bool tables_is_in_zone(struct world *w, uint32_t shard, one_id member, int zone);

#endif
