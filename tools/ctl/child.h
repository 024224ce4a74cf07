/* Runs another program to its end. */
#ifndef CTL_CHILD_H
#define CTL_CHILD_H

#include <base/bytes.h>

/* Besides an exit status: */
enum { CHILD_MISSING = -1, CHILD_LATE = -2, CHILD_KILLED = -3 };

/* `argv` ends with NULL. A bare name is looked up in PATH. The program shares our output. */
int child_run(const char *const *argv);
/* Appends its standard output to `out`, up to `max` bytes, and drops its standard error. It is
 * killed at the deadline. */
int child_read(const char *const *argv, uint32_t deadline_ms, size_t max, struct buf *out);
/* Reads until the descriptor ends, and keeps up to `max` bytes. False: the deadline came first. */
bool child_drain(int fd, uint32_t deadline_ms, size_t max, struct buf *out);

#endif
