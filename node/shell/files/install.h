/* Puts another replica's state, install.mdb, in the place of this replica's.
 *
 * First the log drops its entries (install_put_log), then the file is replaced (install_replace).
 * After a crash before the first step the old state is right, and install.mdb is deleted. After a
 * later crash the log begins after the old state, and install_resume puts install.mdb in place.
 * The fetched state may be ahead of the log; RECORD_INSTALLED says how far. */
#ifndef FILES_INSTALL_H
#define FILES_INSTALL_H

#include "shard_folder.h"
#include "shared_log.h"

/* In a transaction: the log begins after w->snapshot, and the state goes up to `applied`. */
enum error_code install_put_log(struct wal *wal, shard_id shard, const struct replica_write *w,
                                uint64_t applied, struct error *err);
/* Closes the old state and opens the fetched one, which the shard's slot owns. */
enum error_code install_replace(const struct shard_folder *f, struct state **out,
                                struct error *err);
/* Before the state is opened. Puts install.mdb in place if the old state is damaged or ends before
 * `begins_after`, the log's start; else deletes it. `*is_replaced`: the state is new and checked.
 * ERR_CORRUPT: install.mdb was needed, but is unusable. */
enum error_code install_resume(const struct shard_folder *f, struct shared_log *log,
                               uint64_t begins_after, bool *is_replaced, struct error *err);

/* Makes a mirror of the parent's fetched state, at split_first_index. ERR_NOT_FOUND: there is no
 * usable one, and the folder is empty. */
enum error_code install_parent(const struct shard_folder *f, struct map_origin origin,
                               struct error *err);

#endif
