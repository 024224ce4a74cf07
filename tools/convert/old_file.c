#include "old_file.h"

#include "lmdb/check.h"
#include "lmdb/disk_internal.h"

#include <assert.h>
#include <stdio.h>

enum { OLD_FORMAT = 2, SUM_BYTES = 4 };

static enum error_code open_file(struct old_file *f, const char *path, struct disk_options o,
                                 struct error *err)
{
    struct file_check check;
    bool has_stamp = false;
    enum error_code rc = check_pages(path, CHECK_ALL, &check, err);
    if (rc != ERR_OK)
        return rc;
    if (check.is_new)
        return error_set(err, ERR_CORRUPT, "%s: is missing or empty", path);
    o.version = o.oldest = OLD_FORMAT;
    o.map_bytes = check.needed;
    f->disk = (struct disk){.options = o};
    disk_name_file(&f->disk, path);
    rc = disk_open_env(&f->disk, path, MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK, err);
    if (rc == ERR_OK)
        rc = disk_open_existing(&f->disk, &has_stamp, err);
    if (rc == ERR_OK && !has_stamp)
        rc = error_set(err, ERR_CORRUPT, "%s: has no stamp", path);
    if (rc == ERR_OK)
        rc = disk_begin(&f->disk, MDB_RDONLY, &f->txn, err);
    for (unsigned i = 0; i < o.n_dbs && rc == ERR_OK; i++) {
        int sys = mdb_cursor_open(f->txn, f->disk.dbi[i], &f->cursors[i]);
        rc = sys ? disk_error(&f->disk, sys, "cannot read", err) : ERR_OK;
    }
    return rc;
}

enum error_code old_file_open_log(struct old_file *f, uint64_t cluster_id, uint16_t node,
                                  struct error *err)
{
    static const char *const DBS[] = {"log", "node"};
    char path[64];
    (void)snprintf(path, sizeof path, "node-%u/log/data.mdb", node);
    struct disk_options o = {.magic = "oneidlog",
                             .cluster_id = cluster_id,
                             .owner = node,
                             .owner_word = "node",
                             .dbs = DBS,
                             .n_dbs = 2};
    return open_file(f, path, o, err);
}

enum error_code old_file_open_state(struct old_file *f, uint64_t cluster_id, uint16_t node,
                                    uint16_t shard, struct error *err)
{
    static const char *const DBS[] = {"state"};
    char path[64];
    (void)snprintf(path, sizeof path, "node-%u/shard-%u/data.mdb", node, shard);
    struct disk_options o = {.magic = "oneidsto",
                             .cluster_id = cluster_id,
                             .owner = shard,
                             .owner_word = "shard",
                             .dbs = DBS,
                             .n_dbs = 1};
    return open_file(f, path, o, err);
}

void old_file_close(struct old_file *f)
{
    for (size_t i = 0; i < 2; i++) {
        if (f->cursors[i])
            mdb_cursor_close(f->cursors[i]);
    }
    if (f->txn)
        mdb_txn_abort(f->txn);
    disk_close(&f->disk);
    *f = (struct old_file){0};
}

static struct bytes value_of(int rc, MDB_val v)
{
    assert(rc == 0 || rc == MDB_NOTFOUND); /* all pages are valid */
    return rc == 0 ? bytes_of((const uint8_t *)v.mv_data + SUM_BYTES, v.mv_size - SUM_BYTES)
                   : bytes_of(NULL, 0);
}

struct bytes old_file_get(const struct old_file *f, enum old_db db, struct bytes key)
{
    MDB_val k = disk_val(key), v = {0};
    int rc = mdb_get(f->txn, f->disk.dbi[db], &k, &v);
    return value_of(rc, v);
}

bool old_scan_next(struct old_scan *s)
{
    struct bytes prefix = s->prefix;
    MDB_val k = disk_val(prefix), v = {0};
    MDB_cursor_op start = prefix.len ? MDB_SET_RANGE : MDB_FIRST;
    int rc = mdb_cursor_get(s->file->cursors[s->db], &k, &v, s->key.len ? MDB_NEXT : start);
    s->key = disk_bytes_of(k);
    s->value = value_of(rc, v);
    return rc == 0 && s->key.len >= prefix.len &&
           bytes_equal(bytes_of(s->key.data, prefix.len), prefix);
}
