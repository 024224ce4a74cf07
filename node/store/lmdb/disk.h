/* An LMDB environment for store/: validated when opened, stamped with its owner, with LMDB's errors
 * translated. Only store/ sees this header.
 *
 * The main database holds, beside LMDB's own table of named databases, one record: the stamp
 * (magic, format version, cluster, owner, the number of the transaction that wrote it, a mark). It
 * is written with every commit, so a meta page that points to an older tree is noticed.
 *
 * Threads: a write transaction begins and ends on one thread; readers may be elsewhere. */
#ifndef DISK_DISK_H
#define DISK_DISK_H

#include <base/bytes.h>
#include <base/error.h>

#include <lmdb.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { DISK_DBS_MAX = 4 };

struct disk_options {
    const char *path;       /* folder, made if absent (its parent must be there) */
    uint64_t map_bytes;     /* largest size of the file */
    const char *magic;      /* exactly 8 characters: what kind of file this is */
    uint32_t version;       /* newest format that this program can read */
    uint32_t oldest;        /* oldest format that it can read; 0: any */
    uint64_t cluster_id;    /* must match the stamp */
    uint16_t owner;         /* must match the stamp */
    const char *owner_word; /* the kind of owner, for messages: "shard" or "node" */
    const char *const *dbs; /* names of the databases, at most DISK_DBS_MAX */
    unsigned n_dbs;
    bool is_checked; /* all pages were just validated; skip that step */
};

struct disk {
    struct disk_options options; /* `path` points to a copy */
    MDB_env *env;
    MDB_dbi stamp_dbi, dbi[DISK_DBS_MAX]; /* in the order of options.dbs */
    int lock_fd;                          /* holds the lock against a second process */
    uint64_t mark;                        /* the caller's number in the stamp, as read at open */
    const atomic_bool *is_urgent;         /* the caller may set it: see trickle_write_back */
    char *path;
    char file[256]; /* the data file's path (its end, when it is long), for messages */
};

/* Validates all used pages first, because LMDB would crash on a damaged one. Each value of the
 * named databases must begin with its disk_checksum. ERR_MISMATCH: another cluster, owner, kind or
 * format. ERR_CORRUPT: not LMDB, truncated or damaged; the text says where. ERR_BUSY: another
 * process has it open. A failure changes no data and leaves `d` closed. */
enum error_code disk_open(struct disk *d, const struct disk_options *o, struct error *err);
/* Accepts a zeroed struct. No transaction may be open. */
void disk_close(struct disk *d);

enum error_code disk_begin(struct disk *d, unsigned flags, MDB_txn **txn, struct error *err);
/* Writes the stamp and commits; always frees the transaction. ERR_DISK_FULL: nothing changed, and
 * the caller may retry. After any other error the state of the disk is unknown. */
enum error_code disk_commit(struct disk *d, MDB_txn *txn, uint64_t mark, struct error *err);
/* The mark of the commit that `txn` reads. */
enum error_code disk_read_mark(const struct disk *d, MDB_txn *txn, uint64_t *mark,
                               struct error *err);
/* The size of the file up to its last page, including free pages. */
uint64_t disk_bytes(const struct disk *d);
/* Validates the last commit as disk_open does, concurrently with other users. Any thread. `go_on`
 * is called every few pages and may be NULL; false gives ERR_CANCELLED. ERR_CORRUPT: the file is
 * damaged. ERR_IO and ERR_NOMEM say nothing about the file. */
typedef bool (*disk_go_on)(void *ctx);
enum error_code disk_check(struct disk *d, disk_go_on go_on, void *ctx, struct error *err);
/* Keys in ascending order. */
struct disk_keys {
    struct bytes (*at)(const void *ctx, uint64_t i);
    const void *ctx;
    uint64_t n;
};
/* The writing thread calls this before it writes `keys` to a named database. Checks the free list
 * and the pages that the write may touch: writing to a damaged page would corrupt the process's
 * memory. Errors as for disk_check. */
enum error_code disk_check_write(const struct disk *d, const struct disk_keys *keys,
                                 struct error *err);
/* Translates an MDB_* or errno code; `doing` is a phrase such as "cannot write". */
enum error_code disk_error(const struct disk *d, int rc, const char *doing, struct error *err);

/* Copies the last commit row by row (see rewrite.h) to `file`, which must not exist, and syncs it.
 * Any thread; does not wait for other transactions. A failure leaves no file. ERR_DISK_FULL;
 * ERR_CORRUPT: a row is damaged or missing. */
enum error_code disk_copy(struct disk *d, const char *file, uint64_t *mark, struct error *err);
/* Opens an untrusted copy read-only. The stamp must match `o` (whose path is unused), and the file
 * must have exactly the length that its meta page gives. Validation and errors as for disk_open. */
enum error_code disk_open_copy(struct disk *d, const struct disk_options *o, const char *file,
                               struct error *err);
/* Installs a copy as the data file of the folder o->path, durably. The copy must be on the same
 * file system, and the folder must not be open. A crash leaves the old file or the new one. If
 * disk_open_copy refuses the copy, nothing changes. */
enum error_code disk_install(const struct disk_options *o, const char *file, struct error *err);

/* A value's checksum. It covers the key, so a value under the wrong key fails too. */
uint32_t disk_checksum(struct bytes key, struct bytes value);

static inline MDB_val disk_val(struct bytes b)
{
    union {
        const uint8_t *in;
        void *out; /* LMDB takes input through a pointer to non-const */
    } u = {b.data};
    MDB_val v = {b.len, u.out};
    return v;
}
static inline struct bytes disk_bytes_of(MDB_val v)
{
    return bytes_of(v.mv_data, v.mv_size);
}

#endif
