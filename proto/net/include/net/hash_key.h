/* The files with the keys of hashed namespaces (docs/reference/hashes.md). */
#ifndef NET_HASH_KEY_H
#define NET_HASH_KEY_H

#include <cluster/config.h>

/* Appends the content of NAME.secret, which is in the folder of keys, or without one beside the
 * cluster file. Errors as key_read_secret. */
enum error_code hash_key_read(const struct cluster_config *config, const char *name,
                              struct buf *out, struct error *err);

#endif
