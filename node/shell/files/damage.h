/* The note that a replica's state cannot be used: its file is damaged, or older than the log.
 *
 * The note keeps the state from being opened again. The replica's vote and entries stay in the
 * node's log, so its group sees a member that was away. Any thread. */
#ifndef FILES_DAMAGE_H
#define FILES_DAMAGE_H

#include "shard_folder.h"

/* Durable. On a full disk there may be no note; the damage is then found again. */
void damage_note(const struct shard_folder *f, const char *why);
/* False: there is no note. Else `why` is its text, with ERR_CORRUPT. */
bool damage_recall(const struct shard_folder *f, struct error *why);
void damage_forget(const struct shard_folder *f);

/* As process_fatal, unless `why` is ERR_CORRUPT: then it notes the damage and starts the process
 * again, because memory that was filled from a damaged file cannot be trusted. */
_Noreturn void damage_found(struct process *p, const char *event, shard_id shard,
                            const struct error *why);

#endif
