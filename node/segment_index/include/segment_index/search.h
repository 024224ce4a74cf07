/* Candidates for a search (docs/internals/search.md). Threads and errors are those of a query. */
#ifndef SEGMENT_INDEX_SEARCH_H
#define SEGMENT_INDEX_SEARCH_H

#include <segment_index/index.h>

/* The `number` of an INDEX_SEARCH. `day` is that of a record, and 0 for an identity. */
int64_t index_search_number(struct bytes text, int32_t day);

/* A member must match both halves. An id of 0 leaves its half out. */
struct index_search_term {
    name_id field; /* a searched namespace or event */
    struct bytes text;
    name_id trait; /* a string */
    struct bytes value;
    bool finds_walk_ins; /* beside members */
};

struct index_candidate {
    one_id member;
    uint32_t term; /* its place among the terms */
};

struct index_candidates {
    struct index_candidate *items; /* the caller's, with room for `cap` */
    size_t n, cap;
    bool has_more;
    bool is_filling; /* a refill has not ended, so members may be missing */
};

/* Adds the live and merging members of the query's scope, term by term. A few may only share a hash
 * with the text, or have a record that has just left the history. The query needs no expression. */
enum error_code index_search(struct index *ix, const struct index_query *q,
                             const struct index_search_term *terms, size_t n,
                             struct index_candidates *out, struct error *err);

#endif
