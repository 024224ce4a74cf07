/* Writes on a thread of its own, so that a file that blocks does not stop the caller. Any thread.
 */
#ifndef BASE_SPOOL_H
#define BASE_SPOOL_H

#include <stdbool.h>
#include <stddef.h>

struct spool;

/* NULL: no memory or no thread. */
struct spool *spool_open(void);
/* Drains it first. Accepts NULL. */
void spool_close(struct spool *s);

/* Copies the bytes, and waits up to 100 ms until they are written; not at all while earlier ones
 * are overdue. Bytes that still wait go to this `fd` too. False: 64 KiB wait, and it took none. */
bool spool_put(struct spool *s, int fd, const char *data, size_t len);
/* Waits until all bytes so far are written. Accepts NULL. */
void spool_drain(struct spool *s);

#endif
