/* The parts of a mapping that concern look-up tables and walk-ins. */
#ifndef CLUSTER_COLUMN_TABLES_H
#define CLUSTER_COLUMN_TABLES_H

#include <cluster/column_map.h>
#include <cluster/config_node.h>

/* Reads the keys `into`, `deletes` and `walk_ins`, before the columns. False: one is wrong. */
bool column_tables_read(struct config_node root, struct column_map *m);
/* Finds the column's place in a table. False: the roles of events do not concern it. */
bool column_tables_check(struct config_node n, const struct column_map *m, struct column *c);
/* After all columns. */
void column_tables_check_map(struct config_node root, const struct column_map *m);

#endif
