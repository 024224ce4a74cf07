/* A mapping's keys `timezone`, `scale`, `current` and `updates`. */
#ifndef CLUSTER_COLUMN_OPTIONS_H
#define CLUSTER_COLUMN_OPTIONS_H

#include <cluster/column_map.h>
#include <cluster/config_node.h>

/* Call it once the columns are read. */
void column_options_read(struct config_node root, struct column_map *m);
/* 0 if the mapping has none of them. */
uint64_t column_options_hash(const struct column_map *m);

#endif
