/* The value of a MEASURE_NEAREST. Every evaluator gives the results of this file. */
#ifndef SEGMENT_NEAREST_H
#define SEGMENT_NEAREST_H

#include <lookup/near.h>
#include <segment/joined.h>

/* It borrows from the version, and perhaps from the arena, that it was opened with. */
struct nearest {
    const struct lookup_table *table;
    const struct near_tree *tree;
    int64_t metres;
};

/* `is_query` as in lookup/near.h. False: no memory. */
bool nearest_open(const struct measure *m, const struct lookup *v, bool is_query,
                  struct arena *arena, struct nearest *out);
/* The row for a place in millionths of a degree, or LOOKUP_NONE. */
uint32_t nearest_row(const struct nearest *n, int64_t lat, int64_t lon);

#endif
