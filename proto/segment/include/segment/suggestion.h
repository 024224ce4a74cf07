/* Finds the known name that a misspelt one probably means. */
#ifndef SEGMENT_SUGGESTION_H
#define SEGMENT_SUGGESTION_H

#include <base/bytes.h>

/* Set `wanted`, and zero the rest. `best` borrows the closest name; it is empty if none is close.
 */
struct suggestion {
    struct bytes wanted, best;
    size_t distance;
};
void suggestion_add(struct suggestion *s, struct bytes name);

#endif
