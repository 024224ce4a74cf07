/* Whole reads and writes, syncs and folders, over the system's calls. Any thread may call these.
 * A read or write goes on after a signal or a short transfer. Unless its comment says otherwise, a
 * function returns 0 or an errno, and the caller words the error. */
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include <base/bytes.h>
#include <base/error.h>

/* Reads exactly `len` bytes. ENODATA: the file ends before. */
int file_read(int fd, void *out, size_t len);
int file_read_at(int fd, uint64_t offset, void *out, size_t len);
/* Reads until `out` is full or the file ends. Sets `*len`, also on an error. */
int file_read_up_to(int fd, void *out, size_t size, size_t *len);
/* Appends until `out` has `max` bytes or the file ends. A buffer with room for `max` bytes does not
 * move, so a secret leaves no copy in freed memory. */
int file_read_rest(int fd, size_t max, struct buf *out);
/* Reads at most `size` - 1 bytes from a file's start and adds a NUL, also on an error. `len` may be
 * NULL. */
int file_read_start(const char *path, char *out, size_t size, size_t *len);

int file_write(int fd, struct bytes data);
/* Sets `*written`, also on an error. It may be NULL. */
int file_write_at(int fd, uint64_t offset, struct bytes data, size_t *written);
/* Creates a file with mode 0600, writes it and syncs it, but not its folder. `how` is O_EXCL or
 * O_TRUNC. An error can leave a part of the file. */
int file_write_synced(const char *path, int how, struct bytes data);
/* Renames `temporary` to `path` if it is whole. Otherwise, or if that fails, removes `temporary`.
 * Returns only the error of the rename. Syncs nothing. */
int file_replace(const char *temporary, const char *path, bool is_whole);

/* Takes the descriptor. */
int file_sync_and_close(int fd);
/* Syncs a file or a folder. */
int file_sync_path(const char *path);

/* Returns a descriptor, or -1 with errno set. */
int file_open_folder(const char *path);
/* The same, with an exclusive lock that lasts until the descriptor is closed. EWOULDBLOCK: the
 * folder is locked, and `waits` is false. */
int file_lock_folder(const char *path, bool waits);
/* Makes a folder and its missing parents with mode 0700. The error names the one that failed. */
enum error_code file_make_folders(const char *path, struct error *err);

#endif
