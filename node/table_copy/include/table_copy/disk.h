/* The files of a copy of the look-up tables. The simulation has its own. */
#ifndef TABLE_COPY_DISK_H
#define TABLE_COPY_DISK_H

#include <base/bytes.h>

enum copy_file {
    COPY_FILE_NOW,
    COPY_FILE_BEFORE, /* what the node had before it missed changes that have expired */
    COPY_FILE_NEXT,   /* a rewrite in the making */
    COPY_FILES
};

/* Each function returns 0 or an errno. */
struct copy_disk {
    void *ctx;
    /* Reads exactly `len` bytes. */
    int (*read)(void *ctx, enum copy_file f, uint64_t at, void *out, size_t len);
    /* Creates the file if it is missing. */
    int (*write)(void *ctx, enum copy_file f, uint64_t at, struct bytes data);
    /* Also makes the file's name durable. */
    int (*sync)(void *ctx, enum copy_file f);
    /* A length of 0 deletes the file. */
    int (*cut)(void *ctx, enum copy_file f, uint64_t len);
    /* Durably. */
    int (*rename)(void *ctx, enum copy_file from, enum copy_file to);
};

/* The files `tables`, `tables.before` and `tables.next`. Keeps the path. */
struct copy_disk copy_disk_in_folder(char *path);

#endif
