/* A copy of the index as the parts of its file. It is made inside the gate, and written outside. */
#ifndef SEGMENT_INDEX_DRAFT_H
#define SEGMENT_INDEX_DRAFT_H

#include "file_internal.h"

struct draft_part {
    enum part_kind kind;
    struct buf bytes;
    uint64_t row_file; /* the number of the one that it names; 0: none */
};

struct draft {
    uint32_t version;
    uint64_t schema_digest;
    struct draft_part *parts;
    uint32_t n, cap;
    bool has_stale_files;
    struct mem mem;
};

void draft_make(struct draft *d, const struct core *c, const struct row_files *rows);
void draft_close(struct draft *d);

#endif
