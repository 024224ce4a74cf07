/* The difference between two values of a row. Pure; any thread.
 *
 * A patch is the varint length of the new value, then steps: `bytes` to take as they are, varint
 * bytes of the old value to skip, varint bytes of it to copy. The last step may end after its
 * `bytes`. */
#ifndef STORE_PATCH_H
#define STORE_PATCH_H

#include <base/bytes.h>

/* Appends the patch. Takes time in proportion to the values' lengths. */
void patch_make(struct bytes old, struct bytes new, struct buf *out);
/* Of the new value. */
uint64_t patch_length(struct bytes patch);
/* `out` has patch_length bytes. False: the patch does not fit `old`. */
bool patch_apply(struct bytes old, struct bytes patch, uint8_t *out);

#endif
