/* The file operations of the index. They block. Those with `is_urgent` trickle (base/trickle.h)
 * until it is true; NULL counts as true. */
#ifndef SEGMENT_INDEX_FILEIO_H
#define SEGMENT_INDEX_FILEIO_H

#include <base/bytes.h>
#include <base/error.h>

#include <limits.h>
#include <stdatomic.h>

/* `out` has PATH_MAX bytes. */
enum error_code fileio_path(const char *path, const char *suffix, char *out, struct error *err);
/* ERR_CORRUPT: the file ends before. */
enum error_code fileio_read(int fd, uint8_t *out, size_t len, struct error *err);
enum error_code fileio_write(int fd, struct bytes data, struct error *err);
enum error_code fileio_sync(int fd, const atomic_bool *is_urgent, struct error *err);
/* Syncs the folder that `path` lies in. */
enum error_code fileio_sync_folder(const char *path, struct error *err);
/* Durably; the file need not exist. */
enum error_code fileio_remove(const char *path, const atomic_bool *is_urgent, struct error *err);

/* A file that is written under a temporary name, and then replaces `path`. */
struct fileio_draft {
    const char *path;
    char temporary[PATH_MAX];
    int fd;
};
enum error_code fileio_draft_open(struct fileio_draft *d, const char *path, struct error *err);
/* If `code` is ERR_OK, syncs the file and puts it in place; else removes it. Returns the first
 * error. */
enum error_code fileio_draft_close(struct fileio_draft *d, enum error_code code,
                                   const atomic_bool *is_urgent, struct error *err);

/* A whole file, mapped for reading. */
struct fileio_map {
    struct bytes bytes;
};
enum error_code fileio_map_open(const char *path, struct fileio_map *out, struct error *err);
/* Accepts a zeroed one. */
void fileio_map_close(struct fileio_map *m);

/* Opens a file that is about to lose its name, which would else free all its blocks at once. */
int fileio_hold(const char *path);
/* Frees the blocks. The name must be gone durably, and nothing may map the file. Accepts -1. */
void fileio_release(int fd, const atomic_bool *is_urgent);

#endif
