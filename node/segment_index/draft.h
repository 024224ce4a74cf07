/* A copy of the index as the parts of its file. It is made inside the gate, and written outside. */
#ifndef SEGMENT_INDEX_DRAFT_H
#define SEGMENT_INDEX_DRAFT_H

#include "file_internal.h"

struct draft_part {
    enum part_kind kind;
    struct buf bytes; /* of a PART_METRIC: only what precedes the blocks */
    name_id event;    /* this and the rest: only of a PART_METRIC */
    uint32_t chunk;
    struct metric_chunk rows; /* see metric_seal */
};

struct draft {
    uint64_t schema_digest;
    struct draft_part *parts;
    uint32_t n, cap;
    struct mem mem;
};

/* Seals the core's event metrics, which queries do not notice. */
void draft_make(struct draft *d, struct core *c);
void draft_close(struct draft *d);

#endif
