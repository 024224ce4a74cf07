/* The copies of states in <node>/copies/. A file's name describes it fully, so that a restarted
 * node goes on serving it. */
#ifndef COPIES_COPY_FILES_H
#define COPIES_COPY_FILES_H

#include "threads/process.h"

#include <core/transfer/serve.h>

enum { TRANSFER_PATH_MAX = 800 };

/* "<folder>/shard-3.<id>.<applied>.<size>.<chunk>.<sum>.copy" */
void copy_files_name(char *path, size_t size, const char *folder, shard_id shard,
                     const struct transfer_copy *c);
/* Parses a name without its folder. False: not the name of a copy. */
bool copy_files_parse(const char *name, shard_id *shard, struct transfer_copy *c);
/* May a copy of the shard from before log index `applied` be on the disk? `remove`: whole ones are
 * removed, and their readers begin again. Any thread. */
bool copy_files_has_old(struct process *p, shard_id of, uint64_t applied, bool remove);

#endif
