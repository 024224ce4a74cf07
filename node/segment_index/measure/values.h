/* A number for each position of a chunk. */
#ifndef SEGMENT_INDEX_VALUES_H
#define SEGMENT_INDEX_VALUES_H

#include "mem.h"

struct values {
    _Alignas(64) uint64_t present[CHUNK_WORDS];
    int64_t at[CHUNK_SIZE]; /* undefined where `present` has no bit */
};

#endif
