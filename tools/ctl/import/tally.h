/* Counts how often each hash occurs. The table is a nameless file in $TMPDIR or /var/tmp, so any
 * number of rows needs no more memory than the system can spare. Zero it to start. */
#ifndef CTL_TALLY_H
#define CTL_TALLY_H

#include <base/error.h>

#include <stdint.h>

struct tally {
    struct tally_slot *slots;
    size_t cap, used;
};

/* `count` is 1 the first time. ERR_IO, ERR_DISK_FULL. */
enum error_code tally_add(struct tally *t, uint64_t hash, uint64_t *count, struct error *err);
void tally_close(struct tally *t);

#endif
