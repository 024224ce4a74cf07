/* A k-d tree of places on the earth, which narrows the search for the closest one to a few.
 *
 * A table keeps the first NEAR_TREES_MAX trees that are made for it, for all versions in which it
 * is unchanged. Any thread may find and make them. */
#ifndef LOOKUP_NEAR_H
#define LOOKUP_NEAR_H

#include <base/arena.h>
#include <lookup/lookup.h>

/* Queries get only the first few places, so that there is room for those who ask again and again:
 * watches, and reads of one person. */
enum { NEAR_TREES_MAX = 40, NEAR_TREES_OF_QUERIES = 8 };

/* In millionths of a degree. */
struct near_spot {
    int32_t lat, lon;
    uint32_t row;
};

struct near_tree;

/* `name` tells the caller's choices of rows apart. NULL: the table keeps no such tree. */
const struct near_tree *near_tree_find(const struct lookup_table *t, struct bytes name);
/* The tree lives as long as the table; or in `arena`, if the table has no room. NULL: no memory. */
const struct near_tree *near_tree_make(const struct lookup_table *t, struct bytes name,
                                       const struct near_spot *spots, size_t n, bool is_query,
                                       struct arena *arena);

/* The spot that is closest to a place, and how clearly. */
struct near_match {
    const struct near_spot *spot; /* NULL: none is within reach */
    bool is_close_call;           /* another spot, or the end of the reach, is within two metres */
};
/* The reach is in metres, and 0 has no end. */
struct near_match near_closest(const struct near_tree *tree, struct near_spot place, int64_t reach);
/* Calls `visit` for each spot that is at most two metres farther from `place` than `closest`. */
void near_rivals(const struct near_tree *tree, struct near_spot place,
                 const struct near_spot *closest,
                 void (*visit)(void *ctx, const struct near_spot *spot), void *ctx);

#endif
