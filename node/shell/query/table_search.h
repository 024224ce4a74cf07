/* Searches the keys and names of a look-up table in the node's copy. */
#ifndef QUERY_TABLE_SEARCH_H
#define QUERY_TABLE_SEARCH_H

#include "query.h"

enum error_code table_search_run(struct query_run *r, struct reply *out);

#endif
