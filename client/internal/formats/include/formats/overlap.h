/* The overlap of saved segments and expressions, for oneidctl and the gateway. */
#ifndef FORMATS_OVERLAP_H
#define FORMATS_OVERLAP_H

#include <base/emit.h>
#include <oneid/segments.h>

enum { OVERLAP_MAX = 8 };

struct overlap {
    const char *given[OVERLAP_MAX];
    struct buf texts[OVERLAP_MAX];
    const char *exprs[OVERLAP_MAX]; /* for oneid_overlap */
    size_t n;
};

/* `v` is zeroed, and borrows the texts. A saved segment's name wins over an expression with the
 * same text. */
void overlap_resolve(struct overlap *v, const char *const *given, size_t n,
                     const struct oneid_catalogue *saved);
void overlap_close(struct overlap *v);

/* Members in all of the mask's segments, whatever else they are in. */
uint64_t overlap_at_least(const struct oneid_combos *c, size_t mask);
/* Writes a whole object from a successful result. */
void overlap_emit(struct emit *e, const char *const *given, size_t n, const struct oneid_result *r);

#endif
