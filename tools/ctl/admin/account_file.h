/* Changes this machine's file of accounts, one command at a time and atomically. */
#ifndef CTL_ACCOUNT_FILE_H
#define CTL_ACCOUNT_FILE_H

#include <cluster/accounts.h>

/* Waits for other changes, and excludes them until the descriptor is closed. It locks the folder,
 * because a change replaces the file. -1: see `err`. */
int account_file_lock(const char *path, struct error *err);
/* Keeps the file's owner. A new file that root makes belongs to the owner of its folder. */
enum error_code account_file_replace(const char *path, int lock, const struct accounts *list,
                                     struct error *err);

#endif
