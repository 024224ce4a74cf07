/* The requests about look-up tables. Shard 0 has the rows, but knows columns only by their ids.
 *
 *   TABLE_WRITE  read the texts by their columns' types ──> shard 0 stores the rows
 *   TABLE_READ   shard 0 gives the rows ──> name their columns, and leave out the hidden ones
 *   TABLES       shard 0 gives the sizes */
#ifndef ROUTE_TABLE_REQUESTS_H
#define ROUTE_TABLE_REQUESTS_H

#include "gathers.h"

/* Its owner is the struct gathers. */
extern const struct task_kind TABLE_REQUESTS_KIND;

#endif
