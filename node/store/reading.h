/* Reads the rows of a store's files as they were at one moment. One thread at a time.
 *
 * A row of a run has the key be16 run, the row's key. Its value is a *change* against the levels
 * below its file: u8 CHANGE_GONE; u8 CHANGE_WHOLE and the value; or u8 CHANGE_PATCH, u32
 * disk_checksum of the value, and a patch. So a row needs only its newest change in each file.
 *
 * Functions that return an int return LMDB's codes. After MDB_CORRUPTED, `failed` is the file. They
 * must run within restart_on_fault. */
#ifndef STORE_READING_H
#define STORE_READING_H

#include "fileset.h"

enum change_kind { CHANGE_GONE, CHANGE_WHOLE, CHANGE_PATCH };
enum { RUN_BYTES = 2, BASE_CURSORS = 4 };

struct loan;

struct reading {
    struct fileset *files; /* NULL: it is closed */
    struct stack stack;
    int top;
    MDB_txn *txn[LEVELS];
    MDB_cursor *cursor[LEVELS]; /* of look-ups */
    /* The base has more, chosen by a key's first byte and opened at need: a walk alternates between
     * kinds of rows, and each cursor stays at the page of its kind. */
    MDB_cursor *more[BASE_CURSORS - 1];
    struct locator *own; /* see reading_copy_locator */
    struct loan *loans;  /* patched and unpacked values, the newest first */
    struct pack pack;
    const struct disk *failed;
};

/* Of the levels up to `top`. A failure leaves it closed. */
enum error_code reading_open(struct reading *r, struct fileset *f, int top, struct error *err);
/* Accepts a closed or zeroed one. */
void reading_close(struct reading *r);
/* For a long reading: in the shared locator, a row that later checkpoints change names a later run,
 * and must be sought in all others. */
void reading_copy_locator(struct reading *r);

/* `hash` is hash64(key). MDB_NOTFOUND: absent. A STORE_HINT_FIRST should precede it. */
int reading_get(struct reading *r, uint64_t hash, struct bytes key, struct bytes *value);
/* As store_prefetch. */
void reading_prefetch(const struct reading *r, uint64_t hash, enum store_hint hint);
/* Turns a value as the base stores it into its row. */
int reading_unpack(struct reading *r, struct bytes *value);
/* Applies a change of that level. `rc` is 0 if `*value` is the row below, else MDB_NOTFOUND. */
int reading_change(struct reading *r, int level, struct bytes key, struct bytes change, int rc,
                   struct bytes *value);
/* Frees the loans since `r->loans` was `until`; NULL: all. */
void reading_return(struct reading *r, const struct loan *until);

int reading_damaged(struct reading *r, int level);
enum error_code reading_error(const struct reading *r, int rc, struct error *err);

/* `room` has RUN_BYTES + STORE_KEY_MAX bytes. */
struct bytes run_key(uint8_t *room, unsigned run, struct bytes key);

#endif
