/* The envelope of every object: a head, and the content, compressed and then encrypted or hashed.
 * It binds the content to its archive and its name. No I/O. */
#ifndef ARCHIVE_OBJECT_H
#define ARCHIVE_OBJECT_H

#include "keys.h"

enum {
    OBJECT_FORMAT = 1,
    OBJECT_HEAD_BYTES = 40,
    OBJECT_CONTENT_MAX = 63 << 20, /* fits OBJECT_BYTES_MAX even if it does not compress */
    OBJECT_HASH_BYTES = 16,
};

/* XXH3-128, big-endian. */
void object_hash(struct bytes b, uint64_t seed, uint8_t out[OBJECT_HASH_BYTES]);

/* Appends to `out`. `key` NULL: plain. */
void object_seal(uint64_t archive, const struct archive_key *key, const char *name,
                 struct bytes content, struct buf *out);

struct object_reader {
    uint64_t archive;
    const struct archive_keys *keys; /* NULL, or none: the object must be plain */
    size_t content_max;
    struct buf *scratch;
};
/* Appends to `out`. ERR_CORRUPT, ERR_MISMATCH, ERR_DENIED. */
enum error_code object_unseal(const struct object_reader *r, const char *name, struct bytes sealed,
                              struct buf *out, struct error *err);
/* The archive that the head names, unchecked; 0: none. */
uint64_t object_archive(struct bytes sealed);
/* Does the head name a key? Unchecked too. */
bool object_is_encrypted(struct bytes sealed);

#endif
