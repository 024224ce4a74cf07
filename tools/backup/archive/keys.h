/* The key file of an archive: on each line a key as 64 hex digits, or a comment after `#`. The
 * first key writes, and all of them read. */
#ifndef ARCHIVE_KEYS_H
#define ARCHIVE_KEYS_H

#include <base/bytes.h>
#include <base/error.h>
#include <base/logger.h>

enum { ARCHIVE_KEY_BYTES = 32, ARCHIVE_KEYS_MAX = 64 };

/* Both are derived from the file's key. */
struct archive_key {
    uint64_t id; /* public, and never 0 */
    uint8_t secret[ARCHIVE_KEY_BYTES];
};

struct archive_keys {
    size_t n; /* 0: the archive is plain */
    struct archive_key keys[ARCHIVE_KEYS_MAX];
};

/* ERR_DENIED names the line, and never shows it. */
enum error_code archive_keys_parse(struct bytes text, struct archive_keys *out, struct error *err);
/* ERR_DENIED, also for a missing file. */
enum error_code archive_keys_read(const char *path, struct log *log, struct archive_keys *out,
                                  struct error *err);
/* Makes a file with one new key, unless `path` exists. */
enum error_code archive_keys_make(const char *path, struct log *log, struct error *err);

#endif
