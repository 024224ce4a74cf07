/* A mapping's words for head rows, discounts and refunded lines
 * (docs/reference/csv-orders.md#refunded-lines-and-amounts). */
#ifndef CLUSTER_COLUMN_LINES_H
#define CLUSTER_COLUMN_LINES_H

#include <cluster/config_node.h>

#include <cluster/column_map.h>

/* Both need all columns of the mapping, and fail at `n`. */
void column_lines_check(struct config_node n, const struct column_map *m, const struct column *c);
void column_lines_read_first_row(struct config_node n, struct column_map *m);

#endif
