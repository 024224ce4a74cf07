/* The folder of a node at its start, before there are threads: the lock, the log, and the node's
 * own records in the log. */
#ifndef FILES_NODE_FOLDER_H
#define FILES_NODE_FOLDER_H

#include "shared_log.h"
#include "threads/process.h"

/* Makes the folder and locks it. The caller closes `*fd` unless it is -1, also after an error. */
enum error_code node_folder_lock(const char *folder, int *fd, struct error *err);
/* Opens the log and reads the saved map (epoch 0: none). The caller closes the log, also after an
 * error. ERR_MISMATCH: the folder does not fit the cluster file. */
enum error_code node_folder_open_log(const struct process *p, struct shared_log *log,
                                     struct cluster_map *map, struct error *err);
/* If a restore made the folder, replaces `first` by its first map; else `*plan` is 0. ERR_MISMATCH:
 * that map does not fit the cluster file, and no later one is `stored`. */
enum error_code node_folder_load_restore(const struct process *p, struct shared_log *log,
                                         const struct cluster_map *stored,
                                         struct cluster_map *first, uint64_t *plan,
                                         struct error *err);
/* A new folder gets its id here, durably. ERR_MISMATCH: this release does not support its rules. */
enum error_code node_folder_load_members(const struct process *p, struct shared_log *log,
                                         uint64_t plan, struct members *out, struct error *err);
/* The log's holder, in a transaction. */
enum error_code node_folder_put_members(struct wal *wal, struct bytes encoded, uint32_t rules,
                                        struct error *err);

#endif
