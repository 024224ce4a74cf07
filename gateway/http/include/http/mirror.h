/* The gateway's copy of the cluster's directory: `mirror` of struct gateway. It fetches changes
 * each second, and stays as it is during an outage. Keep no pointer into it beyond the turn. */
#ifndef HTTP_MIRROR_H
#define HTTP_MIRROR_H

#include <entries/entries.h>
#include <http/exchange.h>

/* False: there is no copy, so an absent entry may exist. */
bool mirror_is_loaded(const struct mirror *m);
/* The entries of a kind, by name. They include suspended ones, which must not take effect. */
size_t mirror_count(const struct mirror *m, enum oneid_entry_kind kind);
const struct oneid_directory_entry *mirror_at(const struct mirror *m, enum oneid_entry_kind kind,
                                              size_t i);
/* NULL: there is none. */
const struct oneid_directory_entry *mirror_find(const struct mirror *m, enum oneid_entry_kind kind,
                                                const char *name);
/* NULL: gateways.secret is missing or broken. */
const struct gateways_secret *mirror_secret(const struct mirror *m);

/* The content of an entry of the copy. NULL: this gateway cannot read it. */
const struct account *mirror_account(const struct oneid_directory_entry *e);
const struct cluster_source *mirror_source(const struct oneid_directory_entry *e);
/* May this account or source act? */
bool mirror_is_usable(const struct oneid_directory_entry *e);

/* --- for handlers. A failure ENDS the exchange, and the callback does not run. --- */

/* As mirror_secret. NULL: ENDS the exchange with 409 no_secret. */
const struct gateways_secret *mirror_need_secret(struct exchange *x);
/* `done` runs once the copy has all changes that were made before this call. */
void mirror_sync(struct exchange *x, void (*done)(void *ctx), void *ctx);
/* Runs after a write, once the copy has it or a fetch has failed. `version` is the entry's. */
typedef void (*mirror_written_cb)(void *ctx, uint64_t version);
/* Writes an entry in the name of the exchange's source. Borrows the change for the call.
 * If the URL has a `version`, it must be the one that the change replaces. */
void mirror_write(struct exchange *x, const struct oneid_entry_change *change,
                  mirror_written_cb done, void *ctx);
/* The same. If another write has come between, it syncs and calls `again`, unless that is NULL. */
void mirror_update(struct exchange *x, const struct oneid_entry_change *change,
                   mirror_written_cb done, void (*again)(void *ctx), void *ctx);
/* As mirror_write, for any call that writes an entry. Takes the call. */
void mirror_await(struct exchange *x, struct oneid_call *call, mirror_written_cb done, void *ctx);

/* --- for the code that runs the process --- */

/* `changed` gets a bit, 1 << kind, for each kind whose entries have changed. */
struct mirror *mirror_open(const struct gateway *g, void (*changed)(void *ctx, unsigned kinds),
                           void *ctx);
/* True until the first fetch has ended, well or not. */
bool mirror_is_starting(const struct mirror *m);
/* The cluster's refusal, if the last fetch found that it waits for `oneidctl upgrade`; else NULL.
 */
const char *mirror_awaited_upgrade(const struct mirror *m);
void mirror_metrics(const struct mirror *m, struct buf *out);
/* As the hooks of a module. Both accept NULL. */
void mirror_stop(struct mirror *m);
void mirror_close(struct mirror *m);

#endif
