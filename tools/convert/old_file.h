/* Reads an LMDB file of release 0.1, and never writes to it or beside it. */
#ifndef CONVERT_OLD_FILE_H
#define CONVERT_OLD_FILE_H

#include "lmdb/disk.h"

/* A state has one database. A log has two: its entries, and the node's records. */
enum old_db { OLD_ROWS, OLD_RECORDS };

struct old_file {
    struct disk disk;
    MDB_txn *txn;
    MDB_cursor *cursors[2];
};

/* A scan of the keys with a prefix, in order. One at a time for each database. */
struct old_scan {
    struct old_file *file;
    enum old_db db;
    struct bytes prefix;
    struct bytes key, value; /* borrow until the file is closed */
};

/* Both validate every page and checksum first. Paths are relative to the data folder. The caller
 * closes the file, also after an error. */
enum error_code old_file_open_log(struct old_file *f, uint64_t cluster_id, uint16_t node,
                                  struct error *err);
enum error_code old_file_open_state(struct old_file *f, uint64_t cluster_id, uint16_t node,
                                    uint16_t shard, struct error *err);
/* Accepts a zeroed struct. */
void old_file_close(struct old_file *f);

/* Borrows until the file is closed. Empty: there is no such row. */
struct bytes old_file_get(const struct old_file *f, enum old_db db, struct bytes key);
static inline struct old_scan old_scan_of(struct old_file *f, enum old_db db, struct bytes prefix)
{
    return (struct old_scan){.file = f, .db = db, .prefix = prefix};
}
bool old_scan_next(struct old_scan *s);

#endif
