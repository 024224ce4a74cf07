/* The folder of one replica (docs/internals/file-formats.md): its paths, and the state in it. */
#ifndef FILES_SHARD_FOLDER_H
#define FILES_SHARD_FOLDER_H

#include "threads/process.h"

struct shard_folder {
    struct process *process;
    shard_id shard;
    char path[600];
    struct opening *opening; /* under way; may be NULL */
};

struct shard_path {
    char text[700];
};

struct shard_folder shard_folder_of(struct process *p, shard_id shard);
struct shard_path shard_folder_file(const struct shard_folder *f, const char *name);
/* The result borrows from `f`. */
struct store_options shard_folder_store(const struct shard_folder *f);

/* May take minutes. `is_fetched`: a checked copy was just put in place, so there is no index.
 * Errors as store_open's and state_open's. */
enum error_code shard_folder_open_state(const struct shard_folder *f, bool is_fetched,
                                        struct state **out, struct error *err);
/* Deletes the folder with its files. It need not exist. */
enum error_code shard_folder_remove(const struct shard_folder *f, struct error *err);

#endif
