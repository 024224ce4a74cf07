/* Adds hashes to prepared requests, so that a value and its hashes meet (docs/reference/hashes.md).
 * Pure.
 *
 * `h` NULL: the schema has no hashed namespace. Results live in `arena`. ERR_UNAVAILABLE: a key is
 * missing or wrong. ERR_NOMEM. */
#ifndef PREPARE_HASHES_H
#define PREPARE_HASHES_H

#include <hashing/hashers.h>
#include <prepare/prepare.h>

/* ERR_UNAVAILABLE if the namespace is a hash, or has one, whose key is missing or wrong. */
enum error_code hashes_require(const struct hashers *h, name_id ns, struct error *err);
/* Is it the hash of a value that stands for nobody? */
bool hashes_block(const struct hashers *h, struct identity id);

/* Of an event, a LINK or a LINK_HASHES. ERR_TOO_LARGE: they make too many identities. */
enum error_code hashes_add(const struct hashers *h, struct arena *arena, struct saga_ingest *in,
                           struct error *err);
enum error_code hashes_add_to_read(const struct hashers *h, struct arena *arena,
                                   struct saga_read *in, struct error *err);
enum error_code hashes_add_to_change(const struct hashers *h, struct arena *arena,
                                     struct saga_change *in, struct error *err);

#endif
