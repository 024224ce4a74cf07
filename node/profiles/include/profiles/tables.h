/* What the shell reads of the look-up tables at a replica of shard 0 (docs/internals/tables.md).
 * At other shards there are none. */
#ifndef PROFILES_TABLES_H
#define PROFILES_TABLES_H

#include <oneid/v1/tables.pb-c.h>
#include <profiles/machine.h>

/* The newest version of the copied tables; 0: there is none. */
uint64_t machine_table_version(const struct machine *m);
/* Earlier versions may lack values that have been replaced since. */
uint64_t machine_table_oldest(const struct machine *m);
/* Appends a packed TableChanges. False: this is not shard 0. */
bool machine_table_changes(struct machine *m, const Oneid__V1__TableSync *q, struct buf *out);
/* The log's time from which a TABLE_UPKEEP has work to do; INT64_MAX: none until the state changes.
 */
msec_t machine_tables_due(const struct machine *m);
/* An estimate of the bytes of all rows in the store. No split moves them. */
uint64_t machine_table_bytes(const struct machine *m);

#endif
