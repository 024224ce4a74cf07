/* A world of two shards that has a row of each kind in node/profiles/kind_list.h. */
#ifndef TESTS_KINDS_RIG_H
#define TESTS_KINDS_RIG_H

#include "imports_rig.h"
#include "split_rig.h"

/* People with all that a person can have. Each also has the identity of its number plus 3. Only BEN
 * is on shard 1. */
enum { ANN = 300, BEN = 602, CHEN = 900 };

struct samples {
    struct world *w;
    uint32_t import; /* open; 0: the rules have none */
};

/* Under older rules, the machines refuse a part of the samples. One erase is left under way. */
struct samples samples_open(uint32_t rules);
void samples_close(struct samples *s);
/* An event that links two people. */
void samples_link(struct world *w, unsigned a, unsigned b);
void samples_erase(struct world *w, unsigned person);

#endif
