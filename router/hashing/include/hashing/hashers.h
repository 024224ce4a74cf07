/* The recipes of a schema's hashed namespaces, with their keys (docs/reference/hashes.md). No I/O.
 */
#ifndef HASHING_HASHERS_H
#define HASHING_HASHERS_H

#include <base/error.h>
#include <cluster/hashed.h>

enum { HASH_KEY_MAX = 256, HASH_MAX = 128, HASHES_BLOCKED_MAX = 264 };

struct hasher {
    const struct schema_namespace *ns, *of;
    struct error trouble; /* not ERR_OK: it lacks the right key, and must not be used */
    uint8_t key[HASH_KEY_MAX];
    size_t key_len;
    char key_check[KEY_CHECK_LEN + 1];    /* of `key` */
    uint64_t blocked[HASHES_BLOCKED_MAX]; /* digests of the hashes that stand for nobody */
    size_t n_blocked;
};

/* Zeroed is ready. */
struct hashers {
    struct hasher all[HASHED_MAX];
    size_t n;
};

/* Appends the content of the key file of namespace `name` to `out`. */
typedef enum error_code (*hashers_read_cb)(void *ctx, const char *name, struct buf *out,
                                           struct error *err);
/* Borrows the schema until the next call. Takes some ten milliseconds for each key that the last
 * call did not have. False: one of them has trouble. */
bool hashers_load(struct hashers *h, const struct schema *schema, hashers_read_cb read, void *ctx);
/* Wipes the keys. */
void hashers_close(struct hashers *h);

/* The hash of a normalised value, in `room`. Empty: the recipe has none for a foreign number. */
struct bytes hasher_hash(const struct hasher *h, struct bytes value, uint8_t room[HASH_MAX]);
/* Is it the hash of a blocked value, or of a missing one? */
bool hasher_blocks(const struct hasher *h, struct bytes hash);

/* The schema's key_check for this content of a key file. ERR_CONFIG, ERR_NOMEM. */
enum error_code hashers_key_check(struct bytes file, char out[KEY_CHECK_LEN + 1],
                                  struct error *err);

#endif
