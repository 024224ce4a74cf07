/* Estimates how many members satisfy a term, so that conjunctions run selective terms first. */
#ifndef SEGMENT_INDEX_ESTIMATE_H
#define SEGMENT_INDEX_ESTIMATE_H

#include "core.h"

/* Members with a value in lo..hi. Samples a few chunks and assumes that values are uniform within
 * each chunk's bounds. */
uint64_t estimate_range(const struct column *column, int64_t lo, int64_t hi);

#endif
