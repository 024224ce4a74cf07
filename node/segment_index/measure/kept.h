/* Kept aggregates: a column for each aggregate that saved definitions read, so that queries and
 * watches need not read its rows. A chunk of one is built when it is first read, follows the rows
 * from then on, and is dropped when nobody reads it. Nothing of it is saved, and no result depends
 * on it. docs/internals/segment-index.md has the design. */
#ifndef SEGMENT_INDEX_KEPT_H
#define SEGMENT_INDEX_KEPT_H

#include <segment/measure.h>

struct core;
struct event_index;
struct fold;
struct kept;
struct kept_chunk;
struct kept_list;
struct lookup;
struct metric_row;
struct scan_scope;
struct table_change;

/* --- the writer --- */

/* Takes a list (kept_list.h) in place of the core's; NULL: none. Values that both have stay. */
void kept_set(struct core *c, struct kept_list *wanted);
/* A new list of the same aggregates. */
struct kept_list *kept_copy(const struct core *c);
/* Call these after the core has got a new day, and a new chunk. */
void kept_day_changed(struct core *c);
void kept_chunk_added(struct core *c);
/* The core has got another version of the look-up tables. */
void kept_tables_changed(struct core *c, struct table_change *change);
/* Call it for each row added to an event's metric. */
void kept_add(struct core *c, const struct event_index *e, uint32_t chunk, int32_t day,
              const struct metric_row *row);
/* Days of the event before `from` are about to be dropped. */
void kept_expire(struct core *c, const struct event_index *e, int32_t from);
/* All rows of the event are about to be dropped. */
void kept_clear(struct core *c, const struct event_index *e);
/* Combinations of the event are about to be dropped. */
void kept_catch_up(struct core *c, const struct event_index *e);
/* Wipes the positions in `gone`. */
void kept_clean_chunk(struct core *c, uint32_t chunk, const uint64_t *gone);
/* While watches are evaluated, they may use memory that queries do not get. */
void kept_serve_watches(struct core *c, bool is_on);
size_t kept_bytes(const struct core *c);

/* --- the writer, and queries inside the gate --- */

/* `f` is compiled from `e` and `tables`. NULL: it is not kept for these days and rows. */
struct kept *kept_find(const struct core *c, const struct lookup *tables,
                       const struct measure_events *e, const struct fold *f);
/* Will most chunks be read from memory? */
bool kept_is_cheap(const struct core *c, const struct kept *k);
/* The values of `scope->chunk`, which stay as they are until the writer's next change. `f` is that
 * of kept_find. NULL: there is no memory left for them, or the run has stopped. */
const struct kept_chunk *kept_read(const struct core *c, struct kept *k, struct fold *f,
                                   const struct scan_scope *scope);

#endif
