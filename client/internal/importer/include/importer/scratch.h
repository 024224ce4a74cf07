/* An import's temporary files, in $TMPDIR or /var/tmp. Only their owner can read them, and they
 * lose their names at once. */
#ifndef IMPORTER_SCRATCH_H
#define IMPORTER_SCRATCH_H

#include <base/error.h>

/* Returns a descriptor, or -1 with errno set. */
int scratch_open(void);
/* Words the errno of such a file: ERR_IO, ERR_DISK_FULL. */
enum error_code scratch_error(int sys, struct error *err);

#endif
