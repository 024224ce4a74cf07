/* The contents of the directory's entries, as gateways and oneidctl read and write them.
 *
 * The value of an account or a source is its item of the YAML file. An account's password hash is
 * the entry's secret. Results live in `arena`, which has no limit. */
#ifndef ENTRIES_ENTRIES_H
#define ENTRIES_ENTRIES_H

#include <cluster/accounts.h>
#include <cluster/config.h>
#include <oneid/directory.h>

/* --- gateways.secret --- */

enum { GATEWAYS_SECRET_PATH_SIZE = 4096 };

struct gateways_secret {
    uint8_t sessions[ACCOUNT_KEY_SIZE]; /* serves as `secret` of struct accounts */
    uint8_t sealing[ACCOUNT_KEY_SIZE];
};

/* In the folder of keys. With `security: none`, in keys/ beside the cluster file. */
void gateways_secret_path(const struct cluster_config *c, char out[GATEWAYS_SECRET_PATH_SIZE]);
/* ERR_NOT_FOUND: there is no file. ERR_CONFIG, also if it is not private; ERR_IO. */
enum error_code gateways_secret_read(const struct cluster_config *c, struct gateways_secret *out,
                                     struct error *err);
/* Keeps a file that is there. */
enum error_code gateways_secret_make(const struct cluster_config *c, struct error *err);

/* The result opens only in an entry of this kind and name. */
struct oneid_str entry_seal(const struct gateways_secret *s, enum oneid_entry_kind kind,
                            const char *name, struct bytes clear, struct arena *arena);
/* A NUL follows `*clear`. ERR_CONFIG: another secret has sealed it, or `s` is NULL. */
enum error_code entry_unseal(const struct gateways_secret *s, const struct oneid_directory_entry *e,
                             struct arena *arena, struct bytes *clear, struct error *err);

/* --- accounts and sources --- */

/* The caller sets `replaces`. `s` may be NULL for an account without a password. */
struct oneid_entry_change entry_of_account(const struct gateways_secret *s, const struct account *a,
                                           struct arena *arena);
struct oneid_entry_change entry_of_source(const struct cluster_source *source, struct arena *arena);
/* `s` NULL: leaves the password out. ERR_CONFIG. */
enum error_code entry_read_account(const struct gateways_secret *s,
                                   const struct oneid_directory_entry *e, struct arena *arena,
                                   struct account *out, struct error *err);
/* ERR_CONFIG, also for all that entry_check_source refuses. */
enum error_code entry_read_source(const struct oneid_directory_entry *e, struct arena *arena,
                                  struct cluster_source *out, struct error *err);
/* ERR_CONFIG: it names a file, or has a name that is kept for accounts. */
enum error_code entry_check_source(const struct cluster_source *source, struct error *err);

#endif
