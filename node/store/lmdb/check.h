/* Validates an LMDB 0.9 data file without using LMDB. LMDB trusts every number in the file: a
 * damaged page causes a segmentation fault, a missing row, or a write over live rows. A file that
 * passes these checks is safe to open with LMDB. */
#ifndef DISK_CHECK_H
#define DISK_CHECK_H

#include "disk.h"

#include <stdbool.h>
#include <stdint.h>

struct file_check {
    bool is_new;   /* absent or empty */
    uint64_t size; /* bytes in the file */
    uint64_t page_bytes;
    uint64_t needed; /* bytes that the commit covers. A valid file may be shorter: LMDB never writes
                        trailing pages that were allocated and freed again */
};

/* Reads the two meta pages of the file at `path`. ERR_CORRUPT if LMDB cannot use them safely. */
enum error_code check_file(const char *path, struct file_check *out, struct error *err);

/* Called every few pages; false cancels the check. */
typedef bool (*check_go_on)(void *ctx);

/* Reads every page that the newest commit can reach, and its free list:
 *
 * - each page is in one tree or in the free list, once, and none is lost,
 * - offsets and lengths stay inside their page, keys ascend within the parent page's bounds,
 * - the value of each row of a named database begins with its checksum (disk_checksum).
 *
 * ERR_CORRUPT names the page. ERR_IO and ERR_NOMEM say nothing about the file. ERR_CANCELLED: by
 * `go_on`, which may be NULL. A new file is valid. */
enum error_code check_pages(const char *path, check_go_on go_on, void *ctx, struct file_check *out,
                            struct error *err);
/* The writer calls this before it writes `keys`. Checks the free list and the pages that the write
 * may touch. */
enum error_code check_pages_for(const char *path, const struct disk_keys *keys, struct error *err);
/* Checks every page of commit `txn` while other threads write to the file. A read transaction must
 * hold that commit. ERR_BUSY: a newer commit has overwritten its meta page. */
enum error_code check_pages_of(const char *path, uint64_t txn, check_go_on go_on, void *ctx,
                               struct error *err);

#endif
