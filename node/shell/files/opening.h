/* Opens a replica from the disk: its state, and its part of the log. */
#ifndef FILES_OPENING_H
#define FILES_OPENING_H

#include "shard_folder.h"
#include "shared_log.h"

/* Performs `o` (turn/mail.h). May take minutes, but holds the log only briefly at a time.
 * The shard's slot owns `*state`. ERR_OK with NULL: the state is lost, see `o->damage`.
 * After an error nothing is open. ERR_CORRUPT: the log is damaged. */
enum error_code opening_run(const struct shard_folder *f, struct shared_log *log, struct opening *o,
                            struct state **state, struct error *err);

#endif
