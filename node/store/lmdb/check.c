#include "pages.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SHORT_BYTES_MAX = 64 << 20 /* the most that a valid file lacks at its end */ };

static bool is_page_size(uint64_t n)
{
    return n >= PAGE_BYTES_MIN && n <= PAGE_BYTES_MAX && (n & (n - 1)) == 0;
}

static bool is_root(const struct tree *t, uint64_t last_page)
{
    if (t->root == NO_ROOT)
        return t->depth == 0;
    return t->root >= N_METAS && t->root <= last_page && t->depth > 0 && t->depth <= DEPTH_MAX;
}

/* Validates one meta page on its own. LMDB stores the file's creation flags in the flags of the
 * free tree. */
static bool meta_is_valid(const struct meta_page *m, uint64_t number, uint64_t page_bytes)
{
    return m->header.number == number && m->header.flags == PAGE_META && m->magic == META_MAGIC &&
           m->version == META_VERSION && m->free_tree.pad == page_bytes &&
           (m->free_tree.flags & ~MDB_NOSUBDIR) == DB_INTEGER_KEY && m->main_tree.flags == 0 &&
           m->last_page < UINT64_MAX / page_bytes - 1 && m->last_page >= N_METAS - 1 &&
           is_root(&m->free_tree, m->last_page) && is_root(&m->main_tree, m->last_page);
}

/* The number of the newer meta page, or -1. Commits alternate between the pages, and start at 1. */
static int newest_of(const struct meta_page m[N_METAS])
{
    if (m[0].txn == 0 && m[1].txn == 0)
        return 0;
    int newest = m[1].txn > m[0].txn;
    const struct meta_page *a = &m[newest], *b = &m[1 - newest];
    if (a->txn != b->txn + 1 || (a->txn & 1) != (uint64_t)newest)
        return -1;
    return newest;
}

/* Reads both meta pages of a non-empty file. */
static enum error_code read_metas(const struct pages_file *f, struct meta_page m[N_METAS],
                                  struct error *err)
{
    enum error_code rc = pages_read(f, 0, &m[0], sizeof m[0], err);
    if (rc != ERR_OK)
        return rc;
    uint64_t page_bytes = m[0].free_tree.pad;
    if (m[0].magic != META_MAGIC || (m[0].header.flags & PAGE_META) == 0)
        return error_set(err, ERR_CORRUPT, "%s: not an LMDB file, or its beginning is damaged",
                         f->path);
    if (!is_page_size(page_bytes) || !meta_is_valid(&m[0], 0, page_bytes))
        return error_set(err, ERR_CORRUPT, "%s: meta page 0 is damaged", f->path);
    rc = pages_read(f, page_bytes, &m[1], sizeof m[1], err);
    if (rc != ERR_OK)
        return rc;
    return meta_is_valid(&m[1], 1, page_bytes)
               ? ERR_OK
               : error_set(err, ERR_CORRUPT, "%s: meta page 1 is damaged", f->path);
}

static enum error_code read_size(const struct pages_file *f, struct file_check *out,
                                 struct error *err)
{
    struct stat st;
    if (fstat(f->fd, &st) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot stat", f->path);
    if (!S_ISREG(st.st_mode))
        return error_set(err, ERR_CORRUPT, "%s: not a regular file", f->path);
    out->size = (uint64_t)st.st_size;
    out->is_new = st.st_size == 0;
    return ERR_OK;
}

/* Chooses the newest commit. */
static enum error_code choose_meta(const struct pages_file *f, struct file_check *out,
                                   struct meta_page *now, struct error *err)
{
    struct meta_page m[N_METAS] = {{.txn = 0}};
    enum error_code rc = read_metas(f, m, err);
    if (rc != ERR_OK)
        return rc;
    int newest = newest_of(m);
    if (newest < 0)
        return error_set(err, ERR_CORRUPT, "%s: the meta pages contradict each other", f->path);
    *now = m[newest];
    out->page_bytes = now->free_tree.pad;
    out->needed = (now->last_page + 1) * out->page_bytes;
    if (now->last_page < m[1 - newest].last_page)
        return error_set(err, ERR_CORRUPT, "%s: meta page %d is damaged", f->path, newest);
    if (out->needed > out->size + SHORT_BYTES_MAX)
        return error_set(err, ERR_CORRUPT, "%s: cut short or damaged (%llu bytes, %llu expected)",
                         f->path, (unsigned long long)out->size, (unsigned long long)out->needed);
    return ERR_OK;
}

static enum error_code check_open_file(const struct pages_file *f, enum check_scope scope,
                                       struct file_check *out, struct error *err)
{
    struct meta_page now = {.txn = 0};
    enum error_code rc = read_size(f, out, err);
    if (rc != ERR_OK || out->is_new)
        return rc;
    rc = choose_meta(f, out, &now, err);
    return rc == ERR_OK ? pages_walk(f, &now, scope, err) : rc;
}

enum error_code check_pages(const char *path, enum check_scope scope, struct file_check *out,
                            struct error *err)
{
    struct pages_file f = {.fd = open(path, O_RDONLY | O_CLOEXEC), .path = path};
    *out = (struct file_check){.is_new = true};
    if (f.fd < 0)
        return errno == ENOENT ? ERR_OK
                               : error_set_sys(err, ERR_IO, errno, "%s: cannot open", path);
    enum error_code rc = check_open_file(&f, scope, out, err);
    (void)close(f.fd);
    return rc;
}

enum error_code check_pages_of(const struct disk *d, uint64_t txn, enum check_scope scope,
                               const struct disk_walk *walk, struct error *err)
{
    struct pages_file f = {
        .fd = disk_fd(d), .path = d->file, .walk = *walk, .rows_db = d->options.dbs[0]};
    struct meta_page m[N_METAS] = {{.txn = 0}};
    enum error_code rc = read_metas(&f, m, err);
    if (rc == ERR_OK && m[txn & 1].txn != txn)
        rc = error_set(err, ERR_BUSY, "%s: changed during the check", d->file);
    return rc == ERR_OK ? pages_walk(&f, &m[txn & 1], scope, err) : rc;
}
