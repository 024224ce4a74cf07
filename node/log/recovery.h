/* Reads a log back, and tells a torn end from damage (docs/internals/file-formats.md, "The log").
 *
 * A frame is written only after the one before it is synced. So an invalid frame is damage if
 * anything later proves its sync: a valid header behind it, the next segment's base, or the
 * manifest. Without such proof it is a torn write. */
#ifndef WAL_RECOVERY_H
#define WAL_RECOVERY_H

#include "chain.h"

/* Makes a chain that was just opened ready for appending. `*torn_bytes`: the length of the end that
 * was cut off. ERR_CORRUPT: no file has changed. */
enum error_code recovery_run(struct chain *c, uint64_t *torn_bytes, struct error *err);

#endif
