/* A gather's part in reports and top lists. Errors are left in its `err`. */
#ifndef COUNT_TABLES_H
#define COUNT_TABLES_H

#include "texts.h"

static inline bool gather_is_of_table(const struct gather *g)
{
    return g->type == REQUEST_REPORT || g->type == REQUEST_EVENT_REPORT || g->type == REQUEST_TOP;
}

/* Checks the rules and the permissions for a key of a report or a breakdown. */
enum error_code tables_take_key(struct texts *t, const struct report_key *key);
/* Checks the query, and begins anew: the command is that of the first round. */
enum error_code tables_plan(struct texts *t);
/* True: more rounds will probably follow the first. */
bool tables_have_rounds(const struct gather *g);
enum error_code tables_take(struct gather *g, const struct reply *r);
/* For a first round that was too large. True: the command is now the first of a search for best
 * sellers, which all shards must get. */
bool tables_narrow(struct gather *g);
/* The text for a later round that has timed out. */
const char *tables_timeout_text(const struct gather *g);
/* Writes the next round into the command, or else the table into the answer. */
enum error_code tables_end_round(struct gather *g, bool *is_last);
void tables_close(struct gather *g);

#endif
