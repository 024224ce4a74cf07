/* Reading ahead in a mapped file. Look-ups want single pages, so the kernel's own read-ahead is
 * off. A file that was written by appending has its rows in the order of its pages. */
#ifndef DISK_AHEAD_H
#define DISK_AHEAD_H

#include <stddef.h>
#include <stdint.h>

/* Asks the disk for these bytes, and does not wait. */
void ahead_of(const void *at, size_t len);

/* Of one walk over rows; zero it. */
struct ahead {
    uint32_t rows;
    uintptr_t from, to; /* what was asked for last */
};
/* The walk has reached `at`. The window grows with the walk's length, up to `most` bytes. */
void ahead_follow(struct ahead *a, const void *at, size_t most);

#endif
