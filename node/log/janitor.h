/* A thread for the slow file work that commits should not wait for: it fills the spare segment with
 * zeros, and frees deleted segments. Neither changes what a reader sees. One caller at a time. */
#ifndef WAL_JANITOR_H
#define WAL_JANITOR_H

#include <stdint.h>

struct janitor;

/* NULL: no memory or no thread. */
struct janitor *janitor_open(void);
/* Accepts NULL. */
void janitor_close(struct janitor *j);
/* Keeps `fd` until janitor_stop_filling. */
void janitor_fill(struct janitor *j, int fd, uint64_t size_bytes);
/* Waits for one small write at most. Returns the errno of a failed sync, once, or 0. */
int janitor_stop_filling(struct janitor *j);
/* Takes the descriptor of a file that is durably unlinked. */
void janitor_free(struct janitor *j, int fd);

#endif
