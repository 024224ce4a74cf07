/* The number of shards that `oneidctl init` writes. */
#ifndef CTL_FIRST_SHARDS_H
#define CTL_FIRST_SHARDS_H

#include <stdbool.h>
#include <stdint.h>

struct first_shards {
    unsigned n;
    unsigned n_to_spread;  /* shards that would use all nodes; 0: no node stays empty */
    unsigned nodes_needed; /* with three replicas; 0: the given ones are enough */
    char reason[160];      /* a sentence without its full stop */
};

/* Reads 2000000, 2,000,000, 2.5M, 500k or 200万. False: it is no such number, or more members than
 * a cluster holds. */
bool first_shards_read_members(const char *text, uint32_t *members);

/* `members` 0: unknown. */
struct first_shards first_shards_choose(uint32_t members, unsigned nodes, unsigned replicas);

#endif
