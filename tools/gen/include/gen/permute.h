/* Permutations of [0, n) that need no memory. Any thread. */
#ifndef GEN_PERMUTE_H
#define GEN_PERMUTE_H

#include <stdint.h>

/* Maps `x` (below n) through the permutation of [0, n) that `key` selects. */
uint64_t gen_permute(uint64_t n, uint64_t key, uint64_t x);

#endif
