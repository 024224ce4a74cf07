/* The walk over a file's pages, see check.h. Private to disk/. */
#ifndef DISK_PAGES_H
#define DISK_PAGES_H

#include "check.h"
#include "format.h"

struct pages_file {
    int fd;
    const char *path; /* for messages */
    check_go_on go_on;
    void *ctx;
};

/* Reads exactly `len` bytes. ERR_CORRUPT: the file is too short. ERR_IO. */
enum error_code pages_read(const struct pages_file *f, uint64_t offset, void *out, size_t len,
                           struct error *err);
/* Checks all pages reachable from `meta`, which must be valid. With `keys`, checks only the pages
 * that writing them may touch. */
enum error_code pages_walk(const struct pages_file *f, const struct meta_page *meta,
                           const struct disk_keys *keys, struct error *err);

#endif
