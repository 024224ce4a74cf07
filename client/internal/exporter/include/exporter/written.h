/* The events that an export has written: for each fingerprint, the members that it was written for.
 * It is an extendible hash table in a temporary file, at about 24 bytes an event. Only its
 * directory is in memory: 1 MiB for 30 million events. */
#ifndef EXPORTER_WRITTEN_H
#define EXPORTER_WRITTEN_H

#include <base/error.h>

#include <stddef.h>
#include <stdint.h>

enum { WRITTEN_TWINS_MAX = 8 }; /* members of one fingerprint */

struct written;

/* Errors of all: ERR_IO, ERR_DISK_FULL, ERR_NOMEM. After one, only close the table. */
enum error_code written_open(struct written **out, struct error *err);
/* Accepts NULL. */
void written_close(struct written *w);

/* Gets the `*n` members of `print`, which must be a well-mixed hash. */
enum error_code written_find(struct written *w, uint64_t print, uint64_t members[WRITTEN_TWINS_MAX],
                             size_t *n, struct error *err);
/* Replaces member `i` of those that written_find gives. With `i` equal to their number, adds one.
 */
enum error_code written_put(struct written *w, uint64_t print, size_t i, uint64_t member,
                            struct error *err);

#endif
