/* The entries of webhooks. The value has the settings (cluster/webhook_text.h), and the secret has
 * the URL and the signing secret. Results live in `arena`, and keep no entry. */
#ifndef ENTRIES_WEBHOOKS_H
#define ENTRIES_WEBHOOKS_H

#include <cluster/webhook_text.h>
#include <entries/entries.h>

/* It replaces the webhook's `version`. */
struct oneid_entry_change entry_of_webhook(const struct gateways_secret *s,
                                           const struct cluster_webhook *w, struct arena *arena);
/* Leaves URL and secret out. ERR_CONFIG. */
enum error_code entry_read_webhook(const struct oneid_directory_entry *e, struct arena *arena,
                                   struct cluster_webhook *out, struct error *err);
/* Adds those two. ERR_CONFIG, as entry_unseal. */
enum error_code entry_unseal_webhook(const struct gateways_secret *s,
                                     const struct oneid_directory_entry *e, struct arena *arena,
                                     struct cluster_webhook *w, struct error *err);

/* A view of `file` that also has these webhooks, unless their names are taken. Do not close it. */
const struct cluster_config *webhooks_join_file(const struct cluster_config *file,
                                                const struct cluster_webhook *more, size_t n,
                                                struct arena *arena);
/* The same with the readable ones of `entries`, which may be NULL. */
const struct cluster_config *entries_join_file(const struct cluster_config *file,
                                               const struct oneid_entries *entries,
                                               struct arena *arena);

#endif
