/* The look-up tables of a state: the version that its log has named, from the node's copy. */
#ifndef STATE_TABLES_H
#define STATE_TABLES_H

#include <state/state.h>

/* What the rows of shard 0 give, as if they were a copy. Zeroes at any other shard. */
struct copy_range state_tables_of_rows(struct machine *m);
/* Shard 0: appends the page of changes that a copy with this range needs next. False: none. */
bool state_tables_page(struct machine *m, const struct copy_range *own, struct buf *out);

/* The version that a query names, or for a name search the newest; NULL: the state's own will do.
 * Any thread. It may take long, and the caller releases it. ERR_TOO_OLD, ERR_UNAVAILABLE. */
enum error_code state_tables_of_query(struct state *s, const struct command *c,
                                      const struct lookup **out, struct error *err);

/* The rest is for state.c. Both `get` functions may take long. If the copy has yet to get a
 * version, they set `lacks_tables`. ERR_CORRUPT: it never will, so the replica needs another state.
 */

/* Gets the version of a state that has just been opened. */
enum error_code state_tables_get_own(struct state *s, struct error *err);
/* Gets all that a slow entry names. So an entry is applied whole, or not at all. */
enum error_code state_tables_get_named(struct state *s, struct bytes entry, struct arena *scratch,
                                       struct error *err);
/* Gives the machine and the index the version that the machine names. */
void state_tables_switch(struct state *s);
/* After a slow entry. */
void state_tables_end_entry(struct state *s);
void state_tables_close(struct state *s);

#endif
