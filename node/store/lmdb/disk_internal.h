/* Internals of disk.c that copy.c and rewrite.c use. Private to disk/. */
#ifndef DISK_INTERNAL_H
#define DISK_INTERNAL_H

#include "disk.h"

#define DISK_DATA_NAME "data.mdb"
#define DISK_REWRITE_NAME "rewrite.mdb"

enum { DISK_FILE_MODE = 0600 };

/* Sets d->file for messages; a long path keeps only its end. */
void disk_name_file(struct disk *d, const char *file);
/* Makes the folder's entries durable. */
enum error_code disk_sync_folder(const char *path, struct error *err);
/* Creates the folder if it is missing, and syncs its parent. */
enum error_code disk_make_folder(const char *path, struct error *err);
/* Locks the folder d->path against other processes: two writers would each apply their own log to
 * one replica. */
enum error_code disk_take_lock(struct disk *d, struct error *err);
/* Makes d->env; `flags` are added to the usual ones. */
enum error_code disk_open_env(struct disk *d, const char *path, unsigned flags, struct error *err);
/* Opens the handles, and makes the databases that are missing. Returns LMDB's code. */
int disk_create_dbs(struct disk *d, MDB_txn *txn);
/* Reads the stamp and the handles of an open environment; *found: it has a stamp. */
enum error_code disk_open_existing(struct disk *d, bool *found, struct error *err);

#endif
