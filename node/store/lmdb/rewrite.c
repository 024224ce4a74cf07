#include "rewrite.h"

#include "disk_internal.h"

#include <base/restart.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { COPY_STEP_BYTES = 32 << 20, SPARE_BYTES = 16 << 20 };

/* --- the new file --- */

static void release(struct rewrite *r)
{
    disk_close(&r->to);
    buf_free(&r->last);
    buf_free(&r->changed);
    *r = (struct rewrite){0};
}

void rewrite_cancel(struct rewrite *r)
{
    if (r->to.path)
        (void)unlink(r->to.path);
    release(r);
}

int rewrite_abandon(struct rewrite *r)
{
    int fd = r->to.path ? open(r->to.path, O_RDWR | O_CLOEXEC) : -1;
    rewrite_cancel(r);
    return fd;
}

static enum error_code begin(struct rewrite *r, const struct disk *d, const char *file,
                             struct error *err)
{
    int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot make the file", file);
    (void)close(fd);
    r->to = (struct disk){.options = d->options, .lock_fd = -1, .path = strdup(file)};
    if (!r->to.path) {
        (void)unlink(file);
        return error_set(err, ERR_NOMEM, "out of memory");
    }
    disk_name_file(&r->to, file);
    return disk_open_env(&r->to, file, MDB_NOSUBDIR | MDB_NOLOCK, err);
}

/* LMDB does not write trailing free pages, but a copy must have its full length. */
static enum error_code extend_file(const struct disk *to, struct error *err)
{
    int fd;
    int rc = mdb_env_get_fd(to->env, &fd);
    if (rc == 0 && (ftruncate(fd, (off_t)disk_bytes(to)) != 0 || fsync(fd) != 0))
        rc = errno;
    return rc ? disk_error(to, rc, "cannot sync", err) : ERR_OK;
}

/* --- one step; functions return LMDB's codes --- */

struct step {
    struct rewrite *r;
    const struct disk *from;
    MDB_txn *read, *write;
    uint64_t bytes, bytes_max;
};

static bool is_valid(MDB_val k, MDB_val v)
{
    struct reader row = reader_of(disk_bytes_of(v));
    uint32_t sum = reader_u32(&row);
    return row.ok && sum == disk_checksum(disk_bytes_of(k), bytes_of(row.p, reader_left(&row)));
}

static int copy_key(const struct step *s, unsigned db, MDB_val k)
{
    MDB_val v;
    int rc = mdb_get(s->read, s->from->dbi[db], &k, &v);
    if (rc == 0)
        return is_valid(k, v) ? mdb_put(s->write, s->r->to.dbi[db], &k, &v, 0) : MDB_CORRUPTED;
    if (rc == MDB_NOTFOUND)
        rc = mdb_del(s->write, s->r->to.dbi[db], &k, NULL);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int copy_changed(const struct step *s)
{
    struct reader keys = reader_of(buf_bytes(&s->r->changed));
    int rc = 0;
    while (rc == 0 && reader_left(&keys) > 0) {
        unsigned db = reader_u8(&keys);
        rc = copy_key(s, db, disk_val(reader_bytes(&keys)));
    }
    buf_reset(&s->r->changed);
    return rc;
}

static int seek_after(MDB_cursor *cursor, struct bytes last, MDB_val *k, MDB_val *v)
{
    *k = disk_val(last);
    int rc = mdb_cursor_get(cursor, k, v, last.len ? MDB_SET_RANGE : MDB_FIRST);
    if (rc == 0 && bytes_equal(disk_bytes_of(*k), last))
        rc = mdb_cursor_get(cursor, k, v, MDB_NEXT);
    return rc;
}

/* MDB_NOTFOUND: the database is at its end. */
static int append_rows(struct step *s, MDB_cursor *from, MDB_cursor *to)
{
    MDB_val k, v;
    int rc = seek_after(from, buf_bytes(&s->r->last), &k, &v);
    while (rc == 0 && s->bytes < s->bytes_max) {
        if (!is_valid(k, v))
            return MDB_CORRUPTED;
        s->bytes += k.mv_size + v.mv_size;
        buf_reset(&s->r->last);
        buf_put(&s->r->last, k.mv_data, k.mv_size);
        rc = mdb_cursor_put(to, &k, &v, MDB_APPEND);
        if (rc == 0)
            rc = mdb_cursor_get(from, &k, &v, MDB_NEXT);
    }
    return rc == MDB_KEYEXIST ? MDB_CORRUPTED : rc;
}

static int copy_next(struct step *s)
{
    struct rewrite *r = s->r;
    MDB_cursor *from, *to; /* `to` is closed with its transaction */
    int rc = mdb_cursor_open(s->write, r->to.dbi[r->db], &to);
    if (rc == 0)
        rc = mdb_cursor_open(s->read, s->from->dbi[r->db], &from);
    if (rc != 0)
        return rc;
    rc = append_rows(s, from, to);
    mdb_cursor_close(from);
    if (rc != MDB_NOTFOUND)
        return rc;
    r->db++;
    buf_reset(&r->last);
    return 0;
}

/* A damaged page may hide rows, and the new file would look valid without them. */
static int compare_rows(const struct step *s, unsigned db)
{
    MDB_stat from, to;
    int rc = mdb_stat(s->read, s->from->dbi[db], &from);
    if (rc == 0)
        rc = mdb_stat(s->write, s->r->to.dbi[db], &to);
    return rc == 0 && from.ms_entries != to.ms_entries ? MDB_CORRUPTED : rc;
}

static bool is_at_end(const struct rewrite *r)
{
    return r->db == r->to.options.n_dbs;
}

static int copy_rows(struct step *s)
{
    int rc = disk_create_dbs(&s->r->to, s->write);
    if (rc == 0)
        rc = copy_changed(s);
    while (rc == 0 && !is_at_end(s->r) && s->bytes < s->bytes_max)
        rc = copy_next(s);
    for (unsigned db = 0; db < s->r->db && rc == 0; db++)
        rc = compare_rows(s, db);
    return rc;
}

static enum error_code step(struct rewrite *r, const struct disk *d, MDB_txn *read, uint64_t bytes,
                            struct error *err)
{
    struct step s = {.r = r, .from = d, .read = read, .bytes_max = bytes + r->ahead_bytes};
    uint64_t mark = 0;
    r->ahead_bytes = 0;
    enum error_code code = disk_read_mark(d, read, &mark, err);
    if (code == ERR_OK)
        code = disk_begin(&r->to, 0, &s.write, err);
    if (code != ERR_OK)
        return code;
    int rc = copy_rows(&s);
    if (rc != 0) {
        mdb_txn_abort(s.write);
        return disk_error(d, rc, "cannot copy", err);
    }
    code = disk_commit(&r->to, s.write, mark, err);
    return code == ERR_OK && is_at_end(r) ? extend_file(&r->to, err) : code;
}

/* --- a copy of one commit --- */

enum error_code disk_copy(struct disk *d, const char *file, uint64_t *mark, struct error *err)
{
    struct rewrite r = {0};
    MDB_txn *read;
    enum error_code code = disk_begin(d, MDB_RDONLY, &read, err);
    if (code != ERR_OK)
        return code;
    restart_on_fault(true);
    code = disk_read_mark(d, read, mark, err);
    if (code == ERR_OK)
        code = begin(&r, d, file, err);
    while (code == ERR_OK && !is_at_end(&r))
        code = step(&r, d, read, COPY_STEP_BYTES, err);
    restart_on_fault(false);
    mdb_txn_abort(read);
    if (code == ERR_OK)
        release(&r);
    else
        rewrite_cancel(&r);
    return code;
}

/* --- a copy concurrent with the writer --- */

void rewrite_note(struct rewrite *r, unsigned db, struct bytes key, size_t value_bytes)
{
    if (!r->to.env)
        return;
    if (db > r->db || (db == r->db && bytes_compare(key, buf_bytes(&r->last)) > 0)) {
        r->ahead_bytes += key.len + value_bytes;
        return;
    }
    buf_put_u8(&r->changed, (uint8_t)db);
    buf_put_bytes(&r->changed, key);
}

static uint64_t live_bytes(const struct disk *d, MDB_txn *read)
{
    uint64_t sum = 0;
    MDB_stat st;
    for (unsigned db = 0; db < d->options.n_dbs; db++)
        if (mdb_stat(read, d->dbi[db], &st) == 0)
            sum += (st.ms_branch_pages + st.ms_leaf_pages + st.ms_overflow_pages) * st.ms_psize;
    return sum;
}

/* The new file must not take the space that the log and checkpoints need. */
static enum error_code check_space(const struct rewrite *r, const struct disk *d, MDB_txn *read,
                                   struct error *err)
{
    struct statvfs fs;
    if (statvfs(d->path, &fs) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot get the free space", d->path);
    uint64_t all = live_bytes(d, read), done = r->to.env ? disk_bytes(&r->to) : 0;
    uint64_t needed = (all > done ? all - done : 0) + all / 4 + SPARE_BYTES;
    uint64_t there = (uint64_t)fs.f_bavail * fs.f_frsize;
    if (there >= needed)
        return ERR_OK;
    return error_set(err, ERR_DISK_FULL, "%s: a rewrite needs %llu MB, but only %llu MB are free",
                     d->file, (unsigned long long)(needed >> 20),
                     (unsigned long long)(there >> 20));
}

enum error_code rewrite_step(struct rewrite *r, struct disk *d, uint64_t bytes, bool *is_whole,
                             struct error *err)
{
    char file[PATH_MAX];
    MDB_txn *read = NULL;
    (void)snprintf(file, sizeof file, "%s/" DISK_REWRITE_NAME, d->path);
    restart_on_fault(true);
    enum error_code code = disk_begin(d, MDB_RDONLY, &read, err);
    if (code == ERR_OK)
        code = check_space(r, d, read, err);
    if (code == ERR_OK && !r->to.env)
        code = begin(r, d, file, err);
    if (code == ERR_OK)
        code = step(r, d, read, bytes, err);
    restart_on_fault(false);
    if (read)
        mdb_txn_abort(read);
    if (code != ERR_OK)
        rewrite_cancel(r);
    *is_whole = code == ERR_OK && is_at_end(r);
    return code;
}

/* The name is durable before anything is written to the new file. */
static enum error_code reopen(struct disk *d, struct error *err)
{
    bool found;
    mdb_env_close(d->env);
    d->env = NULL;
    enum error_code code = disk_sync_folder(d->path, err);
    if (code == ERR_OK)
        code = disk_open_env(d, d->path, 0, err);
    if (code == ERR_OK)
        code = disk_open_existing(d, &found, err);
    return code == ERR_DISK_FULL ? ERR_IO : code; /* a retry is impossible */
}

enum error_code rewrite_finish(struct rewrite *r, struct disk *d, int *old_fd, struct error *err)
{
    char data[PATH_MAX];
    assert(r->to.env && is_at_end(r) && r->changed.len == 0);
    (void)snprintf(data, sizeof data, "%s/" DISK_DATA_NAME, d->path);
    *old_fd = open(data, O_RDWR | O_CLOEXEC);
    if (rename(r->to.path, data) != 0) {
        enum error_code code = disk_error(d, errno, "cannot replace it", err);
        rewrite_cancel(r);
        return code;
    }
    release(r);
    enum error_code code = reopen(d, err);
    if (code != ERR_OK && *old_fd >= 0) { /* a crash may restore the old file: do not shrink it */
        (void)close(*old_fd);
        *old_fd = -1;
    }
    return code;
}
