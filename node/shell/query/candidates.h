/* COMMAND_SEARCH: the index's candidates for a search. */
#ifndef QUERY_CANDIDATES_H
#define QUERY_CANDIDATES_H

#include "query.h"

enum error_code candidates_run(struct query_run *r, struct reply *out);
/* COMMAND_ORDER_HOLDERS (proto/moves.h). */
enum error_code candidates_run_holders(struct query_run *r, struct reply *out);

#endif
