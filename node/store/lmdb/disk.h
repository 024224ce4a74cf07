/* An LMDB environment for store/: validated when opened, stamped with its owner, with LMDB's errors
 * translated. Only store/ sees this header.
 *
 * The main database holds, beside LMDB's own table of named databases, one record: the stamp
 * (magic, format version, cluster, owner, the number of the transaction that wrote it, a mark, and
 * a generation unless that is 0). It is written with every commit, so a meta page that points to an
 * older tree is noticed.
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

enum { DISK_DBS_MAX = 4, DISK_SUM_BYTES = 4, DISK_FILE_MODE = 0600 };

struct disk_options {
    uint64_t map_bytes;     /* largest size of the file */
    const char *magic;      /* exactly 8 characters: what kind of file this is */
    uint32_t version;       /* the format of files with a generation */
    uint32_t packed;        /* if not 0, a later format, which has one more of `dbs` */
    bool is_packed;         /* the file has that format; disk_open sets it */
    uint32_t oldest;        /* the oldest that is read; files without one get it */
    uint64_t cluster_id;    /* must match the stamp */
    uint16_t owner;         /* must match the stamp */
    const char *owner_word; /* the kind of owner, for messages: "shard" or "node" */
    const char *const *dbs; /* names of the databases, at most DISK_DBS_MAX */
    unsigned n_dbs;
};

struct disk {
    struct disk_options options;
    MDB_env *env;
    MDB_dbi stamp_dbi, dbi[DISK_DBS_MAX]; /* in the order of options.dbs */
    uint64_t mark;                        /* the caller's number in the stamp, as read at open */
    uint64_t generation;                  /* likewise; each commit writes it */
    const atomic_bool *is_urgent;         /* the caller may set it: see trickle_write_back */
    const uint8_t *map;                   /* of an opened file; NULL: offsets.h finds no row */
    size_t page_bytes;                    /* set with `map` */
    char file[256];                       /* its path (the end, when it is long), for messages */
};

enum disk_flags {
    DISK_CHECKS_ALL = 1, /* validate every page first, not only those that opening touches */
    DISK_GROWS = 2,      /* it is appended to while others read; it gets a `-lock` file */
    DISK_IS_COPY = 4     /* read only; it must have exactly the length that its meta page gives */
};

/* LMDB would crash on a damaged page: see base/restart.h for those that were not validated.
 * ERR_NOT_FOUND: absent or empty. ERR_MISMATCH: another cluster, owner, kind or format.
 * ERR_CORRUPT: not LMDB, truncated or damaged; the text says where. A failure changes no data and
 * leaves `d` closed. */
enum error_code disk_open(struct disk *d, const struct disk_options *o, const char *file,
                          unsigned flags, struct error *err);
/* Makes and commits an empty file, for one thread to fill. It must not exist. A failure leaves no
 * file, and `d` closed. */
enum error_code disk_create(struct disk *d, const struct disk_options *o, const char *file,
                            uint64_t generation, struct error *err);
/* Gives a file that was filled its full length, durably. */
enum error_code disk_finish(const struct disk *d, struct error *err);
/* Accepts a zeroed struct. No transaction may be open. */
void disk_close(struct disk *d);
/* Makes a file, or a folder's entries, durable. */
enum error_code disk_sync_path(const char *path, struct error *err);
/* Creates the folder if it is missing, and syncs its parent. */
enum error_code disk_make_folder(const char *path, struct error *err);
/* Sets d->file. */
void disk_name_file(struct disk *d, const char *file);
/* Borrowed. */
int disk_fd(const struct disk *d);

enum error_code disk_begin(struct disk *d, unsigned flags, MDB_txn **txn, struct error *err);
/* Writes the stamp and commits; always frees the transaction. ERR_DISK_FULL: nothing changed, and
 * the caller may retry. After any other error the state of the disk is unknown. */
enum error_code disk_commit(struct disk *d, MDB_txn *txn, uint64_t mark, struct error *err);
/* The size of the file up to its last page, including free pages. */
uint64_t disk_bytes(const struct disk *d);
/* The callbacks of a check. Each may be NULL. */
struct disk_walk {
    bool (*go_on)(void *ctx); /* every few pages; false gives ERR_CANCELLED */
    void *ctx;
    /* For each valid row of the first database, with its offset (offsets.h). */
    void (*on_row)(void *row_ctx, struct bytes key, uint64_t offset);
    void *row_ctx;
};
/* Validates the last commit as DISK_CHECKS_ALL does, concurrently with other users. Any thread.
 * ERR_CORRUPT: the file is damaged. ERR_IO and ERR_NOMEM say nothing about the file. */
enum error_code disk_check(struct disk *d, const struct disk_walk *walk, struct error *err);
/* Begins a write, and validates the pages that appending may touch. Errors as for disk_check. */
enum error_code disk_begin_append(struct disk *d, MDB_txn **txn, struct error *err);
/* Translates an MDB_* or errno code; `doing` is a phrase such as "cannot write". */
enum error_code disk_error(const struct disk *d, int rc, const char *doing, struct error *err);

/* A value's checksum. It covers the key, so a value under the wrong key fails too. */
uint32_t disk_checksum(struct bytes key, struct bytes value);
/* Appends a row, whose key is greater than all others. Returns LMDB's code. */
int disk_append(MDB_cursor *cursor, struct bytes key, struct bytes value);
/* The same with its disk_checksum. */
int disk_append_summed(MDB_cursor *cursor, struct bytes key, struct bytes value, uint32_t sum);
/* Takes the value out of a stored row. False: its checksum is wrong. */
bool disk_unwrap(struct bytes key, MDB_val row, struct bytes *value);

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
